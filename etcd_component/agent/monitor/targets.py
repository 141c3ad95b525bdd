"""Command `targets`: the targets of VictoriaMetrics and their state."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.monitor import client
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, refusing
from etcd_component.shared.io.printable import printable_message
from etcd_component.shared.machine.monitor_paths import CONFIGURATION, read_value

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import Options

URL = CONFIGURATION / "url"
_LINE = re.compile(
    r"^\tstate=(?P<state>[^,]*).*, endpoint=[a-z]*://(?P<address>[^/]*)/.*scrapes_total=(?P<tried>\d+)"
    r".*?, error=(?P<error>.*)$",
    re.MULTILINE,
)


@dataclass(frozen=True)
class ScrapeTarget:
    """A scraped server."""

    address: str
    """Host and port."""
    is_up: bool
    tried: int
    """The number of scrapes, including failed ones."""
    error: str


def parse(text: str) -> list[ScrapeTarget]:
    """Parse the output of VictoriaMetrics for `/targets`; sorted by address."""
    targets = [
        ScrapeTarget(match["address"], match["state"] == "up", int(match["tried"]), match["error"])
        for match in _LINE.finditer(text)
    ]
    return sorted(targets, key=lambda target: target.address)


def read_addresses() -> list[str]:
    """Return the addresses in the target files, sorted."""
    # Read only the files that the scrape jobs name: an administrator may keep a copy beside them.
    scraped = re.findall(r"/(targets(?:-node)?/\S+\.yml)", read_value(CONFIGURATION / "scrape.yml"))
    texts = [files.read_text(CONFIGURATION / name) for name in set(scraped)]
    return sorted(re.findall(r"^  - '?([^']*?)'?$", "\n".join(texts), re.MULTILINE))


def fetch() -> str:
    """Return the output of `/targets`. Raises NoAnswer."""
    return client.get(f"{read_value(URL)}/targets")


def run(_: Run[Options]) -> None:
    """Print the targets. Raises Refusal if this machine is not a monitor."""
    if not read_value(URL):
        refuse("this machine is not a monitor; run `pulumi up` to install one")
    advice = "See `journalctl -u etcd-monitor`"
    with refusing(client.NoAnswer, "VictoriaMetrics does not answer", advice):
        print(printable_message(fetch()), end="")
