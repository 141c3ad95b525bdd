"""What the reviews of a run have learned about sudo, for the parts of the run that follow them."""

from collections.abc import Callable
from dataclasses import dataclass, field

from etcd_component.model import Node
from etcd_component.remote_agent import sudo_probe
from etcd_component.ssh.sudo.sudo_listing import Account, SudoSettings, account_of


@dataclass(slots=True)
class SudoFindings:
    """The findings of all reviews so far. A program has a review for each component."""

    settings: dict[Account, SudoSettings] = field(default_factory=dict)
    """The answers of the machines, so that the delivery need not ask them again."""
    was_served: Callable[[Node], bool] = lambda _: False
    """A function that says whether a server may get secrets before its sudo was asked."""

    def check_server(self, server: Node) -> Node:
        """Return a client's server, with its login blocked if sudo may record its first secret.

        The review has asked most new servers, but not those that were down or come from Outputs.
        """
        if server.login.obstacle or self.was_served(server):
            return server
        settings = self.settings.get(account_of(server.login))
        if settings is None or settings.failure:
            settings = sudo_probe.ask_server(server.login)
        return sudo_probe.block_if_unsafe(server, settings)
