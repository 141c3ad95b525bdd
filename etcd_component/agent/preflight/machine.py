"""Checks of the machine: programs, architecture, clock, and the upload directory."""

from __future__ import annotations

import os
import stat
import time
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.agent.member.installation import software
from etcd_component.agent.system import host, packages, process
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Trouble

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject

_SYSTEMD = Path("/run/systemd/system")
_NEEDED = ("systemctl", "journalctl", "useradd", "groupadd", "userdel")
_LATE = 5
_EARLY, _A_LITTLE_EARLY = 900, 120


def system() -> Iterator[MachineFinding]:
    """Check that the machine has systemd and the required programs."""
    if not _SYSTEMD.is_dir():
        yield MachineFinding(
            "systemd is not the init system",
            by_hand(Action.OTHER, "use a machine that runs systemd"),
        )
    missing = [name for name in _NEEDED if not process.exists(name)]
    if missing:
        yield MachineFinding(
            Coded(
                "programs-missing",
                "these programs are missing: {missing}",
                missing=" ".join(missing),
            ),
            by_hand(
                Action.OTHER,
                "install the packages that contain them (systemd, passwd or shadow-utils)",
            ),
        )


def programs(subject: Subject) -> Iterator[MachineFinding]:
    """Check the required programs, the architecture, and that a preinstalled etcd exists."""
    yield from system()
    if host.architecture() not in {"amd64", "arm64"}:
        yield MachineFinding(
            f"etcd has no release for the architecture {host.architecture()}",
            by_hand(Action.OTHER, "use an x86_64 or aarch64 machine"),
        )
    if subject.options.method == "preinstalled":
        for name in ("etcd", "etcdctl"):
            if not software.system_program(name):
                yield MachineFinding(
                    Text(
                        "{etcd_install} is preinstalled, but `{name}` is not on root's PATH",
                        name=name,
                    ),
                    by_hand(
                        Action.OTHER,
                        Text("install it in /usr/local/bin, or choose another {etcd_install}"),
                    ),
                )


def age_program(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the program `age`, which encrypts backups, is installed or can be installed."""
    if not subject.options.needs_age or process.exists("age"):
        return
    problem = "encrypted backups need the program age, which is not installed"
    is_available = packages.is_available("age")
    if is_available is None:
        yield Message(
            f"{problem}, and the package repositories cannot be read now. If they lack it, the"
            " update fails; " + packages.WAYS_TO_AGE
        )
    elif not is_available:
        yield MachineFinding(
            f"{problem} and not in any configured repository", packages.WAYS_TO_AGE
        )


def upload_directory(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the upload directory, which is the SSH user's home, is not world-writable."""
    here = Path.cwd()
    # Skip a home that root cannot enter: that is reported separately, before an upload.
    is_used = subject.options.method == "upload" and os.access(here, os.X_OK)
    if is_used and here.stat().st_mode & stat.S_IWOTH:
        # Do not advise chmod for a shared directory such as /tmp: other programs must write to it.
        is_shared = here.stat().st_mode & stat.S_ISVTX
        fix = "give the login its own home" if is_shared else f"run `chmod o-w {quote(str(here))}`"
        yield MachineFinding(
            f"every user can write to {here}, where archives are uploaded",
            by_hand(Action.OTHER, f"{fix}, or use another login"),
        )


def clock(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that the clock agrees with that of the machine that runs Pulumi.

    Certificates are dated by that clock. If all nodes pass, their clocks agree with each other too.
    """
    if not subject.options.clock:
        return
    behind = subject.options.clock - int(time.time())
    troubles = () if -_EARLY <= behind <= _LATE else {Trouble.WRONG_CLOCK}
    if (decision := table.decide_in_trouble(Operation.CLAIM, troubles)).is_refused:
        problem = (
            f"the clock is {behind} s behind the machine that runs Pulumi, so new certificates are"
            " not valid here yet"
            if behind > 0
            else f"the clock is {-behind} s ahead of the machine that runs Pulumi"
        )
        yield MachineFinding(problem, decision.append_rule(decision.remedy))
    elif behind < -_A_LITTLE_EARLY:
        yield Message(
            f"the clock is {-behind} s ahead of the time when this run started. If the run did not"
            " wait that long, synchronise the clock with chrony"
        )
