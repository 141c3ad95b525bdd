"""A client of the monitor: VictoriaMetrics over TLS, with the login in the stack's outputs."""

from __future__ import annotations

import base64
import json
import ssl
import urllib.parse
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from dev.driver.stack import Stack
from dev.lab import Lab
from dev.lab.monitor import NUMBER
from dev.nodes.inspection import shell
from dev.waiting import eventually

SECONDS = 300
"""Scrapes come every ten seconds, rules every fifteen; an alert waits for a minute, and on a loaded
machine everything takes longer."""

_SHORTEN_INTERVALS = """
cd /etc/etcd-monitor
sed -i 's/scrape_interval: .*/scrape_interval: 2s/' scrape.yml
sed -i 's/interval: 15s/interval: 3s/' rules/*.yml
systemctl reload etcd-monitor etcd-monitor-alerts
"""

Labels = frozenset[tuple[str, str]]


@dataclass(frozen=True)
class MonitorClient:
    """Queries a monitor."""

    url: str
    context: ssl.SSLContext = field(repr=False)
    login: str = field(repr=False)

    @classmethod
    def of(cls, stack: Stack) -> MonitorClient:
        """A client with the URL, CA and login in the stack's outputs."""
        context = ssl.create_default_context(cadata=stack.output("monitor_ca"))
        login = f"{stack.output('monitor_user')}:{stack.output('monitor_password')}"
        return cls(stack.output("monitor_url"), context, base64.b64encode(login.encode()).decode())

    def get(self, path: str, *, login: bool = True, **query: str) -> Any:
        """An answer of VictoriaMetrics, as JSON."""
        url = f"{self.url}{path}?{urllib.parse.urlencode(query)}"
        request = urllib.request.Request(url)  # noqa: S310 - the URL of our own monitor
        if login:
            request.add_header("Authorization", f"Basic {self.login}")
        with urllib.request.urlopen(request, context=self.context, timeout=30) as answer:  # noqa: S310
            return json.loads(answer.read())

    def query(self, expression: str) -> dict[Labels, float]:
        """The current value of each series of an expression, by its labels."""
        result = self.get("/api/v1/query", query=expression)["data"]["result"]
        return {frozenset(item["metric"].items()): float(item["value"][1]) for item in result}

    def await_series(self, expression: str, accept: Callable[[dict[Labels, float]], bool]) -> None:
        """Wait until the result of an expression is accepted."""
        eventually(expression, lambda: self.query(expression), SECONDS, accept=accept, pause=0.5)


def shorten_intervals(lab: Lab, preparation: str = "") -> None:
    """Shorten the monitor's scrape and evaluation intervals.

    `preparation` is a script that runs first.
    """
    shell(lab, NUMBER, f"set -eu\n{preparation}\n{_SHORTEN_INTERVALS}")
