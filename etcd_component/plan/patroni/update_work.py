"""The work of an update and the facts of its review, in the terms of `dangers`."""

from collections.abc import Sequence

from etcd_component.etcd_api.quorum import quorum
from etcd_component.plan import recovery
from etcd_component.plan.delivery import login_verdicts, reachability, tokens
from etcd_component.plan.delivery.login_verdicts import Patroni, Verdict
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.observations import LoginsView, PatroniView
from etcd_component.plan.patroni import dangers, departures, unread_keys, visible_learners
from etcd_component.plan.patroni.dangers import PatroniFacts, Work
from etcd_component.plan.patroni.types import Departure
from etcd_component.plan.types import ClusterPlan, StackPlan, names_of
from etcd_component.shared.patroni import learners
from etcd_component.shared.patroni.scope import ScopesReading


def describe(stack: StackPlan, plan: ClusterPlan) -> Work:
    """Return what an update does to a cluster."""
    steps, keys = recovery.classify(stack, plan), _keys(stack, plan)
    # A restore that has begun counts too, as long as the former data is still served.
    is_done = plan.restore and (plan.restore.wanted.done_on or recovery.is_certain(plan))
    before = tokens.serving_voters(stack, plan, down=())
    return Work(
        departures.find_all(stack, plan),
        # Members restart after the joins, and before the removals.
        voter_count=len(plan.cluster.voters) + len(before.intersection(names_of(plan.leaving))),
        majority=find_moving_majority(stack, plan, steps.stopping),
        stops_all=bool(plan.restore),
        is_restore_exempt=bool(is_done or keys.write_obstacle),
        is_ordinary=steps.has_ordinary,
        corrects_logins=True,
        stopping_beside={
            each.name: visible_learners.voters_stopping_beside(stack, plan, each, steps.stopping)
            for each in filter(learners.can_be_picked, keys.learners)
        },
    )


def gather_facts(stack: StackPlan, plan: ClusterPlan) -> PatroniFacts:
    """Return what the review has seen. The servers have probed the voters before the update."""
    view = stack.observed.logins.get(plan.cluster.name, LoginsView())
    keys = _keys(stack, plan)
    return PatroniFacts(
        keys.reading,
        unread_keys.declared_prefixes(plan),
        keys.learners,
        _find_patronis(plan, view, recovery.classify(stack, plan)),
        reachability.from_probes(view, reachability.endpoints_before(plan)).without(view.down),
    )


def find_awaited(stack: StackPlan, plan: ClusterPlan) -> list[Departure]:
    """Return the steps of an update before which Patroni may have to learn of another voter."""
    accepted = plan.cluster.settings.accept_demotion
    return [*dangers.find_awaited(describe(stack, plan), gather_facts(stack, plan), accepted)]


def find_moving_majority(stack: StackPlan, plan: ClusterPlan, stopping: Sequence[str]) -> list[str]:
    """Return those of `stopping` that move together, before any join, if that leaves no quorum."""
    moves = {*names_of(plan.moving)} - replaced_members(stack)
    moving = [name for name in stopping if name in moves]
    serving = tokens.serving_voters(stack, plan, recovery.not_serving(stack, plan))
    before = tokens.serving_voters(stack, plan, down=())
    return moving if moving and len(serving) - len(moving) < quorum(len(before)) else []


def _find_patronis(
    plan: ClusterPlan, view: LoginsView, steps: recovery.ClassifiedSteps
) -> list[Patroni]:
    """Return the Patronis in `hosts`, except those whose login holds up no such update."""
    if steps.restores_login and not steps.has_ordinary:
        return []
    blocking = login_verdicts.find_blocking(plan, view)
    judged = login_verdicts.judge_patronis(view, *login_verdicts.prefixes(plan))
    return [each for each in judged if each.verdict is not Verdict.UNSAFE or each in blocking]


def _keys(stack: StackPlan, plan: ClusterPlan) -> PatroniView:
    return stack.observed.patroni.get(plan.cluster.name, PatroniView(ScopesReading()))
