"""Warnings about stack settings that have no effect on a cluster declared with arguments."""

from collections.abc import Mapping
from typing import Any

from etcd_component.advice.terms import argument_name
from etcd_component.inventory.arguments.table import WITHOUT_ARGUMENT
from etcd_component.inventory.arguments.tree import UNKNOWN
from etcd_component.inventory.stack_config import (
    KEYS,
    NAMESPACE,
    SECRET_SETTINGS,
    GetSetting,
    StackSettings,
)
from etcd_component.model.errors import Diagnostics


def check(
    name: str,
    arguments: Mapping[str, Any],
    get: GetSetting,
    settings: StackSettings,
    diagnostics: Diagnostics,
) -> None:
    """Warn of each `etcd:` setting of the stack that the program has not passed on itself."""
    ignored = f"is not read, because cluster {name} is made from arguments"
    for key in KEYS:
        if (value := get(key)) in (None, "", {}):
            continue
        start, argument = f"{NAMESPACE}:{key} {ignored}", argument_name(key)
        if key in {"etcd_monitor", "etcd_runbook_url"}:
            diagnostics.warn(f"{start}; pass it to a Monitor, and delete the setting")
        elif key in WITHOUT_ARGUMENT:
            diagnostics.warn(f"{start}; pass its values as arguments, or call run_stack instead")
        elif not _is_passed(key, value, _value_at(arguments, argument)):
            read = "require_secret" if key in SECRET_SETTINGS else "require"
            diagnostics.warn(
                f'{start}; pass `pulumi.Config("{NAMESPACE}").{read}("{key}")` as the argument'
                f" `{argument}`, or delete the setting"
            )
    secrets = settings.site_secrets
    if secrets and isinstance(secrets.value, Mapping) and secrets.value.get(name):
        diagnostics.warn(f"{secrets.location}.{name} {ignored}; pass these secrets as arguments")


def _value_at(arguments: Any, place: str) -> Any:
    for key in place.split("."):
        arguments = arguments.get(key) if isinstance(arguments, Mapping) else arguments
    return arguments


def _is_passed(key: str, value: Any, argument: Any) -> bool:
    """Return whether the program has passed a setting on as an argument.

    Only secrets are compared by value. Other values may have been converted, such as to a number.
    """
    if key in SECRET_SETTINGS and argument is not UNKNOWN:
        return str(argument).strip() == str(value).strip()
    return argument is not None
