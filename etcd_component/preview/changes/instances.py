"""The changes to the instances of a cluster."""

from collections.abc import Iterable, Iterator, Sequence

from etcd_component import render
from etcd_component.agent.runtime.result import digest
from etcd_component.etcd_api.versions import minor_of
from etcd_component.model import Cluster, Instance
from etcd_component.model.releases import number
from etcd_component.model.words import join_words
from etcd_component.plan import ca_renewal
from etcd_component.plan.changes import restarts
from etcd_component.preview.changes import settings as of_settings
from etcd_component.preview.changes.phrases import Phrase, phrase, sentence
from etcd_component.remote_agent import agent_file
from etcd_component.render import exporter
from etcd_component.state.last_update import LastUpdate

_RESTART = Phrase("restarts", "restart one after another")
_RESTART_ALL = Phrase("restarts", "restart at the same time")


def joining(previous: LastUpdate, cluster: Cluster) -> Iterator[str]:
    """The instances that join, or that form a new cluster."""
    new = previous.joining(cluster)
    if not new:
        return
    if previous.is_partly_destroyed(cluster.name):
        yield f"an unfinished destroy is taken back for {_located(new)}; deleted data stays deleted"
        return
    if len(new) == len(cluster.present):
        version = cluster.settings.version
        yield f"a new cluster of {_located(new)} with etcd {version}, TLS and authentication"
        return
    for learner in (False, True):
        group = [instance for instance in new if instance.learner is learner]
        if group:
            verb = "join" if group[1:] else "joins"
            role = (" as learners" if group[1:] else " as a learner") if learner else ""
            yield f"{_located(group)} {verb}{role}"


def lost(previous: LastUpdate, cluster: Cluster) -> Iterator[str]:
    """The instances that another member removes, because their nodes are lost."""
    gone = [
        instance
        for instance in cluster.instances
        if instance.lost and not previous.step(instance.name, "lost")
    ]
    if gone:
        verb, nodes = ("are", "their nodes") if gone[1:] else ("is", "its node")
        yield (
            f"{_located(gone)} {verb} removed from the cluster by another member; nothing changes"
            f" on {nodes} (etcd_lost)"
        )


def changed(previous: LastUpdate, cluster: Cluster, trust: Sequence[str]) -> Iterator[str]:
    """The changes to existing members, a sentence for all with the same changes."""
    names_by_change: dict[tuple[Phrase, ...], list[str]] = {}
    for instance in cluster.instances:
        if instance.lost or instance.name not in previous.members(cluster.name):
            continue
        phrases = tuple(_changes(previous, cluster, instance, trust))
        if phrases:
            names_by_change.setdefault(phrases, []).append(instance.name)
    for phrases, names in names_by_change.items():
        yield sentence(names, phrases)


def outdated_agents(previous: LastUpdate, clusters: Iterable[Cluster]) -> list[str]:
    """The members on whose nodes the agent is updated to this checkout's."""
    program = agent_file.sha256()
    return [
        instance.name
        for cluster in clusters
        for instance in cluster.present
        if instance.name in previous.members(cluster.name)
        and (node := previous.step(instance.name, "node"))
        and node.result.agent != program
    ]


def _located(instances: Sequence[Instance]) -> str:
    return join_words([f"{instance.name} ({instance.node.address})" for instance in instances])


def _changes(
    previous: LastUpdate, cluster: Cluster, instance: Instance, trust: Sequence[str]
) -> Iterator[Phrase]:
    name = instance.name
    member = previous.result(name, "member")
    if member.learner and not instance.learner:
        yield phrase("<is> promoted from learner to voter")
    if instance.rejoin > member.rejoin:
        yield phrase(
            "rejoin<s> with the data of the other members if <its> own is lost or corrupt",
            f" (etcd_rejoin {instance.rejoin})",
        )
    if instance.repair > member.repair:
        yield phrase(
            "get<s> all files, units and programs reinstalled",
            f" (etcd_repair {instance.repair})",
        )
    yield from _exporter(previous, cluster, instance)
    yield from _source(previous, cluster, instance)
    yield from _restart(previous, cluster, instance, trust)


def _restart(
    previous: LastUpdate, cluster: Cluster, instance: Instance, trust: Sequence[str]
) -> Iterator[Phrase]:
    """The reasons for a restart; none if the fingerprint of the rollout stays the same."""
    name, desired_version = instance.name, cluster.settings.version
    rollout = previous.step(name, "rollout")
    if rollout is None:
        yield phrase("continue<s> the interrupted update")
        return
    if not restarts(previous, cluster, instance):
        return
    config, unit = render.etcd_config(cluster, instance), render.unit(cluster, instance)
    version = rollout.result.version
    reasons = [] if version == desired_version else [_version(version, desired_version)]
    recorded = previous.files(name, "config")
    before = recorded.get("etcd.yaml", "")
    differing = (
        *of_settings.ports(before, instance),
        *of_settings.differences(
            before, config, same_minor=minor_of(version) == minor_of(desired_version)
        ),
    )
    if differing:
        reasons.append(phrase("get<s> a new configuration", f" ({join_words(differing)})"))
    if recorded.get(cluster.unit) != unit:
        reasons.append(phrase("get<s> a new systemd unit"))
    if trust:
        reasons.append(phrase("get<s> the new ", join_words(trust)))
    yield from reasons or [phrase("load<s> the files of the last update")]
    at_once = "CA bundle" in trust and ca_renewal.replaces_expired(previous, cluster)
    yield _RESTART_ALL if at_once else _RESTART


def _version(before: str, after: str) -> Phrase:
    try:
        up = number(after) > number(before)
    except ValueError:
        return phrase("change<s>", f" to etcd {after}")
    verb = "upgraded" if up else "downgraded"
    snapshot = up and minor_of(before) != minor_of(after)
    note = " (after a snapshot)" if snapshot else ""
    return phrase(f"<is> {verb}", f" from etcd {before} to {after}{note}")


def _source(previous: LastUpdate, cluster: Cluster, instance: Instance) -> Iterator[Phrase]:
    """Another source of etcd's binary for the same version."""
    binary = previous.result(instance.name, "binary")
    settings = cluster.settings
    if binary.version != settings.version:
        return
    url = digest(settings.archive_url) if settings.install == "archive" else ""
    if (binary.method, binary.url) != (settings.install, url):
        yield phrase("check<s> <its> binary against another source", f" ({settings.install})")


def _exporter(previous: LastUpdate, cluster: Cluster, instance: Instance) -> Iterator[Phrase]:
    before = previous.step(instance.name, "exporter")
    units = exporter.units(cluster, instance)
    if units and before is None:
        yield phrase("start<s> to export node metrics")
    elif before is not None and not units:
        yield phrase("stop<s> exporting node metrics")
    elif before is not None and previous.files(instance.name, "exporter") != {
        name: f"{text.rstrip(chr(10))}\n" for name, text in units.items()
    }:
        yield phrase("export<s> node metrics with new settings")
