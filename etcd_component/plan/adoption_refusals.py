"""Edits that an adoption rules out before it and afterwards; `conflicts` has the rest. Pure."""

from collections.abc import Iterator

from etcd_component.advice.remedy import Action, Change, Edit, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster, releases
from etcd_component.model.adoption import Adoption
from etcd_component.model.words import join_words
from etcd_component.plan import adoption as adoptions
from etcd_component.shared.machine.finding import Finding
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord


def problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """The problems that the state shows, without a look at the nodes."""
    recorded = previous.adoption.found
    if recorded and previous.adoption.is_finished:
        yield from _finished(previous, cluster, recorded)
        return
    if cluster.settings.adopt and not recorded:
        yield from _own_cluster(previous, cluster)
    if adoptions.is_undecided(previous, cluster):
        yield from _lost(cluster)


def _own_cluster(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """The stack has created the cluster, or has begun to."""
    if previous.members or Operation.DESTROY in previous.under_way:
        yield Finding(
            Text(
                "{etcd_adopt} is set, but this stack has created the cluster and manages it already"
            ),
            Remedy(
                "delete {edit}; to adopt another cluster, use another stack",
                edit=Edit("etcd_adopt", Change.DELETE),
            ),
        )
    elif claimed := [each.name for each in cluster.present if previous.of(each.name).claim]:
        yield Finding(
            Text(
                "{etcd_adopt} is set, but an earlier update has installed {claimed} for a new"
                " cluster",
                claimed=join_words(claimed),
            ),
            Remedy(
                "delete {edit} to create that cluster; to adopt one, use another stack",
                edit=Edit("etcd_adopt", Change.DELETE),
            ),
        )


def _lost(cluster: Cluster) -> Iterator[Finding]:
    lost = [each.name for each in cluster.instances if each.lost]
    if lost and (ruling := table.during(Operation.ADOPTION, Operation.REMOVE_LOST)).is_refused:
        yield Finding(
            Text(
                "only running members can be adopted, but {etcd_lost} is set for {names}",
                names=join_words(lost),
            ),
            ruling.named(
                by_hand(
                    Action.OTHER,
                    Text(
                        "remove lost members with `etcdctl member remove`, and delete their {lines}"
                    ),
                )
            ),
        )


def _finished(previous: ClusterRecord, cluster: Cluster, recorded: Adoption) -> Iterator[Finding]:
    settings = cluster.settings
    if settings.adopt not in (None, recorded.cluster_id):
        yield Finding(
            Text(
                "{etcd_adopt} is {adopt}, but this stack has adopted {cluster_id}",
                adopt=settings.adopt,
                cluster_id=recorded.cluster_id,
            ),
            Remedy(
                "delete {edit}; to adopt another cluster, use another stack",
                edit=Edit("etcd_adopt", Change.DELETE),
            ),
        )
    new = [each.name for each in cluster.present if not previous.of(each.name).binary]
    if new and settings.install in {"archive", "upload"} and not settings.archive_sha256:
        yield Finding(
            f"the checksum of etcd {settings.version} is unknown, so it cannot be installed for"
            f" {join_words(new)}",
            releases.how_to_add(settings.version),
        )
