"""The files of a restore on a node: the restored data, the former data, and progress markers."""

from __future__ import annotations

import contextlib
import os
import re
from typing import TYPE_CHECKING

from etcd_component.agent.runtime import markers, own_data
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.restore.kept_data import restore_number_of

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.shared.machine.paths import Paths


def scratch(instance: Instance, number: int) -> Path:
    """Return the directory for the restored database, on the file system of the data.

    The path is either unused or the agent's own: underscores are appended to avoid a user's
    directory.
    """
    for path in own_data.directories(instance.paths, instance.real):
        if re.fullmatch(f"restore-{number}_*", path.name):
            return path
    path = instance.real / f"restore-{number}"
    while os.path.lexists(path):
        path = path.with_name(f"{path.name}_")
    return path


def reserve_scratch(instance: Instance, number: int) -> Path:
    """Return `scratch`, and record it as the agent's before it is made. Raises Refusal."""
    path = scratch(instance, number)
    own_data.record(instance.paths, instance.real, path)
    return path


def discard_scratch(instance: Instance) -> None:
    """Delete the `scratch` of every restore, and free its name for others. Raises Refusal."""
    for path in _all_scratch(instance):
        files.discard(path)
    own_data.record(instance.paths, instance.real)


def discard_remains(instance: Instance, state: NodeState) -> None:
    """Delete a scratch directory that a finished restore has failed to delete."""
    # Ignore errors: this cleanup must not fail the start of a member whose disk is full.
    with contextlib.suppress(OSError, Refusal):
        if Operation.RESTORE not in state.under_way and _all_scratch(instance):
            discard_scratch(instance)


def _all_scratch(instance: Instance) -> list[Path]:
    own = own_data.directories(instance.paths, instance.real)
    return [path for path in own if path.name.startswith("restore-")]


def forget_finished(paths: Paths, state: NodeState) -> None:
    """Delete the marker files that remain if a run was killed at the end of a restore."""
    if Operation.RESTORE not in state.under_way:
        markers.forget_restore_steps(paths)


def label(number: int) -> str:
    """Return the label in the name under which the former data is kept; see `former_data`."""
    return f"before-restore-{number}"


def former_data(instance: Instance, numbers: range) -> list[Path]:
    """Return the directories of the data that the restores with these numbers have replaced."""
    own = own_data.directories(instance.paths, instance.real)
    found = ((restore_number_of(path.name), path) for path in own)
    return sorted(path for number, path in found if number is not None and number in numbers)
