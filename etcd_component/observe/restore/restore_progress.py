"""Queries to the nodes about whether they have done a restore that the state shows as pending.

That happens if an older state was imported, or if an update was killed before it recorded its
steps. The seed is the one instance that restores the backup; the others then join it.
"""

from collections.abc import Collection
from dataclasses import replace
from pathlib import Path

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Cluster, Instance
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.lifecycle import JOINED
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.status.collect import nodes


def with_progress(plan: ClusterPlan, directory: Path) -> tuple[Cluster, Collection[str]]:
    """Return the cluster with the restore's progress, and the instances that still need it.

    If nodes have done the restore, the returned cluster's restore lists them, and names the seed.
    Only instances whose nodes answer are returned. Private keys are written to `directory`.
    """
    cluster, owner = plan.cluster, plan.previous.owner
    if not (plan.restore and owner):
        return cluster, ()
    wanted = plan.restore.wanted
    answers = for_each(lambda instance: _facts(instance, directory), cluster.present)
    done = {
        instance.name: facts
        for instance, facts in zip(cluster.present, answers, strict=True)
        if facts and facts.owner == owner and facts.restored >= wanted.number
    }
    answered = {each.name for each, facts in zip(cluster.present, answers, strict=True) if facts}
    if not done:
        return cluster, answered
    highest = max(facts.restored for facts in done.values())
    # Prefer a node that has joined as the seed, because a node that the restore has only reset has
    # no data yet.
    serving = min(done, key=lambda name: done[name].stage != JOINED)
    seed = wanted.survivor or plan.restore.begun_at or serving
    known = replace(wanted, seed=seed, done_on=tuple(done), last_on_nodes=highest)
    if seed in done:
        # The seed has restored the backup, so it needs no decryption keys.
        known = replace(known, keys=())
    return replace(cluster, settings=replace(cluster.settings, restore=known)), answered - {*done}


def _facts(instance: Instance, directory: Path) -> Facts | None:
    try:
        node = client.prepare(instance.node.login, directory / f"{instance.name}-facts")
    except InspectionError:
        log_ignored()
        return None
    facts = nodes.inspect(instance.cluster, instance.data_dir, node)
    return facts if isinstance(facts, Facts) else None
