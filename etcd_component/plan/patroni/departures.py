"""Departures: the steps of an update that take a voter's endpoint away from Patroni.

`dangers` derives the objections to them, and the waits before them. The *founders* are the voters
with which the cluster was created or adopted.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from etcd_component.model import Node
from etcd_component.plan import recovery
from etcd_component.plan.delivery import login_verdicts, reachability
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.patroni.types import Departure, DepartureKind, VoterHistory
from etcd_component.plan.types import ClusterPlan, Mode, StackPlan, names_of
from etcd_component.state.records.cluster import ClusterRecord

_Step = tuple[DepartureKind, Collection[str], Mapping[str, Node | None]]
"""A kind of step, with the voters that go, and with all voters at that time."""


def recorded_history(record: ClusterRecord) -> VoterHistory:
    """Return the history of a cluster between updates."""
    is_restored = bool(record.restored)
    founders = _founders(record, is_restored=is_restored)
    return VoterHistory(founders, is_restored or record.adoption.found is not None)


def find_all(stack: StackPlan, plan: ClusterPlan) -> list[Departure]:
    """Return each step of an update that takes voters away, in order, including the recoveries."""
    steps, history = recovery.classify(stack, plan), _planned_history(plan)
    found = []
    for change, going, voters in _list_steps(stack, plan, steps):
        if going:
            departure = replace(
                Departure.among(voters, change, going, history),
                exempt=frozenset(going).difference(steps.stopping),
                delays_recovery=_delays_recovery(plan, steps, change, going),
            )
            found.append(replace(departure, unprobed=_find_unprobed(stack, plan, departure)))
    return found


def find_guarded_removal(stack: StackPlan, plan: ClusterPlan) -> Departure | None:
    """Return the removal of voters that must be checked from Patroni's `hosts` first, or None."""
    return next((each for each in find_all(stack, plan) if _is_guarded(stack, plan, each)), None)


def _planned_history(plan: ClusterPlan) -> VoterHistory:
    revealed = [each for each in plan.staying if each.is_promoted and each.was_hidden]
    new = names_of([*plan.joining, *plan.rejoining, *revealed])
    readdressed, before = {*_readdressed_voters(plan)}, _voters_before(plan)
    keeps_endpoint = not (before and before.keys() <= readdressed)
    return VoterHistory(
        _founders(plan.previous, is_restored=bool(plan.restore_number)),
        is_doubtful=bool(plan.adoption or plan.restore_number),
        arriving=frozenset({*readdressed, *new}),
        is_reset=plan.mode is not Mode.UPDATE or bool(plan.restore) or not keeps_endpoint,
    )


def _list_steps(
    stack: StackPlan, plan: ClusterPlan, steps: recovery.ClassifiedSteps
) -> Iterator[_Step]:
    """Yield the steps. Members restart one at a time, but all that get a new address go at once."""
    leaving, readdressed = _leaving_voters(plan), _readdressed_voters(plan)
    before, after = _voters_before(plan), _voters_after(plan)
    meanwhile = leaving | after
    serving = {*reachability.endpoints_before(plan), *steps.stopping}
    staying = [name for name in plan.members if name in serving]
    replaced, down = replaced_members(stack), recovery.not_serving(stack, plan)

    yield DepartureKind.NEW_ENDPOINT, readdressed, before
    yield DepartureKind.LOSS, _lost_members(plan), meanwhile
    for name in staying:
        # These steps run beside the joins, so only a voter from before can stand in.
        if name in replaced and name in steps.stopping:
            yield DepartureKind.REPLACEMENT, [name], before
        elif plan.members[name].is_rejoin_raised and name not in down and not plan.restore:
            yield DepartureKind.REJOIN, [name], before
    # A restore stops all members at once, which only a pause covers.
    for name in () if plan.restore else staying:
        member = plan.members[name]
        is_edited = name in after and (member.restarts or member.repeats_rollout)
        if (is_edited or name in steps.stopping) and name not in {*replaced, *readdressed}:
            yield DepartureKind.RESTART, [name], meanwhile
    yield DepartureKind.REMOVAL, leaving, after


def _delays_recovery(
    plan: ClusterPlan,
    steps: recovery.ClassifiedSteps,
    change: DepartureKind,
    going: Collection[str],
) -> bool:
    match change:
        case DepartureKind.LOSS:
            return True
        case DepartureKind.REMOVAL:
            return False  # Members leave after all other steps.
        case DepartureKind.REPLACEMENT | DepartureKind.REJOIN:
            # The restarts of a cure come after all joins, and so after these steps.
            return steps.is_cure or not {*going}.isdisjoint(steps.repaired)
    return plan.pki.replaces_expired_ca


def _find_unprobed(stack: StackPlan, plan: ClusterPlan, departure: Departure) -> tuple[str, ...]:
    """Return the voters whose new endpoints count for a step. The probes precede the update."""
    if departure.change is DepartureKind.RESTART:
        return tuple(filter(stack.run.may_update, _readdressed_voters(plan)))
    if not _is_guarded(stack, plan, departure):
        return ()
    new = {*departure.history.arriving, *reachability.endpoints_of_new_voters(plan)}
    return tuple(name for name in departure.others if name in new)


def _is_guarded(stack: StackPlan, plan: ClusterPlan, departure: Departure) -> bool:
    if departure.change is not DepartureKind.REMOVAL or not departure.may_need_wait:
        return False
    if plan.unfinished_destroy:
        return False  # The members then leave in a step, before the check could run.
    if recovery.only_recovers_cluster(stack, plan) or not login_verdicts.patroni_clients(plan):
        return False
    return any(map(stack.run.may_update, departure.going))


def _voters_before(plan: ClusterPlan) -> dict[str, Node | None]:
    voted = {each.name for each in plan.staying if not each.is_promoted}
    staying = {name: node for name, node in _voters_after(plan).items() if name in voted}
    return _leaving_voters(plan) | staying


def _voters_after(plan: ClusterPlan) -> dict[str, Node | None]:
    return {each.name: each.node for each in plan.cluster.voters if not each.is_absent}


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
