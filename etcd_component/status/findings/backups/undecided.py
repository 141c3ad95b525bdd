"""The note on a cluster that has no backups, and has not declined them."""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.status.results import ClusterView, StatusFinding

BACKUP_UNDECIDED = FindingType(
    "backup-undecided",
    Section.DATABASE,
    "No [backups](../operations/backup.md) are taken, and no update has recorded"
    " `etcd_backup: false`.",
    severity=Severity.NOTE,
)


def undecided_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Ask a cluster without backups for `true` or `false`."""
    if view.cluster.is_backup_undecided:
        text = Text(
            "no backups are taken. Set {etcd_backup} to true, or to false if something else takes"
            " them, and run {pulumi:up}"
        )
        yield StatusFinding(BACKUP_UNDECIDED, text, note=True)
