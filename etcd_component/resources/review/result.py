"""The result of the review, which is the set of checks before an update.

`EtcdCluster` registers its children from this result.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Future
from dataclasses import dataclass

from etcd_component.model import Delivery
from etcd_component.plan.delivery.reachability_types import RemovalCheck
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.patroni.wait_types import Wait
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.patroni.scope import ScopesReading


@dataclass(frozen=True, slots=True, repr=False)
class GuardedRemoval:
    """A removal of voters that may happen only after a check of the servers that run Patroni."""

    departure: Departure
    check: Callable[[Mapping[str, Delivery], Callable[[], ScopesReading]], RemovalCheck]
    """The check. It takes the servers by client, and a function that reads Patroni's keys."""


@dataclass(frozen=True, slots=True, repr=False)
class PatroniBaseline:
    """Patroni's state at the start of an update, for the guards and the closing report."""

    reading: Future[ScopesReading]
    """Patroni's keys in etcd, which a thread reads while the resources are registered."""
    departures: Sequence[Departure]
    """The steps of the update before which Patroni may have to learn of another voter."""
    required_wait: Callable[[Sequence[Departure]], Wait | None]
    """A function that asks the nodes how long Patroni needs to learn of a member that stays."""
    ready_for_tls_change: frozenset[str] = frozenset()
    """The prefixes of the scopes whose servers are known to accept this update's TLS change."""
    guarded_removal: GuardedRemoval | None = None
    """The check that the database servers can reach a voter that stays, run before voters leave.

    None if no voter leaves, or no Patroni client has `hosts`.
    """
    is_recovery: bool = False
    """Whether the update is a recovery, which does not fail for a lost or changed primary."""
    waits_for_no_server: bool = False
    """Whether any step is a recovery, so that no client's server may fail the update."""
    object_to_disconnect: Callable[[bool], str] = lambda _: ""
    """A function that asks why Patroni's connections may not end, with True by a restart."""

    @property
    def restarts_beside_new_endpoints(self) -> bool:
        """Whether a voter restarts in the update that gives another one a new endpoint."""
        return any(e.change is DepartureKind.RESTART and e.unprobed for e in self.departures)


@dataclass(frozen=True, slots=True, repr=False)
class ReviewResult:
    """The result for one cluster. It is empty until the review has accepted a plan."""

    plan: ClusterPlan | None = None
    patroni: PatroniBaseline | None = None
    """Patroni's state at the start of the update; None in a preview and under mocks."""


class ReviewedClusters(dict[str, ReviewResult]):
    """The clusters that were already reviewed in this run, by name.

    After a `ReviewedStack`, the program passes only the model to `EtcdCluster`,
    so the constructor looks up the result here.
    """

    def mark(self, names: Iterable[str]) -> None:
        """Record that a review covers these clusters, so that no other review reports on them."""
        for name in names:
            self.setdefault(name, ReviewResult())
