"""The state of an instance's membership."""

from __future__ import annotations

NOT_JOINED = "not-joined"
JOINING = "joining"
JOINED = "joined"
LOST = "lost"
"""An instance that was a member of its cluster, but whose data is gone."""
REMOVED = "removed"
"""An instance whose member was removed from its cluster."""


def stage(*, has_membership: bool, holds_member: bool, has_joined: bool) -> str:
    """Return the state of the membership according to the files on the machine."""
    if not has_membership:
        return NOT_JOINED
    if holds_member:
        return JOINED
    return LOST if has_joined else JOINING
