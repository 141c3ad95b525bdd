"""Findings about restores: an unfinished one, and members that still have the former data."""

from collections.abc import Iterable, Iterator
from urllib.parse import urlsplit

from etcd_component.advice.remedy import NO_REMEDY, UP, Change, Command, Edit, Remedy
from etcd_component.model.words import join_words
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.machine.service import ALONE
from etcd_component.status.results import Finding, Observation, RemedyKind, Row

TWO_CLUSTERS = "two-clusters"
UNFINISHED = "restore-unfinished"
_OF_ANY_RESTORE = {"not-finished", "not-joined", "data-lost", "wiped", "unknown-member", "no-list"}
"""Findings that the steps of a restore cause, or that it is about to fix."""


def with_restores(
    observation: Observation, rows: tuple[Row, ...], others: Iterable[Finding]
) -> Iterator[Finding]:
    """The findings about restores, then the `others` whose advice holds in spite of them."""
    cluster = observation.cluster
    if cluster.restoring:
        yield from _former_cluster(observation, [])
        yield _unfinished(observation)
        yield from (
            finding
            for finding in others
            if finding.kind not in {RemedyKind.REPAIR, RemedyKind.REJOIN}
            and finding.key not in _OF_ANY_RESTORE
        )
        return
    missed = missed_restore(observation)
    split = list(_former_cluster(observation, missed))
    yield from split
    problem = "the cluster was restored without it, and it still has the former data"
    effect = "let it join the restored cluster; a copy of its data is kept"
    for row in rows:
        if row.declared and row.name in missed:
            yield row.rejoinable("missed-restore", problem, effect)
    # With declared members on both sides, the member list may be that of the former cluster.
    if not (missed and split):
        yield from (finding for finding in others if finding.member not in missed)


def _unfinished(observation: Observation) -> Finding:
    number, nodes = observation.cluster.restoring, observation.inspected
    stopped = [name for name, facts in nodes.items() if facts.is_stopped_for_restore]
    problem = f"restore {number} was interrupted or has failed"
    if stopped:
        problem += f", and has stopped {join_words(stopped)}"
    remedy = Remedy("run {up} to finish it, and start no member by hand", up=UP)
    way_back = NO_REMEDY
    is_all_seen = len(nodes) == len(observation.cluster.members)
    if is_all_seen and all(facts.restored < number for facts in nodes.values()):
        way_back = Remedy(
            "to go on with the former data instead, delete {restore} first",
            restore=Edit("etcd_restore", Change.DELETE),
            up=UP,
        )
    return Finding(UNFINISHED, problem, remedy, way_back=way_back)


def missed_restore(observation: Observation) -> list[str]:
    """The declared members whose data is from before the last restore."""
    nodes = {name: facts for name, facts in observation.inspected.items() if facts.cluster_id}
    last = max((facts.restored for facts in nodes.values()), default=0)
    current = {facts.cluster_id for facts in nodes.values() if facts.restored == last}
    return [
        name for name, facts in nodes.items() if facts.is_fenced or facts.cluster_id not in current
    ]


def _former_cluster(observation: Observation, missed: list[str]) -> Iterator[Finding]:
    listed = {member.id for member in observation.status.members or ()}
    running = [
        (old.name, old.client_url, status)
        for old, status in observation.former.items()
        if missed or status.id not in listed
    ]
    running += [
        (member.name, member.client_url, status)
        for member in observation.cluster.members
        if member.name in missed and not (status := observation.members[member.client_url]).error
    ]
    if not running:
        return
    where = join_words([f"{name} ({urlsplit(url).hostname})" for name, url, _ in running])
    stop = f"systemctl disable --now {ALONE} {Paths(observation.cluster.name).unit}"
    # A name that a current member has taken over would lead to the wrong machine.
    urls = {member.name: member.client_url for member in observation.cluster.members}
    nodes = (
        name if urls.get(name, url) == url else urlsplit(url).hostname for name, url, _ in running
    )
    on_each = {f"on{index}": Command(stop, node or "") for index, node in enumerate(nodes)}
    fix = Remedy("run {on0} there", **on_each)
    if any(status.has_leader for _, _, status in running):
        yield Finding(
            TWO_CLUSTERS,
            "two clusters accept the same credentials: the one from before the restore takes"
            f" writes on {where}, which the restored one never gets",
            Remedy("{stop}, or cut the power", stop=fix),
        )
    else:
        yield Finding(
            "former-member",
            f"etcd runs with the data from before the restore on {where}, and takes writes if"
            " it regains its quorum",
            fix,
        )
