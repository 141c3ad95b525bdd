"""Departures: the steps of an update that take a voter's endpoint away from Patroni.

These are a change of the endpoint, the loss of a member, a restart and a removal. Before such a
step, the update may have to wait until Patroni has learned of another voter. The *founders* are the
voters with which the cluster was created or adopted.
"""

from collections.abc import Collection, Iterator, Mapping
from functools import partial

from etcd_component.model import Node
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.types import ClusterPlan, Mode, names_of


def find_all(plan: ClusterPlan) -> Iterator[Departure]:
    """Yield the departures during which another voter stays available.

    For any other departure, waiting for Patroni would not help.
    """
    if plan.mode is not Mode.UPDATE or plan.restore:
        return
    leaving, readdressed, founders = (
        _leaving_voters(plan),
        _readdressed_voters(plan),
        _founders(plan),
    )
    after = {each.name: each.node for each in plan.cluster.voters if not each.is_absent}
    voted = {each.name for each in plan.staying if not each.is_promoted}
    before = leaving | {name: node for name, node in after.items() if name in voted}
    departure = partial(among, plan)

    yield from departure(DepartureKind.NEW_ENDPOINT, readdressed, before)
    if before and before.keys() <= {*readdressed}:
        return
    meanwhile = leaving | after
    if founders.isdisjoint(meanwhile):
        yield from departure(DepartureKind.LOSS, _lost_members(plan), meanwhile)
    for each in plan.staying:
        rest = meanwhile.keys() - {each.name}
        restarts = each.name in after and (each.restarts or each.repeats_rollout)
        # A single other voter has no quorum during the restart, so do not wait for Patroni to learn
        # of that voter.
        if restarts and len(rest) > 1 and founders.isdisjoint(rest):
            yield from departure(DepartureKind.RESTART, [each.name], meanwhile)
    yield from departure(DepartureKind.REMOVAL, leaving, after)


def among(
    plan: ClusterPlan,
    change: DepartureKind,
    going: Collection[str],
    voters: Mapping[str, Node | None],
) -> Iterator[Departure]:
    """Yield the departure of `going`, unless none of the `voters` stays available."""
    others = {name: node for name, node in voters.items() if name not in going}
    if not (going and others):
        return
    revealed = [each for each in plan.staying if each.is_promoted and each.was_hidden]
    new = names_of([*plan.joining, *plan.rejoining, *revealed])
    arriving = frozenset({*_readdressed_voters(plan), *new})
    # Members leave after all other steps, so the wait before a removal delays no recovery.
    is_urgent = change is DepartureKind.LOSS or (
        plan.pki.replaces_expired_ca and change is not DepartureKind.REMOVAL
    )
    # Patroni normally knows the endpoints of all founders. When a founder goes, do not rely on that
    # in two cases. In an adopted cluster, Patroni is sure to know only one of them, because the
    # others may have joined just before the adoption. After a restore, a member with a founder's
    # name may have replaced a lost one.
    founders = _founders(plan)
    is_unsure = (plan.adoption or plan.restore_number) and not founders.isdisjoint(going)
    known = frozenset() if is_unsure else founders
    yield Departure(change, tuple(going), others, known, arriving, is_urgent)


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


def _founders(plan: ClusterPlan) -> frozenset[str]:
    """Return the members that founded the cluster or were adopted, and have not moved.

    A restore makes them join again, but at the same endpoints, so they still count.
    """
    names = (entry.partition("=")[0] for entry in plan.previous.founders or ())
    return frozenset(
        each.name
        for each in map(plan.previous.instance, names)
        if each.is_present
        and not each.move.count
        and (plan.restore_number or each.reports.join.member != "joined")
    )
