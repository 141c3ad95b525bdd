"""The stack's `etcd:` settings, as Pulumi passes them to the program."""

from typing import Any

import pulumi

from etcd_component.advice.terms import Terms
from etcd_component.inventory.stack_config import KEYS, parse_value
from etcd_component.resources.engine import run
from etcd_component.resources.engine.declarations import Declarations


def unread_settings(current: run.EngineRun) -> dict[str, Any]:
    """Return the stack's `etcd:` settings, which a cluster made from arguments ignores.

    The caller warns about them. Return an empty dict if another cluster came from an inventory,
    because that cluster uses the settings.
    """
    if any(cluster.terms is Terms.INVENTORY for cluster in current.state(Declarations).models):
        return {}
    return {key: stack_setting(key) for key in KEYS}


def stack_setting(key: str) -> Any:
    """Return the value of an `etcd:` setting with secrets decrypted, or None if unset or empty."""
    return parse_value(key, pulumi.runtime.get_config(f"etcd:{key}"))
