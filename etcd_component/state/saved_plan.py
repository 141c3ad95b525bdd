"""Read which properties the plan of `pulumi up --plan` allows to change. Values are not read."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import resource_names, resource_types
from etcd_component.state import steps


@dataclass(frozen=True, slots=True)
class SavedPlan:
    """What a plan says about the resources of our components."""

    changes: Mapping[tuple[str, str], frozenset[str]]
    """The names of the inputs and outputs that may change, by type and name of the resource."""

    def may_change(self, kind: str, name: str, key: str) -> bool:
        """Return whether the plan changes a property of a resource, or leaves it unknown."""
        return key in self.changes.get((kind, name), ())

    def may_change_step(self, name: str, key: str) -> bool:
        """Return whether the plan changes a property of a step, or leaves it unknown."""
        return any(self.may_change(*each, key) for each in steps.keys_of_command(name))

    def may_change_login(self, owner: str) -> bool:
        """Return whether the plan may change the login of an instance or a monitor."""
        name = resource_names.of_step(owner, "login")
        # Include `create`, because sudo is part of the command line.
        keys = (*steps.LOGIN_INPUTS, "create")
        return any(self.may_change_step(name, key) for key in keys)


def read(file: Path | None) -> SavedPlan | None:
    """Read a saved plan, or return None if the file is missing or cannot be understood.

    Returning None is safe, because the engine enforces the plan in any case.
    """
    try:
        if file is None or not file.is_file():
            return None
        changes = {
            (goal["type"], goal["name"]): frozenset(_changed_keys(goal))
            for urn, planned in json.loads(file.read_bytes())["resourcePlans"].items()
            if resource_types.PACKAGE in urn and (goal := planned.get("goal"))
        }
    except (OSError, ValueError, LookupError, TypeError, AttributeError):
        log_ignored()
        return None
    return SavedPlan(changes)


def _changed_keys(goal: Mapping[str, Any]) -> Iterator[str]:
    for diff in ("inputDiff", "outputDiff"):
        for keys in goal.get(diff, {}).values():
            yield from keys
    # Count a login input that has dependencies as changing. It has dependencies only if the step
    # chooses between its recorded login and the current login.
    yield from filter(goal.get("propertyDependencies", {}).get, steps.LOGIN_INPUTS)
