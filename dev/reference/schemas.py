"""JSON Schemas of inventories, stacks and site files: an editor completes and checks with them.

They refuse unknown `etcd_*` parameters and values that the program would refuse, as far as JSON
Schema can say it. Variables of Ansible and of other programs are allowed.
"""

from collections.abc import Iterable
from typing import Any, Final

from etcd_component.inventory import stack_config
from etcd_component.inventory.building import monitor
from etcd_component.inventory.schema import parameters
from etcd_component.inventory.schema.declarations import Declaration, Level, Parameter
from etcd_component.inventory.schema.parameters import PARAMETERS

DRAFT: Final = "http://json-schema.org/draft-07/schema#"
"""What the YAML extensions of editors support."""
_JINJA: Final = {"type": "string", "pattern": r"\{\{"}
"""Groups that are not clusters may have expressions for Ansible's variables."""


def inventory() -> dict[str, Any]:
    """An inventory: groups by name."""
    return {
        "$schema": DRAFT,
        "title": "Inventory of etcd clusters",
        "description": "Groups by name. Each group whose hosts have an etcd_seq is a cluster.",
        "type": "object",
        "additionalProperties": {"$ref": "#/definitions/group"},
        "definitions": {
            **{parameter.name: _of_parameter(parameter) for parameter in PARAMETERS.values()},
            "group": {
                "type": ["object", "null"],
                "properties": {
                    "hosts": {
                        "description": "Hosts by the address that members and clients use.",
                        "type": ["object", "null"],
                        "additionalProperties": {"$ref": "#/definitions/host"},
                    },
                    "vars": {"$ref": "#/definitions/vars"},
                    "children": {
                        "description": "Groups below this one.",
                        "type": ["object", "null"],
                        "additionalProperties": {"$ref": "#/definitions/group"},
                    },
                },
                "additionalProperties": False,
            },
            "host": _variables("Parameters of a host.", PARAMETERS.values()),
            "vars": _variables(
                "Parameters of all hosts of the group.",
                (
                    parameter
                    for parameter in PARAMETERS.values()
                    if parameter.level is not Level.INSTANCE
                ),
            ),
        },
    }


def _variables(description: str, allowed: Iterable[Parameter]) -> dict[str, Any]:
    known = {parameter.name: {"$ref": f"#/definitions/{parameter.name}"} for parameter in allowed}
    retired = {
        name: {"description": f"Ignored: {why}.", "deprecated": True, "doNotSuggest": True}
        for name, why in parameters.RETIRED.items()
    }
    return {
        "description": description,
        "type": ["object", "null"],
        "properties": {**known, **retired},
        "patternProperties": _no_others("etcd_", (*known, *retired)),
    }


def _no_others(prefix: str, names: Iterable[str]) -> dict[str, bool]:
    """Refuse other properties with this prefix; editors then say "Property NAME is not allowed"."""
    known = "|".join(name.removeprefix(prefix) for name in names if name.startswith(prefix))
    return {f"^{prefix}(?!({known})$)": False}


def _of_parameter(parameter: Parameter) -> dict[str, Any]:
    schema = parameter.schema
    schema["description"] += f" Effect of a change: {parameter.effect.value}."
    if parameter.name.startswith("etcd_"):
        return schema
    return {"description": schema.pop("description"), "anyOf": [schema, _JINJA]}


def stack() -> dict[str, Any]:
    """The file of a stack: `stacks/Pulumi.NAME.yaml`."""
    prefix = f"{stack_config.NAMESPACE}:"
    settings = {
        f"{prefix}{setting.name}": _of_setting(setting) for setting in stack_config.SETTINGS
    }
    return {
        "$schema": DRAFT,
        "title": "Configuration of a stack with etcd clusters",
        "type": "object",
        "properties": {
            "config": {
                "description": "Settings of the stack.",
                "type": "object",
                "properties": settings,
                "patternProperties": _no_others(prefix, settings),
            }
        },
        "definitions": {
            "monitor": _monitor(),
            "secure": {
                "description": "A value that `pulumi config set --secret` has encrypted.",
                "type": "object",
                "properties": {"secure": {"type": "string"}},
                "required": ["secure"],
                "additionalProperties": False,
            },
        },
    }


def site() -> dict[str, Any]:
    """The file that `ETCD_SITE` names: settings as in a stack, without namespace and encryption."""
    return {
        "$schema": DRAFT,
        "title": "Settings shared by several stacks",
        "type": "object",
        "properties": {setting.name: setting.schema for setting in stack_config.SETTINGS},
        "additionalProperties": False,
        "definitions": {"monitor": _monitor()},
    }


def _monitor() -> dict[str, Any]:
    fields = {field.name: field.schema for field in monitor.DECLARATIONS}
    aliases = {name: fields[of] for name, of in parameters.ANSIBLE_ALIASES.items() if of in fields}
    return {
        "type": "object",
        "properties": {**fields, **aliases, **dict.fromkeys(parameters.IGNORED, True)},
        "additionalProperties": False,
        "required": ["host"],
    }


def _of_setting(setting: Declaration) -> dict[str, Any]:
    schema = setting.schema
    return {
        "description": schema.pop("description"),
        "anyOf": [schema, {"$ref": "#/definitions/secure"}],
    }
