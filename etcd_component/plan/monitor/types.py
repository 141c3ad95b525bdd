"""Values for what an update does to the monitor."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum, auto

from etcd_component.model import Monitor
from etcd_component.plan.pki.types import Validity


class MonitorAction(Enum):
    """What the update does to the declared monitor."""

    INSTALL = auto()
    MOVE = auto()
    """Its machine has a new address."""
    RECONFIGURE = auto()
    KEEP = auto()
    IGNORE_LOST = auto()


@dataclass(frozen=True, slots=True)
class DeclaredMonitor:
    """The monitor that the stack has after the update."""

    model: Monitor
    action: MonitorAction
    files: Mapping[str, str] = field(repr=False)
    """The units, targets and rules that the monitor runs with, by file name."""
    first_address: str
    """The address by which the claim identifies the machine, even after a move. Empty if new."""
    ca_validity: Validity
    certificate_validity: Validity


@dataclass(frozen=True, slots=True)
class RemovedMonitor:
    """A monitor that the update deletes from the state, and uninstalls unless lost or retained."""

    address: str
    is_lost: bool
    is_retained: bool
    deletes_data: bool
    deleted_with: str
    """If Pulumi also deletes the resource of this name, it skips the uninstall."""


@dataclass(frozen=True, slots=True)
class MonitorPlan:
    """What the update does to monitors.

    It is a plan of its own, because the monitor may watch the clusters of several reviews.
    """

    declared: DeclaredMonitor | None
    removed: tuple[RemovedMonitor, ...]
