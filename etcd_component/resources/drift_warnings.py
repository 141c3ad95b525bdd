"""Drift in a preview: it checks all nodes and members as `status` does, in the background."""

import asyncio
from collections.abc import Callable, Sequence
from typing import Any

import pulumi

from etcd_component.model import Cluster
from etcd_component.plan.changes import planned_changes
from etcd_component.preview.drift.observation import DriftObserver
from etcd_component.preview.drift.warnings import warnings
from etcd_component.state.last_update import LastUpdate


def report(
    observer: DriftObserver,
    previous: LastUpdate,
    clusters: Sequence[Cluster],
    finished: Sequence[pulumi.Resource],
    warn: Callable[[str], None],
) -> None:
    """Show the drift once all in `finished` are registered and the nodes have answered."""
    planned = {cluster.name: planned_changes(previous, cluster) for cluster in clusters}

    async def wait(_: object) -> Any:
        return await asyncio.get_running_loop().run_in_executor(None, observer.reports)

    def show(reports: Any) -> None:
        for cluster_report in reports:
            if changes := planned.get(cluster_report.cluster.name):
                for text in warnings(cluster_report, changes):
                    warn(text)
        if observer.problem:
            pulumi.info(f"drift was not checked: {observer.problem}")

    pulumi.Output.all(*(resource.urn for resource in finished)).apply(wait).apply(show)
