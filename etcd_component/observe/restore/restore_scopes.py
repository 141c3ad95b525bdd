"""The search for Patroni's scopes in the current data and in the source of a pending restore.

The preview names these scopes, because a restore does not roll their keys back, and blocks the
election in those whose current keys are lost.
"""

import json
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Cluster, Instance, Restore
from etcd_component.observe.restore.restore_source import FoundBackup
from etcd_component.plan.types import ClusterPlan
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.render.backup import store_arguments
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.restore import patroni_keys
from etcd_component.shared.values.sizes import MIB

_LARGEST = 64 * MIB
"""The largest backup that is searched for scopes, because a node fetches it into memory."""


class _NodeScopes(NamedTuple):
    """The answer of `restore-scopes`."""

    scopes: list[str]
    current: list[str] | None


def with_scopes(plan: ClusterPlan, backup: FoundBackup | None) -> Cluster:
    """Return the cluster with `restore.scopes` and `restore.current_scopes` filled in.

    The scopes are those in the members' current data and in the source of the restore. Anything
    that cannot be read is skipped, because the restore itself checks again.
    """
    cluster = plan.cluster
    wanted = plan.restore.wanted if plan.restore else None
    if not wanted or wanted.done_on:
        return cluster
    found = patroni_keys.prefixes_in(Path(wanted.file)) if wanted.file else set()
    answers = for_each(lambda each: _read_scopes(cluster, wanted, each, backup), cluster.present)
    found.update(*(each.scopes for each in answers if each))
    current = {
        instance.name: answer.current
        for instance, answer in zip(cluster.present, answers, strict=True)
        if answer and answer.current is not None
    }
    voters = {name for name in plan.previous.members if not plan.previous.instance(name).is_learner}
    is_confirmed = 2 * len(voters & current.keys()) > len(voters)
    known = replace(
        wanted,
        scopes=tuple(sorted(found)),
        current_scopes=tuple(sorted(set().union(*current.values()))) if is_confirmed else None,
    )
    return replace(cluster, settings=replace(cluster.settings, restore=known))


def _read_scopes(
    cluster: Cluster, wanted: Restore, instance: Instance, backup: FoundBackup | None
) -> _NodeScopes | None:
    options = ["--data", instance.data_dir]
    settings = cluster.settings
    known: dict[str, object] = {}
    is_seed = backup is not None and backup.instance == instance.name
    if backup and is_seed and (wanted.kept or backup.entry.size <= _LARGEST):
        options += ["--source", backup.entry.name]
        known["targets"] = store_arguments(settings.backup, settings) if settings.backup else {}
        known["identities"] = [key.identity for key in wanted.keys]
    try:
        answer = Agent.from_instance(instance).call(
            "restore-scopes", *options, stdin=json.dumps(known)
        )
    except CallError:
        log_ignored()
        return None
    return _NodeScopes(answer.document["scopes"], answer.document.get("current"))
