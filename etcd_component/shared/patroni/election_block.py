"""The block of a scope's election, which a restore writes if it lacks the scope's current keys.

The key `status` has the last position of the leader, and a replica that lags too far behind it does
not promote itself. With the highest possible position, that is true of every replica, and of a
former primary that was demoted or stopped. A running primary and the candidate of `patronictl
failover` skip the check. The new leader then writes its own position, which ends the block. See
`is_healthiest_node` in `patroni/ha.py`.

No other way to end it is safe: without `status`, or with a `failover` key whose candidate is
absent, any replica may win.
"""

from __future__ import annotations

import json

from etcd_component.shared.values.json_object import json_object

STATUS = "status"
_HIGHEST_POSITION = 2**63 - 1

HOW_TO_END = (
    "start Patroni on every server that still exists, and wait until `patronictl list` shows them"
    " all. For one `ttl` after the restore, it may also show stopped ones, so wait at least that"
    " long. A primary that still runs becomes the Leader by itself. If there is none, choose the"
    " member with the highest TL, and then the highest LSN in any column (without one, the lowest"
    " lag), and run `patronictl failover --candidate NAME --force{group}`"
)
"""The steps that end a block. `group` is empty, or the option that selects a Citus group."""


def with_block(status: str) -> str:
    """Return a value of `status` that blocks the election. Its replication slots are kept."""
    return json.dumps({**json_object(status), "optime": _HIGHEST_POSITION}, separators=(",", ":"))


def is_block(status: str) -> bool:
    """Return whether a value of `status` blocks the election."""
    return json_object(status).get("optime") == _HIGHEST_POSITION
