"""Lenient parsers of numbers and other values in a text.

They return 0 or an empty value if the value is missing or cannot be parsed.
"""

from __future__ import annotations

import base64
import re


def as_number(text: str) -> int:
    """Return the non-negative integer that a text spells, or 0 if it is anything else."""
    text = text.strip()
    return int(text) if text.isdecimal() else 0


def from_base64(text: str) -> bytes:
    """Decode base64, ignoring ASCII characters outside its alphabet.

    Return no bytes if the padding is wrong or the text is not ASCII.
    """
    try:
        return base64.b64decode(text, validate=False)
    except ValueError:
        return b""


def first_group(pattern: str, text: str) -> str:
    """Return the first group of a pattern's first match, or "". `^` and `$` match at lines."""
    match = re.search(pattern, text, re.MULTILINE)
    return match[1] if match else ""


def value_in(text: str, key: str) -> str:
    """Return the scalar on the line of a top-level YAML key, or "" if the key is missing."""
    rest = f"\n{text}".partition(f"\n{key}:")[2]
    return re.sub("[\"']", "", rest.partition("\n")[0]).strip()


def without_port(address: str) -> str:
    """Return a URL or a `host:port` up to its port, which it must have.

    The scheme and the brackets of an IPv6 address stay, so another port can be appended.
    """
    return address.rpartition(":")[0]
