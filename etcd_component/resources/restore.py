"""A restore of the whole cluster: the agent's steps in their order, once for each number.

One member, the seed, restores the backup while the cluster serves. Then the others stop, the seed
switches to the restored data, and the others join it as new members.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any

import pulumi
from pulumi_command import remote

from etcd_component.agent.restore.source import LATEST, OWN
from etcd_component.model import Cluster, resource_names
from etcd_component.model.backup import Restore
from etcd_component.model.resource_names import Step
from etcd_component.preview.changes import restore
from etcd_component.render import root_certificate
from etcd_component.render.backup import stores
from etcd_component.resources import ordering
from etcd_component.resources.commands import persisted_value
from etcd_component.resources.instance import Instance
from etcd_component.resources.root_password import RootCredentials
from etcd_component.state import reading
from etcd_component.state.command_options import options

_STEPS: Sequence[Step] = (
    "restore-prepare",
    "restore-stop",
    "restore-switch",
    "restore-reset",
)


def number(cluster: Cluster) -> int:
    """The number of the last restore: wanted, begun or done; 0 without one.

    It is an option of all commands, so a restore runs them all again, and a later edit that deletes
    `etcd_restore` does not. One that was begun and is no longer wanted is done, too, once all
    members run with their former data.
    """
    wanted = cluster.settings.restore
    done = restore.done(reading.last_update(), cluster)
    return max(wanted.number if wanted else 0, _begun(cluster), done)


def _begun(cluster: Cluster) -> int:
    commands = (
        options(reading.last_update().step(instance.name, step))
        for instance in cluster.instances
        for step in _STEPS
    )
    return max(int(command["--number"][0]) if command else 0 for command in commands)


def seed(cluster: Cluster, instances: Mapping[str, Instance]) -> Instance:
    """The instance that gets the backup of a pending restore; else the first voter."""
    previous = reading.last_update()
    wanted = restore.pending(previous, cluster)
    chosen = wanted and (wanted.survivor or restore.begun_at(previous, cluster) or wanted.seed)
    return instances[chosen or cluster.voters[0].name]


def register(
    cluster: Cluster,
    instances: Mapping[str, Instance],
    root: RootCredentials,
    after: Sequence[pulumi.Resource],
) -> list[remote.Command]:
    """Register the steps of `etcd_restore`.

    Returns the seed's `restore-switch` first, then the last step of each other member; after them,
    members can join the restored cluster.

    Root gets the password in `root`, whatever it was in the backup. A restore that is done stays in
    the state as it is, whatever happens to the machines.
    """
    wanted = restore.pending(reading.last_update(), cluster)
    if wanted is None:
        if cluster.settings.restore:
            # If they were gone, a preview without an edit would say that it deletes something.
            for instance in instances.values():
                instance.freeze(*_STEPS)
                instance.freeze_snapshot()
        return []
    first = seed(cluster, instances)
    others = [
        instances[instance.name]
        for instance in cluster.instances
        if not instance.lost and instances[instance.name] is not first
    ]
    prepared = _prepare(cluster, wanted, first, root, after)
    stopped = [other.restore("restore-stop", wanted.number, [prepared]) for other in others]
    switched = first.restore(
        "restore-switch", wanted.number, [prepared, *stopped], stdin=root.logins
    )
    return [
        switched,
        *(other.restore("restore-reset", wanted.number, [switched]) for other in others),
    ]


def _prepare(
    cluster: Cluster,
    wanted: Restore,
    first: Instance,
    root: RootCredentials,
    after: Sequence[pulumi.Resource],
) -> remote.Command:
    source: list[Sequence[str]] = [("--version", cluster.settings.version)]
    certificate = root_certificate.issue()
    secrets: dict[str, Any] = {"identities": [key.identity for key in wanted.keys]}
    if wanted.file:
        path, uploaded = first.upload_snapshot(wanted, after)
        source.append(("--file", path))
        after = [uploaded]
    elif wanted.survivor:
        source.append(("--source", OWN))
    else:
        chosen = wanted.backup
        if chosen == LATEST:
            # An interrupted restore continues with its backup, although there may be a newer one.
            chosen = restore.begun_source(reading.last_update(), cluster) or LATEST
        source.append(("--source", chosen))
        backup = cluster.settings.backup
        secrets["targets"] = stores(backup) if backup else {}

    # Secret, since the password is.
    def stdin(password: str) -> str:
        return json.dumps({**secrets, "root": {**certificate, "password": password}})

    return first.restore(
        "restore-prepare", wanted.number, after, *source, stdin=root.password.apply(stdin)
    )


def clean_up(
    cluster: Cluster, instances: Mapping[str, Instance], after: Sequence[pulumi.Resource]
) -> list[remote.Command]:
    """Delete the data from before a restore that is done, if the inventory asks for that."""
    wanted = cluster.settings.restore
    if wanted is None or not wanted.rm_former_data:
        return []
    return [
        instances[instance.name].restore("restore-clean", wanted.number, after)
        for instance in cluster.instances
        if not instance.lost
    ]


def record(
    cluster: Cluster, done: Sequence[pulumi.Resource], opts: pulumi.ResourceOptions
) -> list[pulumi.Resource]:
    """Remember the number once all members are in the restored cluster."""
    value = number(cluster)
    if not value:
        return []
    return [
        persisted_value(
            resource_names.record(cluster.name, "restored"),
            restore.record(value, cluster),
            permanent=False,
            opts=ordering.after(done, opts),
        )
    ]
