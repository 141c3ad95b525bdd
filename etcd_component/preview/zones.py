"""What a preview says about zones: their changes, and layouts that cost the quorum. Pure."""

from collections.abc import Iterable, Iterator
from itertools import combinations, product

from etcd_component.advice.text import Text
from etcd_component.inventory.arguments.assumptions import has_placeholder
from etcd_component.model import Cluster
from etcd_component.model.suggestions import hint
from etcd_component.model.words import join_words
from etcd_component.model.zones import Zones
from etcd_component.state.records.cluster import ClusterRecord

_ENOUGH_ZONES = 3


def changes(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """Parts of the summary, for the zones of a running cluster that change."""
    before, after = previous.zones, Zones.of(cluster)
    moved = [
        each.name for each in cluster.present if each.zone != before.by_instance.get(each.name)
    ]
    for zone in (*after.names(moved), None):
        if names := after.within(zone, moved):
            yield f"{join_words(names)} {'are' if names[1:] else 'is'} now in {_described(zone)}"
    if before.leader != after.leader:
        yield f"handovers of the leadership now prefer {_described(after.leader)}"


def _described(zone: str | None) -> str:
    if has_placeholder(zone):
        return "a zone that is not known yet"
    return f"zone {zone}" if zone else "no zone"


def handover(cluster: Cluster, leader: str, *, only_with_changes: bool = False) -> str:
    """A sentence if the update will take the leadership from today's `leader`; else empty."""
    preferred = Zones.of(cluster).preferred(each.name for each in cluster.voters)
    if not leader or not preferred or leader in preferred:
        return ""
    if only_with_changes:
        return (
            f"Cluster {cluster.name}: {leader} is the leader, outside zone"
            f" {cluster.settings.leader_zone}. With a plan or --expect-no-changes, an update that"
            " changes nothing leaves it there; a plain `pulumi up` hands over."
        )
    return (
        f"Cluster {cluster.name}: {leader} is the leader; the update hands over to a voter in zone"
        f" {cluster.settings.leader_zone}, if one is healthy."
    )


def warnings(previous: ClusterRecord, cluster: Cluster, others: Iterable[Cluster]) -> Iterator[str]:
    """The weaknesses of the layout that the update leaves; `others` may share its machines.

    None of them is a refusal: the repair after the loss of a zone passes through such layouts.
    """
    zones = Zones.of(cluster)
    if not zones:
        return
    found = [*_of_quorum(previous, cluster, zones), *_of_names(cluster, zones, others)]
    if not has_placeholder(str(zones)):
        found += _of_leader(cluster, zones)
    for text in found:
        if not has_placeholder(text):
            yield Text("cluster {name}: {text}", name=cluster.name, text=text)


def _of_quorum(previous: ClusterRecord, cluster: Cluster, zones: Zones) -> Iterator[str]:
    voters = [each.name for each in cluster.voters]
    staying = {each.name for each in cluster.present}
    gone = [name for name in previous.present if name not in staying]
    when = f"after the removal of {join_words(gone)}, " if gone else ""
    if len(zones.names(voters)) < _ENOUGH_ZONES:
        fix = "Spread the voters over at least three zones"
    else:
        fix = f"Keep at most {cluster.fault_tolerance} of them in any zone"
    for zone in zones.names(voters):
        if (left := len(zones.outside(zone, voters))) < cluster.quorum:
            yield (
                f"{when}the loss of zone {zone} ({', '.join(zones.within(zone, voters))}) would"
                f" cost the quorum: it leaves {left} of {len(voters)} voters, and writes need"
                f" {cluster.quorum}. {fix}"
            )
    if zones.by_instance and (unplaced := zones.within(None, voters)):
        yield Text(
            "{etcd_zone} is missing for {names}, so the loss of a zone may cost more voters than"
            " previews, the status and alerts assume. Set it on all {hosts}",
            names=join_words(unplaced),
        )


def _of_names(cluster: Cluster, zones: Zones, others: Iterable[Cluster]) -> Iterator[str]:
    for first, second in combinations(zones.names(zones.by_instance), 2):
        if first.lower() == second.lower():
            yield f"{first} and {second} count as two zones; if they are one, spell them alike"
    neighbours = [each for other in others if other.name != cluster.name for each in other.present]
    for own, other in product(cluster.present, neighbours):
        # Machines of two private networks may have the same address.
        is_same_network = own.node.login.bastion == other.node.login.bastion
        differ = own.zone and other.zone and own.zone != other.zone
        if differ and is_same_network and own.node.machine_keys == other.node.machine_keys:
            yield Text(
                "{own} is in zone {zone}, but {other} on the same machine is in zone {other_zone};"
                " give both the same {etcd_zone}",
                own=own.name,
                zone=own.zone,
                other=other.name,
                other_zone=other.zone,
            )


def _of_leader(cluster: Cluster, zones: Zones) -> Iterator[str]:
    voters = [each.name for each in cluster.voters]
    if not zones.leader or zones.preferred(voters):
        return
    known = zones.names(voters)
    fix = f"add a voter there, or choose one of {', '.join(known)}"
    if not known:
        fix = Text("set {etcd_zone} on the {hosts}")
    elif zones.leader not in zones.by_instance.values():
        fix = hint(zones.leader, known, fix)
    yield Text(
        "{etcd_leader_zone} has no effect, because no voter is in zone {zone}; {fix}",
        zone=zones.leader,
        fix=fix,
    )
