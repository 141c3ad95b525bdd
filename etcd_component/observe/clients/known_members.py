"""Queries to the nodes about how long Patroni has been able to discover their members.

Before members leave, an update waits until Patroni has had time to discover the remaining ones.
"""

from collections.abc import Mapping, Sequence
from concurrent.futures import Future
from dataclasses import replace

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Node
from etcd_component.observe.clients import scopes
from etcd_component.plan.patroni import known_members, update_work
from etcd_component.plan.patroni.types import Departure
from etcd_component.plan.patroni.wait_types import Wait
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.endpoint import Endpoint


def observe_for_preview(stack: StackPlan) -> StackPlan:
    """Predict the waits in a preview, from the answers of the members that Patroni must know.

    Call this last, because Patroni's keys and the servers' probes decide which members are asked.
    """
    found = {}
    for plan in stack.clusters if stack.run.is_preview else ():
        view = stack.observed.patroni.get(plan.cluster.name)
        if not (view and (exposed := known_members.scopes_to_wait_for(plan, view.reading))):
            continue
        awaited = update_work.find_awaited(stack, plan)
        departures = [each for each in awaited if known_members.concerned_scopes(each, exposed)]
        present = {
            name: node
            for each in departures
            for name, node in each.others.items()
            if name not in each.history.arriving
        }
        seen = ask_members(plan, present)
        found[plan.cluster.name] = [*known_members.predict_waits(departures, exposed, seen)]
    return replace(stack, observed=replace(stack.observed, waits=found))


def find_wait(
    plan: ClusterPlan, before: Future[ScopesReading], departures: Sequence[Departure]
) -> Wait | None:
    """Return how long to wait for Patroni to discover the remaining members; None for no wait.

    `departures` are the members that are about to leave, and `before` is the reading of the scopes
    from the start of the update.
    """
    reading = before.result()
    if reading.error and not any(each.delays_recovery for each in departures):
        reading = scopes.read(plan.previous, plan.cluster, leases=False)
    exposed = known_members.scopes_to_wait_for(plan, reading)
    if not (exposed and any(known_members.concerned_scopes(each, exposed) for each in departures)):
        return None
    others = {name: node for each in departures for name, node in each.others.items()}
    return known_members.longest_wait(departures, exposed, ask_members(plan, others))


def ask_members(plan: ClusterPlan, members: Mapping[str, Node | None]) -> dict[str, Endpoint]:
    """Return the answers of these members' nodes by name, without those that do not answer."""
    cluster, owner = plan.cluster.name, plan.previous.owner
    return ask_agents(
        {name: Agent(node.login, cluster, name, owner) for name, node in members.items() if node}
    )


def ask_agents(agents: Mapping[str, Agent]) -> dict[str, Endpoint]:
    """Return the answers of these agents by member, without those that do not answer."""

    def answer(agent: Agent) -> Endpoint | None:
        try:
            return agent.call("endpoint").decode(Endpoint)
        except CallError:
            log_ignored()
            return None

    answers = zip(agents, for_each(answer, [*agents.values()]), strict=True)
    return {name: each for name, each in answers if each}
