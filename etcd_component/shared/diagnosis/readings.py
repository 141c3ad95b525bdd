"""The results of one node's probes, which inspect its network, disks, etcd process and clock."""

from __future__ import annotations

from dataclasses import dataclass, field

from etcd_component.shared.diagnosis.links import Network
from etcd_component.shared.diagnosis.machine_readings import (
    Clock,
    DataDisk,
    EtcdExit,
    EtcdProcess,
    Flushes,
    TrialWrite,
)
from etcd_component.shared.space.disk import Disk


@dataclass(frozen=True)
class Unknown:
    """A probe without a result."""

    probe: str
    reason: str
    """Why the probe has no result, such as "no answer within 4 s"."""
    timed_out: bool = False


@dataclass(frozen=True)
class Readings:
    """One field for each probe of `agent.probes.survey`. A default means that nothing was seen.

    The status decodes this class from JSON by its annotations, so the fields' types must be
    imported at run time.
    """

    unknown: tuple[Unknown, ...] = ()
    network: Network = field(default_factory=Network)
    disks: tuple[Disk, ...] = ()
    data_disk: DataDisk = field(default_factory=DataDisk)
    trial_write: TrialWrite = field(default_factory=TrialWrite)
    flushes: Flushes = field(default_factory=Flushes)
    process: EtcdProcess = field(default_factory=EtcdProcess)
    ending: EtcdExit = field(default_factory=EtcdExit)
    clock: Clock = field(default_factory=Clock)
