"""Where an inventory would take backups or metrics from a member that etcd-node has installed."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from etcd_component.agent.system.finding import Finding

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.decide.found import Found, Wanted, WantedServices

_LATER = "change that after the adoption"


def mismatches(found: Found, wanted: Wanted) -> Iterator[Finding]:
    """The part of `adoption.mismatches` about backups, the exporter and Pigsty's files."""
    installed, services = found.installed, wanted.services
    if installed is None or services is None:
        return
    if installed.exporter_port not in {0, services.exporter_port}:
        yield Finding(
            f"it serves node metrics on port {installed.exporter_port}, which would be closed",
            f"set etcd_exporter_port: {installed.exporter_port}",
        )
    if installed.pigsty_paths and not services.pigsty_paths:
        yield Finding(
            "Pigsty's files in /etc/etcd would no longer be managed", "set etcd_pigsty_paths: true"
        )
    if installed.defrag and not services.defragments:
        yield Finding(
            "it is defragmented by rule, and the inventory has none",
            f"set etcd_defrag as `etcd-cluster inspect` prints it; {_LATER}",
        )
    if installed.backup:
        yield from _backups(installed.backup, services)


def _backups(settings: str, wanted: WantedServices) -> Iterator[Finding]:
    present = json.loads(settings)
    if not wanted.targets:
        yield Finding(
            "it takes backups, and the inventory has none",
            f"set etcd_backup as `etcd-cluster inspect` prints it; {_LATER}",
        )
        return
    if missing := sorted(present["targets"].keys() - {*wanted.targets}):
        yield Finding(
            f"its backups would no longer go to {', '.join(missing)}",
            f"add that to the targets of etcd_backup; {_LATER}",
        )
    if present["recipients"] and not wanted.encrypts:
        yield Finding(
            "its backups would no longer be encrypted",
            "set passphrase or recipients in etcd_backup",
        )
    for name, target in sorted(present["targets"].items()):
        if not target.get("prune", True) and name in {*wanted.targets} - {*wanted.unpruned}:
            yield Finding(
                f"its backups in {name} would be pruned",
                f"set prune: false on that target of etcd_backup; {_LATER}",
            )
    fewer = [
        f"keep_{key}: {count}" for key, count in present["keep"].items() if wanted.keep[key] < count
    ]
    if fewer:
        yield Finding(
            "backups that it keeps would be pruned",
            f"set {', '.join(fewer)} in etcd_backup; {_LATER}",
        )
