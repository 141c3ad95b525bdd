"""Checks that an adoption loses no backups or metrics of a member that etcd-node installed."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.shared.machine.finding import MachineFinding

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.shared.adoption.found import Found, Wanted, WantedServices

_LATER = "change that after the adoption"


def mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    """Yield the mismatches about backups, defragmentation, the exporter and Pigsty's files."""
    installed, services = found.installed, wanted.services
    if installed is None or services is None:
        return
    if installed.exporter_port not in {0, services.exporter_port}:
        yield MachineFinding(
            Coded(
                "adopt-exporter-closed",
                "it serves node metrics on port {port}, which would be closed",
                port=installed.exporter_port,
            ),
            Remedy("set {edit}", edit=Edit("etcd_exporter_port", installed.exporter_port)),
        )
    if installed.pigsty_paths and not services.pigsty_paths:
        yield MachineFinding(
            Coded(
                "adopt-pigsty-paths-lost", "Pigsty's files in /etc/etcd would no longer be managed"
            ),
            Remedy("set {edit}", edit=Edit("etcd_pigsty_paths", True)),
        )
    if installed.defrag and not services.defragments:
        yield MachineFinding(
            Coded("adopt-defrag-lost", "it is defragmented by rule, and the {inventory} has none"),
            Remedy(
                "set {defrag} as {etcd-cluster:inspect} prints it; {later}",
                defrag=Edit("etcd_defrag", EditKind.SET),
                later=_LATER,
            ),
        )
    if installed.backup:
        yield from _backup_mismatches(installed.backup, services)


def _backup_mismatches(settings: str, wanted: WantedServices) -> Iterator[MachineFinding]:
    present = json.loads(settings)
    if not wanted.targets:
        yield MachineFinding(
            Coded("adopt-backups-lost", "it takes backups, and the {inventory} has none"),
            Remedy(
                "set {backup} as {etcd-cluster:inspect} prints it; {later}",
                backup=Edit("etcd_backup", EditKind.SET),
                later=_LATER,
            ),
        )
        return
    if missing := sorted(present["targets"].keys() - {*wanted.targets}):
        yield MachineFinding(
            Coded(
                "adopt-backup-target-lost",
                "its backups would no longer go to {missing}",
                missing=", ".join(missing),
            ),
            Remedy(
                "add that to the targets of {backup}; {later}",
                backup=Edit("etcd_backup", EditKind.SET),
                later=_LATER,
            ),
        )
    if present["recipients"] and not wanted.encrypts:
        yield MachineFinding(
            Coded("adopt-backup-encryption-lost", "its backups would no longer be encrypted"),
            Remedy(
                "set passphrase or recipients in {backup}", backup=Edit("etcd_backup", EditKind.SET)
            ),
        )
    for name, target in sorted(present["targets"].items()):
        if not target.get("prune", True) and name in {*wanted.targets} - {*wanted.unpruned}:
            yield MachineFinding(
                Coded(
                    "adopt-backup-target-pruned", "its backups in {name} would be pruned", name=name
                ),
                Remedy(
                    "set prune: false on that target of {backup}; {later}",
                    backup=Edit("etcd_backup", EditKind.SET),
                    later=_LATER,
                ),
            )
    fewer = [
        f"keep_{key}: {count}" for key, count in present["keep"].items() if wanted.keep[key] < count
    ]
    if fewer:
        yield MachineFinding(
            Coded("adopt-backup-retention-lowered", "backups that it keeps would be pruned"),
            Remedy(
                "set {fewer} in {backup}; {later}",
                backup=Edit("etcd_backup", EditKind.SET),
                fewer=", ".join(fewer),
                later=_LATER,
            ),
        )
