"""Which voters each Patroni can use, as the probes of the database servers show it."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from etcd_component.shared.patroni.scope import Scope
from etcd_component.shared.protocol.delivery import ProbeFailure
from etcd_component.shared.protocol.endpoint import Endpoint


@dataclass(frozen=True, slots=True)
class Reach:
    """The voters that one Patroni can use from its server, and those that it cannot."""

    scope: Scope
    is_primary: bool
    address: str
    reached: tuple[str, ...]
    failures: Mapping[str, ProbeFailure]
    """Why Patroni cannot connect to a voter, by the name of each voter whose probe failed."""
    unlisted: tuple[str, ...] = ()
    """The voters that a Patroni with `use_proxies` lacks in its settings, and never learns of."""

    def depends_on(self, voters: Collection[str]) -> bool:
        """Return whether all voters that Patroni reaches are among `voters`.

        Return False unless it reaches some voter, and a voter outside `voters` has failed its probe
        or is missing from Patroni's settings.
        """
        misses_others = any(name not in voters for name in (*self.failures, *self.unlisted))
        return bool(self.reached) and {*self.reached} <= {*voters} and misses_others


@dataclass(frozen=True, slots=True)
class Reachability:
    """Which voters the Patronis can reach from the servers in their clients' `hosts`.

    The scopes of `etcd_accept_demotion` are left out.
    """

    reaches: Sequence[Reach] = ()
    unchecked: Sequence[Scope] = ()
    """The scopes whose primary has no probe, because its server is silent or not in `hosts`."""
    errors: Sequence[tuple[str, str]] = ()
    """The address of each server that could not probe, with the reason."""

    def depending_on(self, voters: Collection[str]) -> list[Reach]:
        """Return the Patronis that lose etcd without these voters."""
        return [each for each in self.reaches if each.depends_on(voters)]

    def without(self, down: Collection[str]) -> "Reachability":
        """Return a copy without the voters that are down.

        Such a voter is of no use to Patroni, and its failed probe is no sign of a firewall.
        """
        reaches = [
            replace(
                each,
                reached=tuple(name for name in each.reached if name not in down),
                failures={name: why for name, why in each.failures.items() if name not in down},
                unlisted=tuple(name for name in each.unlisted if name not in down),
            )
            for each in self.reaches
        ]
        return replace(self, reaches=reaches)


@dataclass(frozen=True, slots=True)
class RemovalCheck:
    """The observations that are made just before voters are removed."""

    seen: Reachability
    endpoints: Mapping[str, Endpoint]
    """The status that each member's node reports of its etcd, by name.

    The nodes are asked only if a Patroni is at risk.
    """
    doubt: str = ""
    """Why the current primaries are not known; empty if they are."""
