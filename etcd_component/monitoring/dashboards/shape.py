"""The parts of a dashboard, independent of the program that draws it: rows of panels."""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass
from enum import Enum, StrEnum
from typing import Any

WIDTH = 12
"""Of a dashboard, in columns."""
SELECTOR = "$selector"
"""Placeholder in expressions for the label matchers of a dashboard; always inside braces."""


class Colour(StrEnum):
    """Colours of values by severity."""

    OK = "green"
    WARNING = "yellow"
    CRITICAL = "red"
    NEUTRAL = "text"


class Kind(Enum):
    """How a panel is drawn, in programs that offer the choice."""

    GRAPH = "graph"
    STAT = "stat"
    """The current value on its colour."""
    TIMELINE = "timeline"
    """A band for each series, coloured by value."""
    TABLE = "table"
    """A row for each instance, a column for each query."""


@dataclass(frozen=True, slots=True)
class Scale:
    """How values are displayed."""

    grafana: str
    """Grafana's name of the unit."""
    plain: str = ""
    """The unit for a program that shows bare numbers."""
    factor: str = ""
    """Converts a value to `plain`; appended to the expression."""


class Unit(Enum):
    """Unit of a panel's values."""

    COUNT = Scale("short")
    PER_SECOND = Scale("cps", "/s")
    PER_MINUTE = Scale("cpm", "/min")
    SHARE = Scale("percentunit", "%", " * 100")
    BYTES = Scale("bytes", "MiB", " / 1048576")
    BYTES_PER_SECOND = Scale("Bps", "KiB/s", " / 1024")
    SECONDS = Scale("s", "ms", " * 1000")
    AGE = Scale("s", "h", " / 3600")
    DAYS = Scale("d", "days")


class Needs(StrEnum):
    """What a panel requires, and the text it shows instead of data without it."""

    PEERS = "a single member has no peers"
    EXPORTER = "no node metrics: set etcd_exporter_port"


@dataclass(frozen=True, slots=True)
class Query:
    """An expression and the name of each of its series, which may hold `{{label}}`."""

    expr: str
    legend: str
    unit: Unit | None = None
    """If it differs from the panel's."""
    value_names: tuple[str, ...] = ()
    """Texts for the values 0, 1 and so on."""

    def select(self, matchers: str) -> str:
        """The expression for the series that these label matchers select."""
        return self.expr.replace(SELECTOR, matchers)


@dataclass(frozen=True, slots=True)
class Panel:
    """One graph or value, with a description of how to read it."""

    title: str
    description: str
    unit: Unit
    queries: tuple[Query, ...]
    kind: Kind = Kind.GRAPH
    base_colour: Colour = Colour.OK
    """The colour of values below the first threshold."""
    thresholds: tuple[tuple[float, Colour], ...] = ()
    """Lower bounds and their colours, ascending."""
    needs: Needs | None = None
    width: int = WIDTH

    def replace(self, **changes: Any) -> Panel:
        """A copy with other values for some fields."""
        return dataclasses.replace(self, **changes)

    def by_cluster(self, aggregation: str) -> Panel:
        """A copy with one series for each cluster, such as the `max` of its members."""
        queries = tuple(
            dataclasses.replace(
                query,
                expr=f"{aggregation} by (cls) ({query.expr})",
                legend=query.legend.replace("{{ins}}", "{{cls}}"),
            )
            for query in self.queries
        )
        return self.replace(queries=queries)


@dataclass(frozen=True, slots=True)
class Row:
    """Panels about one subject."""

    title: str
    panels: tuple[Panel, ...]

    @classmethod
    def of(cls, title: str, *lines: list[Panel]) -> Row:
        """A row from lines of panels, which share the width of their line."""
        panels = (panel.replace(width=WIDTH // len(line)) for line in lines for panel in line)
        return cls(title, tuple(panels))


@dataclass(frozen=True, slots=True)
class Board:
    """A dashboard; its rows are in the order of an investigation."""

    name: str
    """File name, and uid in Grafana."""
    title: str
    rows: tuple[Row, ...]
    labels: tuple[str, ...]
    """Labels that a person can filter by, in programs with variables."""
