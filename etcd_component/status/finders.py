"""Lists all functions that find things. A test fails for one that is missing here."""

from collections.abc import Callable, Iterable, Mapping
from enum import Enum, auto

from etcd_component.status.backups import backup_findings
from etcd_component.status.cause_findings import cause_findings
from etcd_component.status.cluster_findings import cluster_findings
from etcd_component.status.defrag import defrag_findings
from etcd_component.status.disk_findings import space_findings
from etcd_component.status.future_backups import future_findings
from etcd_component.status.lost_writes import lost_write_findings
from etcd_component.status.member_findings import member_findings
from etcd_component.status.mount_findings import mount_findings
from etcd_component.status.restore_findings import restore_findings
from etcd_component.status.results import ClusterView, Finding
from etcd_component.status.split_findings import split_findings
from etcd_component.status.unfinished import adoption_findings, unfinished_findings
from etcd_component.status.unformed import bootstrap_findings, login_findings
from etcd_component.status.unknown_findings import probe_findings
from etcd_component.status.unrecorded_members import unrecorded_findings
from etcd_component.status.zone_findings import zone_findings


class Stage(Enum):
    """The stage decides when a function runs, and so which filters see its findings."""

    HEALTH = auto()
    """Runs first, for a formed cluster. A new function almost always belongs here."""
    UNFORMED = auto()
    """Runs instead of HEALTH and RESTORE while the state has no complete cluster."""
    RESTORE = auto()
    """Runs after a restore has hidden the findings that it explains."""
    UNFINISHED = auto()
    """Runs after all hiding, because its advice depends on the findings that remain."""
    SPLIT_BRAIN = auto()
    """Runs last, so that no filter changes its advice."""


FINDERS: Mapping[Stage, tuple[Callable[[ClusterView], Iterable[Finding]], ...]] = {
    Stage.HEALTH: (
        adoption_findings,
        cluster_findings,
        mount_findings,
        space_findings,
        cause_findings,
        lost_write_findings,
        member_findings,
        unrecorded_findings,
        backup_findings,
        future_findings,
        defrag_findings,
        zone_findings,
        probe_findings,
    ),
    Stage.UNFORMED: (login_findings, mount_findings, bootstrap_findings),
    Stage.RESTORE: (restore_findings,),
    Stage.UNFINISHED: (unfinished_findings,),
    Stage.SPLIT_BRAIN: (split_findings,),
}
"""Within a stage, the report keeps this order, except that it puts causes first."""
