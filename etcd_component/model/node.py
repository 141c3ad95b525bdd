"""A machine with its SSH login."""

import ipaddress
from dataclasses import dataclass, replace

from etcd_component.model.login import Login, Transport


def is_ip_address(address: str) -> bool:
    """Return whether an address is an IP address, not a DNS name."""
    try:
        ipaddress.ip_address(address)
    except ValueError:
        return False
    return True


@dataclass(frozen=True, slots=True)
class Node:
    """A machine, identified by its address."""

    address: str
    """Address for members and clients: IPv4, IPv6 (canonical, no brackets) or DNS name."""
    login: Login
    """How to connect to the machine over SSH."""
    resource_ids: frozenset[str | None] = frozenset()
    """Digests of the IDs of the Pulumi resources that the node's address or host key comes from.

    Comparing them with those of the last update shows whether Pulumi has replaced the machine, such
    as a cloud instance. None stands for a resource that the previewed update changes, whose ID is
    not known yet.
    """

    @property
    def is_ip(self) -> bool:
        """Whether the address is an IP address, not a DNS name."""
        return is_ip_address(self.address)

    @property
    def is_ipv6(self) -> bool:
        """Whether the address is an IPv6 address."""
        return self.is_ip and ":" in self.address

    @property
    def url_host(self) -> str:
        """The address for a URL: IPv6 in brackets."""
        return f"[{self.address}]" if self.is_ipv6 else self.address

    @property
    def listen_host(self) -> str:
        """The address that etcd binds to, for a URL.

        It is 0.0.0.0 for a DNS name, because etcd binds only to IP addresses.
        """
        return self.url_host if self.is_ip else "0.0.0.0"  # noqa: S104

    @property
    def machine_keys(self) -> tuple[object, ...]:
        """The two identifiers of the machine: its address, and its SSH host with the port."""
        return self.address, (self.login.host, self.login.port)

    def shares_machine_with(self, other: "Node") -> bool:
        """Return whether both are one machine: equal address, or equal SSH host and port."""
        return any(key in other.machine_keys for key in self.machine_keys)

    def with_transport(self, transport: Transport) -> "Node":
        """Return a copy whose login uses this SSH transport.

        This is for a lost machine. Nothing logs in there, but its commands in Pulumi's state must
        keep the transport that they were recorded with.
        """
        return replace(self, login=replace(self.login, transport=transport))

    def with_obstacle(self, problem: str, fix: str) -> "Node":
        """Return a copy whose login refuses to connect, and reports `problem` and `fix`."""
        return replace(self, login=replace(self.login, obstacle=(problem, fix)))
