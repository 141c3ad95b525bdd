"""Dashboards for vmui, the web interface of VictoriaMetrics (`-vmui.customDashboardsPath`).

vmui only draws graphs and has no variables, so each cluster and each instance has a file. Panels
without data for a cluster are left out, and the others are widened.
"""

import json
from collections.abc import Iterator, Sequence
from itertools import accumulate, pairwise
from typing import Any

from etcd_component.monitoring.dashboards.boards import CLUSTER, INSTANCE, OVERVIEW
from etcd_component.monitoring.dashboards.shape import (
    Board,
    Colour,
    Needs,
    Panel,
    PanelKind,
    PanelQuery,
    Row,
)
from etcd_component.monitoring.monitored_cluster import JOB, MonitoredCluster, MonitoredMember

_WIDTH = 12
"""The width of a dashboard, in columns."""

COLOUR_LABEL = "colour"
"""The label with a series' colour. The patched vmui of `etcd-cluster dashboards` uses it."""
COLOURS = {
    Colour.OK: "#2e9e4f",
    Colour.WARNING: "#e8a013",
    Colour.CRITICAL: "#e02f2f",
    Colour.NEUTRAL: "#7a7f8a",
}


def vmui(clusters: Sequence[MonitoredCluster]) -> dict[str, str]:
    """Return the dashboard files by name.

    vmui sorts them by name, so the overview comes first, then the clusters, then the instances.
    """
    return {f"{name}.json": json.dumps(board, indent=1) + "\n" for name, board in _boards(clusters)}


def _boards(clusters: Sequence[MonitoredCluster]) -> Iterator[tuple[str, dict[str, Any]]]:
    all_members = [member for cluster in clusters for member in cluster.members]
    peers = any(len(cluster.members) > 1 for cluster in clusters)
    matchers = f'job="{JOB}"'
    yield "0-all", _board(OVERVIEW, "all clusters", matchers, all_members, peers=peers)
    for cluster in clusters:
        name, peers = cluster.name, len(cluster.members) > 1
        of_cluster = f'{matchers},cls="{name}"'
        yield f"1-{name}", _board(CLUSTER, name, of_cluster, cluster.members, peers=peers)
        for member in cluster.members:
            of_member = f'{of_cluster},ins="{member.ins}"'
            yield f"2-{member.ins}", _board(INSTANCE, member.ins, of_member, [member], peers=peers)


def _board(
    board: Board, title: str, matchers: str, members: Sequence[MonitoredMember], *, peers: bool
) -> dict[str, Any]:
    is_met = {None: True, Needs.PEERS: peers, Needs.EXPORTER: any(m.exporter for m in members)}
    rows = [
        {
            "title": subject,
            "panels": [_panel(panel, width, matchers) for panel, width in _lay_out(row, is_met)],
        }
        for subject, row in board.rows.items()
    ]
    return {"title": title, "rows": rows}


def _lay_out(row: Row, is_met: dict[Needs | None, bool]) -> Iterator[tuple[Panel, int]]:
    """Yield the panels that can show data, with widths that fill every line."""
    left = [
        (panel, _WIDTH // len(line))
        for line in row
        for panel in line
        if is_met[panel.needs] and panel.kind is not PanelKind.TABLE
    ]
    while left:
        count = sum(total <= _WIDTH for total in accumulate(width for _, width in left))
        yield from ((panel, _WIDTH // count) for panel, _ in left[:count])
        del left[:count]


def _panel(panel: Panel, width: int, matchers: str) -> dict[str, Any]:
    factor = panel.unit.factor
    queries = [
        query if panel.kind is PanelKind.GRAPH else _split_by_state(panel, query)
        for query in panel.queries
    ]
    expressions = (query.select(matchers) for query in queries)
    return {
        "title": panel.title,
        "description": panel.description,
        "unit": panel.unit.plain,
        "expr": [f"({expr}){factor}" if factor else expr for expr in expressions],
        "alias": [query.legend for query in queries],
        "showLegend": True,
        "width": width,
    }


def _split_by_state(panel: Panel, query: PanelQuery) -> PanelQuery:
    """Return the query with one series for each coloured range of values.

    vmui draws a series in a single colour, so a change of state needs a series of its own.
    """
    bounds = [at for at, _ in panel.colours.thresholds]
    names = query.range_names or query.value_names
    parts = []
    for number, (low, high) in enumerate(pairwise([None, *bounds, None])):
        tests = (f" {sign} {at}" for sign, at in ((">=", low), ("<", high)) if at is not None)
        colour = panel.colours.base if low is None else panel.colours.for_value(low)
        series = "shown" + "".join(tests)
        shows_health = panel.kind is PanelKind.TIMELINE and panel.colours.base is Colour.CRITICAL
        if shows_health and colour is Colour.OK:
            # Merge the healthy members into one line. With a line for each, the legend would list a
            # dead member as healthy too, because it was healthy earlier in the time range.
            series = f"max({series})"
        labels = f'"{COLOUR_LABEL}", "{COLOURS[colour]}"'
        if names:
            labels += f', "state", "{names[number]}"'
        parts.append(f"label_set({series}, {labels})")
    legend = query.legend + (" {{state}}" if names else "")
    return PanelQuery(f"with (shown = {query.expr}) {' or '.join(parts)}", legend)
