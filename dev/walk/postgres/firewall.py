"""A firewall between a database server and some machines of the members."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import ExitStack

from dev.lab import Lab
from dev.nodes import network_faults
from dev.walk.machine import numbers_of


class Firewall:
    """Resets connections, so that Patroni moves on at once and has no reason to demote.

    The rules are on the server, because `Lab.heal` would remove a cut at the end of another fault.
    """

    def __init__(self, lab: Lab) -> None:
        """Begin with every way open."""
        self._lab = lab
        self._rules: dict[tuple[str, str], ExitStack] = {}
        """The rules in force, by the addresses of the server and of the member's machine."""

    @property
    def is_closed(self) -> bool:
        """Whether any way is closed."""
        return bool(self._rules)

    def admit_only(self, server: int, admitted: Collection[str]) -> None:
        """Close the way from a server to all other machines, also to those that join later."""
        address_of = self._lab.naming.address
        for machine in map(address_of, numbers_of(self._lab)):
            if machine not in admitted:
                rule = f"OUTPUT -d {machine} -p tcp -j {network_faults.RESET}"
                rules = self._rules.setdefault((address_of(server), machine), ExitStack())
                rules.enter_context(network_faults.rules(self._lab, server, rule))

    def open(self, server: str, machine: str) -> bool:
        """Open the way between two addresses, and return whether it was closed."""
        rules = self._rules.pop((server, machine), None)
        if rules:
            rules.close()
        return rules is not None

    def open_all(self) -> None:
        """Remove every rule."""
        for server, machine in [*self._rules]:
            self.open(server, machine)
