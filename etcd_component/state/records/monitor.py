"""The record of the monitor."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from etcd_component.model import Login, Monitor, resource_names
from etcd_component.state.records.machine import MachineRecord
from etcd_component.state.records.pki import CertificateRecord


@dataclass(frozen=True, slots=True)
class MonitorMachine(MachineRecord):
    """A machine that an update has logged in to, in order to install the monitor."""

    files: Mapping[str, str] = field(default_factory=dict)
    """The monitor's systemd units, scrape targets and alert rules, by file name."""
    serving_login: Login | None = field(default=None, repr=False)
    """The SSH login with which the monitor's services were started.

    None if they were not started yet, or if the login cannot be decrypted.
    """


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
    """The monitor's machines, by a name that contains the address (`resource_names.monitor_on`).

    After a failed update, both the previous and the new machine may be listed.
    """

    def machine(self, name: str) -> MonitorMachine:
        """Return the record of one machine, which is empty if the machine is new."""
        return self.machines.get(name, MonitorMachine())

    @property
    def claimed(self) -> dict[str, MonitorMachine]:
        """The entries of `machines` that an update has reserved for this stack's monitor."""
        return {name: each for name, each in self.machines.items() if each.claim}

    @property
    def address(self) -> str | None:
        """The address of the monitor's machine; None without one."""
        return next(map(resource_names.address_of_monitor, self.machines), None)

    def address_displaced_by(self, monitor: Monitor) -> str:
        """Return the address of the monitor that an update to `monitor` would uninstall, or ""."""
        if monitor.lost or self.machine(resource_names.monitor_on(monitor.node.address)).claim:
            return ""
        names = (name for name, each in self.claimed.items() if not each.lost)
        return next(map(resource_names.address_of_monitor, names), "")
