"""The machines of an update: which resources they are, their boot, and their logins."""

import asyncio
import hashlib
import threading
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

import pulumi

from etcd_component.advice.text import join
from etcd_component.inventory import Configuration
from etcd_component.observe import machines, moves, refused_logins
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


async def check_logins(configuration: Configuration, run: Run, words: Callable[[str], str]) -> None:
    """Warn, or raise RunError, if steps would fail at a changed host key or at sudo.

    Only the registered steps show which machines an update connects to, so call it after them.
    """
    names = [
        name
        for name, node in configuration.nodes.items()
        if await _any_runs(run.will_run.get(node.login, ()))
    ]
    found = await asyncio.to_thread(
        refused_logins.check,
        configuration,
        run.previous,
        names,
        may_refuse=needs_all(run) and not run.has_prerequisites,
    )
    for warning in found.warnings:
        display.warn(words(warning))
    if found.errors:
        sdk.show_errors_once()
        errors = (
            f"{each.location}: " + each.problem + ". Fix: " + each.fix for each in found.errors
        )
        raise display.run_error(words(join("\n", errors)))


def needs_all(run: Run) -> bool:
    """Whether the update runs all its steps, and ends at the first one that fails."""
    line = run.invoked.line
    return line.is_whole_update and not line.is_on("continue-on-error")


async def _any_runs(steps: Iterable[Callable[[], pulumi.Output[bool]]]) -> bool:
    for will_run in steps:
        if await will_run().future():
            return True
    return False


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
