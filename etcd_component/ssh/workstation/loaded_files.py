"""The files that a configuration was loaded from, so that "yes" applies what was previewed.

A command that asks for confirmation names a journal in the environment. The Pulumi program then
adds a line for each file or folder that it loads, in the preview and in the update. Without that
variable, nothing is noted.
"""

import hashlib
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from etcd_component.debug_log.errors import expecting
from etcd_component.ssh.errors import WorkstationError
from etcd_component.ssh.workstation import local_failures

VARIABLE: Final = "ETCD_CLUSTER_LOADED_FILES"


def note(path: Path) -> None:
    """Note what a file or folder holds, or that it is missing. Call this before reading it."""
    if journal := os.environ.get(VARIABLE):
        line = json.dumps([str(path.absolute()), _fingerprint(path)])
        with local_failures.translate_errors(), Path(journal).open("a", encoding="ascii") as file:
            file.write(f"{line}\n")


def note_again() -> None:
    """Note the current content of everything that has been noted."""
    for path in dict(_read_journal()):
        note(Path(path))


def require_same() -> None:
    """Raise WorkstationError if a file or folder was noted with two different contents."""
    first: dict[str, str] = {}
    for path, fingerprint in _read_journal():
        if first.setdefault(path, fingerprint) != fingerprint:
            raise changed_error(path)


def changed_error(what: str) -> WorkstationError:
    """Return the refusal of a confirmation that was given for something else."""
    return WorkstationError(
        f"{what} has changed since the preview began, so no changes were made. Run the command"
        " again for a new preview"
    )


def _read_journal() -> Iterator[tuple[str, str]]:
    if journal := os.environ.get(VARIABLE):
        for line in Path(journal).read_text(encoding="ascii").splitlines():
            path, fingerprint = json.loads(line)
            yield path, fingerprint


def _fingerprint(path: Path) -> str:
    """Return a digest of a file's content or of a folder's names; empty if it cannot be read."""
    with expecting(OSError, ValueError):
        if path.is_dir():
            # Skip hidden files and backups. No loader reads them, and an open editor writes them.
            listed = (e for e in path.iterdir() if e.name[0] != "." and e.name[-1] != "~")
            names = sorted((each.name, each.is_file(), each.is_dir()) for each in listed)
            return hashlib.sha256(json.dumps(names).encode()).hexdigest()
        if path.is_file():  # Reading a pipe would take its content from the loader.
            with path.open("rb") as file:
                return hashlib.file_digest(file, "sha256").hexdigest()
    return ""
