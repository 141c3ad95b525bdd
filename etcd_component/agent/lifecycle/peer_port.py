"""The steps before and after the restart with which a member changes its peer port."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.agent.etcd import membership
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io.output import doing, refuse, refusing, say

if TYPE_CHECKING:
    from etcd_component.agent.etcd.session import Session


def announce(instance: Instance, session: Session) -> None:
    """Announce the new peer URL to the cluster before the member listens there. Raises Refusal.

    A member that is down does not know its ID; its URL is announced once it runs.
    """
    if node_state.former_peer_url(instance.paths):
        _update_member_list(instance, session, instance.new_peer_url)


def finish_change(instance: Instance, session: Session) -> Instance:
    """Complete a change of the peer URL, once the process listens there. Raises Refusal.

    Returns the instance with the peer URL at which it answers now.
    """
    if not node_state.former_peer_url(instance.paths):
        return instance
    # The member answers at the new URL, but the cluster may still list the former one. Swap the
    # two, so that requests go to the new URL and the member's entry is found by either.
    listening = replace(instance, peer_url=instance.new_peer_url, new_peer_url=instance.peer_url)
    _update_member_list(listening, session, instance.new_peer_url)
    markers.end_port_change(instance.paths)
    return Instance.load(instance.paths)


def _update_member_list(instance: Instance, session: Session, url: str) -> None:
    name = instance.name
    doing(f"announcing the peer URL {url}")
    if not session.endpoint:
        session.choose_near(instance)
    own = instance.find_own_entry(session.members())
    if own is None:
        refuse(f"{name} is not in the member list, so its peer URL {url} cannot be announced")
    if own.peer_url == url:
        return
    moved = replace(own, peer_urls=(url,))
    problem = f"updating the peer URL of {name} to {url} failed"
    with refusing(ApiError, problem, "It was not restarted; run `pulumi up` again"):
        membership.update(session, instance, moved, session.waits.announce)
    say(f"{name}: the cluster knows it at {url}")
