"""The list of all probes, and the diagnosis of this node from their readings."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from etcd_component.agent.probes import (
    clock,
    crash,
    data_disk,
    etcd_process,
    flushes,
    last_exit,
    network,
    runner,
)
from etcd_component.agent.probes.target import ProbeTarget
from etcd_component.shared.diagnosis.cause import explain_symptom
from etcd_component.shared.diagnosis.causes import diagnose
from etcd_component.shared.diagnosis.links import Network
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.shared.diagnosis.symptom import CauseScope

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.diagnosis.cause import DiagnosedCause
    from etcd_component.shared.machine.paths import Paths

SECONDS = 8.0
"""The timeout of each probe. It exceeds any single wait in a probe, to allow for a busy node."""

PROBES: dict[str, Callable[[ProbeTarget], Any]] = {
    "clock": clock.observe,
    "network": network.observe,
    "disks": data_disk.observe_space,
    "data_disk": data_disk.observe,
    "trial_write": data_disk.trial_write,
    "flushes": flushes.observe,
    "process": etcd_process.observe,
    "ending": last_exit.observe,
}
"""The probes, by the field of `Readings` that takes the result."""


def bind_probes(target: ProbeTarget) -> dict[str, Callable[[], Any]]:
    """Return all probes bound to `target`, for `runner.gather`."""
    return {name: partial(probe, target) for name, probe in PROBES.items()}


def take_readings(target: ProbeTarget) -> Readings:
    """Run all probes."""
    results, unknown = runner.gather(bind_probes(target), SECONDS)
    return Readings(unknown=unknown, **results)


def causes(target: ProbeTarget, scope: CauseScope) -> list[DiagnosedCause]:
    """Return the causes within `scope` that this node can diagnose on its own."""
    seen = take_readings(target)
    if scope is CauseScope.NETWORK:
        seen = Readings(network=seen.network)
    elif scope is CauseScope.START and crash.Crash(seen.ending.last_words).is_local:
        seen = replace(seen, network=Network())
    return diagnose({target.name: seen})


def explain(paths: Paths, peers: str, symptom: str, scope: CauseScope = CauseScope.ANY) -> str:
    """Return the message for a step that failed with `symptom`; empty if no cause is found."""
    target = ProbeTarget.find(paths, peers)
    found = [cause for cause in causes(target, scope) if not cause.is_note] if target else []
    return (
        explain_symptom(found, symptom, is_certain=scope is not CauseScope.UNKNOWN) if found else ""
    )


def explain_run(run: Run, symptom: str, scope: CauseScope) -> str:
    """Return the result of `explain` for the paths and peers of a run.

    `runtime.frame` calls this when a command fails or times out.
    """
    return explain(run.paths, getattr(run.options, "peers", ""), symptom, scope)
