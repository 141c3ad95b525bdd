"""What an adoption does: to the members, their settings, the former stack and root's password."""

from collections import defaultdict
from collections.abc import Iterator, Mapping

from etcd_component.advice.text import Text
from etcd_component.model import Cluster
from etcd_component.plan.adoption import setting_changes
from etcd_component.plan.types import AdoptionPlan, ClusterPlan
from etcd_component.preview.changes import access, timers
from etcd_component.preview.changes.phrases import names_with_addresses
from etcd_component.shared.adoption.found import ACCEPTED, OURS, Found
from etcd_component.text.words import join_words, sentence

_FAULT_TOLERANT = 3
"""The fewest voters that keep their quorum while one restarts."""


def changes(plan: ClusterPlan, pending: AdoptionPlan) -> Iterator[str]:
    """Describe an adoption that the update begins or continues."""
    previous, cluster, adoption = plan.previous, plan.cluster, pending.found
    if pending.has_begun:
        yield f"the adoption of {adoption.cluster_id} continues"
    else:
        running = adoption.upgraded_from or adoption.version
        version = f" (etcd {running})" if running else ""
        yield f"the running cluster {adoption.cluster_id}{version} is adopted with its data"
    if waiting := names_with_addresses(each.instance for each in plan.joining):
        first = "" if previous.members else "after a verified snapshot, "
        verb = "<is|are> taken over from the former stack"
        if adoption.origin != OURS:
            verb = "<restarts|restart one after another> under this program's unit"
        yield first + sentence(waiting, verb)
        if adoption.upgraded_from:
            yield f"that restart upgrades etcd from {adoption.upgraded_from} to {adoption.version}"
        keeps = cluster.settings.keeps_certificates
        yield "members keep their certificates" if keeps else "members get new certificates"
    if not adoption.auth:
        yield f"authentication {'is turned on' if pending.enables_auth else 'stays off'}"
    yield from access.changes(plan)
    yield from timers.changes(plan)
    if cluster.settings.safeguard:
        yield Text("{etcd_safeguard} would refuse to give up an adoption that fails")


def describe_settings(cluster: Cluster, waiting: Mapping[str, Found]) -> str:
    """Describe each setting that the adoption changes, one to a line.

    `waiting` has the running members that are not adopted yet, by instance.
    """
    names: dict[tuple[str, str], list[str]] = defaultdict(list)
    for instance in cluster.present:
        if found := waiting.get(instance.name):
            for change in setting_changes.changes(found, cluster, instance).items():
                names[change].append(instance.name)
    if not names:
        return f"Cluster {cluster.name}: the adoption changes no setting of etcd."
    lines = [
        f"  {setting}: {values}" + ("" if len(own) == len(waiting) else f" ({join_words(own)})")
        for (setting, values), own in sorted(names.items(), key=lambda item: item[0][0])
    ]
    return "\n".join([f"Cluster {cluster.name}: the adoption changes these settings:", *lines])


def describe_takeover(cluster: Cluster, waiting: Mapping[str, Found]) -> Iterator[str]:
    """Yield lines on what the adoption means for a cluster that another stack manages.

    `waiting` has the running members that are not adopted yet, by instance.
    """
    name = cluster.voters[0].name
    first = waiting.get(name)
    if first is None or first.installed is None:
        return
    yield (
        f"Cluster {cluster.name}: the stack that manages it now can no longer change or remove it"
        " afterwards."
    )
    version = cluster.settings.version
    if others := [each for each, found in waiting.items() if found.version not in {"", version}]:
        restarts = sentence(others, f"restart<s|> with etcd {version}")
        yield f"Cluster {cluster.name}: {restarts}, which ends a half-done change of the version."
    if first.is_full:
        yield (
            Text(
                "Cluster {name}: the alarm NOSPACE is disarmed once all members run with the"
                " declared quota. Afterwards, {etcd-cluster:defrag} can shrink the database.",
                name=cluster.name,
            )
        )
    if first.access.enabled:
        yield Text(
            "Cluster {name}: root's password {password}.",
            name=cluster.name,
            password=_describe_password(cluster, name, first),
        )


def _describe_password(cluster: Cluster, name: str, first: Found) -> str:
    if first.access.login == ACCEPTED:
        return "stays"
    reset = Text("is replaced by a generated one (set {etcd_root_password} to keep it)")
    if first.access.has_backup_login:
        return Text("{reset}; that needs no restart", reset=reset)
    effect = (
        "the other members keep serving"
        if len(cluster.voters) >= _FAULT_TOLERANT
        else "the cluster pauses meanwhile"
    )
    return Text(
        "{reset}; for that {name} restarts twice and serves no client for some seconds; {effect}",
        reset=reset,
        name=name,
        effect=effect,
    )
