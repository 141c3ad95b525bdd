"""Recognises a misspelt parameter among the variables of other programs."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from etcd_component.debug_log.errors import expecting
from etcd_component.inventory.reading.logins import needs_ansible
from etcd_component.inventory.schema import parameters
from etcd_component.inventory.schema.declarations import Parameter
from etcd_component.inventory.schema.parameters import ANSIBLE_ALIASES, PARAMETERS
from etcd_component.model.errors import InvalidValue
from etcd_component.text.suggestions import is_one_typo

_OF_OTHER_TOOLS: Final = frozenset({"etcd_host"})
"""The variables of Pigsty, kubespray and Autobase that are one typo away from a parameter."""


def near(name: str) -> list[str]:
    """Return the parameters and their aliases that are one typo away from an unknown name."""
    if parameters.is_known(name) or name in _OF_OTHER_TOOLS:
        return []
    return [each for each in (*PARAMETERS, *ANSIBLE_ALIASES) if is_one_typo(name, each)]


def may_be_for(name: str, value: Any) -> bool:
    """Return whether a value may be meant for a parameter; False if it clearly has another type."""
    parameter = PARAMETERS[ANSIBLE_ALIASES.get(name, name)]
    if value is None or needs_ansible(value) or _is_valid(parameter, value):
        return True
    types = {*_json_types(parameter.type.accepted)}
    for python_type, json_type in ((Mapping, "object"), (list, "array"), (bool, "boolean")):
        if isinstance(value, python_type):
            return json_type in types
    if "boolean" in types or types == {"object"}:
        return False
    # YAML's numbers and texts are not clearly different: `3.6` is a version, and `90d` a duration.
    usual = {*_json_types(parameter.type.schema)}
    takes_only_numbers = "integer" in usual and usual <= {"integer", "string"}
    return not takes_only_numbers or str(value).lstrip(" +-")[:1].isdigit()


def _is_valid(parameter: Parameter, value: Any) -> bool:
    with expecting(InvalidValue):
        parameters.read(parameter, value)
        return True
    return False


def _json_types(schema: Mapping[str, Any]) -> Iterator[str]:
    """Yield the types that a JSON Schema allows, without the form of Pulumi's encrypted values."""
    if schema.get("required") != ["secure"]:
        types = schema.get("type", [])
        yield from [types] if isinstance(types, str) else types
    for alternative in schema.get("anyOf", ()):
        yield from _json_types(alternative)
