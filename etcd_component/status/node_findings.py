"""Findings about nodes: files, units and data that differs from what the stack put there."""

import difflib
import hashlib
import re
from collections.abc import Iterator

from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.remote_agent import agent_file
from etcd_component.shared.adoption.adoption_record import FINISHED, SWITCHED
from etcd_component.shared.members.divergence import PROBLEM
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, Facts
from etcd_component.status.desired import Files
from etcd_component.status.quorum_advice import regain_quorum
from etcd_component.status.rejoin_findings import rejoin_finding
from etcd_component.status.results import RUN_UPDATE, Finding, Row
from etcd_component.status.start_findings import start_findings
from etcd_component.status.unit_down import unit_down

DEPENDENT_UNIT = "dependent-unit"

_FIXED_BY_ROLLOUT = {"restart-pending", "version-linked"}
_DELETE_STACK = by_hand(
    Action.DECIDE,
    "if the other stack has adopted the cluster, delete this one by its name with"
    " `pulumi stack rm --force`",
)
_MAX_DIFF_LINES = 6
_OTHER_HISTORY = re.compile("conflict with committed|inconsistency")
"""etcd's errors for data that differs from that of the others, whichever side has lost writes."""


def node_findings(
    row: Row, version: str, files: Files, facts: Facts, rows: tuple[Row, ...]
) -> Iterator[Finding]:
    """The findings about an inspected node, which should have this version and these files."""
    # An instance that is not in the member list has lost nothing: it never joined, or was removed.
    is_member = row.observed.listed.started if row.observed.listed else not row.is_unlisted
    # A repair may have installed its files again since the node was wiped.
    lacks_data = facts.stage in {NO_CONFIGURATION, "not-joined"} and facts.data in {"none", "part"}
    is_refitted = facts.owner == files.owner and lacks_data and not row.is_changing
    if is_member and (is_refitted or (row.is_bare and facts.data)):
        yield _wiped_finding(row, files, facts, rows)
        return
    if facts.owner not in {files.owner, ""}:
        message = "the node is claimed by another stack, which alone can change it"
        yield Finding("owner", message, _DELETE_STACK, row.name, explains=(row.name,))
        return  # Its files are the other stack's, and no repair would be accepted.
    for dependent in facts.dependents:
        yield Finding(
            DEPENDENT_UNIT,
            dependent.problem,
            dependent.fix,
            row.name,
            note=True,
            separator=". Fix: ",
        )
    if not facts.owner:
        yield row.repairable("owner", "the node is no longer claimed by this stack")
    if not facts.program or (files.rolled_out and facts.program != files.program):
        state = "was modified" if facts.program else "is missing"
        yield row.repairable("program", f"/usr/local/sbin/etcd-node {state}")
    if facts.stage == NO_CONFIGURATION:
        yield row.repairable("settings", "etcd.yaml is missing")
        return
    if facts.adoption not in {"", SWITCHED, FINISHED}:
        message = "it belongs to its former unit: a hand-back or a destroy was interrupted"
        yield row.repairable("former-unit", message)
        return
    yield from _data_findings(row, facts, rows, is_applied=files.rolled_out and not row.is_changing)
    drift = [
        *_file_findings(row, files, facts),
        *(row.repairable("version-linked", text) for text in _version_problems(version, facts)),
    ]
    findings = [
        *start_findings(row, facts, rows, has_drift=bool(drift)),
        *drift,
        *_unit_findings(row, facts, rows, has_drift=bool(drift or facts.harmful_changes)),
        *_exporter_findings(row, files, facts),
        *_fence_findings(row, files, facts),
        *_former_tool_findings(row, facts),
    ]
    if not files.rolled_out:
        message = "the last `pulumi up` ended before it had recorded this member's restart"
        yield Finding("not-finished", message, RUN_UPDATE, row.name)
        findings = [finding for finding in findings if finding.key not in _FIXED_BY_ROLLOUT]
    yield from findings


def _wiped_finding(row: Row, files: Files, facts: Facts, rows: tuple[Row, ...]) -> Finding:
    """The finding about a node that has no files of an instance that is a member."""
    if facts.data == "whole":
        message = (
            "its files are missing (was the system reinstalled?), but its data is still in"
            f" {files.data_dir}"
        )
        return row.repairable("reinstalled", message)
    gone = "its files and its data are" if row.is_bare else "its data is"
    problem = (
        f"the node was wiped or replaced: {gone} gone, but it is still a member of the cluster"
    )
    if row.is_bare:
        # Nothing of ours is there, so another machine may have got the address.
        problem += Text(" (if its machine only has a new address, write that in its {line})")
    return rejoin_finding("wiped", problem, row, rows)


def _data_findings(
    row: Row, facts: Facts, rows: tuple[Row, ...], *, is_applied: bool
) -> Iterator[Finding]:
    if any(each.is_of_data for each in facts.start_obstacles):
        return  # The process still has the data, and `start_findings` says how to save it.
    if facts.stage == "lost":
        content = "only a part of the member" if facts.data == "part" else "no member"
        problem = f"DATA LOST: the data directory holds {content}"
        if facts.file_system == "tmpfs":
            problem += ", and is in memory (tmpfs), which is empty after each boot: use a disk"
        else:
            problem += " (if its disk is only not mounted, mount it)"
        yield rejoin_finding("data-lost", problem, row, rows)
    elif facts.stage != "joined" and facts.data == "whole" and is_applied:
        # An update without an edit would run no step.
        yield row.repairable("not-joined", "has not joined the cluster yet")
    elif facts.stage != "joined":
        yield Finding("not-joined", "has not joined the cluster yet", RUN_UPDATE, row.name)


