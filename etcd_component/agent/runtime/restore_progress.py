"""Where a restore keeps the restored and the former data on a node."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.shared.restore.kept_data import replaced_by_restore

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance


def scratch(instance: Instance, number: int) -> Path:
    """Where the restored database waits, on the file system of the data."""
    return instance.real / f"restore-{number}"


def is_scratch(name: str, state: NodeState) -> bool:
    """Whether this is the name of a `scratch` directory.

    A long number is rather the date of somebody's copy, unless this node has prepared that restore.
    """
    request = state.restore_request
    is_prepared = request is not None and name == f"restore-{request.number}"
    return is_prepared or bool(re.fullmatch("restore-[1-9][0-9]{0,2}", name))


def label(number: int) -> str:
    """Part of the name under which the former data is kept; see `former_data`."""
    return f"before-restore-{number}"


def former_data(instance: Instance, numbers: range) -> list[Path]:
    """The data that the restores of these numbers have replaced."""
    found = ((replaced_by_restore(path.name), path) for path in instance.real.iterdir())
    return sorted(path for number, path in found if number is not None and number in numbers)
