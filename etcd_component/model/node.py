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
    resource_ids: frozenset[str | None] = frozenset()
    """Digests of the IDs of the Pulumi resources that make it; None if a preview changes one."""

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

        etcd binds to IP addresses only, so 0.0.0.0 for a DNS name.
        """
        return self.url_host if self.is_ip else "0.0.0.0"  # noqa: S104

    @property
    def machine_keys(self) -> tuple[object, ...]:
        """What identifies its machine: the address, and also the SSH host and port."""
        return self.address, (self.login.host, self.login.port)

    def shares_machine_with(self, other: "Node") -> bool:
        """Whether both are the same machine: equal address, or equal SSH host and port."""
        return any(key in other.machine_keys for key in self.machine_keys)

    def with_transport(self, transport: Transport) -> "Node":
        """Return a lost machine with the transport that its frozen steps must keep."""
        return replace(self, login=replace(self.login, transport=transport))

    def with_obstacle(self, problem: str, fix: str) -> "Node":
        """Return the machine with a login that refuses to connect, for this reason."""
        return replace(self, login=replace(self.login, obstacle=(problem, fix)))
