"""The format of a member in the output of `etcd-node space`.

Do not add fields: `decode_member` fails on an unknown one, and the installed agent may be of
another release than the program that reads its output.
"""

from __future__ import annotations

from typing import Any

from etcd_component.shared.observation.member import ObservedMember

_FIELDS = (
    "name",
    "id",
    "is_voter",
    "error",
    "is_silent",
    "size",
    "in_use",
    "quota",
    "revision",
    "compacted",
    "is_leader",
    "has_leader",
    "is_defragmenting",
    "sends_snapshot",
    "started",
)


def encode_member(member: ObservedMember) -> dict[str, Any]:
    """Return a member's entry.

    In this format, `has_leader` is also true for a member that did not answer.
    """
    entry = {name: getattr(member, name) for name in _FIELDS}
    return entry | {"has_leader": member.has_leader or bool(member.error)}


def decode_member(entry: dict[str, Any]) -> ObservedMember:
    """Return the member that an entry describes."""
    return ObservedMember(**entry | {"has_leader": entry["has_leader"] and not entry["error"]})
