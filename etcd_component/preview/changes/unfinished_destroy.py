"""What an update does to the members of a cluster that a destroy has not finished with."""

from collections.abc import Iterator

from etcd_component.advice.remedy import Change, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.etcd_api import quorum
from etcd_component.model import Cluster, Instance
from etcd_component.plan import restore
from etcd_component.preview.changes.phrases import located, sentence
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord

_TAKEN_BACK = "an unfinished destroy is taken back"


def uninstalled(previous: ClusterRecord, cluster: Cluster) -> list[Instance]:
    """The declared instances whose nodes the destroy has uninstalled."""
    if Operation.DESTROY not in previous.under_way:
        return []
    return [
        each
        for each in previous.joining(cluster)
        if each.name in previous.instances or each.endpoint in previous.endpoints
    ]


def changes(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """Sentences about the members that are left, and about those that were uninstalled."""
    if Operation.DESTROY not in previous.under_way:
        return
    members, gone = previous.present, uninstalled(previous, cluster)
    kept = [each.name for each in cluster.present if each.name in members]
    is_restored = restore.pending(previous, cluster) is not None
    if kept and not is_restored:
        yield f"{_TAKEN_BACK}: " + sentence(
            kept,
            "keep<s|> <its|their> data, and restart<s|> only if <its|their> files or <its|their>"
            " version change",
        )
    else:
        yield _TAKEN_BACK
    if not gone:
        return
    again = sentence(located(gone), "<was|were> uninstalled, and <is|are> installed again")
    if is_restored:
        yield again
    elif not cluster.settings.rm_data:
        yield f"{again} with the data that was kept"
    elif not members:
        yield Text(
            "{again} as a new, empty cluster, unless {etcd_restore} names a final snapshot or a"
            " backup",
            again=again,
        )
    else:
        yield again + _without_data(previous, gone)


def _without_data(previous: ClusterRecord, gone: list[Instance]) -> str:
    """What members whose data was deleted need, while the cluster still lists them."""
    members = previous.present
    voters = [name for name in members if not previous.of(name).is_learner]
    absent = [each for each in gone if not each.learner]
    if len(voters) < quorum.quorum(len(voters) + len(absent)):
        return Text(
            " without data; the others have no quorum, so {fix}",
            fix=Remedy(
                "restore the data of one ({restore})", restore=Edit("etcd_restore", Change.RAISE)
            ),
        )
    return Remedy(
        "; a member whose data was deleted joins only with a higher {rejoin}",
        rejoin=Edit("etcd_rejoin", Change.RAISE, gone[0].name),
    )
