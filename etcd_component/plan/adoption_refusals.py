"""Edits that an adoption rules out: before it, while it is unfinished, and afterwards. Pure."""

from collections.abc import Iterator

from etcd_component.agent.system.finding import Finding
from etcd_component.model import Cluster, releases
from etcd_component.model.adoption import Adoption
from etcd_component.model.words import join_words
from etcd_component.plan import adoption as adoptions
from etcd_component.state import adoption as records
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.record import applied_to


def problems(previous: LastUpdate, cluster: Cluster) -> Iterator[Finding]:
    """The problems that the state shows, without a look at the nodes."""
    recorded = records.recorded(previous, cluster.name)
    if recorded and records.is_finished(previous, cluster.name):
        yield from _finished(previous, cluster, recorded)
        return
    if recorded:
        yield from _unfinished(previous, cluster, recorded)
    elif cluster.settings.adopt:
        yield from _own_cluster(previous, cluster)
    if adoptions.pending(previous, cluster):
        yield from _not_while_adopting(cluster)


def _own_cluster(previous: LastUpdate, cluster: Cluster) -> Iterator[Finding]:
    """The stack has created the cluster, or has begun to."""
    if previous.members(cluster.name) or previous.is_partly_destroyed(cluster.name):
        yield Finding(
            "etcd_adopt is set, but this stack has created the cluster and manages it already",
            "delete etcd_adopt; to adopt another cluster, use another stack",
        )
    elif claimed := [each.name for each in cluster.present if applied_to(previous, each).claim]:
        yield Finding(
            f"etcd_adopt is set, but an earlier update has installed {join_words(claimed)} for a"
            " new cluster",
            "delete etcd_adopt to create that cluster; to adopt one, use another stack",
        )


def _give_up(previous: LastUpdate, cluster: Cluster) -> str:
    """The way out of an unfinished adoption that leaves other clusters alone."""
    step = "run `etcd-cluster destroy`"
    if any(each.cluster != cluster.name for each in previous.instances.values()):
        step = "delete the whole cluster from the inventory and run `pulumi up`"
    return f"to give it up and keep the data, {step}"


def _unfinished(previous: LastUpdate, cluster: Cluster, recorded: Adoption) -> Iterator[Finding]:
    settings, has_begun = cluster.settings, records.has_begun(previous, cluster.name)
    unfinished = f"the adoption of {recorded.cluster_id} has not finished"
    give_up = _give_up(previous, cluster)
    if not settings.adopt or (has_begun and settings.adopt != recorded.cluster_id):
        yield Finding(
            f"etcd_adopt was {'changed' if settings.adopt else 'deleted'}, but {unfinished}",
            f'restore etcd_adopt: "{recorded.cluster_id}" and run `pulumi up`; {give_up}',
        )
    if not has_begun:
        return
    declared = {each.name: each.node.address for each in cluster.instances}
    moved = {
        each.name
        for each in previous.of_cluster(cluster.name)
        if each.contacted and each.address != declared.get(each.name, each.address)
    }
    if changed := sorted(moved | (declared.keys() ^ {*recorded.members})):
        yield Finding(
            f"members cannot change ({join_words(changed)}) while {unfinished}",
            f"restore the hosts of {join_words(recorded.members)}, run `pulumi up`, and then repeat"
            f" this edit; {give_up}",
        )
    if recorded.version and settings.version != recorded.version:
        yield Finding(
            f"etcd_version cannot change while {unfinished}",
            f'keep "{recorded.version}", run `pulumi up`, and then repeat this edit',
        )


def _not_while_adopting(cluster: Cluster) -> Iterator[Finding]:
    if cluster.settings.restore:
        yield Finding(
            "etcd_restore would replace the data that etcd_adopt takes over",
            "delete etcd_restore; a restore is possible once the adoption has finished",
        )
    if lost := [each.name for each in cluster.instances if each.lost]:
        yield Finding(
            f"only running members can be adopted, but etcd_lost is set for {join_words(lost)}",
            "remove lost members with `etcdctl member remove`, and delete their lines; an"
            " adoption that has begun must be given up first: see docs/adoption.md",
        )


def _finished(previous: LastUpdate, cluster: Cluster, recorded: Adoption) -> Iterator[Finding]:
    settings = cluster.settings
    if settings.adopt not in (None, recorded.cluster_id):
        yield Finding(
            f"etcd_adopt is {settings.adopt}, but this stack has adopted {recorded.cluster_id}",
            "delete etcd_adopt; to adopt another cluster, use another stack",
        )
    new = [each.name for each in cluster.present if not applied_to(previous, each).binary]
    if new and settings.install in {"archive", "upload"} and not settings.archive_sha256:
        yield Finding(
            f"the checksum of etcd {settings.version} is unknown, so it cannot be installed for"
            f" {join_words(new)}",
            releases.how_to_add(settings.version),
        )
