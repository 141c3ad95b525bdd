"""Recognising a file that age has encrypted."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

_MAGIC = b"age-encryption.org/"


def is_encrypted(file: Path) -> bool:
    """Return whether a file is encrypted with age. Raises OSError."""
    with file.open("rb") as stream:
        return stream.read(len(_MAGIC)) == _MAGIC
