"""Findings on an unfinished restore, and on members that have the data from before a restore."""

from collections.abc import Iterator
from urllib.parse import urlsplit

from etcd_component.advice.remedy import NO_REMEDY, UP, Command, Edit, EditKind, Remedy
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Trait, Urgency
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.machine.service import ALONE
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.findings.operations.unfinished import UNFINISHED
from etcd_component.status.results import ClusterView, Observation, StatusFinding
from etcd_component.text.words import join_words

MISSED_RESTORE = FindingType(
    "missed-restore",
    Section.REJOIN,
    "The member has data from"
    " [before the last restore](../emergencies/split-brain.md#a-machine-has-missed-a-restore).",
    traits=Trait.OUTAGE,
)
TWO_CLUSTERS = FindingType(
    "two-clusters",
    Section.MEMBERS,
    "Members from before a restore run with a leader. Stop them now:"
    " [fencing](../emergencies/restore.md#fencing-after-a-restore).",
    urgency=Urgency.SPLIT_BRAIN,
)
FORMER_MEMBER = FindingType(
    "former-member",
    Section.MEMBERS,
    "Members from before a restore run without a leader. Stop them now:"
    " [fencing](../emergencies/restore.md#fencing-after-a-restore).",
    urgency=Urgency.SPLIT_BRAIN,
)


def restore_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report an unfinished restore, and members that still have the former data."""
    observation = view.observation
    if view.cluster.restoring:
        yield from report_former_cluster(observation, [])
        yield _unfinished_finding(observation)
        return
    missed = members_missing_restore(observation)
    yield from report_former_cluster(observation, missed)
    problem = "the cluster was restored without it, and it still has the former data"
    effect = "let it join the restored cluster"
    for row in view.rows:
        if row.declared and row.name in missed:
            yield row.rejoin_finding(MISSED_RESTORE, problem, effect)


def _unfinished_finding(observation: Observation) -> StatusFinding:
    number, nodes = observation.cluster.restoring, observation.inspected
    stopped = [name for name, facts in nodes.items() if facts.is_stopped_for_restore]
    problem = f"restore {number} was interrupted or has failed"
    if stopped:
        problem += f", and has stopped {join_words(stopped)}"
    remedy = Remedy("run {up} to finish it, and start no member by hand", up=UP)
    alternative = NO_REMEDY
    is_all_seen = len(nodes) == len(observation.cluster.members)
    if is_all_seen and all(facts.restored < number for facts in nodes.values()):
        alternative = Remedy(
            "to go on with the former data instead, delete {restore} first",
            restore=Edit("etcd_restore", EditKind.DELETE),
            up=UP,
        )
    return StatusFinding(UNFINISHED[Operation.RESTORE], problem, remedy, alternative=alternative)


def members_missing_restore(observation: Observation) -> list[str]:
    """Return the declared members whose data is from before the last restore."""
    nodes = {name: facts for name, facts in observation.inspected.items() if facts.cluster_id}
    last = max((facts.restored for facts in nodes.values()), default=0)
    current = {facts.cluster_id for facts in nodes.values() if facts.restored == last}
    return [
        name for name, facts in nodes.items() if facts.is_fenced or facts.cluster_id not in current
    ]


def report_former_cluster(observation: Observation, missed: list[str]) -> Iterator[StatusFinding]:
    """Report members that run with the data from before a restore."""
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
    # If a current member has taken over the name, use the host instead. The name would lead to the
    # wrong machine.
    urls = {member.name: member.client_url for member in observation.cluster.members}
    nodes = (
        name if urls.get(name, url) == url else urlsplit(url).hostname for name, url, _ in running
    )
    on_each = {f"on{index}": Command(stop, node or "") for index, node in enumerate(nodes)}
    fix = Remedy("run {on0} there", **on_each)
    # A learner keeps reporting the leader that it has lost, so it must also read through a quorum.
    if any(
        status.has_leader and (status.healthy or not status.is_learner) for _, _, status in running
    ):
        yield StatusFinding(
            TWO_CLUSTERS,
            "two clusters accept the same credentials: the one from before the restore takes"
            f" writes on {where}, which the restored one never gets",
            Remedy("{stop}, or cut the power", stop=fix),
        )
    else:
        yield StatusFinding(
            FORMER_MEMBER,
            f"etcd runs with the data from before the restore on {where}, and takes writes if"
            " it regains its quorum",
            fix,
        )
