"""Dashboards are valid for Grafana and vmui, and their expressions use existing metrics."""

from __future__ import annotations

import functools
import json
import re
from collections.abc import Iterator
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_component.monitoring import bundle
from etcd_component.monitoring.dashboards import boards
from etcd_component.monitoring.dashboards.grafana import grafana
from etcd_component.monitoring.dashboards.shape import SELECTOR, Colour, Needs, Panel, PanelKind
from etcd_component.monitoring.dashboards.vmui import vmui
from etcd_component.monitoring.monitored_cluster import MonitoredCluster, MonitoredMember

METRICS = (Path(__file__).parents[3] / "docs/reference/metrics.md").read_text()


def monitored(count: int, *, exporter: bool = False, cluster: str = "etcd") -> MonitoredCluster:
    members = tuple(
        MonitoredMember(
            f"{cluster}-{n}",
            f"10.10.10.{n}",
            f"10.10.10.{n}:2379",
            "voter",
            f"10.10.10.{n}:2381" if exporter else None,
        )
        for n in range(1, count + 1)
    )
    return MonitoredCluster(cluster, "3.6.16", members, "ca", "cert", "key")


@pytest.fixture(params=sorted(grafana()))
def board(request: pytest.FixtureRequest) -> Any:
    return json.loads(grafana()[request.param])


def test_panel_ids_are_unique(board: Any) -> None:
    numbers = [panel["id"] for panel in board["panels"]]
    assert len(numbers) == len(set(numbers))


def read_by_the_library(board: Any) -> Any:
    pytest.importorskip("grafana_foundation_sdk", reason="`dev/test` installs Grafana's SDK")
    from grafana_foundation_sdk.cog.encoder import JSONEncoder
    from grafana_foundation_sdk.cog.plugins import register_default_plugins
    from grafana_foundation_sdk.models.dashboard import Dashboard

    register_default_plugins()
    return json.loads(JSONEncoder().encode(Dashboard.from_json(board)))


def test_the_grafana_library_reads_every_field_of_a_dashboard(board: Any) -> None:
    read = read_by_the_library(board)
    assert lost_fields(board, read) == []


def lost_fields(original: Any, read: Any, path: str = "") -> list[str]:
    """The paths of fields that were dropped or changed."""
    if isinstance(original, dict):
        if not isinstance(read, dict):
            return [path]
        missing = [f"{path}.{key}" for key in original if key not in read]
        both = [key for key in original if key in read]
        return missing + [
            lost_path
            for key in both
            for lost_path in lost_fields(original[key], read[key], f"{path}.{key}")
        ]
    if isinstance(original, list):
        if not isinstance(read, list) or len(original) != len(read):
            return [path]
        pairs = enumerate(zip(original, read, strict=True))
        return [
            lost_path
            for n, (first, second) in pairs
            for lost_path in lost_fields(first, second, f"{path}[{n}]")
        ]
    return [] if original == read else [path]


def test_the_grafana_library_drops_unknown_fields() -> None:
    board = json.loads(grafana()["etcd-cluster.json"])
    board["panels"][1]["gridPos"]["depth"] = 1
    board["panels"][1]["options"]["colourMode"] = "background"
    read = read_by_the_library(board)
    assert lost_fields(board, read) == [
        ".panels[1].gridPos.depth",
        ".panels[1].options.colourMode",
    ]


def test_panels_do_not_overlap_or_exceed_the_width(board: Any) -> None:
    positions = [panel["gridPos"] for panel in board["panels"]]
    for position in positions:
        assert position["x"] + position["w"] <= 24
    for first, second in combinations(positions, 2):
        beside = first["x"] + first["w"] <= second["x"] or second["x"] + second["w"] <= first["x"]
        below = first["y"] + first["h"] <= second["y"] or second["y"] + second["h"] <= first["y"]
        assert beside or below, (first, second)


def test_every_used_variable_is_defined(board: Any) -> None:
    chosen = {variable["name"] for variable in board["templating"]["list"]}
    text = json.dumps([panel for panel in board["panels"] if panel["type"] != "row"])
    assert set(re.findall(r"\$\{?(cls|ins|datasource)\b", text)) <= chosen


def panels() -> Iterator[Panel]:
    rows = (row for board in boards.BOARDS for row in board.rows.values())
    return (panel for row in rows for line in row for panel in line)


def expressions() -> list[str]:
    return sorted({query.expr for panel in panels() for query in panel.queries})


@functools.cache
def recorded() -> set[str]:
    """The names of all recorded series."""
    model = bundle.files([monitored(1)], "/etc/etcd-monitoring")["rules/model.yml"]
    files = [yaml.safe_load(bundle.rules("recording")), yaml.safe_load(model)]
    return {rule["record"] for file in files for group in file["groups"] for rule in group["rules"]}


def exists(name: str) -> bool:
    """Whether a series of this name exists; tests/node checks etcd's own on real members."""
    if ":" in name or name == "etcd_up":
        return name in recorded()
    if name.startswith("etcd_node_"):
        return f"`{name}`" in METRICS
    return name == "ALERTS" or name.partition("_")[0] in {"etcd", "grpc", "process", "go"}


