"""The time that Patroni takes to learn of a new member of etcd (`patroni/dcs/etcd.py`)."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_component.shared.patroni.scope import Scope

_DEFAULT_SECONDS = 300
"""The refresh interval of a Patroni that started from its cached configuration.

Such a Patroni uses this interval whatever its `ttl` is.
"""


def discovery_seconds(scope: Scope) -> int:
    """Return the time within which each member of a scope fetches etcd's member list again.

    Patroni's list expires after 10 x ttl, and is fetched before the next request. A replica may
    make no request for two cycles, and a third cycle allows for delays.
    """
    return max(10 * scope.ttl, _DEFAULT_SECONDS) + 3 * scope.loop_wait
