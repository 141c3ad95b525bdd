"""Advice for a vip-manager that is still as upstream's or Debian's package installed it."""

from __future__ import annotations

import shlex
from pathlib import Path

from etcd_component.advice.database_servers import AFTER_LEADER
from etcd_component.guest.files import yaml_edit
from etcd_component.guest.programs.configuration import ProgramConfiguration
from etcd_component.guest.programs.installations import VIP_MANAGER
from etcd_component.guest.vip_manager import vip_settings
from etcd_component.guest.vip_manager.vip_settings import ADDRESS, DELIVERED, ENDPOINTS, TRIGGER

_SAMPLE = {
    TRIGGER: "/service/pgcluster/leader",
    ENDPOINTS: ["http://127.0.0.1:2379", "https://192.168.0.42:2379"],
}
"""The values in upstream's /etc/default/vip-manager.yml that name a scope and an etcd."""


def advise_on_sample(found: ProgramConfiguration, trigger_key: str) -> str:
    """Describe which lines of the package's sample configuration must be deleted.

    The result is empty if the program's file has none of the values in `_SAMPLE`.
    """
    keys = [key for key, value in _SAMPLE.items() if found.values.get(key) == value != trigger_key]
    if found.is_patroni or (found.installation.process and ENDPOINTS not in keys):
        return ""
    lines = " and ".join(
        f"`{name}` (line {first})" if first == last else f"`{name}` (lines {first} to {last})"
        for text in found.texts.values()
        for name, first, last in yaml_edit.entries(text)
        if vip_settings.key_of(name) in keys
    )
    return lines and (
        f"{found.installation.config} has values of the package's sample, and was left alone."
        f" Fix: delete {lines} there, set your own `ip`, `netmask` and `interface`, and set"
        " `trigger-value` to the `name` of this server's Patroni"
    )


def advise_drop_in(found: ProgramConfiguration, file: Path) -> str:
    """Describe how to make a vip-manager that has no configuration file read the delivered one."""
    installation, unit = found.installation, found.installation.unit
    replaced = {*DELIVERED, "config", "consul-token"}
    kept = {key: text for key, text in installation.flags.items() if text and key not in replaced}
    programs = (word for word in (unit.argv if unit else ()) if Path(word).name == VIP_MANAGER)
    flags = (f"--{key}={text}" for key, text in {"config": str(file), **kept}.items())
    command = shlex.join([next(programs, VIP_MANAGER), *flags])
    variables = " ".join(
        name
        for name in installation.environment
        if name.startswith("VIP_") and vip_settings.key_of(name[4:]).replace("_", "-") in DELIVERED
    )
    if unit:
        unset = f", `UnsetEnvironment={variables}`" if variables else ""
        fix = (
            f"run `systemctl edit {unit.name}`, and give the drop-in the lines `[Service]`{unset},"
            f" `ExecStart=` and `ExecStart={command}`"
        )
    else:
        fix = f"change its command to `{command}`" + (f", without {variables}" if variables else "")
    if missing := ", ".join(f"`{key}`" for key in ADDRESS if not found.values.get(key)):
        fix += f"; add {missing} to that file, and `trigger-value` with the `name` of Patroni there"
    return (
        f"{installation.title} reads no configuration file, so it does not get the delivered"
        f" settings. Fix: {fix}; restart it {AFTER_LEADER}"
    )
