"""Departures: the steps that take a voter's endpoint away from Patroni.

Before such a step, an update or `defrag` may have to wait until Patroni has learned of another
voter. The *founders* are the voters with which the cluster was created or adopted.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Self

from etcd_component.model import Node
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.types import ClusterPlan, Mode, names_of
from etcd_component.state.records.cluster import ClusterRecord


@dataclass(frozen=True, slots=True)
class VoterHistory:
    """How the voters came to their endpoints, which decides whether Patroni knows them."""

    founders: frozenset[str]
    is_doubtful: bool
    """Whether the cluster was adopted or restored, so that Patroni may not know all founders.

    After an adoption it is sure to know only one of them, because the others may have joined just
    before. After a restore, a member with a founder's name may have replaced a lost one.
    """
    arriving: frozenset[str] = frozenset()
    """The members that begin to serve at a new endpoint in this update."""
    replaces_expired_ca: bool = False

    @classmethod
    def of_record(cls, record: ClusterRecord) -> Self:
        """Return the history of a cluster between updates."""
        is_restored = bool(record.restored)
        founders = _founders(record, is_restored=is_restored)
        return cls(founders, is_restored or record.adoption.found is not None)

    @classmethod
    def of_update(cls, plan: ClusterPlan) -> Self:
        """Return the history of a cluster, including the update that is planned."""
        revealed = [each for each in plan.staying if each.is_promoted and each.was_hidden]
        new = names_of([*plan.joining, *plan.rejoining, *revealed])
        return cls(
            _founders(plan.previous, is_restored=bool(plan.restore_number)),
            bool(plan.adoption or plan.restore_number),
            frozenset({*_readdressed_voters(plan), *new}),
            plan.pki.replaces_expired_ca,
        )

    def departure(
        self, change: DepartureKind, going: Collection[str], voters: Mapping[str, Node | None]
    ) -> Departure:
        """Return the departure of `going`, during which the rest of `voters` serves."""
        others = {name: node for name, node in voters.items() if name not in going}
        # Members leave after all other steps, so the wait before a removal delays no recovery.
        is_urgent = change is DepartureKind.LOSS or (
            self.replaces_expired_ca and change is not DepartureKind.REMOVAL
        )
        is_unsure = self.is_doubtful and not self.founders.isdisjoint(going)
        known = frozenset() if is_unsure else self.founders
        return Departure(change, tuple(going), others, known, self.arriving, is_urgent)

    def may_need_wait(self, departure: Departure) -> bool:
        """Return whether a wait may help a Patroni that reaches all voters."""
        others = departure.others
        if departure.change.is_brief:
            # A single other voter has no quorum meanwhile, so Patroni need not learn of it.
            return len(others) > 1 and self.founders.isdisjoint(others)
        if departure.change is DepartureKind.LOSS and not self.founders.isdisjoint(others):
            return False
        return bool(departure.going and others)


def find_all(plan: ClusterPlan) -> Iterator[Departure]:
    """Yield the departures of an edit before which a wait for Patroni may help."""
    if plan.mode is not Mode.UPDATE or plan.restore:
        return
    history = VoterHistory.of_update(plan)
    steps = (history.departure(*each) for each in _list_steps(plan))
    yield from filter(history.may_need_wait, steps)


def _list_steps(
    plan: ClusterPlan,
) -> Iterator[tuple[DepartureKind, Collection[str], Mapping[str, Node | None]]]:
    """Yield each kind of step with the voters that go, and with all voters at that time."""
    leaving, readdressed = _leaving_voters(plan), _readdressed_voters(plan)
    after = {each.name: each.node for each in plan.cluster.voters if not each.is_absent}
    voted = {each.name for each in plan.staying if not each.is_promoted}
    before = leaving | {name: node for name, node in after.items() if name in voted}

    yield DepartureKind.NEW_ENDPOINT, readdressed, before
    if before and before.keys() <= {*readdressed}:
        return
    meanwhile = leaving | after
    yield DepartureKind.LOSS, _lost_members(plan), meanwhile
    for each in plan.staying:
        if each.name in after and (each.restarts or each.repeats_rollout):
            yield DepartureKind.RESTART, [each.name], meanwhile
    yield DepartureKind.REMOVAL, leaving, after


def _leaving_voters(plan: ClusterPlan) -> dict[str, Node | None]:
    voters = (each for each in plan.leaving if not plan.previous.instance(each.name).is_learner)
    return {each.name: each.node for each in voters}


def _lost_members(plan: ClusterPlan) -> list[str]:
    return [each.name for each in plan.lost_removals if not each.is_done]


def _readdressed_voters(plan: ClusterPlan) -> list[str]:
    return [
        each.name
        for each in plan.staying
        if not (recorded := plan.previous.instance(each.name)).is_learner
        and recorded.client_url not in {"", each.instance.client_url}
    ]


def _founders(record: ClusterRecord, *, is_restored: bool) -> frozenset[str]:
    """Return the members that founded the cluster or were adopted, and have not moved.

    A restore makes them join again, but at the same endpoints, so they still count.
    """
    names = (entry.partition("=")[0] for entry in record.founders or ())
    return frozenset(
        each.name
        for each in map(record.instance, names)
        if each.is_present
        and not each.move.count
        and (is_restored or each.reports.join.member != "joined")
    )
