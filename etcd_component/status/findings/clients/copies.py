"""Notes on outdated files that users have copied to a client's machines by hand.

Such a client has no `hosts`, so the status cannot inspect its machines, and judges by the state
alone.
"""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.remedy import Action, Command, Manual, Remedy
from etcd_component.model.expiry import describe_expiry, expires_soon
from etcd_component.plan.access.client_commands import ClientCommands
from etcd_component.plan.access.former_files import OutdatedFiles
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity, Urgency
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import some_of

OUTDATED = FindingType(
    "copy-outdated",
    Section.CLIENTS,
    "A client without `hosts` may still have former endpoints or a former certificate.",
    severity=Severity.NOTE,
)
STRANDED = FindingType(
    "copy-stranded",
    Section.CLIENTS,
    "A client without `hosts` may still have only former endpoints, so that its program could not"
    " start. See [files that you copy](#files-that-you-copy).",
    urgency=Urgency.OUTAGE,
    severity=Severity.NOTE,
)
EXPIRING = FindingType(
    "copy-expiring",
    Section.CLIENTS,
    "A client without `hosts` may still have a former certificate, which expires within 30 days or"
    " has expired. See [files that you copy](#files-that-you-copy).",
    urgency=Urgency.OUTAGE,
    severity=Severity.NOTE,
)


def copy_findings(cluster: DesiredCluster, stack: str, now: float) -> Iterator[StatusFinding]:
    """Note each client whose files have changed since the user last reported them as replaced."""
    commands = ClientCommands(stack, cluster.name if cluster.shares_stack else "")
    for name, files in cluster.outdated_files.items():
        is_expiring = files.end and expires_soon(files.end, now)
        type_ = STRANDED if files.is_stranded else EXPIRING if is_expiring else OUTDATED
        if files.has_refused_certificate:
            type_ = replace(type_, urgency=Urgency.OUTAGE)
        remedy = Remedy(
            "unless you have done so, run {write} and {copy}. Then run {confirm}",
            write=Command(commands.write_command(name, cluster.clients.get(name, ""))),
            copy=Manual(Action.OTHER, "replace the files on each machine of the client"),
            confirm=Command(commands.confirm_command(name)),
        )
        problem = "it may still have " + ", and ".join(_describe_files(files, now))
        yield StatusFinding(type_, problem, remedy, name, note=True)


def _describe_files(files: OutdatedFiles, now: float) -> Iterator[str]:
    if files.is_stranded:
        yield (
            f"the endpoints {some_of(files.endpoints)}, with which it cannot start because none of"
            " them is left"
        )
    elif files.endpoints:
        yield f"a former list of endpoints, which reaches only {some_of(files.remaining)}"
    if files.end:
        yield f"a former certificate that {describe_expiry(files.end, now)}"
    elif files.has_refused_certificate:
        yield "a former certificate that etcd no longer accepts"
