"""The pure analysis that turns an observation into a report on health, quorum and drift."""

from dataclasses import replace
from itertools import chain
from urllib.parse import urlsplit

from etcd_component.etcd_api.members import Member as ListedMember
from etcd_component.shared.members.gate import LAG
from etcd_component.shared.members.sides import Side, side_of
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.ssh import DEFAULT_PORT
from etcd_component.ssh.diagnosis.failures import Failure
from etcd_component.status.collect.desired import DesiredMember
from etcd_component.status.collect.reachability import explain_unclear_failures, peers_reaching
from etcd_component.status.findings.backups.outdated import newest_backups
from etcd_component.status.findings.cluster.sides import sides_of
from etcd_component.status.findings.machines.causes import diagnose_rows
from etcd_component.status.findings.machines.links import unreliable_voters
from etcd_component.status.findings.members.unrecorded import find_replacement
from etcd_component.status.results import ClusterView, Observation, Report, Row
from etcd_component.status.triage.pipeline import findings_of
from etcd_component.status.triage.situation import situation_of


def analyze(observation: Observation) -> Report:
    """Return the report about an observed cluster."""
    observation = replace(observation, facts=explain_unclear_failures(observation.facts))
    sides = sides_of(observation)
    cluster, rows = observation.cluster, _build_rows(observation, sides)
    view = ClusterView(observation, rows, sides, situation_of(observation, rows))
    voters = [row for row in rows if row.observed.is_voter]
    leaders = [row.name for row in rows if row.observed.is_leader]
    versions = [row.observed.cluster_version for row in rows if row.observed.cluster_version]
    names = {row.observed.listed.id: row.name for row in rows if row.observed.listed}
    healthy = {row.name for row in voters if row.observed.healthy}
    return Report(
        cluster,
        rows,
        len(voters),
        max((len(healthy.intersection(side.names)) for side in sides), default=len(healthy)),
        view.has_quorum,
        versions[0] if versions else "",
        leaders[0] if len(leaders) == 1 else "",
        tuple(
            f"{alarm.kind} at {names.get(alarm.member_id, alarm.member_id)}"
            for alarm in observation.status.alarms
        ),
        findings_of(view),
        newest_backups(observation.facts.values(), observation.agreed_time),
        observation.status.alarms,
        view.situation,
        unreliable_voters(rows),
        sides=sides,
    )


def _build_rows(observation: Observation, sides: tuple[Side, ...]) -> tuple[Row, ...]:
    # Prefer the member list that was read as root. If root could not log in, use the list that a
    # node read from its peer port.
    lists = (observation.status.members, *(each.members for each in observation.inspected.values()))
    # In a split brain, each side has its own member list and its own leader, so use no common list.
    listed = None if sides else next(filter(None, lists), None)
    leader = max(
        (status.index for status in observation.members.values() if status.is_leader), default=None
    )

    def row(name: str, member: DesiredMember | None, entry: ListedMember | None, url: str) -> Row:
        status = observation.members.get(url, ObservedMember())
        facts, answer = observation.inspected.get(name), observation.facts.get(name)
        # The declared role counts only if no member list was read. A member that a list lacks has
        # left the cluster, and is no voter.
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
            reached_by=peers_reaching(name, observation.facts),
            ssh_port=observation.ssh_ports.get(name, DEFAULT_PORT),
        )

    unmatched = list(listed or ())
    rows = []
    for member in observation.cluster.members:
        if find_replacement(observation, member):
            continue  # Another member answers at this address, and gets a row under its own name.
        entry = _find_entry(member, observation.members.get(member.client_url), unmatched)
        if entry:
            unmatched.remove(entry)
        elif side := side_of(member.name, sides):
            entry = _find_entry(member, observation.members.get(member.client_url), [*side.members])
        rows.append(row(member.name, member, entry, _url_of(member, entry, observation)))
    rows += [
        row(entry.name or f"{entry.id:x}", None, entry, entry.client_url) for entry in unmatched
    ]
    causes = [each for each in diagnose_rows(tuple(rows)) if each.is_cause]
    ailing = {name for cause in causes for name in cause.explains}
    return tuple(replace(each, is_ailing=each.name in ailing) for each in rows)


def _url_of(member: DesiredMember, entry: ListedMember | None, observation: Observation) -> str:
    """Return the URL at which a member answers, or else its declared URL.

    Until an update has restarted the member, it may use another port than the declared one.
    """
    is_pending = member.files is not None and not member.files.rolled_out
    urls = member.client_url, member.former_url, entry.client_url if entry and is_pending else ""
    reached = (url for url in urls if observation.members.get(url, ObservedMember()).reached)
    return next(reached, member.client_url)


def _lag(status: ObservedMember, leader: int | None) -> int | None:
    """Return how many Raft entries a member is behind the leader, or None if that is unknown.

    Members are not queried at the same instant, so a member may seem to be slightly ahead of the
    leader. That counts as no lag.
    """
    if leader is None or status.error or status.applied - leader >= LAG:
        return None
    return max(leader - status.applied, 0)


def _find_entry(
    member: DesiredMember, status: ObservedMember | None, entries: list[ListedMember]
) -> ListedMember | None:
    """Find an instance in the member list: by ID, else by peer URL, else by name."""
    matches = chain(
        (entry for entry in entries if status and entry.id == status.id),
        (entry for entry in entries if member.peer_url in entry.peer_urls),
        (entry for entry in entries if entry.name == member.name),
    )
    return next(matches, None)
