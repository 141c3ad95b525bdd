"""Values for what an update does to the monitor."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum, auto

from etcd_component.model import Monitor
from etcd_component.plan.pki.types import Validity


class MonitorAction(Enum):
    """The update does one of these to the declared monitor."""

    INSTALL = auto()
    MOVE = auto()
    """Its machine has a new address."""
    RECONFIGURE = auto()
    KEEP = auto()
    IGNORE_LOST = auto()


@dataclass(frozen=True, slots=True)
class DeclaredMonitor:
    """The stack has this monitor after the update."""

    model: Monitor
    action: MonitorAction
    files: Mapping[str, str] = field(repr=False)
    """The units, targets and rules that the monitor runs with, by file name."""
    first_address: str
    """Its claim identifies the machine by this address, also after a move. Empty if it is new."""
    ca_validity: Validity
    certificate_validity: Validity


@dataclass(frozen=True, slots=True)
class RemovedMonitor:
    """The update deletes a monitor from the state. It uninstalls it unless lost or retained."""

    address: str
    is_lost: bool
    is_retained: bool
    deletes_data: bool
    deleted_with: str
    """If Pulumi also deletes the resource of this name, it skips the uninstall."""


@dataclass(frozen=True, slots=True)
class MonitorPlan:
    """The monitor has a plan of its own, because it may watch the clusters of several reviews."""

    declared: DeclaredMonitor | None
    removed: tuple[RemovedMonitor, ...]
