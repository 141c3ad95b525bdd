"""The stack's `etcd:` settings, as Pulumi passes them to the program."""

from typing import Any

import pulumi

from etcd_component.advice.terms import Terms
from etcd_component.inventory.stack_config import KEYS, parse_value
from etcd_component.resources.engine import run
from etcd_component.resources.engine.declarations import Declarations


def unread_settings(current: run.EngineRun) -> dict[str, Any]:
    """The stack's `etcd:` settings, unless the program has loaded clusters from an inventory."""
    if any(cluster.terms is Terms.INVENTORY for cluster in current.state(Declarations).models):
        return {}
    return {key: stack_setting(key) for key in KEYS}


def stack_setting(key: str) -> Any:
    """The stack's value of a configuration key, secrets in the clear; None if unset or empty."""
    return parse_value(key, pulumi.runtime.get_config(f"etcd:{key}"))