def _file_findings(row: Row, files: Files, facts: Facts) -> Iterator[Finding]:
    if diff := _diff(files.settings, facts.configuration):
        yield row.repairable("settings", "etcd.yaml differs from the stack", diff)
    elif diff := _diff(files.settings, facts.settings):
        yield row.repairable("settings", "settings.yaml differs from the stack", diff)
    elif not facts.is_composed:
        yield row.repairable("settings", "the join settings in etcd.yaml were modified")
    if diff := _diff(files.unit, facts.unit_file):
        yield row.repairable("unit", "the systemd unit differs from the stack", diff)
    # Earlier releases wrote none.
    if not facts.has_boot_drop_in and facts.program == files.program == agent_file.sha256():
        yield row.repairable("unit", "the drop-in that lets the boot end is missing or modified")
    ca, certificate = _sha256(files.ca), _sha256(files.certificate)
    for key, name, actual, desired in (
        ("ca", "the CA bundle (ca.crt)", facts.ca, ca),
        ("certificate", "the certificate (server.crt)", facts.certificate, certificate),
        ("revoked", "the revocation list (revoked.crl)", facts.revoked, files.revoked),
    ):
        if actual != desired:
            state = "differs from the stack" if actual else "is missing"
            yield row.repairable(key, f"{name} {state}")
    if missed := ", ".join(files.missed_revocations):
        message = f"it has missed an update, and may still accept revoked certificates ({missed})"
        yield Finding("revocation-pending", message, RUN_UPDATE, row.name)
    if facts.has_unreadable_backup_settings:
        message = "the settings of its backups cannot be read, so it takes none"
        yield row.repairable("backup-settings", message)
    if outdated := ", ".join(facts.outdated_pigsty_paths):
        message = f"Pigsty's files differ from the member's own: {outdated}"
        yield row.repairable("pigsty-paths", message)


def _version_problems(desired: str, facts: Facts) -> Iterator[str]:
    if facts.version != desired:
        yield f"etcd {facts.version} is installed instead of {desired}"
    if not facts.reported:
        yield f"the binary of etcd {facts.version} is missing or does not run"
    elif facts.reported != facts.version:
        yield f"the binary installed as etcd {facts.version} is version {facts.reported}"


def _unit_findings(
    row: Row, facts: Facts, rows: tuple[Row, ...], *, has_drift: bool
) -> Iterator[Finding]:
    crash = facts.crash
    if facts.stage == "lost" and facts.unit != "active":
        # It does not start without its data, whatever a repair does.
        yield Finding("unit-down", f"its systemd unit is {facts.unit}", member=row.name)
    elif facts.stage == "joined" and _OTHER_HISTORY.search(crash):
        problem = f"etcd cannot run with its data: {crash}; either that is damaged, or it {PROBLEM}"
        kept = "a copy of its data is kept, which in the second case is THE ONLY COPY of them"
        yield rejoin_finding("data-broken", problem, row, rows, kept)
    elif row.is_waiting and (remedy := regain_quorum(row, rows)).steps:
        problem = "etcd is running, and waits for a quorum"
        yield Finding("unit-down", problem, remedy, row.name)
    elif facts.unit != "active" and facts.crash_kind == "data" and facts.stage == "joined":
        yield rejoin_finding("data-broken", f"etcd cannot run with its data: {crash}", row, rows)
    elif facts.unit != "active":
        yield unit_down(row, facts, has_drift=has_drift)
    elif not facts.runs_the_files:
        yield row.repairable("restart-pending", "etcd runs with other files than those on disk")
    if not facts.is_enabled:
        yield row.repairable("unit-disabled", "its systemd unit is disabled: no start at boot")
    if not facts.is_loaded:
        message = "its systemd unit was edited without `systemctl daemon-reload`"
        yield row.repairable("unit-not-loaded", message)
    for path in facts.drop_ins:
        message = f"the drop-in {path} changes the systemd unit"
        yield Finding("drop-in", message, member=row.name, note=True)


def _exporter_findings(row: Row, files: Files, facts: Facts) -> Iterator[Finding]:
    units = "".join(files.exporter)
    if units and facts.exporter != _sha256(units):
        state = {"": "missing", "stopped": "stopped"}.get(facts.exporter, "modified")
        message = Text(
            "the node metrics exporter ({etcd_exporter_port}, {etcd_textfile_dir}) is {state}",
            state=state,
        )
        yield row.repairable("exporter", message)


def _fence_findings(row: Row, files: Files, facts: Facts) -> Iterator[Finding]:
    if facts.runs_the_fence:
        return
    problem = "the fence does not run, so this member would keep serving after a restore without it"
    if files.program == agent_file.sha256():
        yield row.repairable("fence", problem)
    else:
        # An earlier release made the last update.
        remedy = Remedy("the next {up} installs it", up=UP)
        yield Finding("fence", problem, remedy, row.name, note=True)


def _former_tool_findings(row: Row, facts: Facts) -> Iterator[Finding]:
    for change in facts.harmful_changes:
        yield row.repairable("former-tool", change)
    if facts.harmless_changes:
        changes = ", ".join(facts.harmless_changes)
        message = f"since the adoption, {changes}; the member does not use these files"
        yield Finding("former-files", message, member=row.name, note=True)


def _sha256(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def _diff(desired: str, actual: str) -> tuple[str, ...]:
    """Lines that differ, with `-` and `+`; empty when the texts are the same."""
    if desired == actual:
        return ()
    lines = [
        line for line in difflib.ndiff(desired.splitlines(), actual.splitlines()) if line[0] in "+-"
    ]
    if len(lines) > _MAX_DIFF_LINES:
        lines[_MAX_DIFF_LINES:] = [f"... and {len(lines) - _MAX_DIFF_LINES} more lines"]
    return tuple(lines)
