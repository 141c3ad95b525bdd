"""The plan for moves of members to new addresses, and refusals of those that would fail."""

from collections.abc import Iterator
from urllib.parse import urlsplit

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.model import Cluster, Instance
from etcd_component.plan.types import ClusterPlan, MovePlan
from etcd_component.shared.members.moving import learner_objection
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.machine import Counters
from etcd_component.text.words import join_words


def build_plan(previous: ClusterRecord, instance: Instance, restore_number: int) -> MovePlan | None:
    """Plan the move of a member. Return None if it has always had its address."""
    if not previous.has_moved(instance):
        return None
    return MovePlan(
        begins=previous.moves(instance),
        is_pending=previous.instance(instance.name).move.announced
        != count_moves(previous, instance),
        expects_data_from=_expects_data_from(previous, instance, restore_number),
    )


def count_moves(previous: ClusterRecord, instance: Instance) -> int:
    """Count how often the member has got another address, this update included."""
    return previous.instance(instance.name).move.count + previous.moves(instance)


def _expects_data_from(previous: ClusterRecord, instance: Instance, restored: int) -> str:
    """Return the former address of a member whose data must be found at its new one, or "".

    The address is part of the command line of the node's `claim` step. If it were dropped after the
    move, Pulumi would show a change in the next update and run that step again. So keep the address
    until a rejoin, repair or restore, which changes that command line anyway.
    """
    if previous.moves(instance):
        return previous.instances[instance.name].address
    applied, counters = (
        previous.instance(instance.name),
        Counters(instance.rejoin, instance.repair, restored),
    )
    return (
        applied.move.former_address if applied.claim and applied.claim.counters == counters else ""
    )


def refuse_without_certificate(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse a new address for which no certificate can be issued."""
    names = [each.name for each in plan.present if each.begins_move]
    if names and plan.cluster.settings.keeps_certificates:
        yield Message.refusal(
            plan.place,
            Coded(
                "move-without-ca-key",
                "{names} cannot get a new address with the certificate from before the adoption",
                names=join_words(names),
            ),
            Remedy(
                "set {ca_key} in the same edit, so that one can be issued for the new address",
                ca_key=Edit("etcd_ca_key", EditKind.SET),
            ),
        )


def refuse_for_learners(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse a new peer URL for a learner if the running etcd release mishandles that change."""
    if plan.restore:
        return  # A restore makes all members join anew, so no peer URL is changed.
    versions = [plan.previous.version_of(each) for each in plan.cluster.present]
    for instance in plan.cluster.present:
        applied = plan.previous.instance(instance.name)
        moves = applied.is_learner and _changes_listed_url(applied, instance)
        if moves and (objection := learner_objection(instance.name, versions)):
            yield Message.refusal(plan.place, objection.problem, objection.fix)


def _changes_listed_url(applied: InstanceRecord, instance: Instance) -> bool:
    """Return whether etcd's member list is known to have another peer URL than the declared one.

    If an update was interrupted while it changed the peer URL, the state does not show whether etcd
    lists the old or the new URL. The user may since have declared the old URL again, and if etcd
    still lists the old URL, nothing changes. So return False after such an update, and leave the
    decision to the node, which sees the member list.
    """
    if applied.peer_url in {"", instance.peer_url}:
        return False
    if urlsplit(applied.peer_url).port != instance.peer_port:
        return applied.is_rolled_out
    return applied.move.count == applied.move.announced


def former_peer_ports(applied: InstanceRecord, peer_url: str) -> tuple[int, ...]:
    """Return the ports, other than that of `peer_url`, at which a member may listen for peers.

    A member keeps its port until its rollout, which several updates in a row may fail to reach.
    """
    if not applied.is_present:
        return ()
    earlier = () if applied.is_rolled_out else applied.former_peer_ports
    recorded = (urlsplit(url).port for url in (applied.declared_peer_url, applied.peer_url))
    ports = {*earlier, *recorded} - {urlsplit(peer_url).port}
    return tuple(sorted(filter(None, ports)))


def changes_peer_port(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Return whether the inventory declares a new peer port for a member.

    A port is new if it is neither in the URL that the last update declared (`previous.peer_urls`)
    nor in the URL of the member's installed configuration (`peer_url`). The two differ if that
    update recorded another port and was interrupted before it configured the node. If the user then
    declares the installed port again, that does not count as a change.
    """
    urls = previous.peer_urls
    return any(
        each.peer_port
        not in {
            urlsplit(url).port for url in (urls[each.name], previous.instance(each.name).peer_url)
        }
        for each in cluster.present
        if each.name in urls
    )
