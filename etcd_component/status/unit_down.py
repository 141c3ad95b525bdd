"""The finding about an etcd that does not run. Its remedy depends on the evidence. Pure."""

import re
from dataclasses import replace

from etcd_component.advice.remedy import Action, Command, Manual, Remedy
from etcd_component.model.words import NEW_ADDRESS
from etcd_component.shared.protocol.facts import Facts
from etcd_component.status.results import Finding, Row

_KEY = "unit-down"
_LACKS_ADDRESS = "cannot assign requested address"
_ON_THE_NODE = {
    "address already in use": "stop the program that uses etcd's port (`ss -ltnp` names it)",
    _LACKS_ADDRESS: "give the machine its address back (`ip address` lists them)",
}
"""etcd's errors that no update removes, with their cures."""
_OUR_FILES = re.compile("/etc/etcd/|private key|tls: failed to")
"""etcd's errors about a file that a repair writes again. The facts do not show a damaged key."""


def unit_down(row: Row, facts: Facts, *, has_drift: bool) -> Finding:
    """`has_drift` is whether the files or the binary on the node differ from the stack's."""
    crash = facts.crash
    problem = f"its systemd unit is {facts.unit}" + (f": {crash}" if crash else "")
    if (ending := facts.readings.ending).kind:
        problem += f" ({ending})"
    if error := next((error for error in _ON_THE_NODE if error in crash), ""):
        remedy = Remedy(
            "{cure}",
            cure=Manual(Action.OTHER, _ON_THE_NODE[error], row.name),
            then=_start(row, facts),
        )
        if error == _LACKS_ADDRESS:
            remedy = remedy.otherwise("or, " + NEW_ADDRESS)
        # An unfinished move or removal may end the error, and the probes may know more.
        return Finding(
            _KEY,
            problem,
            remedy,
            row.name,
            explains=() if row.is_changing or row.is_ailing else (row.name,),
        )
    # systemd starts an etcd that fails again and again, so one in these states was stopped.
    is_stopped = not crash and facts.unit in {"inactive", "failed"}
    # A repair also gives the data back to etcd's user.
    is_denied = "ermission denied" in crash and bool(
        row.declared and row.declared.data_dir in crash
    )
    if is_stopped or has_drift or is_denied or _OUR_FILES.search(crash):
        finding = row.repairable(_KEY, problem)
        if line := row.start_command:
            start = Remedy(
                "{start} on its node starts it, as does a repair", start=Command(line, row.name)
            )
            finding = replace(finding, remedy=finding.remedy.otherwise(start))
        return finding
    remedy = Remedy(
        "its files are those of the stack, and {look}",
        look=row.unknown_cause,
        then=_start(row, facts),
    )
    return Finding(_KEY, problem, remedy, row.name)


def _start(row: Row, facts: Facts) -> Command | None:
    """The step after a cure, if systemd has stopped trying and the member may run."""
    if facts.unit in {"inactive", "failed"} and row.may_start:
        return Command(f"systemctl start --no-block {row.unit}", row.name)
    return None
