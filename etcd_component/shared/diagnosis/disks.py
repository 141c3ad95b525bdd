"""The diagnosis of a data disk that hangs, fails, or is read-only, full or slow."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.cause import DiagnosedCause, member_cause
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Severity,
    Trait,
)
from etcd_component.shared.io.write_errors import advise_on_inodes
from etcd_component.shared.operations.operations import Trouble
from etcd_component.shared.space.disk import advise_on_full_disk

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.shared.diagnosis.readings import Readings

DISK_FULL = FindingType(
    "disk-full",
    Section.DISKS,
    "The data disk has less than 64 MiB free, 128 MiB if etcd is down, or fewer than 8 inodes."
    " [Free space](../emergencies/full-disk.md), and the member returns with its data.",
    traits=Trait.OUTAGE | Trait.DISK_FAILURE,
    hidden_by=Condition.MISSING_MOUNT,
)
DISK_SLOW = FindingType(
    "disk-slow",
    Section.DISKS,
    "[A flush of etcd's log](#probes-of-a-machine) takes 0.5 s or more at present. From 0.1 s it"
    " is a note.",
    severity=Severity.EITHER,
)
DISK_HANGS = FindingType(
    "disk-hangs",
    Section.DISKS,
    "The data disk gives no answer for 5 s. Fix that on the node.",
    traits=Trait.DISK_FAILURE,
)
DISK_ERRORS = FindingType(
    "disk-errors",
    Section.DISKS,
    "The data disk has I/O errors. Fix that on the node.",
    traits=Trait.DISK_FAILURE,
)
DISK_READ_ONLY = FindingType(
    "disk-read-only",
    Section.DISKS,
    "The data disk is mounted read-only. Fix that on the node.",
    traits=Trait.DISK_FAILURE,
)
DISK_QUOTA = FindingType(
    "disk-quota",
    Section.DISKS,
    "etcd has failed at a disk quota. Fix that on the node.",
    traits=Trait.DISK_FAILURE,
)


SLOW_FLUSH = 0.1
"""The seconds from which a flush counts as slow.

That is etcd's default heartbeat interval, and ten times the latency that etcd asks of a disk.
"""
_HARMFUL_FLUSH = 0.5
"""The seconds from which a slow flush is a problem instead of a note.

Two such flushes use up the default election timeout.
"""
_LEAST_EVIDENCE = 1.0
"""The total seconds that etcd must have waited for flushes before they are reported.

A single hiccup is then not a finding.
"""
_SLOW_TRIAL_MS = 10.0


def find_failure(name: str, seen: Readings) -> Iterator[DiagnosedCause]:
    """Yield a cause if the disk hangs, has I/O errors, is read-only or is over its quota."""
    disk, words = seen.data_disk, seen.ending.last_words
    it = f"the disk of {disk.directory or 'the data'} on {name}"
    if disk.silence:
        problem = f"its data disk hangs: no answer from {disk.directory} in {disk.silence:g} s"
        fix = f"bring back {it}, or its server (`dmesg` shows their errors)"
        yield member_cause(DISK_HANGS, name, problem, by_hand(Action.OTHER, fix, name))
    elif disk.error or "input/output error" in words:
        problem = f"its data disk has I/O errors: {disk.error or words}"
        fix = f"repair {it} (`dmesg` shows its errors), and mount it again"
        yield member_cause(DISK_ERRORS, name, problem, by_hand(Action.OTHER, fix, name))
    elif disk.read_only:
        problem = f"its data disk {disk.read_only} is mounted read-only"
        fix = f"mount {it} read-write, after an fsck if `dmesg` shows errors"
        yield member_cause(DISK_READ_ONLY, name, problem, by_hand(Action.OTHER, fix, name))
    elif "disk quota exceeded" in words:
        problem = f"etcd has used up its disk quota: {words}"
        fix = f"raise the quota of the user etcd for {it} (`repquota -a` shows it)"
        yield member_cause(DISK_QUOTA, name, problem, by_hand(Action.OTHER, fix, name))


def find_full_disk(name: str, seen: Readings) -> Iterator[DiagnosedCause]:
    """Yield a cause for each disk without the space or the inodes for etcd's next log file."""
    if seen.data_disk.error:
        return  # Report nothing: a disk with errors has no reliable free space.
    state = seen.process.state
    is_running = state in {"active", ""}
    for disk in seen.disks:
        if disk.is_full(is_running=is_running):
            problem = Text(
                "its data disk is {lack}, so etcd {effect}: {disk}",
                lack=disk.lack,
                effect="is about to stop" if is_running else "cannot run",
                disk=disk,
            )
            remedy = advise_on_full_disk(disk, name)
            if state == "activating":
                remedy += "; systemd then starts etcd again, with its data"
            yield member_cause(DISK_FULL, name, problem, remedy, Trouble.DISK_FULL)


def find_slow_flushes(name: str, seen: Readings) -> Iterator[DiagnosedCause]:
    """Yield a cause if the running etcd's flushes are slow at present."""
    flushes = seen.flushes
    if seen.process.is_suspended or seen.process.is_frozen or seen.data_disk.silence:
        return
    each = flushes.seconds / flushes.count if flushes.count else flushes.blocked
    if each < SLOW_FLUSH or max(flushes.seconds, flushes.blocked) < _LEAST_EVIDENCE:
        return
    took = f"takes {each:.1f} s" if flushes.count else f"takes more than {each:.1f} s"
    problem = f"its data disk is slow: a flush of etcd's log {took}, and should take under 10 ms"
    fix = (
        f"take other load off the disk of {seen.data_disk.directory or 'the data'} on {name}"
        " (`iostat -x 1` shows it), or give it a faster one"
    )
    remedy = by_hand(Action.SPEED_UP_DISK, fix, name)
    if each < _HARMFUL_FLUSH:
        yield DiagnosedCause(DISK_SLOW, problem, remedy, name, is_note=True)
    else:
        yield member_cause(DISK_SLOW, name, problem, remedy, Trouble.SLOW_DISK)


def find_bad_trial_write(name: str, seen: Readings) -> Iterator[DiagnosedCause]:
    """Yield a cause if the preflight's test write to the data disk failed or was slow.

    This check works without a running etcd.
    """
    trial = seen.trial_write
    if trial.lacks_inodes:
        remedy = by_hand(Action.FREE_DISK, advise_on_inodes(trial.directory), name)
        yield member_cause(
            DISK_FULL, name, f"the disk under {trial.directory} is out of inodes", remedy
        )
    elif trial.has_failed:
        fix = Text("mount it read-write, or set {etcd_data} to another directory")
        problem = f"{trial.directory} is not writable"
        yield member_cause(DISK_READ_ONLY, name, problem, by_hand(Action.OTHER, fix))
    elif trial.milliseconds > _SLOW_TRIAL_MS:
        problem = (
            f"the disk under {trial.directory} needs {trial.milliseconds:.1f} ms for a synchronous"
            " write; etcd needs less than 10 ms"
        )
        remedy = by_hand(Action.SPEED_UP_DISK, "use an SSD, or expect leader elections", name)
        yield DiagnosedCause(DISK_SLOW, problem, remedy, name, is_note=True)
