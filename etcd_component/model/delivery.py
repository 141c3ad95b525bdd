"""Where an update puts the files of a client that has `hosts`."""

from dataclasses import dataclass

from etcd_component.model.node import Node


@dataclass(frozen=True, slots=True)
class Delivery:
    """The servers of a client, and the place of its files on each.

    An empty `directory`, `owner` or `unit` means what is in use on the server, else the usual one
    of the client's kind.
    """

    servers: tuple[Node, ...] = ()
    directory: str = ""
    owner: str = ""
    unit: str = ""
    """The systemd unit of the program, with `.service`."""
    config: str = ""
    """Patroni's one configuration file; empty if none is to be edited."""
    restart: bool = False
    """Whether the unit is restarted for new files. Never for Patroni."""
    is_complete: bool = True
    """False while `servers` lacks those that come from Outputs."""
