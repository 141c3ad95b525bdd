"""Warnings of zone layouts that lose the quorum with one zone, or that have no effect."""

from collections.abc import Iterable, Iterator
from itertools import combinations, product

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.inventory.arguments.assumptions import has_placeholder
from etcd_component.model import Cluster
from etcd_component.model.zones import Zones
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.text.suggestions import hint
from etcd_component.text.words import join_words

_ENOUGH_ZONES = 3


def warn_of_weak_layout(stack: StackPlan) -> Iterator[Message]:
    """Warn of weaknesses in how the voters are spread over zones after the update.

    Never refuse, because the repair after the loss of a zone passes through such layouts.
    """
    for plan in stack.clusters:
        if not (zones := Zones.from_cluster(plan.cluster)):
            continue
        found = [*_check_quorum(plan, zones), *_check_names(plan, zones, stack.run.declared)]
        if not has_placeholder(str(zones)):
            found += _check_leader_zone(plan, zones)
        yield from (each for each in found if not has_placeholder(each.text + each.remedy))


def _warning(plan: ClusterPlan, text: Coded, advice: str) -> Message:
    remedy = by_hand(Action.OTHER, advice)
    return Message.warning(plan.place, text, remedy, rank=Rank.MINOR)


def _check_quorum(plan: ClusterPlan, zones: Zones) -> Iterator[Message]:
    cluster = plan.cluster
    voters = [each.name for each in cluster.voters]
    staying = {each.name for each in cluster.present}
    gone = [name for name in plan.previous.present if name not in staying]
    when = f"after the removal of {join_words(gone)}, " if gone else ""
    if len(zones.names(voters)) < _ENOUGH_ZONES:
        fix = "spread the voters over at least three zones"
    else:
        fix = f"keep at most {cluster.fault_tolerance} of them in any zone"
    for zone in zones.names(voters):
        if (left := len(zones.instances_outside(zone, voters))) < cluster.quorum:
            text = Coded(
                "zone-loss-costs-quorum",
                "{when}the loss of zone {zone} ({names}) would cost the quorum: it leaves {left}"
                " of {voters} voters, and writes need {quorum}",
                when=when,
                zone=zone,
                names=", ".join(zones.instances_in(zone, voters)),
                left=left,
                voters=len(voters),
                quorum=cluster.quorum,
            )
            yield _warning(plan, text, fix)
    if zones.by_instance and (unplaced := zones.instances_in(None, voters)):
        text = Coded(
            "zone-missing",
            "{etcd_zone} is missing for {names}, so the loss of a zone may cost more voters than"
            " previews, the status and alerts assume",
            names=join_words(unplaced),
        )
        yield _warning(plan, text, Text("set it on all {hosts}"))


def _check_names(plan: ClusterPlan, zones: Zones, others: Iterable[Cluster]) -> Iterator[Message]:
    for first, second in combinations(zones.names(zones.by_instance), 2):
        if first.lower() == second.lower():
            yield _warning(
                plan,
                Coded(
                    "zones-differ-in-case",
                    "{first} and {second} count as two zones",
                    first=first,
                    second=second,
                ),
                "if they are one, spell them alike",
            )
    neighbours = [
        each for other in others if other.name != plan.cluster.name for each in other.present
    ]
    for own, other in product(plan.cluster.present, neighbours):
        # Compare the bastions too, because machines in two private networks may have the same
        # address.
        is_same_network = own.node.login.bastion == other.node.login.bastion
        differ = own.zone and other.zone and own.zone != other.zone
        if differ and is_same_network and own.node.machine_keys == other.node.machine_keys:
            text = Coded(
                "machine-in-two-zones",
                "{own} is in zone {zone}, but {other} on the same machine is in zone {other_zone}",
                own=own.name,
                zone=own.zone,
                other=other.name,
                other_zone=other.zone,
            )
            yield _warning(plan, text, Text("give both the same {etcd_zone}"))


def _check_leader_zone(plan: ClusterPlan, zones: Zones) -> Iterator[Message]:
    voters = [each.name for each in plan.cluster.voters]
    if not zones.leader or zones.preferred_leaders(voters):
        return
    known = zones.names(voters)
    fix = f"add a voter there, or choose one of {', '.join(known)}"
    if not known:
        fix = Text("set {etcd_zone} on the {hosts}")
    elif zones.leader not in zones.by_instance.values():
        fix = hint(zones.leader, known, fix)
    text = Coded(
        "leader-zone-without-voter",
        "{etcd_leader_zone} has no effect, because no voter is in zone {zone}",
        zone=zones.leader,
    )
    yield _warning(plan, text, fix)
