"""Dashboards for Grafana 10 and newer, with a Prometheus or VictoriaMetrics data source."""

import itertools
import json
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from etcd_component.monitoring.dashboards.boards import BOARDS, INSTANCE, OVERVIEW
from etcd_component.monitoring.dashboards.shape import (
    Board,
    Colour,
    Colours,
    Panel,
    PanelKind,
    PanelUnit,
)

_SOURCE = {"type": "prometheus", "uid": "${datasource}"}
_SOURCE_VARIABLE = {
    "type": "datasource",
    "name": "datasource",
    "label": "data source",
    "query": "prometheus",
}
_LINK = {
    "type": "dashboards",
    "title": "etcd",
    "tags": ["etcd"],
    "icon": "external link",
    "tooltip": "",
    "asDropdown": False,
    "targetBlank": False,
    "includeVars": True,
    "keepTime": True,
}
_COLUMNS = 24


class _Style(NamedTuple):
    """How Grafana draws a kind of panel."""

    type: str
    height: int
    options: dict[str, Any]
    custom: dict[str, Any]
    colour: Mapping[str, str] = {"mode": "thresholds"}


_LEGEND = {"showLegend": True, "displayMode": "list", "placement": "bottom", "calcs": []}
_TOOLTIP = {"mode": "multi", "sort": "desc"}
_STYLES = {
    PanelKind.GRAPH: _Style(
        "timeseries",
        height=8,
        options={"legend": _LEGEND | {"calcs": ["lastNotNull"]}, "tooltip": _TOOLTIP},
        custom={
            "drawStyle": "line",
            "lineWidth": 1,
            "fillOpacity": 8,
            "showPoints": "never",
            "spanNulls": False,
        },
        # Use shades of blue. Grafana's classic palette would draw members in green and red, which
        # mean healthy and critical on these dashboards.
        colour={"mode": "shades", "fixedColor": "blue"},
    ),
    PanelKind.STAT: _Style(
        "stat",
        height=5,
        options={
            "colorMode": "background",
            "graphMode": "none",
            "justifyMode": "auto",
            "orientation": "auto",
            "textMode": "value_and_name",
            "reduceOptions": {"calcs": ["lastNotNull"], "fields": "", "values": False},
        },
        custom={},
    ),
    PanelKind.TIMELINE: _Style(
        "state-timeline",
        height=6,
        options={
            "mergeValues": True,
            "showValue": "auto",
            "alignValue": "left",
            "rowHeight": 0.9,
            "legend": _LEGEND | {"showLegend": False},
            "tooltip": _TOOLTIP | {"mode": "single"},
        },
        custom={"fillOpacity": 75, "lineWidth": 0},
        # Use a fixed colour. If coloured by thresholds, a timeline would show their ranges ("1+")
        # instead of the texts of the value mappings.
        colour={"mode": "fixed", "fixedColor": Colour.NEUTRAL},
    ),
    PanelKind.TABLE: _Style(
        "table", height=9, options={"showHeader": True, "cellHeight": "sm"}, custom={}
    ),
}


def grafana() -> dict[str, str]:
    """Return the dashboard files by name. Data source, cluster and instance are variables."""
    return {f"{board.name}.json": json.dumps(_board(board), indent=1) + "\n" for board in BOARDS}


def _board(board: Board) -> dict[str, Any]:
    return {
        "uid": board.name,
        "title": board.title,
        "tags": ["etcd"],
        "editable": True,
        "graphTooltip": 1,
        "schemaVersion": 39,
        "time": {"from": "now-3h", "to": "now"},
        "refresh": "30s",
        "templating": {"list": [_SOURCE_VARIABLE, *_variables(board)]},
        "links": [_LINK],
        "panels": list(_panels(board)),
    }


def _variables(board: Board) -> Iterator[dict[str, Any]]:
    matchers = ""
    for label in board.labels:
        query = f"label_values(etcd_up{{{matchers}}}, {label})"
        yield {
            "type": "query",
            "name": label,
            "label": {"cls": "cluster", "ins": "instance"}[label],
            "datasource": _SOURCE,
            "query": {"query": query, "refId": label},
            "refresh": 2,  # when the time range changes
            "sort": 1,
            # Only the overview shows several clusters at once.
            **({"multi": True, "includeAll": True, "allValue": ".+"} if board is OVERVIEW else {}),
        }
        matchers += f'{label}=~"${label}"'


