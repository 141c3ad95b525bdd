"""Findings on etcd's systemd unit. Nothing here performs I/O.

The remedy for a unit that is down depends on the error that etcd has logged, and on the node's data
and files.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.remedy import Action, Command, Manual, Remedy
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Severity,
    Trait,
)
from etcd_component.shared.members.divergence import PROBLEM
from etcd_component.shared.protocol.facts import Facts
from etcd_component.status.findings.members.quorum_advice import advise_on_lost_quorum
from etcd_component.status.findings.members.rejoin_advice import rejoin_finding
from etcd_component.status.results import Row, StatusFinding
from etcd_component.text.words import NEW_ADDRESS

UNIT_DOWN = FindingType(
    "unit-down",
    Section.REPAIR,
    "The unit is not active. If etcd was only stopped, `systemctl start` works too. A port in use"
    " or a missing quorum needs no repair.",
    traits=Trait.OUTAGE | Trait.SYMPTOM,
    hidden_by=(
        Condition.FAILED_DISK
        | Condition.FAILED_PEER_DISK
        | Condition.MISSING_MOUNT
        | Condition.LOST_WRITES
        | Condition.CHANGING_MEMBERSHIP
    ),
    needs=("unit",),
)
DATA_BROKEN = FindingType(
    "data-broken",
    Section.REJOIN,
    "etcd cannot run with its data.",
    traits=Trait.OUTAGE | Trait.DATA_LOSS | Trait.MAY_ADVISE_RESTORE,
    hidden_by=(
        Condition.FAILED_DISK
        | Condition.FAILED_PEER_DISK
        | Condition.MISSING_MOUNT
        | Condition.LOST_WRITES
    ),
    needs=("mounts", "data"),
)
RESTART_PENDING = FindingType(
    "restart-pending",
    Section.REPAIR,
    "etcd runs with other files than those on disk.",
    traits=Trait.FIXED_BY_RESTART,
    hidden_by=Condition.CHANGING_FILES | Condition.PENDING_RESTART | Condition.REPLACED_PROGRAM,
)
UNIT_DISABLED = FindingType(
    "unit-disabled",
    Section.REPAIR,
    "The unit is not enabled.",
    hidden_by=Condition.CHANGING_MEMBERSHIP,
)
UNIT_NOT_LOADED = FindingType(
    "unit-not-loaded",
    Section.REPAIR,
    "The unit was edited without `daemon-reload`.",
    hidden_by=Condition.CHANGING_FILES,
)
DROP_IN = FindingType(
    "drop-in",
    Section.OTHER,
    "A drop-in changes the unit.",
    severity=Severity.NOTE,
)

_LACKS_ADDRESS = "cannot assign requested address"
_ON_THE_NODE = {
    "address already in use": (
        "stop the program that uses etcd's port, or end its connection from that port"
        " (`ss -tanp{selection}` as root names it; TIME-WAIT ends within a minute)"
    ),
    _LACKS_ADDRESS: "give the machine its address back (`ip address` lists them)",
    "file too large": (
        "lift the limit on the size of etcd's files (`systemctl show -p LimitFSIZE {unit}` shows"
        " systemd's)"
    ),
    "file already locked": (
        "stop the program that has locked etcd's files (`lslocks` as root lists the locks)"
    ),
}
"""The manual fix for each error of etcd that an update cannot correct."""
_OUR_FILES = re.compile("/etc/etcd/|private key|tls: failed to")
"""etcd's errors about files that a repair rewrites.

The node's facts do not reveal a damaged private key, so only such an error shows it.
"""
_OTHER_HISTORY = re.compile("conflict with committed|inconsistency")
"""The errors that etcd logs if its data differs from the other members' data.

