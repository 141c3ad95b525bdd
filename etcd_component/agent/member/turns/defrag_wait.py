"""Waiting until no member is being defragmented. This needs no login."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.etcd import observe
from etcd_component.agent.system.waits import attempts
from etcd_component.shared.io.output import doing, progress

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.etcd_api.members import Member


def await_defragmentation(client: EtcdClient, members: Sequence[Member], seconds: float) -> bool:
    """Wait up to `seconds` while a member is being defragmented.

    Return True only if a defragmentation was running and has ended.
    """
    waited = False
    for _ in attempts(seconds, 0.5):
        seen = observe.metrics_of_all(client, members)
        names = [each.name for each in seen if each.is_defragmenting]
        if not names:
            return waited
        if not waited:
            doing(f"waiting for the defragmentation of {names[0]}")
            progress(f"waiting until {names[0]} is defragmented")
        waited = True
    return False
