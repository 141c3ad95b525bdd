"""The check that `destroy` takes no cluster away from a running Patroni."""

from collections.abc import Mapping, Sequence, Set

from etcd_component.advice.text import Text
from etcd_component.cli.stack import Stack
from etcd_component.model.errors import ReportedError
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import deletion
from etcd_component.plan.patroni.instructions import setting_to_accept
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord

_THEN_UPDATE = Text(" and run {pulumi:up} first")


def refuse_in_use(
    stack: str, previous: StackRecord, views: Mapping[str, PatroniView], stoppable: Set[str]
) -> None:
    """Raise ReportedError if Patroni depends on a cluster. `views` has the keys of each.

    Unread keys count only if the destroy can stop a member, which must be among `stoppable`. Once
    all machines are gone, a program could never apply an acceptance.
    """
    for name, seen in views.items():
        record = previous.cluster(name)
        if seen.is_unread and stoppable.isdisjoint(record.instances):
            continue
        # Load the inventory only if its acceptance can matter.
        if not deletion.find_objection(record, seen, accepted=()):
            continue
        accepted, next_step = _read_acceptance(stack, record)
        if found := deletion.find_objection(record, seen, accepted):
            raise ReportedError(
                Text(
                    "cluster {name}: {cause}. No changes were made. Fix: {way}. To accept the"
                    " demotion, set {accept}{next_step}",
                    name=name,
                    cause=found.text,
                    way=found.ways[0],
                    accept=setting_to_accept((each.name for each in found.scopes), accepted),
                    next_step=next_step,
                )
            )


def _read_acceptance(stack: str, record: ClusterRecord) -> tuple[Sequence[str], str]:
    """Return a cluster's `etcd_accept_demotion`, and the words for what an edit of it needs too.

    The inventory decides, because no update may be possible any more. The state decides for a
    cluster that only a program declares, and if the inventory is invalid.
    """
    try:
        configuration = Stack(stack, offline=True).configuration()
    except ReportedError as error:
        return record.accept_demotion, Text(", and correct this: {error}", error=error)
    for cluster in configuration.clusters if configuration else ():
        if cluster.name == record.name:
            return cluster.settings.accept_demotion, ""
    return record.accept_demotion, _THEN_UPDATE
