"""The pure pipeline that runs the etcd stages of `FINDERS`, and the filters between them."""

from collections.abc import Callable, Iterable
from dataclasses import replace

from etcd_component.status.findings.finders import FinderStage, find
from etcd_component.status.results import ClusterView, StatusFinding
from etcd_component.status.triage.explained_by_fault import (
    hide_by_failed_disks,
    hide_by_failed_probes,
    hide_by_lost_writes,
    hide_by_missing_mounts,
    hide_by_replaced_programs,
)
from etcd_component.status.triage.explained_by_operation import (
    hide_by_pending_restarts,
    hide_by_restore,
    hide_by_unfinished,
)
from etcd_component.status.triage.refused_edits import put_refusal_first
from etcd_component.status.triage.situation import replace_refused_advice
from etcd_component.status.triage.symptoms import defer_to_split_brain, put_causes_first


def findings_of(view: ClusterView) -> tuple[StatusFinding, ...]:
    """Return the findings on etcd in the order of the report.

    Symptoms are hidden, and advice that cannot work at the moment is replaced.
    """
    if view.cluster.missing:
        view = _run_stage(view, FinderStage.UNFORMED)
    else:
        view = _run_stage(view, FinderStage.HEALTH)
        view = _filter(
            view,
            hide_by_lost_writes,
            hide_by_failed_disks,
            hide_by_missing_mounts,
            hide_by_replaced_programs,
            hide_by_failed_probes,
            hide_by_pending_restarts,
            hide_by_restore,
        )
        view = _run_stage(view, FinderStage.RESTORE)
    if view.is_being_destroyed or not view.cluster.missing:
        view = _filter(view, hide_by_unfinished)
        view = _run_stage(view, FinderStage.UNFINISHED)
    view = _filter(
        view, put_causes_first, replace_refused_advice, put_refusal_first, defer_to_split_brain
    )
    return _run_stage(view, FinderStage.SPLIT_BRAIN).findings


def _run_stage(view: ClusterView, stage: FinderStage) -> ClusterView:
    """Run a stage, and put its findings before the earlier ones, which they may explain."""
    return replace(view, findings=(*find(stage, view), *view.findings))


def _filter(
    view: ClusterView, *filters: Callable[[ClusterView], Iterable[StatusFinding]]
) -> ClusterView:
    for apply in filters:
        view = replace(view, findings=tuple(apply(view)))
    return view
