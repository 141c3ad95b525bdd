"""The parts of a dashboard, independent of the program that draws it: rows of panels."""

from enum import Enum, StrEnum
from typing import NamedTuple, Self

SELECTOR = "$selector"
"""Placeholder in expressions for the label matchers of a dashboard; always inside braces."""


class Colour(StrEnum):
    """Colours of values by severity."""

    OK = "green"
    WARNING = "yellow"
    CRITICAL = "red"
    NEUTRAL = "text"


class Colours(NamedTuple):
    """The colour of each range of values."""

    base: Colour = Colour.OK
    """The colour below the first threshold."""
    thresholds: tuple[tuple[float, Colour], ...] = ()
    """Lower bounds and their colours, ascending."""

    def for_value(self, value: float) -> Colour:
        """Return the colour of a value."""
        return [self.base, *(colour for at, colour in self.thresholds if at <= value)][-1]


class PanelKind(Enum):
    """How a panel is drawn, in programs that offer the choice."""

    GRAPH = "graph"
    STAT = "stat"
    """The current value, on a background in the colour of its range."""
    TIMELINE = "timeline"
    """A band for each series, coloured by value."""
    TABLE = "table"
    """A row for each instance, a column for each query."""


class PanelUnit(Enum):
    """Unit of a panel's values."""

    COUNT = ("short",)
    """Whole numbers."""
    CORES = ("none",)
    PER_SECOND = ("cps", "/s")
    PER_MINUTE = ("cpm", "/min")
    SHARE = ("percentunit", "%", " * 100")
    BYTES = ("bytes", "MiB", " / 1048576")
    BYTES_PER_SECOND = ("Bps", "KiB/s", " / 1024")
    SECONDS = ("s", "ms", " * 1000")
    AGE = ("s", "h", " / 3600")
    DAYS = ("d", "days")

    def __init__(self, grafana: str, plain: str = "", factor: str = "") -> None:
        self.grafana = grafana
        """Grafana's name of the unit."""
        self.plain = plain
        """The unit for a program that shows bare numbers."""
        self.factor = factor
        """Converts a value to `plain`; appended to the expression."""


class Needs(StrEnum):
    """A precondition for a panel's data. The value is the text shown if there is no data."""

    PEERS = "a single member has no peers"
    EXPORTER = "no node metrics: set etcd_exporter_port"


class PanelQuery(NamedTuple):
    """An expression and the name of each of its series, which may hold `{{label}}`."""

    expr: str
    legend: str = "{{ins}}"
    unit: PanelUnit | None = None
    """The query's unit, if it differs from the panel's."""
    value_names: tuple[str, ...] = ()
    """Texts for the values 0, 1 and so on."""
    range_names: tuple[str, ...] = ()
    """The text for each coloured range of the panel's values, lowest first.

    vmui draws a separate line for each range, and shows this text in its legend.
    """

    def select(self, matchers: str) -> str:
        """Return the expression with these label matchers in place of `SELECTOR`."""
        return self.expr.replace(SELECTOR, matchers)


class Panel(NamedTuple):
    """One graph or value, with a description of how to read it."""

    title: str
    description: str
    unit: PanelUnit
    queries: tuple[PanelQuery, ...]
    kind: PanelKind = PanelKind.GRAPH
    colours: Colours = Colours()
    needs: Needs | None = None

    def by_cluster(self, aggregation: str) -> Self:
        """Return a copy with one series for each cluster, such as the `max` of its members."""
        queries = tuple(
            query._replace(
                expr=f"{aggregation} by (cls) ({query.expr})",
                legend=query.legend.replace("{{ins}}", "{{cls}}"),
            )
            for query in self.queries
        )
        return self._replace(queries=queries)


Row = list[list[Panel]]
"""Lines of panels about one subject. The panels of a line share its width."""


class Board(NamedTuple):
    """A dashboard. Its rows are in the order in which an operator would look for a fault."""

    name: str
    """File name, and uid in Grafana."""
    title: str
    rows: dict[str, Row]
    """The rows, by title."""
    labels: tuple[str, ...]
    """The labels that become filter variables in Grafana."""
