"""Observed members for tests."""

from dataclasses import replace

from etcd_component.shared.diagnosis import links
from etcd_component.shared.observation.member import ObservedMember

REJECTED_LINKS = (links.Link("etcd-2", "10.0.0.2", 2380, links.REJECTED),)


def answering(*identity, **values):
    """A member that answers and has a leader."""
    return ObservedMember(*identity, **{"error": "", "reached": True, "has_leader": True} | values)


def with_health(health):
    """The members for a mapping from entries of the member list to their health."""
    return [
        replace(ObservedMember.from_entry(entry), healthy=is_up) for entry, is_up in health.items()
    ]
