"""The rule for which learners endanger Patroni, and the messages about them.

A Patroni that connects to such a learner cannot log in, and tries no other member.
`etcd_api.hidden_urls` explains how the stack's own learners hide their URLs from Patroni.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.etcd_api import hidden_urls

if TYPE_CHECKING:
    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.observation.member import ObservedMember

CONSEQUENCE = "A Patroni that does so cannot log in, tries no other member, and demotes its primary"


def is_visible_learner(entry: Member) -> bool:
    """Return whether the member list offers Patroni the URL of this learner."""
    return entry.is_learner and entry.started and not entry.is_hidden


def can_be_picked(member: ObservedMember) -> bool:
    """Return whether Patroni can connect to this running learner and then be stuck on it."""
    is_visible = member.listed is not None and is_visible_learner(member.listed)
    return is_visible and hidden_urls.must_hide(member.version) and not member.error


def advise_on_unmanaged(member: ObservedMember) -> Remedy:
    """Return the advice for a learner that the stack does not manage, and so cannot hide."""
    advice = f"the learner is unmanaged: run `etcdctl member remove {member.id:x}` on a voter"
    return by_hand(Action.OTHER, advice)
