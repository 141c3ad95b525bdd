"""Asks the nodes whether they have done a restore that the state shows as pending.

They have if an older state was imported, or if an update was killed before it recorded its steps.
"""

from dataclasses import replace
from pathlib import Path

from etcd_component.advice.remedy import Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Instance
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.model.words import join_words
from etcd_component.plan import restore
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.lifecycle import JOINED
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status import nodes


def with_progress(previous: ClusterRecord, cluster: Cluster, directory: Path) -> Cluster:
    """The cluster, whose pending restore names the nodes that have done it, and begins with one.

    `directory` gets private keys. Raises InvalidInventory if it must begin with another node: that
    one would switch while they ignore the restore, and two clusters would serve.
    """
    wanted, owner = restore.pending(previous, cluster), previous.owner
    if not (wanted and owner):
        return cluster
    answers = for_each(lambda instance: _facts(instance, directory), cluster.present)
    done = {
        instance.name: facts
        for instance, facts in zip(cluster.present, answers, strict=True)
        if facts and facts.owner == owner and facts.restored >= wanted.number
    }
    if not done:
        return cluster
    highest = max(facts.restored for facts in done.values())
    # A node that was only reset has no data yet.
    serving = min(done, key=lambda name: done[name].stage != JOINED)
    seed = wanted.survivor or restore.begun_at(previous, cluster) or serving
    # The steps of a node that does not answer fail before any member stops.
    answered = {each.name for each, facts in zip(cluster.present, answers, strict=True) if facts}
    if seed in answered and seed not in done:
        problem = Text(
            "{etcd_restore}: restore {number} is over on {done}, so it cannot begin with {seed}",
            number=wanted.number,
            done=join_words(done),
            seed=seed,
        )
        fix = Remedy(
            "set {number} to restore again", number=Edit("etcd_restore.number", highest + 1)
        )
        raise InvalidInventory([ConfigurationError(f"cluster {cluster.name}", problem, fix)])
    known = replace(wanted, seed=seed, done_on=tuple(done), last_on_nodes=highest)
    if seed in done:
        known = replace(known, keys=())  # No backup is read.
    return replace(cluster, settings=replace(cluster.settings, restore=known))


def _facts(instance: Instance, directory: Path) -> Facts | None:
    try:
        node = client.prepare(instance.node.login, directory / f"{instance.name}-facts")
    except InspectionError:
        return None
    facts = nodes.inspect(instance.cluster, instance.data_dir, node)
    return facts if isinstance(facts, Facts) else None
