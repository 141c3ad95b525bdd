"""The summary that a preview prints."""

from datetime import UTC, datetime

from etcd_component.model import Cluster, Monitor
from etcd_component.preview.changes.summary import summarize
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.plan.plans import monitor_plan_of, stack_plan_of

NOW = datetime(2026, 11, 27, tzinfo=UTC)
NO_CHANGES = "No changes to members, settings, certificates, users or roles."


def summary(before: LastUpdate, *clusters: Cluster, monitor: Monitor | None = None) -> str:
    plan = stack_plan_of(before, *clusters, monitor=monitor, now=NOW.timestamp())
    return summarize(plan, monitor_plan=monitor_plan_of(before, monitor, *clusters)).text
