"""Identify an update's machines, wait for them to boot, and try their logins."""

import asyncio
import hashlib
import threading
from collections.abc import Mapping
from dataclasses import replace

import pulumi

from etcd_component.inventory import Configuration
from etcd_component.observe.connections import refused_logins
from etcd_component.observe.nodes import machines, moves
from etcd_component.plan.build import replan
from etcd_component.plan.types import StackPlan
from etcd_component.resources import sdk
from etcd_component.resources.components.inputs import Inputs
from etcd_component.resources.engine.registered_steps import RegisteredSteps
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.messages import display


async def add_resource_ids(
    configuration: Configuration, arguments: Inputs, places: Mapping[int, str]
) -> Configuration:
    """Add the nodes' `resource_ids` to the configuration.

    `places` has the path of each node in the arguments, such as `nodes[0]`, by its `seq`.
    """
    nodes = {}
    for instance in configuration.clusters[0].instances:
        ids = [
            each
            for part in ("", ".address", ".ssh_host", ".host_key")
            for source in arguments.sources.get(places[instance.seq] + part, ())
            for each in await sdk.ids_of(source, has_engine=arguments.capabilities.has_engine)
        ]
        # Keep only a digest, because an ID may be long or secret.
        digests = (hashlib.sha256(each.encode()).hexdigest()[:16] if each else None for each in ids)
        nodes[instance.name] = replace(instance.node, resource_ids=frozenset(digests))
    return machines.with_nodes(configuration, nodes)


def query_changed(plan: StackPlan, run: EngineRun) -> StackPlan:
    """Query new, moved and replaced machines, and return the plan with their answers.

    An update waits while the machines boot. A preview does not.
    """
    wanted, configuration = machines.list_to_ask(plan), plan.configuration
    if not wanted or configuration.unknown or (plan.run.is_preview and not configuration.drift):
        return plan
    stop = threading.Event()
    if plan.run.is_preview:
        stop.set()
    run.clean_ups.append(stop.set)
    with run.key_directory("etcd-machines-") as directory:
        answers = machines.ask(wanted, directory, display.progress, stop)
    return replace(plan, observed=replace(plan.observed, machines=answers))


def apply_answers(plan: StackPlan, run: EngineRun) -> StackPlan:
    """Return a new plan that includes what the machines' answers have revealed.

    The plan gains the host keys trusted on first use, and the previous address of a monitor that
    has moved.
    """
    configuration, answers = plan.configuration, plan.observed.machines.items()
    if nodes := {each.name: replace(each.node, login=answer.login) for each, answer in answers}:
        configuration = machines.with_nodes(configuration, nodes)
    return replan(plan, _with_moved_monitor(configuration, run))


async def with_refused_logins(plan: StackPlan, run: EngineRun) -> StackPlan:
    """Try the logins of the steps that will run, and add the refused logins to the plan.

    Call this after all steps are registered.
    """
    names = [
        name
        for name, node in plan.configuration.nodes.items()
        if await run.state(RegisteredSteps).will_use(node.login)
    ]
    return await asyncio.to_thread(refused_logins.observe, plan, names)


def _with_moved_monitor(configuration: Configuration, run: EngineRun) -> Configuration:
    """Add the monitor's previous address, if its machine is the same and has a new address."""
    monitor, is_offline = (
        configuration.monitor,
        pulumi.runtime.is_dry_run() and not configuration.drift,
    )
    if (
        not monitor
        or configuration.unknown
        or is_offline
        or not run.previous.monitor.address_displaced_by(monitor)
    ):
        return configuration
    with run.key_directory("etcd-machines-") as directory:
        former = moves.former_address(run.previous, monitor, directory)
    return replace(configuration, monitor=replace(monitor, former_address=former))
