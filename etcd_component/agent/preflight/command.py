"""Command `preflight`: run all checks and report all findings."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.message import Message, Rank
from etcd_component.advice.text import Text
from etcd_component.agent.preflight import (
    diagnosis,
    disk,
    fapolicyd,
    file_access,
    firewall,
    latency,
    leftovers,
    machine,
    neighbours,
    network,
    ownership,
    selinux,
)
from etcd_component.agent.preflight.subject import Subject
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.system import host
from etcd_component.shared.io.output import print_json, refuse, say, warn, warnings
from etcd_component.shared.machine.finding import MachineFinding, format_list
from etcd_component.shared.machine.paths import Paths, clusters

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import Union

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import PreflightCommandOptions, PreflightOptions

    _Check = Callable[[Subject], Iterable[Union[MachineFinding, Message]]]

_CHECKS: tuple[_Check, ...] = (
    diagnosis.causes,
    machine.programs,
    machine.age_program,
    ownership.holder,
    ownership.other_claims,
    network.address,
    network.listen_address,
    network.source_address,
    network.ports,
    network.privileged_ports,
    network.exporter_port,
    firewall.own_ports,
    firewall.ssh_limit,
    latency.round_trips,
    ownership.data,
    ownership.moved_data,
    ownership.units,
    neighbours.dependent_units,
    file_access.hidden_data_directory,
    file_access.hidden_program,
    file_access.path_permissions,
    file_access.system_directories,
    file_access.program_directories,
    fapolicyd.programs,
    selinux.program,
    leftovers.user,
    leftovers.drop_ins,
    disk.required_mounts,
    disk.free_space,
    disk.persistence,
    disk.quota,
    machine.upload_directory,
    machine.clock,
)
USUAL_DATA = "/data/etcd"


def run(run: Run[PreflightCommandOptions]) -> None:
    """Check the instance in the options, or else each instance that is installed here."""
    checks = (firewall.own_ports,) if run.options.only_firewall else _CHECKS
    reports = [
        (each, collect_findings(each, checks))
        for each in map(Subject.from_options, list_subjects(run.options))
    ]
    # Report the instances that passed first, because the first failure ends the run.
    for subject, findings in sorted(reports, key=lambda report: bool(report[1])):
        conclude(subject, findings, with_json=run.options.json)


def collect_findings(subject: Subject, checks: Iterable[_Check] = ()) -> list[MachineFinding]:
    """Run `checks`, or all checks, print their warnings, and return their findings.

    The checks send no network requests except to peers.
    """
    findings = []
    for check in checks or _CHECKS:
        for finding in check(subject):
            if isinstance(finding, Message):
                warn(_prefix(subject) + str(finding), is_urgent=finding.rank is Rank.URGENT)
            else:
                findings.append(finding)
    return findings


def conclude(subject: Subject, findings: list[MachineFinding], *, with_json: bool = False) -> None:
    """Print that the preflight passed. Raises Refusal if there are findings.

    `with_json` also prints the result for `etcd-cluster preflight`.
    """
    details = (
        format_list([*ownership.advise_on_running_etcd(subject), *findings])
        if findings
        else _describe_machine(subject)
    )
    if with_json:
        print_json({"passed": not findings, "details": details, "warnings": warnings()})
    if findings:
        refuse(
            Text(
                "preflight failed for {name}; no changes were made:{details}",
                name=subject.options.name or "a member",
                details=details,
            )
        )
    say(f"{_prefix(subject)}preflight passed (" + details + ")")


def _describe_machine(subject: Subject) -> str:
    free = host.free_mib(host.existing_parent(subject.real))
    facts = f"{host.architecture()}, {free} MiB free"
    if round_trips := latency.measure(subject.options):
        facts += f", round trips up to {max(round_trips.values()):.1f} ms"
    return facts


def list_subjects(options: PreflightOptions) -> list[PreflightOptions]:
    """Return the options of each instance to check.

    Missing values come from the instance's claim, the file that records its stack, name, address,
    ports and data directory on this machine.
    """
    if options.data and options.name:
        return [options]
    found_options = []
    for cluster in [options.cluster] if options.name or options.data else clusters():
        claimed = claim_file.read(Paths(cluster))
        if claimed:
            found_options.append(
                options.replace(
                    cluster=cluster,
                    owner=options.owner or claimed.owner,
                    name=options.name or claimed.name,
                    address=options.address or claimed.address,
                    client_port=options.client_port if options.data else claimed.client_port,
                    peer_port=options.peer_port if options.data else claimed.peer_port,
                    data=options.data or claimed.data,
                )
            )
    return found_options or [options.replace(data=options.data or USUAL_DATA)]


def _prefix(subject: Subject) -> str:
    return f"{subject.options.name}: " if subject.options.name else ""
