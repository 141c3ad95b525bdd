"""Findings on members, from what they and their cluster answer."""

import shlex
import ssl
from collections.abc import Iterator

from etcd_component.advice.remedy import (
    DEFRAG,
    UP,
    Action,
    Command,
    Manual,
    Remedy,
)
from etcd_component.advice.text import Text
from etcd_component.model.expiry import EXPIRY_DAYS
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Severity,
    Trait,
)
from etcd_component.shared.members.gate import LAG
from etcd_component.shared.pki.certificates import has_expired, has_postdated_issuer, issuer_end
from etcd_component.shared.space.defrag import is_full, is_tight
from etcd_component.shared.values.parsing import without_port
from etcd_component.shared.values.times import DAY
from etcd_component.status.collect.desired import DesiredMember
from etcd_component.status.findings.machines.local_clock import is_hidden_by_clock
from etcd_component.status.findings.members.no_answer import (
    no_answer_finding,
    not_inspected_finding,
)
from etcd_component.status.findings.members.quorum_advice import advise_on_lost_quorum
from etcd_component.status.findings.nodes.inspection import NOT_FINISHED, node_findings
from etcd_component.status.findings.nodes.units import UNIT_DOWN
from etcd_component.status.findings.operations.edit_advice import advise_higher_quota
from etcd_component.status.results import (
    RUN_UPDATE,
    ClusterView,
    RemedyKind,
    Row,
    StatusFinding,
)

NOT_A_MEMBER = FindingType(
    "not-a-member",
    Section.REJOIN,
    "The member was removed by hand. If that was intended, delete its line instead.",
    traits=Trait.OUTAGE | Trait.NEEDS_CONNECTION,
    hidden_by=Condition.CHANGING_MEMBERSHIP,
)
UNSTARTED = FindingType(
    "unstarted",
    Section.REPAIR,
    "The member was added and never started.",
    traits=Trait.OUTAGE | Trait.SYMPTOM,
    hidden_by=Condition.CHANGING_MEMBERSHIP,
)
IS_LEARNER = FindingType(
    "is-learner",
    Section.REPAIR,
    "The member was added and never promoted.",
    traits=Trait.SYMPTOM,
    hidden_by=Condition.CHANGING_MEMBERSHIP,
)
IS_VOTER = FindingType(
    "is-voter", Section.MEMBERS, "A declared learner is a voter, which etcd cannot demote."
)
PEER_URL = FindingType(
    "peer-url",
    Section.MEMBERS,
    "The peer URL was changed. Change it back with `etcdctl member update`.",
    traits=Trait.OUTAGE,
    hidden_by=Condition.CHANGING_MEMBERSHIP,
)
CERTIFICATE_EXPIRED = FindingType(
    "certificate-expired",
    Section.UPDATE,
    "A certificate has expired. One that an adoption kept is not renewed.",
    traits=Trait.OUTAGE | Trait.NOT_IN_PREVIEW,
)
CA_EXPIRED = FindingType(
    "ca-expired",
    Section.UPDATE,
    "[The CA has expired](../operations/certificates.md#the-ca-has-expired).",
    traits=Trait.OUTAGE,
)
CA_POSTDATED = FindingType(
    "ca-postdated",
    Section.UPDATE,
    "The CA is not valid yet, because [a clock was"
    " ahead](../operations/certificates.md#a-clock-was-ahead).",
    traits=Trait.OUTAGE,
)
NOT_HEALTHY = FindingType(
    "not-healthy",
    Section.MEMBERS,
    "The member has no leader, an alarm, or no quorum. Check the others first.",
    traits=Trait.OUTAGE | Trait.SYMPTOM,
    hidden_by=Condition.FAILED_DISK | Condition.FAILED_PEER_DISK,
)
VIA_NODE = FindingType(
    "via-node",
    Section.OTHER,
    "The member's client port is reachable only through a node.",
    severity=Severity.NOTE,
)
VERSION_RUNNING = FindingType(
    "version-running",
    Section.REPAIR,
    "etcd runs another version than it should.",
    traits=Trait.FIXED_BY_RESTART,
    hidden_by=Condition.CHANGING_FILES | Condition.REPLACED_PROGRAM,
)
RAFT_LAG = FindingType(
    "lag",
    Section.MEMBERS,
    "The member is [1000 entries behind](../alerts.md#etcdraftlag) or more.",
    traits=Trait.SYMPTOM,
    hidden_by=Condition.FAILED_DISK | Condition.FAILED_PEER_DISK,
)
QUOTA = FindingType(
    "quota",
    Section.DATABASE,
    "The database uses 80 % of its quota or more, so [free space or raise the"
    " quota](../operations/defrag.md#raise-the-quota).",
)
CERTIFICATE_EXPIRING = FindingType(
    "certificate-expiring",
    Section.UPDATE,
    "A certificate expires within 30 days. One that an adoption"
    " [kept](../operations/company-ca.md#a-ca-without-its-key) is not renewed.",
    traits=Trait.NOT_IN_PREVIEW,
)
CERTIFICATE_SERVED = FindingType(
    "certificate-served",
    Section.REPAIR,
    "etcd serves another certificate than it should.",
    traits=Trait.NEEDS_CONNECTION,
    hidden_by=Condition.CHANGING_FILES,
)

