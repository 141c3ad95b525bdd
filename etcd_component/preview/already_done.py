"""The changes that the state shows as pending, although the nodes have made them. Pure.

The state is behind after an older one was imported, or after an update was killed.
"""

import hashlib
from collections.abc import Iterator
from dataclasses import replace

from etcd_component.model import Cluster, Instance
from etcd_component.plan import trust
from etcd_component.plan.changes import PlannedChanges, member_files, planned_changes
from etcd_component.preview.changes.phrases import sentence
from etcd_component.shared.protocol.facts import Facts
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.findings.unrecorded_members import OTHER_MEMBER
from etcd_component.status.results import Report


def remark(previous: ClusterRecord, cluster: Cluster, report: Report) -> str:
    """A correction of the preview's summary; empty if it needs none."""
    parts = "; ".join(_parts(previous, cluster, report))
    return parts and f"cluster {cluster.name}: the nodes are ahead of the state: {parts}"


def up_to_date(previous: ClusterRecord, cluster: Cluster, report: Report) -> list[str]:
    """The members that run with all that the update installs, and so will not restart."""
    facts = {row.name: row.facts for row in report.rows if row.facts}
    return [
        each.name
        for each in cluster.present
        if each.name in facts and _is_current(previous, cluster, each, facts[each.name])
    ]


def remaining(previous: ClusterRecord, cluster: Cluster, report: Report) -> PlannedChanges:
    """The planned changes without the restarts that are over, which no gate can refuse."""
    step, over = planned_changes(previous, cluster), up_to_date(previous, cluster, report)
    return replace(step, restarts=[name for name in step.restarts if name not in over])


def _parts(previous: ClusterRecord, cluster: Cluster, report: Report) -> Iterator[str]:
    step = planned_changes(previous, cluster)
    facts = {row.name: row.facts for row in report.rows if row.facts}
    listed = {
        url
        for row in report.rows
        if row.observed.listed and row.observed.healthy
        for url in row.observed.listed.peer_urls
    }
    inspected = [each for each in cluster.present if each.name in facts]
    outcomes = {
        "<is a member|are members> already": [
            each.name
            for each in cluster.present
            if each.name in step.joins
            if each.peer_url in listed
        ],
        "<has|have> left already": [
            row.name for row in report.rows if row.name in step.leaves and row.is_unlisted
        ],
        "<is|are> no longer on <its machine|their machines>, so nothing is removed there": [
            each.member
            for each in report.findings
            if each.type is OTHER_MEMBER and each.member in step.leaves
        ],
        "<has|have> rejoined already, and keep<s|> <its|their> data": [
            each.name
            for each in inspected
            if facts[each.name].rejoin >= each.rejoin > previous.of(each.name).joined_with.rejoin
        ],
        "run<s|> with the declared version and files already, and <does|do> not restart": [
            name for name in up_to_date(previous, cluster, report) if name in step.restarts
        ],
    }
    return (sentence(names, outcome) for outcome, names in outcomes.items() if names)


def _is_current(
    previous: ClusterRecord, cluster: Cluster, instance: Instance, facts: Facts
) -> bool:
    """Whether it was started with what the update installs. New token keys always restart it."""
    bundle, key = trust.bundle(previous, cluster), trust.token_key(previous, cluster)
    if bundle is None or key is None or facts.unit != "active":
        return False
    if previous.of(instance.name).pki.get("token.pub", key).strip() != key.strip():
        return False
    return facts.runs_the_files and (facts.version, facts.settings, facts.unit_file, facts.ca) == (
        cluster.settings.version,
        *member_files(cluster, instance),
        hashlib.sha256(bundle.encode()).hexdigest(),
    )
