"""The objection to an update of a cluster whose keys cannot be read, if Patroni may use it."""

from collections.abc import Iterator, Sequence

from etcd_component.advice.clients import PATRONI
from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.plan import recovery
from etcd_component.plan.delivery import rotations
from etcd_component.plan.patroni import judge, settings
from etcd_component.plan.patroni.instructions import name_scopes
from etcd_component.plan.patroni.risk import Objection
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.patroni.scope import Scope
from etcd_component.state.records.cluster import ClusterRecord

FIND_CAUSE = Text("{etcd-cluster:status} shows why they cannot be read, and how to correct that")


def object_to(plan: ClusterPlan, scopes: Sequence[Scope], doubt: str) -> Objection:
    """Return the objection to an edit that nothing shows to be safe for these scopes."""
    text = Coded(
        "patroni-keys-unread",
        "this edit could cost Patroni in {scopes} its primary, and its keys cannot be read:"
        " {doubt}",
        scopes=name_scopes(scopes),
        doubt=doubt,
    )
    # The status knows no cluster whose adoption has not begun.
    return Objection(text, scopes, ["correct that first" if plan.adopting else FIND_CAUSE])


def objections_to_settings(stack: StackPlan, plan: ClusterPlan) -> Iterator[Objection]:
    """Object to harmful settings beside a recovery, whose own steps pass with unread keys."""
    seen = stack.observed.patroni.get(plan.cluster.name)
    if seen is None or recovery.classify(stack, plan).has_ordinary:
        return
    unread = judge.unread(seen.reading, declared_prefixes(plan))
    if scopes := [each for each in unread if settings.has_new_risk(plan, seen, each)]:
        yield object_to(plan, scopes, seen.reading.doubt)


def declared_prefixes(plan: ClusterPlan) -> list[str]:
    """Return the prefixes of the clients of kind `patroni`, before and after the update."""
    return [*recorded_prefixes(plan.previous), *plan.cluster.settings.patroni_prefixes]


def recorded_prefixes(record: ClusterRecord) -> list[str]:
    """Return the prefixes of the clients of kind `patroni` that the last update had."""
    clients = rotations.recorded_clients(record).values()
    return [keys for kind, keys in clients if kind == PATRONI and keys]
