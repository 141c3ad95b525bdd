"""The choice of a leader that the manual describes for a blocked election."""

from __future__ import annotations

import json
import re
from typing import Any


def choose_candidate(listing: str, count: int) -> str:
    """Return the member with the highest timeline and position in `patronictl list -f json`.

    The result is empty until `count` members show both.
    """
    members = [each for each in json.loads(listing or "[]") if each.get("TL") and _positions(each)]
    if len(members) < count:
        return ""
    return str(max(members, key=lambda each: (each["TL"], max(_positions(each))))["Member"])


def _positions(member: dict[str, Any]) -> list[tuple[int, int]]:
    columns = (str(member.get(name)) for name in ("Receive LSN", "Replay LSN"))
    matches = (re.fullmatch(r"(\w+)/(\w+)", each) for each in columns)
    return [(int(match[1], 16), int(match[2], 16)) for match in matches if match]
