"""The record of the monitor."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from etcd_component.model import Login, Monitor, resource_names
from etcd_component.state.records.machine import MachineRecord
from etcd_component.state.records.pki import CertificateRecord


@dataclass(frozen=True, slots=True)
class MonitorMachine(MachineRecord):
    """A machine that an update has reached for the monitor."""

    files: Mapping[str, str] = field(default_factory=dict)
    """Its units, targets and rules, by file name."""
    serving_login: Login | None = field(default=None, repr=False)
    """With which its services were started; None before, or if it cannot be decrypted."""


@dataclass(frozen=True, slots=True)
class MonitorRecord:
    """The monitor after the last update; empty without one."""

    url: str = ""
    owner: str = ""
    """The ID of the stack."""
    password: str = field(default="", repr=False)
    ca: CertificateRecord = field(default_factory=CertificateRecord)
    certificate: CertificateRecord = field(default_factory=CertificateRecord)
    machines: Mapping[str, MonitorMachine] = field(default_factory=dict)
    """By `resource_names.monitor_on`; after a failed update, there may be two."""

    def of(self, name: str) -> MonitorMachine:
        """One of `machines`; empty if it is new."""
        return self.machines.get(name, MonitorMachine())

    @property
    def claimed(self) -> dict[str, MonitorMachine]:
        """Those of `machines` that are claimed."""
        return {name: each for name, each in self.machines.items() if each.claim}

    @property
    def address(self) -> str | None:
        """That of its machine."""
        return next(map(resource_names.address_of_monitor, self.machines), None)

    def displaced_by(self, monitor: Monitor) -> str:
        """The address at which an update would uninstall a monitor for this new one; else empty."""
        if monitor.lost or self.of(resource_names.monitor_on(monitor.node.address)).claim:
            return ""
        names = (name for name, each in self.claimed.items() if not each.lost)
        return next(map(resource_names.address_of_monitor, names), "")
