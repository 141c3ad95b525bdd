"""The names of the copies of old data that a restore, a rejoin or a removal keeps on a node."""

from __future__ import annotations

import re

KEPT_LABELS = ("attempt", "before-rejoin", "before-restore", "left", "removed")
_LABEL = "|".join(KEPT_LABELS)
_NAME = rf"member\.(?:{_LABEL})-[0-9A-Za-z-]+"
TIME_SUFFIX = r"-[0-9]{8}-[0-9]{6}(?:-[0-9]+)?"
"""The end of a copy's name in every release: date, time, and a process ID if the name is taken."""
_OWN_LABEL = _LABEL.replace("before-restore", "before-restore-(?P<restore>[0-9]+)")
_OWN_NAME = re.compile(rf"member\.(?:{_OWN_LABEL}){TIME_SUFFIX}")


def is_kept_name(text: str) -> bool:
    """Return whether a restore accepts the name as that of kept data.

    Unlike `is_named_like_ours`, this also accepts the names of copies that were made by hand.
    """
    return bool(re.fullmatch(_NAME, text))


def is_named_like_ours(name: str) -> bool:
    """Return whether `name` has the exact form of the copies that the agent makes."""
    return bool(_OWN_NAME.fullmatch(name))


def restore_number_of(name: str) -> int | None:
    """Return the number of the restore that has made this copy; None for any other name."""
    match = _OWN_NAME.fullmatch(name)
    return int(match["restore"]) if match and match["restore"] else None


def kept_name_in(path: str) -> str:
    """Return the name of kept data, given its path or that of its `db` file; else ""."""
    match = re.fullmatch(rf"(?:/.*/)?({_NAME})(?:/|/snap/db)?", path)
    return match[1] if match else ""
