"""Asks machines before an update: have they booted, and do they still hold their members?"""

import shlex
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from etcd_component.advice.text import Text
from etcd_component.inventory import Configuration
from etcd_component.model import Instance, Node, resource_names
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.observe.nodes import moves
from etcd_component.plan.machines import replaced_machines
from etcd_component.plan.observations import CLOUD_INIT, NO_CLAIM, NO_DATA, HostingMachine
from etcd_component.plan.types import StackPlan
from etcd_component.remote_agent.command_line import with_sudo
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.machine.paths import Paths
from etcd_component.ssh.connections import probe
from etcd_component.ssh.connections.probe import PAUSE_AFTER_DENIAL, RUNS_CLOUD_INIT, Answer
from etcd_component.ssh.errors import InspectionError

_PAUSE_SECONDS = 2.0


def list_to_ask(plan: StackPlan) -> list[HostingMachine]:
    """Return the machines to query before an update.

    They are those that may be booting, have moved, have a host key that is trusted on first use, or
    are Pulumi resources themselves. After an unfinished destroy they include the members, because
    the state may have missed an uninstall.
    """
    configuration, previous = plan.configuration, plan.previous
    instances = {
        each.name: each for cluster in configuration.clusters for each in cluster.instances
    }
    found = []
    for name, node in configuration.nodes.items():
        instance = instances.get(name)
        is_moving = (
            instance is not None and plan.cluster(instance.cluster).members[name].begins_move
        )
        destroy = plan.cluster(instance.cluster).unfinished_destroy if instance else None
        is_in_doubt = is_moving or (destroy is not None and name in destroy.survivors)
        if is_in_doubt or node.login.boot_seconds or node.login.first_use or node.resource_ids:
            is_new = previous.history(node.address, instance).is_new and not is_moving
            is_replaced = instance is not None and replaced_machines.is_replaced(
                previous.cluster(instance.cluster), instance
            )
            found.append(HostingMachine(name, node, instance, is_new, is_replaced, is_moving))
    return found


def ask(
    asked: Sequence[HostingMachine],
    directory: Path,
    say: Callable[[str], None],
    stop: threading.Event,
) -> dict[HostingMachine, Answer]:
    """Query all machines, and retry the booting ones until their time is up or `stop` is set."""
    began, answers = time.monotonic(), dict[HostingMachine, Answer]()
    while True:
        answers |= zip(asked, for_each(partial(_ask, directory), asked), strict=True)
        waited = time.monotonic() - began
        delays = {each: each.reason_to_wait(answers[each]) for each in asked}
        asked = [each for each in asked if delays[each] and waited < each.node.login.boot_seconds]
        if not asked or stop.is_set():
            return answers
        reasons = ", ".join(f"{each.name} ({delays[each]})" for each in asked)
        say(f"waiting for {reasons}: {waited:.0f} of {asked[0].node.login.boot_seconds} s")
        is_denied = any(answers[each].is_denied for each in asked)
        stop.wait(PAUSE_AFTER_DENIAL if is_denied else _PAUSE_SECONDS)


def _ask(directory: Path, machine: HostingMachine) -> Answer:
    # Test whether cloud-init is still running, because it may have yet to install Python or mount
    # the data disk.
    tests = {CLOUD_INIT: RUNS_CLOUD_INIT}
    if instance := machine.instance:
        tests[NO_CLAIM] = f"! -e {Paths(instance.cluster).claim}"
        tests[NO_DATA] = f"! -e {shlex.quote(instance.data_dir)}/member"
    script = "".join(f"if [ {test} ]; then echo {text}; fi\n" for text, test in tests.items())
    if instance and machine.moves:
        script += moves.script(instance)
    login = machine.node.login
    try:
        return probe.attempt(login, with_sudo("sh -s", sudo=login.sudo), script, directory)
    except InspectionError as error:
        problem = Text("its machine cannot be checked: {error}", error=error)
        fix = "provide OpenSSH's client, and the agent if the login uses one"
        raise InvalidInventory([ConfigurationError(machine.name, problem, fix)]) from None


def with_nodes(configuration: Configuration, nodes: Mapping[str, Node]) -> Configuration:
    """Return the configuration with some of its nodes replaced by those in `nodes`.

    The keys of `nodes` are instance names, or the name of the monitor.
    """

    def with_new_node(instance: Instance) -> Instance:
        return replace(instance, node=nodes.get(instance.name, instance.node))

    if configuration.monitor and resource_names.MONITOR in nodes:
        configuration = replace(
            configuration,
            monitor=replace(configuration.monitor, node=nodes[resource_names.MONITOR]),
        )
    clusters = (
        replace(each, instances=(*map(with_new_node, each.instances),))
        for each in configuration.clusters
    )
    return replace(configuration, clusters=tuple(clusters))
