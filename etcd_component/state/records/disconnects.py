"""The record of the members whose clients' connections are still to be closed.

An update that takes access away closes those connections afterwards, because etcd lets an open
watch go on.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

UNTRIED = 0
"""The value in `Disconnects.pending` for a member that has not tried to close its connections."""


@dataclass(frozen=True, slots=True)
class Disconnects:
    """The disconnects that the updates so far have left undone."""

    number: int = 0
    """How many updates may have taken access away. It shows which of two records is newer."""
    pending: Mapping[str, int] = field(default_factory=dict)
    """The members that may have connections from before a removal, by name.

    A value other than `UNTRIED` means that the member needs a restart. It is the start of the etcd
    that has the connections, by its node's clock, so that any later start counts as that restart.
    """
