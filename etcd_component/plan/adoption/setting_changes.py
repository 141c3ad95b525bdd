"""The differences between a running member's etcd settings and those after its adoption."""

from collections.abc import Mapping
from typing import Final

from etcd_component.etcd_api.versions import minor_of
from etcd_component.inventory.running import running_settings
from etcd_component.model import Cluster, Instance
from etcd_component.render import yaml_text
from etcd_component.render.configuration import etcd_config
from etcd_component.shared.adoption import settings as flags
from etcd_component.shared.adoption.adoption import bind_address
from etcd_component.shared.adoption.found import Found

UNSET: Final = "unset"
_FILES: Final = ("cert-file", "key-file", "trusted-ca-file", "crl-file")
"""The suffixes of flags that hold paths.

An adoption moves the files, which changes no behaviour.
"""


def changes(found: Found, cluster: Cluster, instance: Instance) -> dict[str, str]:
    """Return the settings that differ between a running member and the instance that adopts it.

    The keys are etcd's flags, sorted, and each value reads `before -> after`. Another spelling of
    the same value is no change, nor is a default of etcd that becomes explicit.
    """
    minor = minor_of(found.version)
    rendered = flags.from_file(yaml_text.load(etcd_config(cluster, instance)))
    running = {**found.settings, "name": found.name, "data-dir": found.data_dir}
    running["initial-advertise-peer-urls"] = ",".join(found.peer_urls)
    before, after = (_normalize(settings, minor) for settings in (running, rendered))
    return {
        name: f"{before.get(name, UNSET)} -> {after.get(name, UNSET)}"
        for name in sorted(before.keys() | after.keys())
        if before.get(name) != after.get(name)
    }


def _normalize(settings: Mapping[str, str], minor: str) -> dict[str, str]:
    values = running_settings.normalize(settings, minor)
    for name in ("listen-client-urls", "listen-peer-urls"):
        if name in values:
            addresses = sorted(set(map(bind_address, values[name].split(","))))
            values[name] = ",".join(
                f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for host, port in addresses
            )
    return {name: value for name, value in values.items() if not name.endswith(_FILES)}
