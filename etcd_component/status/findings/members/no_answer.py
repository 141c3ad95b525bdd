"""Findings on members and nodes that do not answer. Nothing here performs I/O."""

from collections.abc import Iterator

from etcd_component.advice.remedy import NO_REMEDY, Action, Manual, Remedy, by_hand
from etcd_component.advice.text import change_in_both
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Severity,
    Trait,
)
from etcd_component.ssh.diagnosis.failures import closed_port_advice
from etcd_component.status.results import ClusterView, Row, StatusFinding
from etcd_component.text.words import join_words

NO_ANSWER = FindingType(
    "no-answer",
    Section.MEMBERS,
    "The member is [unreachable](../emergencies/dead-machine.md#one-node-is-down). If etcd is"
    " running, check the firewall.",
    traits=Trait.OUTAGE | Trait.SYMPTOM | Trait.NOT_IN_PREVIEW,
    hidden_by=Condition.FAILED_DISK | Condition.FAILED_PEER_DISK | Condition.MISSING_MOUNT,
)
NOT_INSPECTED = FindingType(
    "not-inspected",
    Section.MEMBERS,
    "The member's node could not be inspected over SSH.",
    traits=Trait.PRINTED_ONCE,
)
SSH_LIMIT = FindingType(
    "ssh-limit",
    Section.OTHER,
    "`ufw limit` on the node can stop an update half-way.",
    traits=Trait.PRINTED_ONCE,
    severity=Severity.NOTE,
)

_WAIT = Manual(Action.LOOK, "if the network has only just come back, check again in two minutes")
"""The advice to wait. After a network cut, TCP may take two minutes to retransmit."""


def no_answer_finding(row: Row, ssh_error: str, rows: tuple[Row, ...]) -> StatusFinding:
    """Return the finding about a member that does not answer.

    `ssh_error` says why its node was not inspected. It is empty unless an inspection has failed.
    """
    seen = row.observed
    is_active = row.facts is not None and row.facts.unit == "active"
    problem = "etcd is running, but unreachable from here" if is_active else "unreachable"
    if row.facts and not is_active:
        remedy = NO_REMEDY  # A unit that is down has a finding of its own.
    elif seen.is_unresolved:
        words = (
            f"make {seen.address.rpartition(':')[0]} resolve on this machine: check its name server"
            " and the DNS record, or add the name to /etc/hosts"
        )
        remedy = by_hand(Action.MEND_NETWORK, words).with_alternatives(
            "if the name was deleted with its machine, see"
            " `etcd-cluster help dead-machine/replace-a-machine-that-will-never-come-back`"
        )
    elif is_active and seen.is_silent:
        problem = "etcd accepts connections, but hangs"
        remedy = Remedy("{look}", wait=_WAIT, look=row.unknown_cause)
    elif row.ssh_failure:
        remedy = Remedy(
            "its node will show why once the login works", first=_login_remedy(row, ssh_error)
        )
    elif row.reached_by and not (row.facts or seen.reached):
        problem = f"reachable from {join_words(row.reached_by)}, but not from here"
        remedy = _login_remedy(row, ssh_error)
    elif _shows_life(row):
        remedy = row.unknown_cause
    else:
        words = f"start the machine of {row.name}; if it runs, check its etcd and its network"
        # No node was inspected, so the fault may be in this machine's network. Advise checking that
        # first.
        if not any(each.facts for each in rows):
            words = f"check the route from here, such as a VPN; if that works, {words}"
        remedy = Remedy(
            "it is unknown whether its machine is off, cut off or elsewhere"
            " (see `etcd-cluster help dead-machine/one-node-is-down`)",
            start=Manual(Action.START_MACHINE, words, row.name),
        )
    return StatusFinding(NO_ANSWER, f"{problem} at {seen.address}: {seen.error}", remedy, row.name)


def not_inspected_finding(row: Row, ssh_error: str) -> StatusFinding:
    """Return the finding about a node whose facts are missing."""
    remedy = NO_REMEDY  # The finding that its member does not answer says what to do.
    if row.ssh_failure or _shows_life(row):
        remedy = _login_remedy(row, ssh_error)
    elif not row.observed.was_queried:
        remedy = Remedy("if it is off, {start}", start=row.start_machine)
    problem = row.ssh_failure.problem if row.ssh_failure else ssh_error
    return StatusFinding(
        NOT_INSPECTED, "node not inspected: " + problem, remedy, row.name, host=row.ssh_host
    )


def limit_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Note the nodes whose firewall (`ufw limit`) blocks SSH after a few logins in a row."""
    for row in view.rows:
        if row.facts and row.facts.ssh_limit:
            yield StatusFinding(SSH_LIMIT, row.facts.ssh_limit, member=row.name, note=True)


def _login_remedy(row: Row, ssh_error: str) -> Remedy:
    if row.ssh_failure and row.ssh_failure.remedy:
        return row.ssh_failure.remedy
    if row.ssh_failure:
        words = f"check the SSH login to {row.name}: " + change_in_both(
            lambda each: each.rstrip("."), ssh_error
        )
    else:
        words = (
            f"check the SSH login to {row.name} (see `etcd-cluster help openssh/ssh-logins`). Its"
            f" machine runs, so {closed_port_advice(row.ssh_port)}"
        )
    return Remedy("", look=by_hand(Action.LOOK, words, row.name))


def _shows_life(row: Row) -> bool:
    return bool(row.facts or row.reached_by or row.observed.reached or not row.observed.error)
