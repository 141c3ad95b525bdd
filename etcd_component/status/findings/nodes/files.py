"""Findings on a node's files and helper units that differ from the stack's.

The fence is the service that stops a member which has missed a restore. The former tool is whatever
managed the cluster before this stack adopted it, such as a playbook.
"""

import base64
import difflib
import hashlib
from collections.abc import Iterator

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text
from etcd_component.remote_agent import agent_file
from etcd_component.shared.diagnosis.finding_type import Condition, FindingType, Section, Severity
from etcd_component.shared.pki import certificates
from etcd_component.shared.protocol.facts import Facts
from etcd_component.shared.values.parsing import from_base64
from etcd_component.status.collect.desired import Files
from etcd_component.status.results import RUN_UPDATE, Row, StatusFinding

SETTINGS = FindingType(
    "settings",
    Section.REPAIR,
    "etcd's configuration was modified or is missing.",
    hidden_by=Condition.CHANGING_FILES,
)
UNIT = FindingType(
    "unit",
    Section.REPAIR,
    "etcd's unit or [our drop-in](../plan/nodes.md#etcds-systemd-unit) was modified or is missing.",
    hidden_by=Condition.CHANGING_FILES,
)
CA = FindingType(
    "ca",
    Section.REPAIR,
    "The CA bundle was modified or is missing.",
    hidden_by=Condition.CHANGING_FILES,
)
CERTIFICATE = FindingType(
    "certificate",
    Section.REPAIR,
    "The member's certificate was modified or is missing.",
    hidden_by=Condition.CHANGING_FILES,
)
REVOKED = FindingType(
    "revoked",
    Section.REPAIR,
    "The revocation list was modified or is missing.",
    hidden_by=Condition.CHANGING_FILES,
)
REVOCATION_PENDING = FindingType(
    "revocation-pending",
    Section.UPDATE,
    "An update that revokes certificates has not reached this member, so it may still accept them.",
)
HOLD = FindingType(
    "hold",
    Section.REPAIR,
    "A member keeps a client's former login or certificate valid, and no update would end that.",
    hidden_by=Condition.CHANGING_FILES,
)
BACKUP_SETTINGS = FindingType(
    "backup-settings",
    Section.DATABASE,
    "A node cannot read the settings of its backups, and takes none.",
)
PIGSTY_PATHS = FindingType(
    "pigsty-paths",
    Section.REPAIR,
    "A file of `etcd_pigsty_paths` was modified or is missing.",
    hidden_by=Condition.CHANGING_FILES,
)
EXPORTER = FindingType(
    "exporter",
    Section.REPAIR,
    "The units of the [node metrics](metrics.md#node-metrics) are missing, stopped or modified.",
    hidden_by=Condition.CHANGING_FILES,
    needs=("unit", "exporter"),
)
FENCE = FindingType(
    "fence",
    Section.REPAIR,
    "The units of the [fence](../emergencies/restore.md#fencing-after-a-restore) are missing,"
    " stopped or modified. It is a note if the next update installs them anyway.",
    hidden_by=Condition.CHANGING_FILES,
    needs=("unit",),
    severity=Severity.EITHER,
)
FORMER_TOOL = FindingType(
    "former-tool",
    Section.REPAIR,
    "[The former tool](../move-in/adoption.md#the-former-playbook-and-package-upgrades) has"
    " changed an adopted member.",
    needs=("unit",),
)
FORMER_FILES = FindingType(
    "former-files",
    Section.OTHER,
    "The former tool has rewritten files that the member does not use.",
    severity=Severity.NOTE,
)

_MAX_DIFF_LINES = 6


