"""The choice of a leader that the manual describes for a held election."""

from __future__ import annotations

import json
import re
from typing import Any


def choose_candidate(listing: str, count: int) -> str:
    """Return the member with the highest timeline and position in `patronictl list -f json`.

    The result is empty until `count` members show both.
    """
    members = [
        member
        for member in json.loads(listing or "[]")
        if member.get("TL") and re.fullmatch(r"\w+/\w+", str(member.get("Replay LSN")))
    ]
    return str(max(members, key=_rank)["Member"]) if len(members) == count else ""


def _rank(member: dict[str, Any]) -> tuple[int, ...]:
    return member["TL"], *(int(half, 16) for half in member["Replay LSN"].split("/"))
