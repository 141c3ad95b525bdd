"""The text format of Prometheus. This module imports no library, to keep a scrape fast."""

from __future__ import annotations

from etcd_component.agent.system.gauges import HELP, PREFIX


def saved_file(cluster: str) -> str:
    """Return the file with the saved metrics of a cluster's node; see `Paths.metrics`."""
    return f"/run/etcd-node/{cluster.replace('/', '_')}.prom"


class Exposition:
    """The gauges of a node, with common labels."""

    def __init__(self, common: str) -> None:
        """Start an empty text. `common` has the labels of all gauges, as `labels` formats them."""
        self._common = common
        self.text = ""

    def gauge(self, name: str, value: float, **more: str) -> None:
        """Add a gauge with one sample; `more` are additional labels."""
        self.head(name)
        self.sample(name, value, **more)

    def head(self, name: str) -> None:
        """Add the HELP and TYPE lines of a gauge, which `gauges.HELP` must list."""
        self.text += f"# HELP {PREFIX}{name} {HELP[name]}\n# TYPE {PREFIX}{name} gauge\n"

    def sample(self, name: str, value: float, **more: str) -> None:
        """Add a sample."""
        joined = f"{self._common},{labels(**more)}" if more else self._common
        number = int(value) if value == int(value) else value
        self.text += f"{PREFIX}{name}{{{joined}}} {number}\n"


def labels(**pairs: str) -> str:
    """Format labels in the text format."""
    return ",".join(f'{name}="{_escape(text)}"' for name, text in pairs.items())


def _escape(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