def _panels(board: Board) -> Iterator[dict[str, Any]]:
    """Yield each row's title and then its panels, with their grid positions."""
    matchers = ",".join(['job="etcd"', *(f'{label}=~"${label}"' for label in board.labels)])
    numbers, y = itertools.count(1), 0
    for title, row in board.rows.items():
        yield {
            "id": next(numbers),
            "type": "row",
            "title": title,
            "collapsed": False,
            "panels": [],
            "gridPos": {"x": 0, "y": y, "w": _COLUMNS, "h": 1},
        }
        y += 1
        for line in row:
            width = _COLUMNS // len(line)
            for n, panel in enumerate(line):
                position = {"x": n * width, "y": y, "w": width, "h": _STYLES[panel.kind].height}
                yield {"id": next(numbers), "gridPos": position, **_panel(panel, matchers)}
            y += max(_STYLES[panel.kind].height for panel in line)


def _panel(panel: Panel, matchers: str) -> dict[str, Any]:
    table = panel.kind is PanelKind.TABLE
    return {
        "type": _STYLES[panel.kind].type,
        "title": panel.title,
        "description": panel.description,
        "datasource": _SOURCE,
        "targets": [
            {
                "refId": chr(ord("A") + number),
                "datasource": _SOURCE,
                "expr": query.select(matchers),
                "legendFormat": query.legend,
                # Use an instant query. The last value of a range query would still be shown after
                # its series has ended, as for a resolved alert.
                **(
                    {"instant": True, "range": False}
                    if table or panel.kind is PanelKind.STAT
                    else {}
                ),
                **({"format": "table"} if table else {}),
            }
            for number, query in enumerate(panel.queries)
        ],
        "fieldConfig": {
            "defaults": _defaults(panel),
            "overrides": list(_columns(panel)) if table else [],
        },
        "options": _STYLES[panel.kind].options,
        **({"transformations": _join_transformations(panel)} if table else {}),
    }


def _defaults(panel: Panel) -> dict[str, Any]:
    graph, table = panel.kind is PanelKind.GRAPH, panel.kind is PanelKind.TABLE
    lines = {"thresholdsStyle": {"mode": "dashed" if panel.colours.thresholds else "off"}}
    return {
        "unit": panel.unit.grafana,
        "noValue": panel.needs.value if panel.needs else "no data",
        "mappings": _mappings(panel.queries[0].value_names, None if table else panel.colours),
        "color": _STYLES[panel.kind].colour,
        "thresholds": _thresholds(panel.colours),
        **({"min": 0} if graph else {}),
        **({"decimals": 0} if panel.unit is PanelUnit.COUNT and not table else {}),
        "custom": _STYLES[panel.kind].custom | (lines if graph else {}),
    }


def _thresholds(colours: Colours) -> dict[str, Any]:
    bounds = ((None, colours.base), *colours.thresholds)
    steps = [{"value": value, "color": colour} for value, colour in bounds]
    return {"mode": "absolute", "steps": steps}


def _mappings(value_names: tuple[str, ...], colours: Colours | None = None) -> list[dict[str, Any]]:
    if not value_names:
        return []
    options = {
        str(value): {"text": name, "index": value}
        | ({"color": colours.for_value(value)} if colours else {})
        for value, name in enumerate(value_names)
    }
    return [{"type": "value", "options": options}]


def _columns(panel: Panel) -> Iterator[dict[str, Any]]:
    """Yield the overrides that set the unit, texts and links of each table column."""
    for query in panel.queries:
        properties: dict[str, Any] = {"unit": (query.unit or panel.unit).grafana}
        if query.value_names:
            properties["mappings"] = _mappings(query.value_names)
        if query.legend == "up":
            properties["thresholds"] = _thresholds(Colours(Colour.CRITICAL, ((1, Colour.OK),)))
            properties["custom.cellOptions"] = {"type": "color-background"}
        yield _override(query.legend, properties)
    url = (
        f"/d/{INSTANCE.name}?var-datasource=${{datasource}}&var-cls=${{__data.fields.cls}}"
        "&var-ins=${__value.text}&${__url_time_range}"
    )
    yield _override("ins", {"links": [{"title": "dashboard of this instance", "url": url}]})


def _override(column: str, properties: dict[str, Any]) -> dict[str, Any]:
    return {
        "matcher": {"id": "byName", "options": column},
        "properties": [{"id": name, "value": value} for name, value in properties.items()],
    }


def _join_transformations(panel: Panel) -> list[dict[str, Any]]:
    """Return the transformations that join the tables of all queries by their labels."""
    named = {f"Value #{chr(ord('A') + n)}": query.legend for n, query in enumerate(panel.queries)}
    return [
        {"id": "merge", "options": {}},
        {
            "id": "organize",
            "options": {
                "excludeByName": {"Time": True},
                "indexByName": {name: n for n, name in enumerate(["cls", "ins", *named])},
                "renameByName": named,
            },
        },
    ]
