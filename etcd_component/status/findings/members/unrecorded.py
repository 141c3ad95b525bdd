"""Findings on members that the state lacks, or records under another `etcd_seq`.

Such a member may still belong to this stack: an older state was imported, or the member was removed
with `retain_on_delete`. Nothing here performs I/O.
"""

import re
from collections.abc import Iterator
from urllib.parse import urlsplit

from etcd_component.advice.remedy import UP, Action, Command, Edit, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Trait,
    Urgency,
)
from etcd_component.status.collect.desired import DesiredMember
from etcd_component.status.results import ClusterView, Observation, Row, StatusFinding

OTHER_MEMBER = FindingType(
    "other-member",
    Section.MEMBERS,
    "A machine holds another member than [an older"
    " state](../plan/state.md#back-to-an-earlier-state) says.",
    urgency=Urgency.CAUSE,
)
UNKNOWN_MEMBER = FindingType(
    "unknown-member",
    Section.MEMBERS,
    "The cluster has [a member that the stack does not declare](../alerts.md#etcdmemberunmanaged).",
    traits=Trait.OUTAGE,
    hidden_by=Condition.RESTORE,
)


def find_replacement(observation: Observation, member: DesiredMember) -> str:
    """Return the name of an unrecorded instance on the machine of `member`; empty if none."""
    cluster, name = observation.cluster, ""
    if facts := observation.inspected.get(member.name):
        if member.files and facts.owner == member.files.owner:
            name = facts.instance
    elif member.files and not cluster.adopting:
        listed = observation.status.members or ()
        name = next((each.name for each in listed if member.peer_url in each.peer_urls), "")
    is_recorded = any(each.name == name for each in cluster.members)
    return "" if is_recorded or _parse_number(cluster.name, name) is None else name


def unrecorded_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report each member that the state lacks, or has under another number."""
    cluster, explained = view.cluster, set()
    for member in cluster.members:
        if name := find_replacement(view.observation, member):
            explained.add(name)
            yield _other_member_finding(cluster.name, member, name)
    for row in view.rows:
        if row.declared is None and row.name not in explained:
            yield _unknown_member_finding(cluster.name, row)


def _parse_number(cluster: str, name: str) -> int | None:
    """Return the number in an instance's name, or None for any other name."""
    match = re.fullmatch(rf"{re.escape(cluster)}-([0-9]+)", name)
    return int(match[1]) if match else None


def _other_member_finding(cluster: str, member: DesiredMember, name: str) -> StatusFinding:
    problem = (
        f"the state has it on {urlsplit(member.peer_url).hostname}, but that machine holds {name},"
        " so the state is older than the cluster"
    )
    remedy = Remedy(
        "import the newest state, or set {seq} on its {host} and run {up}",
        seq=Edit("etcd_seq", _parse_number(cluster, name), member.name),
        up=UP,
    )
    return StatusFinding(OTHER_MEMBER, problem, remedy, member.name)


def _unknown_member_finding(cluster: str, row: Row) -> StatusFinding:
    listed = row.observed.listed
    assert listed is not None
    kind = "learner" if listed.is_learner else "voter"
    unstarted = "" if listed.client_urls else ", never started"
    entry = f"ID {listed.id:x}, peer URL {','.join(listed.peer_urls)}{unstarted}"
    problem = f"{kind} of the cluster that is not in the stack ({entry})"
    remedy = Remedy("run {remove}", remove=Command(f"etcdctl member remove {listed.id:x}"))
    if not unstarted and (number := _parse_number(cluster, listed.name)) is not None:
        problem += ", as after a removal with retain_on_delete or the import of an older state"
        declare = Text(
            "declare {address} with {etcd_seq:{number}}{learner}",
            address=urlsplit(listed.peer_url).hostname,
            number=number,
            learner=Text(" and {etcd_learner:true}") if listed.is_learner else "",
        )
        if row.observed.error:
            declare = Text("start its machine, {declare}", declare=declare)
        remedy = Remedy(
            "{declare} and run {up}; if that update has no retain_on_delete, deleting its {line}"
            " afterwards removes it",
            declare=Manual(Action.OTHER, declare),
            up=UP,
        ).with_alternatives("if its machine is gone or not this stack's, " + remedy)
    return StatusFinding(UNKNOWN_MEMBER, problem, remedy, row.name)
