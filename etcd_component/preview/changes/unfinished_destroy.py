"""Sentences on an update that brings a cluster back after a destroy has stopped halfway."""

from collections.abc import Iterator

from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.etcd_api import quorum
from etcd_component.plan.types import ClusterPlan, UnfinishedDestroy
from etcd_component.preview.changes.phrases import names_with_addresses
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.text.words import sentence

_TAKEN_BACK = "an unfinished destroy is taken back"


def changes(plan: ClusterPlan) -> Iterator[str]:
    """Say what becomes of the members that are left, and of those that were uninstalled."""
    destroy = plan.unfinished_destroy
    if destroy is None:
        return
    gone = destroy.uninstalled
    left = (each for each in plan.present if each.name in destroy.survivors)
    kept = [each.name for each in left if not plan.previous.reinstalls(each.instance)]
    if kept and not plan.restore:
        yield f"{_TAKEN_BACK}: " + sentence(
            kept,
            "keep<s|> <its|their> data, and restart<s|> only if <its|their> files or <its|their>"
            " version change",
        )
    else:
        yield _TAKEN_BACK
    if not gone:
        return
    again = sentence(
        names_with_addresses(gone), "<was|were> uninstalled, and <is|are> installed again"
    )
    if plan.restore:
        yield again
    elif not plan.cluster.settings.rm_data:
        yield f"{again} with the data that was kept"
    elif not destroy.survivors:
        yield Text(
            "{again} as a new, empty cluster, unless {etcd_restore} names a final snapshot or a"
            " backup",
            again=again,
        )
    else:
        yield again + _advise_on_lost_data(plan.previous, destroy)


def _advise_on_lost_data(previous: ClusterRecord, destroy: UnfinishedDestroy) -> str:
    """Say what members without data need while the cluster still lists them."""
    gone = destroy.uninstalled
    voters = [name for name in destroy.survivors if not previous.instance(name).is_learner]
    absent = [each for each in gone if not each.learner]
    if len(voters) < quorum.quorum(len(voters) + len(absent)):
        return Text(
            " without data; the others have no quorum, so {fix}",
            fix=Remedy(
                "restore the data of one ({restore})", restore=Edit("etcd_restore", EditKind.RAISE)
            ),
        )
    return Remedy(
        "; a member whose data was deleted joins only with a higher {rejoin}",
        rejoin=Edit("etcd_rejoin", EditKind.RAISE, gone[0].name),
    )
