"""The refusal to delete a cluster on which Patroni depends, by an update or by `destroy`."""

from collections.abc import Collection, Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.plan.engine import review_scope
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import judge, unread_keys
from etcd_component.plan.patroni.instructions import name_scopes, setting_to_accept
from etcd_component.plan.patroni.risk import Objection
from etcd_component.plan.types import StackPlan
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord

_PAUSE_OR_STOP = (
    "first pause Patroni with `patronictl pause --wait`, or stop it and let its keys expire; to"
    " move it, see `etcd-cluster help move-patroni`"
)


def deleted_clusters(stack: StackPlan) -> list[ClusterRecord]:
    """Return the clusters that the update deletes, and does not return after a begun adoption."""
    previous = review_scope.records_under_review(stack)
    members = (each for each in previous.instances.values() if each.is_present)
    names = {each.cluster for each in members if not each.retained}
    records = map(previous.cluster, sorted(names - {each.cluster.name for each in stack.clusters}))
    return [each for each in records if Operation.ADOPTION not in each.under_way]


def find_objection(
    record: ClusterRecord, seen: PatroniView, accepted: Collection[str]
) -> Objection | None:
    """Return why the cluster must not be deleted now, or None if it may be."""
    harmed = judge.harmed_by_deletion(seen, unread_keys.recorded_prefixes(record), record.under_way)
    if not (scopes := judge.protected(harmed, accepted)):
        return None
    if seen.is_unread:
        text = Coded(
            "deletion-with-unread-keys",
            "Patroni in {scopes} may still use the cluster, and its keys cannot be read: {doubt}",
            scopes=name_scopes(scopes),
            doubt=seen.reading.doubt,
        )
        return Objection(text, scopes, [unread_keys.FIND_CAUSE])
    text = Coded(
        "deletion-demotes-primary",
        "Patroni uses the cluster, and its deletion would demote the primary in {scopes}",
        scopes=name_scopes(scopes),
    )
    if not seen.write_obstacle:
        return Objection(text, scopes, [_PAUSE_OR_STOP])
    way = Text(
        "Patroni cannot be paused while {obstacle}, so first end that as"
        " {etcd-cluster:status} says",
        obstacle=seen.write_obstacle,
    )
    return Objection(text, scopes, [way])


def refuse_in_use(stack: StackPlan) -> Iterator[Message]:
    """Refuse an update that deletes a cluster in use, and warn if that is unknown."""
    for record in deleted_clusters(stack):
        if (seen := stack.observed.patroni.get(record.name)) is None:
            continue
        place, accepted = f"cluster {record.name}", record.accept_demotion
        if found := find_objection(record, seen, accepted):
            advice = Text(
                "{way}. To accept the demotion, declare the cluster with {accept} for one more"
                " update",
                way=found.ways[0],
                accept=setting_to_accept((each.name for each in found.scopes), accepted),
            )
            yield Message.refusal(place, found.text, by_hand(Action.UNDO_EDIT, advice))
        elif doubt := seen.reading.doubt:
            text = Coded(
                "deletion-may-demote-primary",
                "it is deleted, and whether Patroni still uses it is unknown: {doubt}",
                doubt=doubt,
            )
            check = by_hand(Action.DECIDE, "make sure that none does, or it loses its primary")
            yield Message.warning(place, text, check, rank=Rank.URGENT)