_RENEW = Remedy("{up} renews it", up=UP)
_DEFRAG = Remedy("run {defrag}", defrag=DEFRAG)
_COMPACT = Remedy("or drop the history with {compact}", compact=Command(f"{DEFRAG.line} --compact"))
_REPLACE_KEPT = Remedy(
    "no update renews a kept certificate: {choose}",
    choose=Manual(
        Action.DECIDE,
        Text(
            "set {etcd_ca_key}, or let all clients trust the generated CA and set"
            " {etcd_ca_signing} to its number; then run {pulumi:up}"
        ),
    ),
)


def member_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report on each declared member and its node, member by member."""
    observation, rows = view.observation, view.rows
    for row in rows:
        member, facts = row.declared, observation.facts.get(row.name)
        if member is None:
            continue
        yield from _membership_findings(row, member)
        ssh_error = facts if isinstance(facts, str) else ""
        if not is_hidden_by_clock(row, view):
            yield from _answer_findings(row, member, view, ssh_error)
        yield from _health_findings(row, member, observation.agreed_time, rows)
        if isinstance(facts, str):
            yield not_inspected_finding(row, facts)
        elif member.files is None:
            message = "the last `pulumi up` ended before this member was complete"
            yield StatusFinding(NOT_FINISHED, message, RUN_UPDATE, row.name)
        elif facts is not None:
            # While the CA is invalid, omit a stopped unit that is only a symptom. Its repair would
            # need a connection to etcd, and the update with a new CA restarts the member anyway.
            now = observation.agreed_time
            is_locked_out = _has_expired_ca(member, now) or _has_postdated_ca(member, now)
            # A renewal starts no member, so an expired certificate only explains one that waits.
            is_locked_out |= row.is_waiting and _has_expired_certificate(row, now)
            for finding in node_findings(row, member.version, member.files, facts, rows):
                is_symptom = (
                    finding.kind == RemedyKind.REPAIR or not finding.steps or row.is_waiting
                )
                if not (is_locked_out and finding.type is UNIT_DOWN and is_symptom):
                    yield finding


def _membership_findings(row: Row, member: DesiredMember) -> Iterator[StatusFinding]:
    if row.is_unlisted:
        yield row.rejoin_finding(
            NOT_A_MEMBER,
            "not a member of the cluster: it was removed, or never joined",
            "let it join",
        )
    if (entry := row.observed.listed) is None:
        return
    if not entry.started:
        yield row.repair_finding(UNSTARTED, "added as a member, but never started")
    elif entry.is_learner and not member.learner:
        yield row.repair_finding(IS_LEARNER, "is a learner, but declared as a voter")
    elif member.learner and not entry.is_learner:
        remedy = Remedy(
            "etcd cannot demote a voter: remove the member, then add it again",
            remove=Manual(
                Action.OTHER, Text("delete the {line} of {name}", name=row.name), row.name
            ),
            up=UP,
            add=Manual(Action.OTHER, Text("declare its machine again, with a new {etcd_seq}")),
            again=UP,
        )
        yield StatusFinding(IS_VOTER, "is a voter, but declared as a learner", remedy, row.name)
    # A member listens at its former port until the update restarts it and changes its entry.
    host = without_port(member.peer_url)
    expected = [member.peer_url, *(f"{host}:{port}" for port in member.former_peer_ports)]
    if not entry.is_at(expected):
        peer = ",".join(entry.peer_urls)
        message = f"its peer URL in the cluster is {peer} instead of {member.peer_url}"
        url = shlex.quote(member.peer_url)
        update = Command(f"etcdctl member update {entry.id:x} --peer-urls={url}")
        yield StatusFinding(PEER_URL, message, Remedy("run {update}", update=update), row.name)


def _first_der(pem: str) -> bytes:
    """Return the first certificate of a PEM text as DER. Intermediate CAs may follow it."""
    return ssl.PEM_cert_to_DER_cert("".join(pem.partition(ssl.PEM_FOOTER)[:2]))


def _has_expired_ca(member: DesiredMember, now: float) -> bool:
    end = issuer_end(member.files.certificate, member.files.ca) if member.files else None
    return end is not None and end < now


def _has_postdated_ca(member: DesiredMember, now: float) -> bool:
    files = member.files
    return files is not None and has_postdated_issuer(files.certificate, files.ca, now)


def _has_expired_certificate(row: Row, now: float) -> bool:
    """Return whether a member that does not answer has an expired certificate.

    The recorded date counts too. A member that has started without a quorum completes no handshake
    with a client, and cannot get a quorum while its peers reject its certificate.
    """
    files = row.declared.files if row.declared else None
    is_past_its_date = files is not None and has_expired(files.certificate, now)
    return row.observed.expired or (bool(row.observed.error) and is_past_its_date)


def _answer_findings(
    row: Row, member: DesiredMember, view: ClusterView, ssh_error: str
) -> Iterator[StatusFinding]:
    status, now, rows = row.observed, view.observation.agreed_time, view.rows
    is_kept = member.files is not None and member.files.is_kept
    # Without a sign that etcd runs, no certificate explains why it does not answer.
    is_running = status.reached or row.is_waiting or bool(row.facts and row.facts.unit == "active")
    is_expired = _has_expired_certificate(row, now)
    # A cause is fixed first, but the update that renews a certificate needs every machine.
    is_cause = is_expired and is_running and not any(each.may_be_gone for each in rows)
    explains = (row.name,) if is_cause else ()
    if is_kept and (is_expired or _has_expired_ca(member, now)):
        problem = "its certificate or its CA has expired"
        yield StatusFinding(
            CERTIFICATE_EXPIRED, problem, _REPLACE_KEPT, row.name, explains=explains
        )
    elif _has_expired_ca(member, now):
        problem = "its CA has expired, so it accepts no new connection"
        remedy = Remedy(
            "{up} renews a generated CA, and one of your own once {etcd_ca_cert} is a valid one",
            own=Manual(
                Action.DECIDE, Text("if the CA is your own, set {etcd_ca_cert} to a valid one")
            ),
            up=UP,
        )
        yield StatusFinding(CA_EXPIRED, problem, remedy, row.name)
    elif _has_postdated_ca(member, now):
        problem = "its CA is not valid yet, because a clock was ahead or this machine's is behind"
        remedy = Remedy(
            "check the clocks; then {up} issues a generated CA again",
            check=Manual(Action.LOOK, "check the clocks of this machine and of the nodes"),
            up=UP,
        )
        yield StatusFinding(CA_POSTDATED, problem, remedy, row.name)
    elif is_expired:
        if not is_running:
            yield no_answer_finding(row, ssh_error, rows)
        problem = "its certificate has expired"
        yield StatusFinding(CERTIFICATE_EXPIRED, problem, _RENEW, row.name, explains=explains)
    elif status.error and is_running and has_expired(view.cluster.client_certificate, now):
        problem = "the stack's client certificate has expired, so the member cannot be queried"
        yield StatusFinding(CERTIFICATE_EXPIRED, problem, _RENEW, row.name)
    elif status.error:
        yield no_answer_finding(row, ssh_error, rows)
    elif not status.healthy:
        remedy = advise_on_lost_quorum(row, rows) or row.unknown_cause
        yield StatusFinding(NOT_HEALTHY, f"unhealthy: {row.observed.health}", remedy, row.name)


def _health_findings(
    row: Row, member: DesiredMember, now: float, rows: tuple[Row, ...]
) -> Iterator[StatusFinding]:
    status = row.observed
    if status.error:
        return
    if status.via_node:
        message = (
            f"{row.observed.address} is unreachable from here; queried through a node over SSH"
        )
        yield StatusFinding(VIA_NODE, message, member=row.name, note=True)
    if status.version != member.version and (member.files is None or member.files.rolled_out):
        message = f"runs etcd {status.version} instead of {member.version}"
        yield row.repair_finding(VERSION_RUNNING, message)
    if row.lag is not None and row.lag >= LAG:
        yield StatusFinding(
            RAFT_LAG, f"{row.lag} Raft entries behind the leader", row.unknown_cause, row.name
        )
    if status.quota and is_tight(status):
        percent = status.size * 100 // status.quota
        message = f"its database uses {percent} % of the quota; at 100 % the cluster rejects writes"
        if is_full(status):
            grow = Remedy(
                "data and history fill it: {quota}, and run {up}",
                quota=advise_higher_quota(rows),
                up=UP,
            )
            yield StatusFinding(QUOTA, message, grow.with_alternatives(_COMPACT), row.name)
        else:
            yield StatusFinding(QUOTA, message, _DEFRAG, row.name)
    days = int((status.expires - now) // DAY)
    if days < EXPIRY_DAYS:
        remedy = _REPLACE_KEPT if member.files and member.files.is_kept else _RENEW
        message = f"its certificate expires in {days} days"
        yield StatusFinding(CERTIFICATE_EXPIRING, message, remedy, row.name)
    if member.files and _first_der(member.files.certificate) != status.certificate:
        yield row.repair_finding(CERTIFICATE_SERVED, "serves another certificate than the stack's")