def file_findings(row: Row, files: Files, facts: Facts) -> Iterator[StatusFinding]:
    """Report the configuration, unit and certificates that differ from the stack's."""
    if diff := _diff(files.settings, facts.configuration):
        yield row.repair_finding(SETTINGS, "etcd.yaml differs from the stack", diff)
    elif diff := _diff(files.settings, facts.settings):
        yield row.repair_finding(SETTINGS, "settings.yaml differs from the stack", diff)
    elif not facts.is_composed:
        yield row.repair_finding(SETTINGS, "the join settings in etcd.yaml were modified")
    if diff := _diff(files.unit, facts.unit_file):
        yield row.repair_finding(UNIT, "the systemd unit differs from the stack", diff)
    # Earlier releases wrote no boot drop-in, so require it only with the current agent.
    if not facts.has_boot_drop_in and facts.program == files.program == agent_file.sha256():
        yield row.repair_finding(UNIT, "the drop-in that lets the boot end is missing or modified")
    ca, certificate = _sha256(files.ca), _sha256(files.certificate)
    for type_, name, actual, desired in (
        (CA, "the CA bundle (ca.crt)", facts.ca, ca),
        (CERTIFICATE, "the certificate (server.crt)", facts.certificate, certificate),
        (
            REVOKED,
            "the revocation list (revoked.crl)",
            facts.revoked,
            _expected_revocation_list(files, facts),
        ),
    ):
        if actual != desired:
            state = "differs from the stack" if actual else "is missing"
            yield row.repair_finding(type_, f"{name} {state}")
    if left := facts.hold - files.hold:
        message = f"it still keeps {left} valid, although the stack waits for no server any more"
        yield row.repair_finding(HOLD, message)
    if missed := ", ".join(files.missed_revocations):
        message = f"it has missed an update, and may still accept revoked certificates ({missed})"
        yield StatusFinding(REVOCATION_PENDING, message, RUN_UPDATE, row.name)
    if facts.has_unreadable_backup_settings:
        message = "the settings of its backups cannot be read, so it takes none"
        yield row.repair_finding(BACKUP_SETTINGS, message)
    if outdated := ", ".join(facts.outdated_pigsty_paths):
        message = f"Pigsty's files differ from the member's own: {outdated}"
        yield row.repair_finding(PIGSTY_PATHS, message)


def exporter_findings(row: Row, files: Files, facts: Facts) -> Iterator[StatusFinding]:
    """Report an exporter of node metrics that is missing, stopped or modified."""
    units = "".join(files.exporter)
    if units and facts.exporter != _sha256(units):
        state = {"": "missing", "stopped": "stopped"}.get(facts.exporter, "modified")
        message = Text(
            "the node metrics exporter ({etcd_exporter_port}, {etcd_textfile_dir}) is {state}",
            state=state,
        )
        yield row.repair_finding(EXPORTER, message)


def fence_findings(row: Row, files: Files, facts: Facts) -> Iterator[StatusFinding]:
    """Report a fence that does not run."""
    if facts.runs_the_fence:
        return
    problem = "the fence does not run, so this member would keep serving after a restore without it"
    if files.program == agent_file.sha256():
        yield row.repair_finding(FENCE, problem)
    else:
        # The last update installed the agent of another release. The next update installs the
        # current agent and the fence, so this is only a note.
        remedy = Remedy("the next {up} installs it", up=UP)
        yield StatusFinding(FENCE, problem, remedy, row.name, note=True)


def former_tool_findings(row: Row, facts: Facts) -> Iterator[StatusFinding]:
    """Report what the former tool has changed since the adoption."""
    for change in facts.harmful_changes:
        yield row.repair_finding(FORMER_TOOL, change)
    if facts.harmless_changes:
        changes = ", ".join(facts.harmless_changes)
        message = f"since the adoption, {changes}; the member does not use these files"
        yield StatusFinding(FORMER_FILES, message, member=row.name, note=True)


def _expected_revocation_list(files: Files, facts: Facts) -> str:
    """Return the revocation list that the node should have.

    The list may omit certificates that a credential rotation keeps valid.
    """
    if not files.hold.serials:
        return files.revoked
    declared, present = from_base64(files.revoked), from_base64(facts.revoked)
    return base64.b64encode(
        certificates.without_serials(declared, files.hold.serials, present)
    ).decode()


def _sha256(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def _diff(desired: str, actual: str) -> tuple[str, ...]:
    """Return the lines that differ, with `-` and `+`; empty if the texts are the same."""
    if desired == actual:
        return ()
    lines = [
        line for line in difflib.ndiff(desired.splitlines(), actual.splitlines()) if line[0] in "+-"
    ]
    if len(lines) > _MAX_DIFF_LINES:
        lines[_MAX_DIFF_LINES:] = [f"... and {len(lines) - _MAX_DIFF_LINES} more lines"]
    return tuple(lines)