@pytest.mark.parametrize("expr", expressions())
def test_an_expression_selects_existing_series(expr: str) -> None:
    selectors = re.findall(r"([a-zA-Z_:][\w:]*)\{([^}]*)\}", expr)
    assert selectors
    for name, labels in selectors:
        assert exists(name), name
        assert labels.endswith(SELECTOR)
    assert expr.count(SELECTOR) == len(selectors)


def test_panels_with_node_metrics_declare_that_they_need_the_exporter() -> None:
    groups = yaml.safe_load(bundle.rules("recording"))["groups"]
    rules = [rule for group in groups for rule in group["rules"]]
    # A rule with `or` falls back on etcd's own metrics.
    derived = [
        r["record"] for r in rules if "etcd_node_" in r["expr"] and "or" not in r["expr"].split()
    ]
    assert "etcd:ins:ca_days_left" in derived
    for panel in panels():
        of_nodes = [
            any(name in query.expr for name in ("etcd_node_", *derived)) for query in panel.queries
        ]
        # A table shows its other columns without the exporter.
        is_needed = all(of_nodes) if panel.kind is PanelKind.TABLE else any(of_nodes)
        assert (panel.needs is Needs.EXPORTER) is is_needed, panel.title


def test_vmui_lists_all_clusters_then_each_cluster_then_each_instance() -> None:
    dashboards = vmui([monitored(2), monitored(1, cluster="other")])
    titles = [json.loads(dashboards[name])["title"] for name in sorted(dashboards)]
    assert titles == ["all clusters", "etcd", "other", "etcd-1", "etcd-2", "other-1"]


def shown(text: str) -> set[str]:
    return {panel["title"] for row in json.loads(text)["rows"] for panel in row["panels"]}


def test_vmui_omits_panels_without_data() -> None:
    alone, three = vmui([monitored(1)]), vmui([monitored(3)])
    assert {panel.title for panel in panels() if panel.needs is Needs.PEERS} <= shown(
        three["1-etcd.json"]
    ) | shown(three["2-etcd-1.json"])
    unavailable = {panel.title for panel in panels() if panel.needs}
    assert not any(unavailable & shown(text) for text in alone.values())
    exporting = vmui([monitored(1, exporter=True)])
    assert {panel.title for panel in panels() if panel.needs is Needs.EXPORTER} <= shown(
        exporting["1-etcd.json"]
    )


@pytest.mark.parametrize("exporter", [False, True])
def test_the_rows_of_vmui_fill_the_page(exporter: bool) -> None:
    for text in vmui([monitored(3, exporter=exporter)]).values():
        for row in json.loads(text)["rows"]:
            assert sum(panel["width"] for panel in row["panels"]) % 12 == 0, row["title"]


def test_each_expression_of_vmui_has_an_alias_of_its_own() -> None:
    for text in vmui([monitored(3, exporter=True)]).values():
        for row in json.loads(text)["rows"]:
            for panel in row["panels"]:
                assert len(panel["expr"]) == len(set(panel["alias"])), panel["title"]
                assert not any(SELECTOR in expression for expression in panel["expr"])


def defaults_by_title(board: Any) -> dict[str, Any]:
    return {p["title"]: p["fieldConfig"]["defaults"] for p in board["panels"] if p["type"] != "row"}


@pytest.mark.parametrize(
    ("title", "states"),
    [
        ("Members up", [("down", "red"), ("up", "green")]),
        ("Members that see a leader", [("sees no leader", "red"), ("sees a leader", "green")]),
        ("Leader", [("follower", "text"), ("leader", "green")]),
    ],
)
def test_a_timeline_of_grafana_takes_texts_and_colours_from_its_mappings(title, states) -> None:
    defaults = defaults_by_title(json.loads(grafana()["etcd-cluster.json"]))[title]
    (mapping,) = defaults["mappings"]
    assert defaults["color"]["mode"] == "fixed"
    assert [(state["text"], state["color"]) for state in mapping["options"].values()] == states


def test_no_named_state_is_green_at_0():
    named = [panel for panel in panels() if panel.kind is not PanelKind.TABLE]
    named = [panel for panel in named if any(query.value_names for query in panel.queries)]
    assert named
    assert [panel.title for panel in named if panel.colours.for_value(0) is Colour.OK] == []


def test_graphs_of_grafana_have_neutral_colours_and_whole_counts() -> None:
    defaults = defaults_by_title(json.loads(grafana()["etcd-cluster.json"]))
    assert defaults["WAL fsync (p95)"]["color"] == {"mode": "shades", "fixedColor": "blue"}
    assert defaults["Voters"]["decimals"] == 0
    assert "decimals" not in defaults["CPU cores used"]


def test_a_stat_of_grafana_shows_the_present_only(board: Any) -> None:
    stats = [panel for panel in board["panels"] if panel["type"] == "stat"]
    assert {target["instant"] for panel in stats for target in panel["targets"]} == {True}
