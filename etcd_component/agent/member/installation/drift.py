"""Checksums of the installed files, to detect changes by hand.

Each installation step (`config`, `pigsty`, `tls`) saves its checksums in a file `as-put.STEP`.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.shared.io import files

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.shared.machine.paths import Paths


def record_checksums(paths: Paths, which: str, put: Iterable[Path]) -> None:
    """Save the checksums of files that a step (`tls`, `config` ...) has installed."""
    lines = "".join(f"{files.sha256_of(path)}  {path}\n" for path in put)
    files.atomic_write(paths.etc / f"as-put.{which}", lines)


def update_checksum(paths: Paths, which: str, put: Path) -> None:
    """Save a new checksum for one file of a step, so that drift in its other files still shows."""
    note, ending = paths.etc / f"as-put.{which}", f"  {put}\n"
    lines = files.read_text(note).splitlines(keepends=True)
    new = (files.sha256_of(put) + ending if line.endswith(ending) else line for line in lines)
    files.atomic_write(note, "".join(new))


def list_checksum_files(paths: Paths) -> list[Path]:
    """Return the files in which steps may have saved checksums."""
    return [paths.etc / f"as-put.{step}" for step in ("config", "pigsty", "tls")]


def changed_files(paths: Paths) -> list[str]:
    """Return the files that were changed or deleted since they were installed."""
    return [path for note in list_checksum_files(paths) for path in _find_mismatches(note)]


def is_unchanged(paths: Paths, *steps: str) -> bool:
    """Return whether the files of these steps are unchanged; False if a step has no checksums."""
    notes = [paths.etc / f"as-put.{step}" for step in steps]
    return all(files.has_content(note) for note in notes) and not any(map(_find_mismatches, notes))


def _find_mismatches(note: Path) -> list[str]:
    lines = (line.partition("  ") for line in files.read_text(note).splitlines())
    return [path for checksum, _, path in lines if files.sha256_of(Path(path)) != checksum]
