"""Atomic writes: a reader sees either the old or the new content of a file."""

import os
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

from etcd_component.model.errors import ReportedError

_SECRET_MODE = 0o600
_PUBLIC_MODE = 0o644


def write_files(
    directory: Path, files: Mapping[str, str], is_secret: Callable[[str], bool] = lambda _: True
) -> list[str]:
    """Write texts by path below a directory; return the paths that changed.

    Secret files get mode 0600, others 0644. Raises OSError.
    """
    return [
        path
        for path, text in files.items()
        if _write(directory / path, text, _SECRET_MODE if is_secret(path) else _PUBLIC_MODE)
    ]


def add_gitignore(directory: Path) -> None:
    """Make Git ignore a directory, before secrets are written into it.

    Otherwise `git add -A` would add the secrets, if the directory is in a checkout. An existing
    `.gitignore` is not changed. Raises ReportedError if that file does not ignore everything, and
    OSError.
    """
    file = directory / ".gitignore"
    if not file.exists():
        write_files(directory, {file.name: "*\n"})
    lines = file.read_text(encoding="utf-8").splitlines()
    if "*" not in lines or any(line.startswith("!") for line in lines):
        raise ReportedError(
            f"{directory}/.gitignore does not ignore all files, so Git would track private keys;"
            " choose a directory for these files alone"
        )


def _write(file: Path, text: str, mode: int) -> bool:
    if (
        file.is_file()
        and file.read_text(encoding="utf-8") == text
        and file.stat().st_mode & 0o777 == mode
    ):
        return False
    descriptor, name = tempfile.mkstemp(dir=file.parent, prefix=f".{file.name}.")
    temporary = Path(name)
    try:
        with os.fdopen(descriptor, "w", encoding="utf-8") as stream:
            stream.write(text)
        temporary.chmod(mode)
        temporary.replace(file)
    finally:
        temporary.unlink(missing_ok=True)
    return True
