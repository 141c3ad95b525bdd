"""Machines that the program makes too: which resources they are, and waiting for their boot."""

import hashlib
import threading
from collections.abc import Callable, Mapping
from dataclasses import replace

import pulumi

from etcd_component.inventory import Configuration
from etcd_component.observe import machines, moves
from etcd_component.resources import display, sdk
from etcd_component.resources.inputs import Inputs
from etcd_component.resources.run import Run


async def identified(
    configuration: Configuration, arguments: Inputs, places: Mapping[int, str]
) -> Configuration:
    """The configuration with its nodes' `resource_ids`; `places` are their arguments by number."""
    nodes = {}
    for instance in configuration.clusters[0].instances:
        ids = [
            each
            for part in ("", ".address", ".ssh_host", ".host_key")
            for source in arguments.sources.get(places[instance.seq] + part, ())
            for each in await sdk.ids_of(source)
        ]
        # An ID may be long, or secret.
        digests = (hashlib.sha256(each.encode()).hexdigest()[:16] if each else None for each in ids)
        nodes[instance.name] = replace(instance.node, resource_ids=frozenset(digests))
    return machines.with_nodes(configuration, nodes)


def reached(
    configuration: Configuration, run: Run, warn: Callable[[str], None]
) -> tuple[Configuration, bool]:
    """The configuration with the host keys of first uses, and whether all new machines have booted.

    An update waits for them. Raises InvalidInventory.
    """
    asked, is_preview = machines.to_ask(configuration, run.previous), pulumi.runtime.is_dry_run()
    if not asked or configuration.unknown or (is_preview and not configuration.drift):
        return configuration, True
    stop = threading.Event()
    if is_preview:
        stop.set()
    run.clean_ups.append(stop.set)
    with run.key_directory("etcd-machines-") as directory:
        say = display.progress
        answers = machines.ask(asked, directory, say, stop)
    found = machines.judge(configuration, run.previous, answers, is_preview=is_preview)
    found.raise_errors()
    for warning in dict.fromkeys(found.warnings):
        warn(warning)
    nodes = {each.name: replace(each.node, login=answer.login) for each, answer in answers.items()}
    is_booting = is_preview and any(each.delay(answer) for each, answer in answers.items())
    return machines.with_nodes(configuration, nodes), not is_booting


def with_moved_monitor(configuration: Configuration, run: Run) -> Configuration:
    """The configuration with the monitor's former address, if only its machine's is new."""
    monitor, is_offline = (
        configuration.monitor,
        pulumi.runtime.is_dry_run() and not configuration.drift,
    )
    if (
        not monitor
        or configuration.unknown
        or is_offline
        or not run.previous.monitor.displaced_by(monitor)
    ):
        return configuration
    with run.key_directory("etcd-machines-") as directory:
        former = moves.former_address(run.previous, monitor, directory)
    return replace(configuration, monitor=replace(monitor, former_address=former))
