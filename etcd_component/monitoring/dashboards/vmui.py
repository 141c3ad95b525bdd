"""Dashboards for vmui, the web interface of VictoriaMetrics (`-vmui.customDashboardsPath`).

vmui only draws graphs and has no variables, so each cluster and each instance has a file. Panels
without data for a cluster are left out, and the others are widened.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import Any

from etcd_component.monitoring.dashboards import boards
from etcd_component.monitoring.dashboards.shape import WIDTH, Board, Kind, Needs, Panel, Query, Row
from etcd_component.monitoring.monitored_cluster import JOB, MonitoredCluster, MonitoredMember


def vmui(clusters: Sequence[MonitoredCluster]) -> dict[str, str]:
    """File texts by name. vmui shows them sorted by name: all clusters first, then each."""
    return {f"{name}.json": json.dumps(board, indent=1) + "\n" for name, board in _boards(clusters)}


def _boards(clusters: Sequence[MonitoredCluster]) -> Iterator[tuple[str, dict[str, Any]]]:
    all_members = [member for cluster in clusters for member in cluster.members]
    peers = any(len(cluster.members) > 1 for cluster in clusters)
    matchers = f'job="{JOB}"'
    available = _available(all_members, peers=peers)
    yield "0-all", _board(boards.OVERVIEW, "all clusters", matchers, available)
    for cluster in clusters:
        peers = len(cluster.members) > 1
        of_cluster = f'{matchers},cls="{cluster.name}"'
        available = _available(cluster.members, peers=peers)
        yield f"1-{cluster.name}", _board(boards.CLUSTER, cluster.name, of_cluster, available)
        for member in cluster.members:
            of_member = f'{of_cluster},ins="{member.ins}"'
            available = _available([member], peers=peers)
            yield f"2-{member.ins}", _board(boards.INSTANCE, member.ins, of_member, available)


def _available(members: Sequence[MonitoredMember], *, peers: bool) -> set[Needs | None]:
    exporter = any(member.exporter for member in members)
    return {None, *([Needs.PEERS] if peers else []), *([Needs.EXPORTER] if exporter else [])}


def _board(board: Board, title: str, matchers: str, available: set[Needs | None]) -> dict[str, Any]:
    return {
        "title": title,
        "rows": [
            {
                "title": row.title,
                "panels": [_panel(panel, matchers) for panel in _fitted(row, available)],
            }
            for row in board.rows
        ],
    }


def _fitted(row: Row, available: set[Needs | None]) -> Iterator[Panel]:
    """The panels that can show data, widened so that every line is full."""
    panels = [
        panel for panel in row.panels if panel.needs in available and panel.kind is not Kind.TABLE
    ]
    while panels:
        count = sum(total <= WIDTH for total in accumulate(panel.width for panel in panels))
        line, panels = panels[:count], panels[count:]
        for panel in line:
            yield panel.replace(width=WIDTH // count)


def _panel(panel: Panel, matchers: str) -> dict[str, Any]:
    return {
        "title": panel.title,
        "description": panel.description,
        "unit": panel.unit.value.plain,
        "expr": [_scaled(query, panel, matchers) for query in panel.queries],
        "alias": [query.legend for query in panel.queries],
        "showLegend": True,
        "width": panel.width,
    }


def _scaled(query: Query, panel: Panel, matchers: str) -> str:
    factor = panel.unit.value.factor
    expr = query.select(matchers)
    return f"({expr}){factor}" if factor else expr
