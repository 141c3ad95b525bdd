"""The changes that the state shows as pending, although the nodes have made them. Pure.

The state is behind after an older one was imported, or after an update was killed.
"""

import hashlib
from collections.abc import Iterator

from etcd_component import render
from etcd_component.agent.decide.facts import Facts
from etcd_component.model import Cluster, Instance
from etcd_component.plan import trust
from etcd_component.plan.changes import planned_changes
from etcd_component.preview.changes.phrases import sentence
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.record import applied_to
from etcd_component.status.results import Report


def remark(previous: LastUpdate, cluster: Cluster, report: Report) -> str:
    """A correction of the preview's summary; empty if it needs none."""
    parts = "; ".join(_parts(previous, cluster, report))
    return parts and f"cluster {cluster.name}: the nodes are ahead of the state: {parts}"


def _parts(previous: LastUpdate, cluster: Cluster, report: Report) -> Iterator[str]:
    step = planned_changes(previous, cluster)
    facts = {row.name: row.facts for row in report.rows if row.facts}
    listed = {
        url for row in report.rows if row.listed and row.healthy for url in row.listed.peer_urls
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
        "<has|have> rejoined already, and keep<s|> <its|their> data": [
            each.name
            for each in inspected
            if facts[each.name].rejoin
            >= each.rejoin
            > applied_to(previous, each).joined_with.rejoin
        ],
        "run<s|> with the declared version and files already, and <does|do> not restart": [
            each.name
            for each in inspected
            if each.name in step.restarts and _is_current(previous, cluster, each, facts[each.name])
        ],
    }
    return (sentence(names, outcome) for outcome, names in outcomes.items() if names)


def _is_current(previous: LastUpdate, cluster: Cluster, instance: Instance, facts: Facts) -> bool:
    """Whether it was started with what the update installs. New token keys always restart it."""
    bundle = trust.bundle(previous, cluster)
    if bundle is None or trust.token_key(previous, cluster) is None:
        return False
    return facts.runs_the_files and (facts.version, facts.settings, facts.unit_file, facts.ca) == (
        cluster.settings.version,
        render.etcd_config(cluster, instance),
        render.unit(cluster, instance),
        hashlib.sha256(bundle.encode()).hexdigest(),
    )
