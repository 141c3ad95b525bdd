"""The list of all functions that find things. A test fails for one that is missing here."""

from collections.abc import Callable, Iterable, Mapping
from enum import Enum, auto

from etcd_component.status.findings.backups import backup_findings
from etcd_component.status.findings.ca_expiry import ca_expiry_findings
from etcd_component.status.findings.causes import cause_findings
from etcd_component.status.findings.cluster import cluster_findings
from etcd_component.status.findings.defrag import defrag_findings
from etcd_component.status.findings.disks import space_findings
from etcd_component.status.findings.failed_probes import probe_findings
from etcd_component.status.findings.future_backups import future_findings
from etcd_component.status.findings.local_clock import clock_findings
from etcd_component.status.findings.lost_writes import lost_write_findings
from etcd_component.status.findings.members import member_findings
from etcd_component.status.findings.mounts import mount_findings
from etcd_component.status.findings.no_answer import limit_findings
from etcd_component.status.findings.restores import restore_findings
from etcd_component.status.findings.split_brain import split_findings
from etcd_component.status.findings.unfinished import adoption_findings, unfinished_findings
from etcd_component.status.findings.unformed import bootstrap_findings, login_findings
from etcd_component.status.findings.unrecorded_members import unrecorded_findings
from etcd_component.status.findings.zones import zone_findings
from etcd_component.status.results import ClusterView, Finding


class FinderStage(Enum):
    """The stage decides when a function runs, and so which filters see its findings."""

    HEALTH = auto()
    """The first stage, for a formed cluster. A new function almost always belongs here."""
    UNFORMED = auto()
    """The stage that replaces HEALTH and RESTORE while the state has no complete cluster."""
    RESTORE = auto()
    """The stage after a restore has hidden the findings that it explains."""
    UNFINISHED = auto()
    """The stage after all hiding, because its advice depends on the remaining findings."""
    SPLIT_BRAIN = auto()
    """The last stage, so that no filter changes its advice."""


FINDERS: Mapping[FinderStage, tuple[Callable[[ClusterView], Iterable[Finding]], ...]] = {
    FinderStage.HEALTH: (
        adoption_findings,
        clock_findings,
        cluster_findings,
        mount_findings,
        space_findings,
        cause_findings,
        lost_write_findings,
        member_findings,
        ca_expiry_findings,
        unrecorded_findings,
        backup_findings,
        future_findings,
        defrag_findings,
        zone_findings,
        limit_findings,
        probe_findings,
    ),
    FinderStage.UNFORMED: (login_findings, mount_findings, bootstrap_findings),
    FinderStage.RESTORE: (restore_findings,),
    FinderStage.UNFINISHED: (unfinished_findings,),
    FinderStage.SPLIT_BRAIN: (split_findings,),
}
"""Within a stage, the report keeps this order, except that it puts causes first."""
