"""The phase that changes the membership, and then restarts one member at a time."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial

import pulumi

from etcd_component.plan.patroni.types import DepartureKind
from etcd_component.plan.types import names_of
from etcd_component.resources.engine import ordering
from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.guards import deferral
from etcd_component.resources.guards.known_members import wait_before
from etcd_component.resources.guards.trust_change import TrustGuard
from etcd_component.resources.messages import reachability, update_summary
from etcd_component.resources.steps import leader_zone
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import Instance, member, move, unfinished_destroy
from etcd_component.resources.steps.phases.credentials import IssuedCertificates
from etcd_component.resources.steps.phases.nodes import PreparedNodes


@dataclass(frozen=True, slots=True)
class ChangedMembers:
    """The steps that bring the members into the declared state."""

    joins: Mapping[str, StepCommand]
    """The step that bootstraps, joins or adopts each member, by instance name."""
    rollouts: Sequence[StepCommand]
    """The steps that restart the members whose files have changed."""
    steps: Sequence[pulumi.Resource]
    """All steps of the phase."""


def change_members(
    context: ClusterContext,
    nodes: PreparedNodes,
    restore_steps: Sequence[StepCommand],
    certificates: IssuedCertificates,
) -> ChangedMembers:
    """Move members, remove lost ones, join new ones, and do the rolling restart, in this order.

    Lost members are removed before the joins, because etcd adds no member while a voter is down.

    With `plan.deferral`, the update only repairs the cluster, because its other steps would
    invalidate the auth token of a Patroni that cannot log in again. The steps of the voters that
    still serve clients then wait for a barrier, which fails the update once the repairs and
    the certificates are done. Only the rejoin of such a voter comes first, if it may end an alarm.
    """
    plan, instances = context.plan, nodes.instances
    serving = plan.deferral.serving if plan.deferral else ()
    rejoining = plan.deferral.rejoining if plan.deferral else ()
    immediate = {name: each for name, each in instances.items() if name not in serving}
    joining = {name: e for name, e in instances.items() if name in immediate or name in rejoining}
    earlier = [*nodes.removals, *restore_steps]

    moves = move.register(context, immediate, earlier)
    lost = [
        member.remove(instances, each, "lost", [*earlier, *moves]) for each in plan.lost_removals
    ]
    steps = [*moves, *lost, *leader_zone.configure(plan, instances.values())]
    joins, rollouts = _join_and_roll_out(context, nodes, joining, immediate, restore_steps, steps)
    steps += [*joins.values(), *rollouts.values()]

    if plan.deferral:
        deferred = {name: each for name, each in instances.items() if name in serving}
        installed = [step for each in deferred.values() for step in each.installed]
        repairs = [*earlier, *steps, *installed, *certificates.steps]
        steps.append(deferral.barrier(context, plan.deferral, repairs))
        steps += move.register(context, deferred, [*earlier, *steps])
        late = {name: each for name, each in deferred.items() if name not in joining}
        late_joins, late_rollouts = _join_and_roll_out(
            context, nodes, late, deferred, restore_steps, steps
        )
        steps += [*late_joins.values(), *late_rollouts.values()]
        joins, rollouts = joins | late_joins, rollouts | late_rollouts

    reachability.report(plan, joins, list(rollouts.values()))
    update_summary.report(plan, joins, rollouts, [*restore_steps, *lost])
    # After an unfinished destroy, remove the undeclared members here. Once the first step of
    # `create_roles_and_users` has run, the state no longer shows the unfinished destroy.
    leaves = _leave_after_destroy(context, [*earlier, *steps])
    return ChangedMembers(joins, list(rollouts.values()), [*steps, *leaves])


def _join_and_roll_out(
    context: ClusterContext,
    nodes: PreparedNodes,
    joining: Mapping[str, Instance],
    instances: Mapping[str, Instance],
    restore_steps: Sequence[pulumi.Resource],
    after: Sequence[pulumi.Resource],
) -> tuple[dict[str, StepCommand], dict[str, StepCommand]]:
    """Return the joins of `joining` and the rollouts of `instances`, each by instance name."""
    earlier = [*nodes.removals, *restore_steps, *after]
    if context.plan.adopting:
        joins = _adopt(context, nodes, joining, earlier)
    else:
        joins = _join(context, joining, nodes.bootstrap, earlier)
    joined = [*nodes.removals, *after, *joins.values()]
    return joins, _roll_out(context, instances, restore_steps, joined)


def _join(
    context: ClusterContext,
    instances: Mapping[str, Instance],
    bootstrap: pulumi.Stash,
    after: Sequence[pulumi.Resource],
) -> dict[str, StepCommand]:
    """Join the voters, then the learners."""
    voters: dict[str, StepCommand] = {}
    for name in filter(instances.__contains__, (each.name for each in context.cluster.voters)):
        # With `--replace`, the engine makes the member leave as soon as this step is registered.
        wait = pulumi.ResourceOptions()
        for change in (DepartureKind.REPLACEMENT, DepartureKind.REJOIN):
            wait = wait.merge(wait_before(context.plan, context.patroni, change, after, name))
        voters[name] = member.join(instances[name], bootstrap, after, wait)
    return {
        name: voters.get(name) or member.join(instance, bootstrap, [*after, *voters.values()])
        for name, instance in instances.items()
    }


def _adopt(
    context: ClusterContext,
    nodes: PreparedNodes,
    instances: Mapping[str, Instance],
    after: Sequence[pulumi.Resource],
) -> dict[str, StepCommand]:
    """Adopt one running member after another, once all nodes are prepared.

    A learner that hides its client URL from Patroni comes before the voters, and any other learner
    after them.
    """

    def rank(name: str) -> tuple[bool, bool]:
        model = instances[name].steps.model
        return not context.cluster.hides(model), model.learner

    prepared = [step for each in nodes.instances.values() for step in (each.guard, *each.installed)]
    joins: dict[str, StepCommand] = {}
    for name in sorted(instances, key=rank):
        earlier = [*after, *prepared, *joins.values()]
        joins[name] = member.join(instances[name], nodes.bootstrap, earlier)
    return joins


def _roll_out(
    context: ClusterContext,
    instances: Mapping[str, Instance],
    restore_steps: Sequence[pulumi.Resource],
    joined: Sequence[pulumi.Resource],
) -> dict[str, StepCommand]:
    """Register the rolling restart: each rollout waits for `joined` and the previous rollouts.

    In a new cluster the rollouts restart nothing, so they check all members in parallel.
    """
    plan = context.plan
    rollouts: dict[str, StepCommand] = {}
    trust = TrustGuard(context, restarts=True)
    before_restart = partial(wait_before, plan, context.patroni, DepartureKind.RESTART)
    # Patroni can learn of a member's new port only after that member's rollout, so each restart
    # then has a wait of its own.
    has_new_endpoints = context.patroni and context.patroni.restarts_beside_new_endpoints
    shared_wait = None if has_new_endpoints else before_restart(joined)
    for name in filter(instances.__contains__, names_of(plan.restart_order)):
        previous = [] if plan.bootstrap.is_first_attempt else list(rollouts.values())
        order = ordering.after([*restore_steps, *previous])
        # `trust` and `patroni_wait` protect Patroni's connection to a voter that serves clients. An
        # update that only repairs (`plan.deferral`) restarts no such voter, so it needs neither.
        if not plan.deferral:
            patroni_wait = shared_wait or before_restart([*joined, *previous], name)
            order = order.merge(trust.check_before(name, [*joined, *previous])).merge(patroni_wait)
        rollouts[name] = member.roll_out(instances[name], joined, order)
    return rollouts


def _leave_after_destroy(
    context: ClusterContext, after: Sequence[pulumi.Resource]
) -> list[pulumi.Resource]:
    """Remove undeclared members, if an unfinished destroy deleted their Commands for leaving."""
    if not context.plan.unfinished_destroy:
        return []
    opts = context.child_options.merge(
        wait_before(context.plan, context.patroni, DepartureKind.REMOVAL, after)
    )
    return unfinished_destroy.leave(context, after, opts)
