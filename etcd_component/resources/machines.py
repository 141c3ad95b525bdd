"""Machines that the program makes too: which resources they are, and waiting for their boot."""

import hashlib
import threading
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

import pulumi

from etcd_component.inventory import Plan
from etcd_component.observe import machines, moves
from etcd_component.resources import sdk
from etcd_component.resources.inputs import Inputs
from etcd_component.resources.run import Run
from etcd_component.state.machines import other_monitor


async def identified(plan: Plan, arguments: Inputs, places: Mapping[int, str]) -> Plan:
    """The plan with the `resource_ids` of its nodes; `places` are their arguments by number."""
    nodes = {}
    for instance in plan.clusters[0].instances:
        ids = [
            each
            for part in ("", ".address", ".ssh_host", ".host_key")
            for source in arguments.sources.get(places[instance.seq] + part, ())
            for each in await sdk.ids_of(source)
        ]
        # An ID may be long, or secret.
        digests = (hashlib.sha256(each.encode()).hexdigest()[:16] if each else None for each in ids)
        nodes[instance.name] = replace(instance.node, resource_ids=frozenset(digests))
    return machines.with_nodes(plan, nodes)


def reached(plan: Plan, run: Run, warn: Callable[[str], None]) -> tuple[Plan, bool]:
    """The plan with the host keys of first uses, and whether all new machines have booted.

    An update waits for them. Raises InvalidInventory.
    """
    asked, is_preview = machines.to_ask(plan, run.previous), pulumi.runtime.is_dry_run()
    if not asked or plan.unknown or (is_preview and not plan.drift):
        return plan, True
    stop = threading.Event()
    if is_preview:
        stop.set()
    run.clean_ups.append(stop.set)
    with run.key_directory("etcd-machines-") as directory:
        say = partial(pulumi.info, ephemeral=True)
        answers = machines.ask(asked, directory, say, stop)
    found = machines.judge(plan, run.previous, answers, is_preview=is_preview)
    found.raise_errors()
    for warning in dict.fromkeys(found.warnings):
        warn(warning)
    nodes = {each.name: replace(each.node, login=answer.login) for each, answer in answers.items()}
    is_booting = is_preview and any(each.delay(answer) for each, answer in answers.items())
    return machines.with_nodes(plan, nodes), not is_booting


def with_moved_monitor(plan: Plan, run: Run) -> Plan:
    """The plan with the monitor's former address, if only the address of its machine is new."""
    monitor, is_offline = plan.monitor, pulumi.runtime.is_dry_run() and not plan.drift
    if not monitor or plan.unknown or is_offline or not other_monitor(run.previous, monitor):
        return plan
    with run.key_directory("etcd-machines-") as directory:
        former = moves.former_address(run.previous, monitor, directory)
    return replace(plan, monitor=replace(monitor, former_address=former))
