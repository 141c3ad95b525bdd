"""The local files that steps upload or run.

With the OpenSSH transport, a step runs the launcher, a shell script around `ssh`. A step may record
only a stub, a short script that runs the launcher from a file. Steps refer to files by hash and not
by path, so the files are put into the launcher's directory.
"""

import hashlib
import secrets
from collections.abc import Collection, Iterable
from functools import partial
from pathlib import Path

from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor, run
from etcd_component.resources.engine.update_end import Before
from etcd_component.resources.messages import display
from etcd_component.ssh import launcher, launcher_stub


class _Hashes(dict[str, str]):
    """The SHA-256 of each file that a run has read, by its local path."""


def sha256(source: str) -> str:
    """Return the SHA-256 of a file, which is read only once in each run. Raises RunError."""
    current = run.current()
    known = current.state(_Hashes)
    if source not in known:
        try:
            with Path(source).open("rb") as stream:
                known[source] = hashlib.file_digest(stream, "sha256").hexdigest()
        except OSError as error:
            if not current.capabilities.has_local_files:
                return launcher.NO_FILE
            raise display.run_error(f"{source} cannot be read: {error.strerror}") from None
    return known[source]


def offer_file(source: str) -> str:
    """Make a file available to the launcher under its hash, and return the hash.

    A preview only computes the hash. Raises RunError.
    """
    name = sha256(source)
    if run.current().capabilities.changes_machines:
        with sdk.as_run_error(), launcher.using_own_directory():
            link(source, name)
    return name


def offer_launcher(step: str, *scripts: str) -> None:
    """Install the launcher file for each of `scripts` that is a stub.

    `scripts` are those with which the step may run. The file is checked just before the step,
    because /tmp may be cleaned during a long update.
    """
    if run.current().capabilities.changes_machines:
        interceptor.before_request(step, partial(_install_launchers, scripts))


def offer_launcher_to_deletions(stubs: Collection[str]) -> None:
    """Install the launcher file for the stubs of steps that Pulumi may delete. Raises RunError.

    That is done at once, because a replacement deletes early, and because the plugin for other
    languages is not told when the deletions begin. A Python program checks the file again then.
    """
    if stubs and run.current().capabilities.changes_machines:
        _install_launchers(stubs)
        interceptor.update_end().before(Before.LAUNCHER, partial(_install_launchers, stubs))


def _install_launchers(scripts: Iterable[str]) -> None:
    with sdk.as_run_error(), launcher.using_own_directory():
        for script in scripts:
            launcher_stub.install_launcher(script)


def link(source: str, name: str) -> None:
    """Link a file into the launcher's directory under `name`, with and without a suffix.

    The suffix is derived from the file's path, so a run in another checkout does not replace that
    link. The launcher of an earlier release knows only the link without a suffix, which all runs
    share.
    """
    directory, target = launcher.own_directory(), Path(source).absolute()
    checkout = hashlib.sha256(bytes(target)).hexdigest()[:16]
    for link_name in (f"{name}-{checkout}", name):
        # A step of another run may be opening the link, so replace it atomically.
        new = directory / f"run-{secrets.token_hex(8)}"
        new.symlink_to(target)
        new.replace(directory / link_name)
