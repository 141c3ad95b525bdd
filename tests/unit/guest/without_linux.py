"""Fakes for what the guest uses of Linux, so that its tests also run on macOS.

They use plain paths where the guest uses descriptors. So a test of the protection against planted
links needs the real system, and is marked `needs_proc`.
"""

import contextlib
import tempfile
import time
from pathlib import Path

from etcd_component.guest.files import file_set, safe_files
from etcd_component.guest.programs import identity


@contextlib.contextmanager
def open_by_name(path, *, create=False):
    if create:
        path.resolve().mkdir(safe_files.PUBLIC_DIRECTORY, parents=True, exist_ok=True)
    path.stat()
    # An entry of /proc/self/fd is a link too, which the guest reads.
    with tempfile.TemporaryDirectory() as folder:
        link = Path(folder, "descriptor")
        link.symlink_to(path.resolve())
        yield link


def write_by_name(directory, files):
    for name, file in files.items():
        safe_files.create(directory / name, file)
    safe_files.flush(directory)


@contextlib.contextmanager
def request_from_disk(request):
    names = (identity.CA_FILE, identity.CERTIFICATE_FILE, identity.KEY_FILE)
    with tempfile.TemporaryDirectory() as folder:
        for name in names:
            Path(folder, name).write_text(request.files[name])
        paths = identity.TlsPaths(*(f"{folder}/{name}" for name in names))
        urls = identity.urls(request)
        yield identity.ConnectionSettings(urls, paths, request.user, request.password)


def install(monkeypatch):
    monkeypatch.setattr(safe_files, "opened", open_by_name)
    monkeypatch.setattr(safe_files, "_attribute", lambda *_: b"")
    monkeypatch.setattr(file_set, "_write", write_by_name)
    monkeypatch.setattr(identity, "requested_settings", request_from_disk)
    monkeypatch.setattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC, raising=False)
