"""The names of data that a restore, a rejoin or a removal has kept on a node."""

from __future__ import annotations

import re

KEPT_LABELS = ("attempt", "before-rejoin", "before-restore", "left", "removed")
_NAME = rf"member\.(?:{'|'.join(KEPT_LABELS)})-[0-9A-Za-z-]+"


def is_kept_name(text: str) -> bool:
    """Whether this names kept data, with or without its time."""
    return bool(re.fullmatch(_NAME, text))


def kept_name_in(path: str) -> str:
    """The name of kept data in its path on a node, or in that of its `db` file; else empty."""
    match = re.fullmatch(rf"(?:/.*/)?({_NAME})(?:/|/snap/db)?", path)
    return match[1] if match else ""
