"""The registry of all functions that produce findings (finders).

A test fails if a finder is missing here.
"""

from collections.abc import Callable, Iterable, Mapping
from enum import Enum, auto

from etcd_component.status.findings.backups.future_dated import future_findings
from etcd_component.status.findings.backups.outdated import backup_findings
from etcd_component.status.findings.backups.undecided import undecided_findings
from etcd_component.status.findings.clients.copies import copy_findings
from etcd_component.status.findings.clients.reachability import reachability_findings
from etcd_component.status.findings.clients.rotations import rotation_findings
from etcd_component.status.findings.clients.servers import server_findings, unlisted_findings
from etcd_component.status.findings.cluster.ca_expiry import ca_expiry_findings
from etcd_component.status.findings.cluster.defrag import defrag_findings
from etcd_component.status.findings.cluster.health import cluster_findings
from etcd_component.status.findings.cluster.split_brain import split_findings
from etcd_component.status.findings.cluster.zones import zone_findings
from etcd_component.status.findings.machines.causes import cause_findings
from etcd_component.status.findings.machines.disks import space_findings
from etcd_component.status.findings.machines.failed_probes import probe_findings
from etcd_component.status.findings.machines.local_clock import clock_findings
from etcd_component.status.findings.machines.mounts import mount_findings
from etcd_component.status.findings.members.health import member_findings
from etcd_component.status.findings.members.lost_writes import lost_write_findings
from etcd_component.status.findings.members.no_answer import limit_findings
from etcd_component.status.findings.members.unrecorded import unrecorded_findings
from etcd_component.status.findings.nodes.disconnects import disconnect_findings
from etcd_component.status.findings.nodes.preinstalled import preinstalled_findings
from etcd_component.status.findings.operations.restores import restore_findings
from etcd_component.status.findings.operations.unfinished import (
    adoption_findings,
    unfinished_findings,
)
from etcd_component.status.findings.operations.unformed import bootstrap_findings, login_findings
from etcd_component.status.findings.postgres.absent_members import absence_findings
from etcd_component.status.findings.postgres.blocked_election import block_findings
from etcd_component.status.findings.postgres.compatibility import (
    learner_findings,
    release_findings,
    time_findings,
)
from etcd_component.status.findings.postgres.etcd_faults import alarm_findings, fault_findings
from etcd_component.status.findings.postgres.leaders import outage_findings
from etcd_component.status.findings.postgres.missing_keys import reading_findings, unused_findings
from etcd_component.status.findings.postgres.pauses import pause_findings
from etcd_component.status.findings.postgres.primaries import primary_findings
from etcd_component.status.findings.postgres.rejections import rejection_findings
from etcd_component.status.findings.postgres.replicas import replica_findings
from etcd_component.status.findings.postgres.starting_over import new_scope_findings
from etcd_component.status.results import StatusFinding


class FinderStage(Enum):
    """The stage of a finder: when it runs, what it receives, and which filters apply.

    All functions of a stage have the same parameters.
    """

    # The report on etcd, which a preview uses too. `triage/pipeline.py` passes a `ClusterView`.
    HEALTH = auto()
    """The first stage, for a formed cluster. A new function almost always belongs here."""
    UNFORMED = auto()
    """The stage that replaces HEALTH and RESTORE until an update has completed the cluster."""
    RESTORE = auto()
    """The stage that reports on a restore. It runs after the restore's symptoms were hidden."""
    UNFINISHED = auto()
    """The stage that reports half-done operations.

    It runs after the filters that hide findings, because its advice depends on the remaining
    findings.
    """
    SPLIT_BRAIN = auto()
    """The last stage on etcd, so that no filter changes its advice."""

    # The report on PostgreSQL. `status/postgres.py` passes a `PostgresView` to POSTGRES, the scope
    # and that view to SCOPE_IN_FAULT, and the scope's `ScopeServers` to the others.
    POSTGRES = auto()
    """The stage that runs once, for findings that concern all scopes."""
    SCOPE = auto()
    """The stage for each scope whose keys are current. Most new finders on PostgreSQL go here.

    If the stage reports a problem with the urgency CAUSE, that problem explains the scope's outage,
    and the finding about the outage loses its own remedy.
    """
    SCOPE_IN_FAULT = auto()
    """The stage that replaces SCOPE while etcd is split or has no quorum."""
    UNUSED_PREFIX = auto()
    """The stage for each declared prefix that has no keys. It receives an empty scope."""

    # The report on clients. `status/clients.py` passes a `ClientsView` last, except to COPIES.
    COPIES = auto()
    """The stage that runs once, for the clients whose files users copy by hand.

    These clients have no `hosts` to inspect, so their findings come from the state alone.
    """
    SERVER = auto()
    """The stage for each server of a client. A problem here makes that server unhealthy."""
    CLIENT = auto()
    """The stage for each client whose servers were queried."""
    CREDENTIAL_ROTATIONS = auto()
    """The stage that runs once and last, because its advice refers to the other findings."""


FINDERS: Mapping[FinderStage, tuple[Callable[..., Iterable[StatusFinding]], ...]] = {
    FinderStage.HEALTH: (
        adoption_findings,
        clock_findings,
        cluster_findings,
        mount_findings,
        space_findings,
        cause_findings,
        lost_write_findings,
        member_findings,
        preinstalled_findings,
        ca_expiry_findings,
        unrecorded_findings,
        disconnect_findings,
        backup_findings,
        undecided_findings,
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
    FinderStage.POSTGRES: (reading_findings, alarm_findings, absence_findings),
    FinderStage.SCOPE: (
        rejection_findings,
        release_findings,
        primary_findings,
        outage_findings,
        replica_findings,
        pause_findings,
        block_findings,
        new_scope_findings,
        time_findings,
        learner_findings,
    ),
    FinderStage.SCOPE_IN_FAULT: (fault_findings,),
    FinderStage.UNUSED_PREFIX: (
        rejection_findings,
        block_findings,
        unused_findings,
        learner_findings,
    ),
    FinderStage.COPIES: (copy_findings,),
    FinderStage.SERVER: (reachability_findings, server_findings),
    FinderStage.CLIENT: (unlisted_findings,),
    FinderStage.CREDENTIAL_ROTATIONS: (rotation_findings,),
}
"""The finders of each stage. Reports keep this order, but move causes or urgent findings up."""


def find(stage: FinderStage, *arguments: object) -> list[StatusFinding]:
    """Return the findings of all functions of a stage."""
    return [finding for finder in FINDERS[stage] for finding in finder(*arguments)]
