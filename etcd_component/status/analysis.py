"""From an observation to a report: health, quorum, drift. Pure."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain
from urllib.parse import urlsplit

from etcd_component.etcd_api.members import Member as ListedMember
from etcd_component.shared.members.gate import LAG
from etcd_component.shared.members.sides import Side, side_of
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.ssh.failures import Failure
from etcd_component.status.backups import backup_findings, newest_backups, unseen_voters
from etcd_component.status.cause_findings import cause_findings
from etcd_component.status.cluster_findings import cluster_findings
from etcd_component.status.defrag import defrag_findings
from etcd_component.status.desired import DesiredMember
from etcd_component.status.disk_findings import with_disks
from etcd_component.status.future_backups import future_findings
from etcd_component.status.links import unreliable_voters
from etcd_component.status.lost_writes import with_lost_writes
from etcd_component.status.member_findings import member_findings
from etcd_component.status.mount_findings import with_mounts
from etcd_component.status.refused_edits import with_refusals
from etcd_component.status.restore_findings import with_restores
from etcd_component.status.results import RUN_UPDATE, Finding, Observation, Report, Row
from etcd_component.status.sides import sides_of
from etcd_component.status.silence import not_inspected
from etcd_component.status.situation import admitted, situation_of
from etcd_component.status.split_findings import with_split
from etcd_component.status.symptoms import causes_first
from etcd_component.status.unfinished import with_unfinished
from etcd_component.status.unknown_findings import with_unknowns
from etcd_component.status.unrecorded_members import successor, unrecorded_findings
from etcd_component.status.zones import zone_findings

_ADOPTING = Finding(
    "adoption-unfinished", "all members are taken over, but later steps have not run", RUN_UPDATE
)


def analyze(observation: Observation) -> Report:
    """The report about an observed cluster."""
    sides = sides_of(observation)
    cluster, rows = observation.cluster, _rows(observation, sides)
    voters = [row for row in rows if row.observed.is_voter]
    has_quorum = any(row.observed.healthy for row in voters)
    leaders = [row.name for row in rows if row.observed.is_leader]
    versions = [row.observed.cluster_version for row in rows if row.observed.cluster_version]
    names = {row.observed.listed.id: row.name for row in rows if row.observed.listed}
    backups = newest_backups(observation.facts.values(), observation.time)
    serving = next((row.name for row in voters if row.observed.healthy), "")
    of_members = with_lost_writes(rows, member_findings(observation, rows))
    findings = chain(
        [_ADOPTING] if cluster.adopting else [],
        cluster_findings(observation, rows, has_quorum=has_quorum),
        with_mounts(rows, with_disks(rows, chain(cause_findings(rows), of_members))),
        unrecorded_findings(observation, rows),
        backup_findings(backups, observation.time, cluster.name, serving, unseen_voters(rows)),
        future_findings(observation.inspected, observation.time, cluster.name, serving),
        defrag_findings(rows),
        zone_findings(cluster.zones, rows),
    )
    seen = list(with_unknowns(rows, findings))
    situation = situation_of(observation, rows, seen)
    if not cluster.missing:
        restores = with_restores(observation, rows, seen)
        found = with_unfinished(observation, rows, situation, restores)
    elif Operation.DESTROY in situation.under_way:
        found = with_unfinished(observation, rows, situation, with_mounts(rows, ()))
    else:
        key = _ADOPTING.key if cluster.adopting else "not-formed"
        missing = (Finding(key, text, RUN_UPDATE, name) for name, text in cluster.missing)
        found = chain(_not_inspected(observation, rows), with_mounts(rows, missing))
    healthy = {row.name for row in voters if row.observed.healthy}
    return Report(
        cluster,
        rows,
        len(voters),
        max((len(healthy.intersection(side.names)) for side in sides), default=len(healthy)),
        has_quorum,
        versions[0] if versions else "",
        leaders[0] if len(leaders) == 1 else "",
        tuple(
            f"{alarm.kind} at {names.get(alarm.member_id, alarm.member_id)}"
            for alarm in observation.status.alarms
        ),
        tuple(
            with_split(
                sides,
                rows,
                with_refusals(observation, admitted(situation, rows, causes_first(rows, found))),
            )
        ),
        backups,
        observation.status.alarms,
        situation,
        unreliable_voters(rows),
        sides=sides,
    )


def _not_inspected(observation: Observation, rows: tuple[Row, ...]) -> Iterator[Finding]:
    for row in rows:
        if isinstance(reason := observation.facts.get(row.name), str):
            yield not_inspected(row, reason)


def _rows(observation: Observation, sides: tuple[Side, ...]) -> tuple[Row, ...]:
    # The cluster's member list; without a login, the one from the peer port of a node.
    lists = (observation.status.members, *(each.members for each in observation.inspected.values()))
    # In a split brain, no list and no leader is that of all members.
    listed = None if sides else next(filter(None, lists), None)
    leader = max(
        (status.index for status in observation.members.values() if status.is_leader), default=None
    )

    def row(name: str, member: DesiredMember | None, entry: ListedMember | None, url: str) -> Row:
        status = observation.members.get(url, ObservedMember())
        facts, answer = observation.inspected.get(name), observation.facts.get(name)
        # A member that is missing in the list has left the cluster.
        is_declared_voter = member is not None and not (member.learner or status.is_learner)
        observed = replace(
            status,
            name=name,
            id=entry.id if entry else status.id,
            is_voter=entry.is_voter if entry else listed is None and is_declared_voter,
            listed=entry,
            address=urlsplit(entry.peer_url if entry and not url else url).netloc,
            cluster_id=facts.cluster_id if facts else 0,
        )
        return Row(
            observed,
            member,
            facts,
            None if sides else _lag(status, leader),
            is_unlisted=listed is not None and entry is None,
            ssh_failure=answer if isinstance(answer, Failure) else None,
        )

    unmatched = list(listed or ())
    rows = []
    for member in observation.cluster.members:
        if successor(observation, member):
            continue  # What answers there gets a row under its own name.
        entry = _entry_of(member, observation.members.get(member.client_url), unmatched)
        if entry:
            unmatched.remove(entry)
        elif side := side_of(member.name, sides):
            entry = _entry_of(member, observation.members.get(member.client_url), [*side.members])
        rows.append(row(member.name, member, entry, member.client_url))
    rows += [
        row(entry.name or f"{entry.id:x}", None, entry, entry.client_url) for entry in unmatched
    ]
    causes = [each for each in cause_findings(tuple(rows)) if each.is_cause]
    ailing = {name for cause in causes for name in cause.explains}
    return tuple(replace(each, is_ailing=each.name in ailing) for each in rows)


def _lag(status: ObservedMember, leader: int | None) -> int | None:
    """None if unknown. Members are not asked at the same instant, which explains a small lead."""
    if leader is None or status.error or status.applied - leader >= LAG:
        return None
    return max(leader - status.applied, 0)


def _entry_of(
    member: DesiredMember, status: ObservedMember | None, entries: list[ListedMember]
) -> ListedMember | None:
    """The entry of an instance in the member list: by ID, else by peer URL, else by name."""
    matches = chain(
        (entry for entry in entries if status and entry.id == status.id),
        (entry for entry in entries if member.peer_url in entry.peer_urls),
        (entry for entry in entries if entry.name == member.name),
    )
    return next(matches, None)
