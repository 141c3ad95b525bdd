"""Messages about a program whose etcd keys lie outside the prefix of its declared client."""

from __future__ import annotations

import json

from etcd_component.guest.patroni import patroni_defects
from etcd_component.guest.patroni.patroni_variables import CITUS
from etcd_component.guest.programs import configuration
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.vip_manager.vip_settings import TRIGGER
from etcd_component.shared.values import pasted_text


def describe(found: ProgramConfiguration, keys: str) -> str:
    """Describe the settings that give the program other keys than the client's, with the fix."""
    if defect := next(patroni_defects.find_unusable_names(found, keys), ""):
        return defect
    names = _find_differing_names(found, keys) if found.is_patroni else [TRIGGER]
    causes = " and ".join(_describe_setting(found, name) for name in names)
    fix = "correct that there, or the client's `prefix` or `hosts`"
    if found.is_patroni and (found.installation.process or found.former_uid is not None):
        fix = (
            "correct the client's `prefix` or `hosts`. This Patroni has run, and with other keys it"
            " would leave its cluster, so edit its setting only if it was changed by mistake"
        )
    return (
        f"{found.installation.title} uses {found.keys}, because {causes}, but the client has"
        f" {keys}, so it was left alone. Fix: {fix}"
    )


def describe_next_start(found: ProgramConfiguration, restarted: ProgramConfiguration) -> str:
    """Return why a restart would give a running Patroni other keys; empty if it would not."""
    if not found.is_patroni or restarted.keys == found.keys:
        return ""
    names = ("namespace", "scope")
    changed = [name for name in names if restarted.value_of(name) != found.value_of(name)]
    causes = " and ".join(_describe_setting(restarted, name) for name in changed)
    return (
        f"{found.installation.title} would use {restarted.keys} after a restart, and leave its"
        f" cluster, because {causes or _describe_citus_change(found, restarted)}. Fix: unless you"
        " intend that, undo this change of its unit, and run `systemctl daemon-reload`"
    )


def _describe_citus_change(found: ProgramConfiguration, restarted: ProgramConfiguration) -> str:
    """Name the variables that a restart would add, change or drop, and that set the Citus group."""
    names = [name for name in CITUS if found.layers.get(name) != restarted.layers.get(name)]
    changed = " and ".join(f"`{name}`" for name in names) or "its Citus group"
    return f"{found.installation.unit_name} now differs in {changed}"


def _find_differing_names(found: ProgramConfiguration, keys: str) -> list[str]:
    """Return which of `namespace` and `scope` must change to give the client's keys.

    Both are returned if changing either one alone is not enough.
    """
    namespace, _, scope = keys.strip("/").rpartition("/")
    for name, value in (("namespace", namespace or scope), ("scope", scope)):
        if configuration.prefix({**found.values, name: value}).startswith(keys):
            return [name]
    return ["namespace", "scope"]


def _describe_setting(found: ProgramConfiguration, key: str) -> str:
    if not found.source_of(key):
        return f"{found.locate(key)} is not set"
    value = json.dumps(str(found.value_of(key)), ensure_ascii=False)
    slip = pasted_text.find_in_value(str(found.value_of(key)))
    return f"{found.locate(key)} is {value}" + (f", with {slip.what}" if slip else "")
