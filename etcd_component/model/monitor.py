"""The monitor: scrapes all clusters of a stack, and evaluates their alerts."""

import ipaddress
from dataclasses import dataclass, field
from typing import ClassVar

from etcd_component.advice.terms import Terms
from etcd_component.model.node import Node
from etcd_component.model.omission import Omission

RUNBOOK_URL = "docs/alerts.md"
"""The page that alerts link to by default.

It is a path in the repository and not a URL, because the project has no public address.
"""
LISTEN_ADDRESS, PORT = "127.0.0.1", 8428
DATA_DIRECTORY = "/var/lib/etcd-monitor"


@dataclass(frozen=True, slots=True)
class Monitor:
    """VictoriaMetrics and vmalert on one machine."""

    node: Node
    retention: str = "90d"
    """How long metrics are kept, in VictoriaMetrics' syntax."""
    data_dir: str = DATA_DIRECTORY
    listen_address: str = LISTEN_ADDRESS
    port: int = PORT
    alertmanagers: tuple[str, ...] = ()
    """The URLs of the Alertmanagers. Without any, only the monitor itself shows alerts."""
    runbook_url: str = RUNBOOK_URL
    """The page that alerts link to."""
    rm_data: bool = False
    """Delete the metrics when the monitor is removed."""
    lost: bool = False
    """The machine will never come back: nothing connects to it."""
    former_address: str = ""
    """The machine's address in the state, if the checks before an update found it has changed."""
    terms: Terms = field(default=Terms.INVENTORY, compare=False)
    """Whether messages name inventory parameters or a program's arguments."""
    omissions: tuple[Omission, ...] = field(default=(), compare=False)
    """The unset fields that have their recorded choice instead of the default."""
    alerts_port: ClassVar[int] = 8880
    """Port of vmalert on loopback. VictoriaMetrics proxies its page of alerts."""

    @property
    def is_local(self) -> bool:
        """Whether it listens on loopback only, without TLS and password."""
        return ipaddress.ip_address(self.listen_address).is_loopback

    @property
    def listen(self) -> str:
        """The listen address of VictoriaMetrics as `host:port`."""
        return f"{_url_host(self.listen_address)}:{self.port}"

    @property
    def url(self) -> str:
        """The monitor's URL for users. If it listens on loopback, it works only on that machine."""
        return self._url(self.node.url_host)

    @property
    def own_url(self) -> str:
        """The monitor's URL for local programs."""
        return self._url("127.0.0.1")

    def _url(self, host: str) -> str:
        """Return the monitor's URL, with `host` in place of a wildcard listen address."""
        if not ipaddress.ip_address(self.listen_address).is_unspecified:
            host = _url_host(self.listen_address)
        return f"{'http' if self.is_local else 'https'}://{host}:{self.port}"

    @property
    def dns_names(self) -> tuple[str, ...]:
        """The certificate's DNS names, sorted, because a changed order would issue a new one."""
        names = set() if self.node.is_ip else {self.node.address}
        return tuple(sorted({"localhost"} | names))

    @property
    def ip_addresses(self) -> tuple[str, ...]:
        """The certificate's IP addresses, sorted. The loopback addresses are for SSH tunnels."""
        addresses = {self.node.address} if self.node.is_ip else set()
        if not ipaddress.ip_address(self.listen_address).is_unspecified:
            addresses.add(self.listen_address)
        return tuple(sorted({"127.0.0.1", "::1"} | addresses))


def _url_host(address: str) -> str:
    return f"[{address}]" if ":" in address else address
