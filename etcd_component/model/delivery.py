"""Where an update copies a client's files: the servers in its `hosts`, and the paths there.

A client is a program that uses etcd, such as Patroni. Its files include its certificate and key.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Self

from etcd_component.model.node import Node


def usual_directory(client: str) -> str:
    """Return the default directory of a client's files on its servers."""
    return f"/etc/etcd-client/{client}"


@dataclass(frozen=True, slots=True)
class Delivery:
    """The servers of a client, and where its files go on each.

    An empty `directory`, `owner` or `unit` means the value in use on the server, else the default
    for the client's kind.
    """

    servers: tuple[Node, ...] = ()
    directory: str = ""
    owner: str = ""
    unit: str = ""
    """The systemd unit of the program, with `.service`."""
    config: str = ""
    """The path of Patroni's configuration file that an update edits; empty if none is set."""
    restart: bool = False
    """Whether the unit is restarted when it gets new files. Always False for Patroni."""
    is_complete: bool = True
    """False while some servers are unknown, because their Pulumi Outputs have not resolved."""

    def assuming(self, recorded: "Delivery | None") -> Self:
        """Return the delivery with the last update's servers in place of the unknown ones."""
        if self.is_complete or recorded is None:
            return self
        former = (e for e in recorded.servers if not any(map(e.shares_machine_with, self.servers)))
        return replace(self, servers=(*self.servers, *former))

    def with_each_server(self, change: Callable[[Node], Node]) -> Self:
        """Return the delivery with `change` applied to each server."""
        return replace(self, servers=tuple(map(change, self.servers)))
