"""Numbers and other values in a text. What is missing or invalid is empty."""

from __future__ import annotations

import base64
import re


def as_number(text: str) -> int:
    """The number in a text; 0 if it is not a number."""
    text = text.strip()
    return int(text) if text.isdigit() else 0


def from_base64(text: str) -> bytes:
    """Decode base64; empty if it is invalid."""
    try:
        return base64.b64decode(text, validate=False)
    except ValueError:
        return b""


def captured(pattern: str, text: str) -> str:
    """The group of a pattern's first match, where `^` and `$` mean lines; empty without one."""
    match = re.search(pattern, text, re.MULTILINE)
    return match[1] if match else ""


def value_in(text: str, key: str) -> str:
    """The value of a top-level YAML key with a scalar on the same line; empty if it is missing."""
    rest = f"\n{text}".partition(f"\n{key}:")[2]
    return re.sub("[\"']", "", rest.partition("\n")[0]).strip()
