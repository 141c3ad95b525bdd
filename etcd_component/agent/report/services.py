"""The optional services that an instance has on this machine."""

from __future__ import annotations

from etcd_component.agent.pki import pigsty_paths
from etcd_component.agent.runtime import preferred_leaders
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import UNITS, Paths


def installed(paths: Paths) -> tuple[str, ...]:
    """Return the services of which a part is here, by the names of their steps."""
    found = {
        "backup": paths.backup_settings.exists() or _has_unit(f"{paths.backup_unit}.timer"),
        "defrag": paths.defrag_settings.exists() or _has_unit(f"{paths.defrag_unit}.timer"),
        "exporter": any(map(_has_unit, paths.exporter_units)),
        "leader-zone": bool(preferred_leaders.read(paths)),
        "pigsty-paths": pigsty_paths.is_provided(paths),
    }
    return tuple(name for name, is_here in found.items() if is_here)


def _has_unit(name: str) -> bool:
    return files.is_ours(UNITS / name)
