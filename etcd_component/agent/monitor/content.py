"""Command `files`: install the files of one kind from standard input, and remove all others."""

from __future__ import annotations

import contextlib
import os
import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.monitor import own_files
from etcd_component.agent.system import systemd
from etcd_component.agent.system.service_account import make_user
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, say
from etcd_component.shared.machine.monitor_paths import (
    ALERTS,
    CONFIGURATION,
    DATA,
    MADE_PARENT,
    MARK,
    REAL_DATA,
    STORE,
    USER,
    read_value,
)
from etcd_component.shared.machine.paths import UNITS
from etcd_component.shared.protocol.sections import split_sections

if TYPE_CHECKING:
    from etcd_component.agent.monitor.options import FilesOptions
    from etcd_component.agent.runtime.frame import Run

_END = "--- end"
_NAME = re.compile(r"[A-Za-z0-9._-][A-Za-z0-9._/-]*")


def run(run: Run[FilesOptions]) -> None:
    """Install the files. Raises Refusal if the input is incomplete; then nothing changes."""
    kind = run.options.kind
    if kind not in own_files.FOLDERS:
        refuse(f"there are no files of the kind `{kind}`")
    desired = parse(run.stdin)
    if kind == "config" and not run.options.data:
        refuse("`files --kind config` needs --data")
    # Record the names before writing the files, so that an interrupted run leaves no file that the
    # list lacks.
    installed = own_files.names() | (desired.keys() - {STORE, ALERTS})
    own_files.record(installed)
    make_user(USER, "etcd-monitor")
    for name, text in desired.items():
        _put(name, text, kind)
    # Remove the files of this kind that were not sent, such as the targets and keys of deleted
    # clusters.
    outdated = {
        name for name in installed - desired.keys() if name.split("/")[0] in own_files.FOLDERS[kind]
    }
    own_files.remove(outdated)
    own_files.record(installed - outdated)
    if kind == "config":
        _own_data_directory(Path(run.options.data))
        systemd.require("daemon-reload")
    say(f"{len(desired)} files are in place")


def parse(text: str) -> dict[str, str]:
    """Parse files by name. Raises Refusal if the input is incomplete or a name is invalid.

    After a lost connection, half a file must not be installed, and no file removed because it did
    not arrive.
    """
    text = text.rstrip("\n")
    if text.rpartition("\n")[2] != _END:
        refuse(
            codes.Coded(
                "monitor-input-truncated",
                "standard input does not end with `{end}`; no changes were made",
                end=_END,
            )
        )
    desired = split_sections(f"{text}\n")
    del desired["end"]
    for name in desired:
        is_unit = name.endswith(".service")
        if not _NAME.fullmatch(name) or ".." in name or (is_unit and name not in {STORE, ALERTS}):
            refuse(f"`{name}` is not a file name; no changes were made")
    return desired


def _put(name: str, text: str, kind: str) -> None:
    if name.endswith(".service"):
        files.atomic_write(UNITS / name, text)
        return
    path = CONFIGURATION / name
    # Everyone may enter the directory, but not necessarily read the file.
    files.make_directory(path.parent)
    # Only the monitor's user can read secrets.
    mode, user = (0o600, USER) if kind == "secrets" else (0o644, "root")
    files.atomic_write(path, text, mode, user, user)


def _own_data_directory(data: Path) -> None:
    real = Path(os.path.realpath(data))
    former = read_value(REAL_DATA) or str(real)
    if former != str(real):
        refuse(
            f"{data} resolves to {real}, but resolved to {former} when the monitor was installed."
            " Restore the link or the mount and run `pulumi up` again"
        )
    files.atomic_write(DATA, f"{data}\n")
    files.atomic_write(REAL_DATA, f"{real}\n")
    data_directory.make(real, MADE_PARENT, USER)
    # The monitor's user owns the directory and could have put a symbolic link here. So create the
    # file with O_EXCL, which does not follow links.
    with contextlib.suppress(FileExistsError):
        os.close(os.open(real / MARK, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644))
    files.synchronize(real)
