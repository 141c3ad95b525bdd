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
    """The monitor's machine has a new address."""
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
    """The address at which the monitor was first installed; empty if it is new.

    That address identifies the machine even after a move.
    """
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
    """The resource in the monitor's Pulumi option `deleted_with`.

    If Pulumi deletes that resource too, it skips the monitor's uninstall.
    """


@dataclass(frozen=True, slots=True)
class MonitorPlan:
    """What the update does to monitors.

    It is separate from the plans of clusters, because one monitor may watch clusters that the
    program declares and plans separately.
    """

    declared: DeclaredMonitor | None
    removed: tuple[RemovedMonitor, ...]
