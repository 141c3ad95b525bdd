"""Several files in one text, as a step gets them on its standard input."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping


def split_sections(text: str) -> dict[str, str]:
    """Parse files, each headed by a line `--- NAME`. Non-empty content ends with a newline."""
    parts = re.split(r"^--- (\S+)\n", text, flags=re.MULTILINE)[1:]
    bodies = (body.rstrip("\n") for body in parts[1::2])
    return {name: f"{body}\n" if body else "" for name, body in zip(parts[::2], bodies)}


def join_sections(files: Mapping[str, str]) -> str:
    """Join files, each after a line `--- NAME`. Contents must end with a newline or be empty."""
    return "".join(f"--- {name}\n{content}" for name, content in files.items())
