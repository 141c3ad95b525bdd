"""The summary after an update, from the output of the agent on the nodes. Pure."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from etcd_component.model import Cluster
from etcd_component.model.resource_names import Step
from etcd_component.model.words import join_words
from etcd_component.plan import ca_renewal
from etcd_component.state.command_options import option
from etcd_component.state.last_update import Command, LastUpdate

_RESTARTED = re.compile(r"restarted(?: after (\S+) took over as leader)?;")


@dataclass(frozen=True, slots=True)
class Run:
    """The last run of a Command, in this update or in an earlier one."""

    script: str
    """Its `update`, else its `create`."""
    stdout: str


def done(
    previous: LastUpdate,
    cluster: Cluster,
    members: Mapping[str, Run],
    rollouts: Mapping[str, Run],
    restored: Sequence[Run] = (),
) -> str:
    """One paragraph about a cluster; empty if no member was changed.

    `members` and `rollouts` are the Commands by instance. Those whose output is the same as before
    are left out, because they may not have run in this update. `restored` are the Commands that
    replace the members' data in a restore.
    """
    if not previous.available:
        return ""
    parts = [
        *_new_ca(previous, cluster, rollouts),
        *_restored(previous, cluster, restored),
        *_joined(previous, cluster, members),
        *_restarted(previous, rollouts),
        *_versions(previous, cluster, rollouts),
    ]
    if not parts:
        return ""
    declared = {instance.name for instance in cluster.instances}
    gone = [
        instance.name
        for instance in previous.of_cluster(cluster.name)
        if instance.name not in declared and instance.contacted and not instance.lost
    ]
    if gone:
        parts.append(f"{join_words(gone)} {'leave' if gone[1:] else 'leaves'} at the end")
    return f"Done in cluster {cluster.name}: {'; '.join(parts)}."


def _last_run(command: Command) -> Run:
    return Run(command.text("update") or command.text("create"), command.stdout)


def _new(previous: LastUpdate, step: Step, runs: Mapping[str, Run]) -> Iterator[tuple[str, str]]:
    """Instance and output of the Commands that are known to have run in this update."""
    for name, run in runs.items():
        before = previous.step(name, step)
        if before is None or _last_run(before) != run:
            yield name, run.stdout


def _new_ca(previous: LastUpdate, cluster: Cluster, rollouts: Mapping[str, Run]) -> Iterator[str]:
    is_rolled_out = len([*_new(previous, "rollout", rollouts)]) == len(rollouts)
    if is_rolled_out and ca_renewal.replaces_expired(previous, cluster):
        yield (
            "all members run with a valid CA, and clients need new files"
            " (`etcd-cluster client STACK NAME DIR`)"
        )


def _restored(previous: LastUpdate, cluster: Cluster, runs: Sequence[Run]) -> Iterator[str]:
    wanted = cluster.settings.restore
    number = str(wanted.number) if wanted else ""
    steps: tuple[Step, ...] = ("restore-switch", "restore-reset")
    # A Command that failed or was left out still has the output of an earlier restore.
    stale = {
        _last_run(before)
        for instance in cluster.instances
        for step in steps
        if (before := previous.step(instance.name, step)) and option(before, "--number") != number
    }
    output = "\n".join(run.stdout for run in runs if run not in stale)
    if match := re.search(r": serves (.+), revision", output):
        yield f"restored {match[1]}"
        if keepers := sorted({*re.findall(r"(?m)^(\S+): .*; its former data is in ", output)}):
            yield f"{join_words(keepers)} kept the former data as member.before-restore-{number}"


def _joined(previous: LastUpdate, cluster: Cluster, members: Mapping[str, Run]) -> Iterator[str]:
    outputs = dict(_new(previous, "member", members))
    joined = [name for name, text in outputs.items() if f"{name}: joined the cluster" in text]
    founded = [
        name for name, text in outputs.items() if re.search(rf"^{name}: runs, ", text, re.MULTILINE)
    ]
    if founded and previous.is_partly_destroyed(cluster.name):
        yield f"an unfinished destroy was taken back for {join_words(founded)}"
    elif founded and not previous.is_formed(cluster.name):
        yield f"{join_words(founded)} formed a new cluster"
    if joined:
        yield f"{join_words(joined)} joined"


def _restarted(previous: LastUpdate, rollouts: Mapping[str, Run]) -> Iterator[str]:
    plain, led = [], []
    for name, text in _new(previous, "rollout", rollouts):
        if not (match := _RESTARTED.search(text)):
            continue
        if match[1]:
            led.append(f"{name} restarted after {match[1]} took over as leader")
        else:
            plain.append(name)
    if plain:
        yield f"{join_words(plain)} restarted"
    yield from led


def _versions(previous: LastUpdate, cluster: Cluster, rollouts: Mapping[str, Run]) -> Iterator[str]:
    version = cluster.settings.version
    outputs: Sequence[str] = [text for _, text in _new(previous, "rollout", rollouts)]
    if any(f"all members run {version}" in text for text in outputs):
        yield f"all members run etcd {version}"