They do not show whether this member or the others have lost writes.
"""


def unit_findings(
    row: Row, facts: Facts, rows: tuple[Row, ...], *, has_drift: bool
) -> Iterator[StatusFinding]:
    """Report a unit that is down, disabled or changed, and an etcd that needs a restart."""
    crash = facts.crash
    if facts.stage == "lost" and facts.unit != "active":
        # etcd does not start without its data, so a repair would not help.
        yield StatusFinding(UNIT_DOWN, f"its systemd unit is {facts.unit}", member=row.name)
    elif facts.stage == "joined" and _OTHER_HISTORY.search(crash):
        problem = f"etcd cannot run with its data: {crash}; either that is damaged, or it {PROBLEM}"
        kept = "a copy of its data is kept, which in the second case is THE ONLY COPY of them"
        yield rejoin_finding(DATA_BROKEN, problem, row, rows, kept)
    elif row.is_waiting and (remedy := advise_on_lost_quorum(row, rows)).steps:
        problem = "etcd is running, and waits for a quorum"
        yield StatusFinding(UNIT_DOWN, problem, remedy, row.name)
    elif facts.unit != "active" and facts.crash_kind == "data" and facts.stage == "joined":
        yield rejoin_finding(DATA_BROKEN, f"etcd cannot run with its data: {crash}", row, rows)
    elif facts.unit != "active":
        yield _unit_down_finding(row, facts, has_drift=has_drift)
    elif not facts.runs_the_files:
        yield row.repair_finding(RESTART_PENDING, "etcd runs with other files than those on disk")
    if not facts.is_enabled:
        yield row.repair_finding(UNIT_DISABLED, "its systemd unit is disabled: no start at boot")
    if not facts.is_loaded:
        message = "its systemd unit was edited without `systemctl daemon-reload`"
        yield row.repair_finding(UNIT_NOT_LOADED, message)
    for path in facts.drop_ins:
        message = f"the drop-in {path} changes the systemd unit"
        yield StatusFinding(DROP_IN, message, member=row.name, note=True)


def _unit_down_finding(row: Row, facts: Facts, *, has_drift: bool) -> StatusFinding:
    """Return the finding about a unit that is down.

    `has_drift` says whether the files or the binary on the node differ from the stack's.
    """
    crash = facts.crash
    problem = f"its systemd unit is {facts.unit}" + (f": {crash}" if crash else "")
    if (ending := facts.readings.ending).kind:
        problem += f" ({ending})"
    if error := next((error for error in _ON_THE_NODE if error in crash), ""):
        port = re.search(r":(\d+): bind", crash)
        selection = f" sport = :{port[1]}" if port else ""
        cure = _ON_THE_NODE[error].format(selection=selection, unit=row.unit)
        remedy = Remedy(
            "{cure}",
            cure=Manual(Action.OTHER, cure, row.name),
            then=_start_step(row, facts),
        )
        if error == _LACKS_ADDRESS:
            remedy = remedy.with_alternatives("or, " + NEW_ADDRESS)
        # Mark this error as the cause of the member's other findings, with two exceptions: an
        # unfinished move or removal may end the error, or the node's checks have found another
        # cause.
        return StatusFinding(
            UNIT_DOWN,
            problem,
            remedy,
            row.name,
            explains=() if row.is_changing or row.is_ailing else (row.name,),
        )
    # systemd keeps restarting an etcd that crashes. So if the unit is inactive or failed without a
    # crash, somebody has stopped it.
    is_stopped = not crash and facts.unit in {"inactive", "failed"}
    # If etcd may not access its data directory, advise a repair, which makes etcd's user the owner
    # again.
    is_denied = "ermission denied" in crash and bool(
        row.declared and row.declared.data_dir in crash
    )
    if is_stopped or has_drift or is_denied or _OUR_FILES.search(crash):
        finding = row.repair_finding(UNIT_DOWN, problem)
        if line := row.start_command:
            start = Remedy(
                "{start} on its node starts it, as does a repair", start=Command(line, row.name)
            )
            finding = replace(finding, remedy=finding.remedy.with_alternatives(start))
        return finding
    remedy = Remedy(
        "its files are those of the stack, and {look}",
        look=row.unknown_cause,
        then=_start_step(row, facts),
    )
    return StatusFinding(UNIT_DOWN, problem, remedy, row.name)


def _start_step(row: Row, facts: Facts) -> Command | None:
    """Return the step that starts etcd after a fix, if the unit is stopped and may start."""
    if facts.unit in {"inactive", "failed"} and row.may_start:
        return Command(f"systemctl start --no-block {row.unit}", row.name)
    return None
