"""Promoted parameters: options that can be set by a parameter, or by a key in `etcd_options`.

Both spellings become the same entry of `Settings.options`. So the rendered file, the preview and
every check of an option treat them alike, and switching between them restarts no member.
"""

from collections.abc import Mapping
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.inventory.building import options
from etcd_component.inventory.reading.variables import Vars
from etcd_component.inventory.schema.declarations import Parameter
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.model.errors import Diagnostics, InvalidValue


def parameters() -> list[Parameter]:
    """Return all promoted parameters."""
    return [row for row in PARAMETERS.values() if row.is_promoted]


def as_option(row: Parameter, value: Any, minor: str) -> dict[str, Any]:
    """Convert a parameter's parsed value to an option, as `options.read` returns it.

    Raises InvalidValue.
    """
    if not options.exists(row.key, minor):
        raise InvalidValue(f"etcd {minor} has no option {row.key}", "delete it")
    written = row.type.to_yaml(value)
    # Append the parameter's unit, because `options.read` takes a bare number for nanoseconds.
    return options.read(row.key, f"{written}{row.type.unit}" if row.type.unit else written, minor)


def can_replace(row: Parameter, written: Any, minor: str) -> bool:
    """Return whether the parameter accepts the option's value `written` with the same meaning."""
    try:
        return as_option(row, row.type.read(written), minor) == options.read(
            row.key, written, minor
        )
    except InvalidValue:
        return False


def pop_options(
    values: dict[str, Any],
    given: Mapping[str, Any],
    minor: str,
    vars_: Vars,
    diagnostics: Diagnostics,
) -> list[dict[str, Any]]:
    """Take the promoted parameters out of `values`, and return the options that they add.

    `given` is what `etcd_options` sets. A parameter that contradicts it is reported.
    """
    added, existing = [], options.with_single_gates(given)
    for row in parameters():
        if row.field not in values:
            continue
        try:
            option = as_option(row, values.pop(row.field), minor)
        except InvalidValue as invalid:
            diagnostics.error(vars_[row.name].location, invalid.problem, invalid.fix)
            continue
        ((key, value),) = options.with_single_gates(option).items()
        if key not in existing:
            added.append(option)
        elif existing[key] != value:
            problem = Text(
                "{location} sets {key} to another value",
                location=vars_["etcd_options"].location,
                key=key,
            )
            diagnostics.error(vars_[row.name].location, problem, "keep only one of them")
    return added


def path_of(key: str, minor: str, vars_: Vars) -> str:
    """Return what the user wrote to set an option or gate: `etcd_options.KEY`, or a parameter."""
    if "etcd_options" not in vars_ or not _has(vars_["etcd_options"].value, key):
        for row in parameters():
            names = options.name_in(row.key, minor), options.gate_of(row.key)
            if row.name in vars_ and key in names:
                return row.name
    return f"etcd_options.{key}"


def _has(written: object, key: str) -> bool:
    return isinstance(written, Mapping) and key in written
