"""The time that Patroni takes to learn of a new member of etcd (`patroni/dcs/etcd.py`)."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_component.shared.patroni.scope import Scope

_DEFAULT_SECONDS = 300
"""A Patroni that has started with its cached configuration keeps this interval, whatever `ttl`."""


def discovery_seconds(scope: Scope) -> int:
    """Return the time after which each member of a scope has asked for the members again.

    Its list expires after 10 x ttl, and is fetched before its next request. A replica may make
    none for two cycles, and the third allows for cycles that are late.
    """
    return max(10 * scope.ttl, _DEFAULT_SECONDS) + 3 * scope.loop_wait
