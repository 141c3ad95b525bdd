"""Defragmenting a member while it starts.

This replaces the request to defragment where that cannot be used: a learner refuses the request,
and in some releases the request can corrupt the data.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.member.installation import config_file, software
from etcd_component.agent.member.process import readiness, start
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.system import systemd
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import minor_of
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Situation

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.shared.machine.paths import Paths

_ADDED = "# For one start only.\n"
_DISABLED = "# Not for this start: "


def with_threshold(configuration: str, version: str) -> str:
    """Return a configuration with which etcd defragments at start, if that reclaims 1 MiB."""
    key = minors.record_or_newest(minor_of(version)).defrag_at_start_key
    plain = minors.plain_key(key)
    others = re.sub(rf"(?m)^(?=(experimental-)?{plain}:)", _DISABLED, configuration)
    return f"{others}{_ADDED}{key}: 1\n"


def without_threshold(configuration: str) -> str:
    """Undo `with_threshold`, and return the original configuration."""
    return configuration.partition(_ADDED)[0].replace(_DISABLED, "")


def changes_nothing_else(paths: Paths, state: NodeState) -> bool:
    """Return whether a restart would apply no changed file and affect no unfinished operation."""
    is_changing = _decision(state).is_refused or not config_file.is_composed(paths, state)
    return not is_changing and state.started_with.rstrip() == start.start_inputs(paths)


def _decision(state: NodeState) -> table.OperationDecision:
    """Decide whether an unfinished move, port change or adoption forbids the restart.

    The next step of each of them is a restart of this member.
    """
    waits = {
        Operation.MOVE: state.is_moving,
        Operation.PORT_CHANGE: bool(state.former_peer_url),
        Operation.ADOPTION: state.awaits_switch,
    }
    situation = Situation(frozenset(each for each in waits if waits[each]))
    return table.decide(situation, Operation.DEFRAG_BY_RESTART)


def restart(instance: Instance, client: EtcdClient, seconds: float) -> None:
    """Restart the member with a defragmentation, and wait until it is ready. Raises Refusal."""
    paths = instance.paths
    state = node_state.read(paths)
    decision = _decision(state)
    if decision.is_refused:
        found = decision.finding(
            f"{instance.name} needs a restart for its defragmentation, and is not restarted"
        )
        refuse(found.problem + "; " + found.fix)
    version = software.linked_version(paths)
    try:
        text = with_threshold(files.read_text(paths.configuration), version)
        files.atomic_write(paths.configuration, text)
        systemd.restart_without_waiting(paths.unit)
        reason = readiness.wait_and_explain(instance, client, seconds)
    finally:
        clean_up(paths)
    if reason:
        refuse(
            codes.Coded(
                "not-ready-after-defrag",
                "{name} was restarted for its defragmentation, and is not ready: {reason}."
                " `etcd-cluster status` shows the fix",
                name=instance.name,
                reason=reason,
            ),
            systemd.journal_tail(paths.unit),
        )


def clean_up(paths: Paths) -> None:
    """Remove the threshold from the configuration, also after a run that was killed."""
    text = files.read_text(paths.configuration)
    if _ADDED not in text:
        return
    text, state = without_threshold(text), node_state.read(paths)
    inputs = f"{start.start_inputs(paths)}\n"
    # etcd's start was recorded with the edited configuration. Correct that record, or the next
    # update would restart the member.
    if config_file.would_be_final(text, paths, state) and state.started_with.startswith(inputs):
        markers.note_start(paths, inputs)
    # Write the configuration last: after an interruption, only the threshold in it tells the next
    # run that the cleanup is unfinished.
    files.atomic_write(paths.configuration, text)
