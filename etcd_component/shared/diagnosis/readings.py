"""What the probes of one node have seen."""

from __future__ import annotations

from dataclasses import dataclass, field

from etcd_component.shared.diagnosis.links import Network


@dataclass(frozen=True)
class Unknown:
    """A probe without a result."""

    probe: str
    reason: str
    """Such as "no answer within 4 s"."""
    timed_out: bool = False


@dataclass(frozen=True)
class Readings:
    """One field for each probe of `agent.probes.survey`. A default means that nothing was seen.

    The status decodes this by its annotations, so their types must be imported at run time.
    """

    unknown: tuple[Unknown, ...] = ()
    network: Network = field(default_factory=Network)
