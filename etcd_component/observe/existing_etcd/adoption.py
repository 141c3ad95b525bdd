"""Inspects the cluster that `etcd_adopt` names, before a preview or an update registers it."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Instance, releases
from etcd_component.model.errors import ConfigurationError, InvalidInventory, InvalidValue
from etcd_component.plan.access.root_password import recorded as recorded_password
from etcd_component.plan.adoption import adopted_cluster, patch_upgrade
from etcd_component.plan.adoption.wanted_member import from_instance, passwords
from etcd_component.plan.settings import etcd_bugs
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.adoption.adoption import NOTHING_RUNS, choose, mismatches, obstacles
from etcd_component.shared.adoption.found import (
    OURS,
    Found,
    InspectionRequest,
    Wanted,
    oldest_version,
)
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.status.discovery import uninstalled
from etcd_component.status.discovery.inspection import Inspection, inspect

_MEMBER_IS_DOWN = MachineFinding(
    NOTHING_RUNS.problem,
    by_hand(
        Action.OTHER,
        Text(
            "start it, or correct the address; if its data is lost, remove its member with `etcdctl"
            " member remove`, and delete its {line}"
        ),
    ),
)
"""The finding for a machine that runs no etcd while other machines do."""


@dataclass(frozen=True, slots=True)
class Inspected:
    """A cluster that can be adopted as its inventory describes it."""

    cluster: Cluster
    """The cluster, with the settings that the inventory omits taken from the running members."""
    waiting: Mapping[str, Found]
    """The running members that this stack has not taken over yet, by instance name."""
    stopped: tuple[str, ...] = ()
    """The instances whose machines answer, and run no etcd."""
    healthy: Mapping[str, Found] = field(default_factory=dict)
    """The healthy members of an interrupted adoption, taken over or not, by instance name."""


def inspect_cluster(plan: ClusterPlan, checksums: releases.Checksums) -> Inspected:
    """Inspect all nodes of a cluster with a pending adoption. Raises InvalidInventory."""
    cluster, settings = plan.cluster, plan.cluster.settings
    has_begun = plan.adoption is not None and plan.adoption.has_begun
    # The update that began the adoption may have read root's password from a node, so use the
    # password in the state if the inventory has none.
    may_know = has_begun and settings.requires_login
    known = recorded_password(plan.previous, cluster) if may_know else ""
    request = InspectionRequest(
        root_password=settings.root_password or known,
        passwords=passwords(cluster),
        cluster_id=int(settings.adopt or "0", 16),
        reveal=not (has_begun or settings.root_password),
    )
    answers = inspect([instance.node for instance in cluster.present], request)
    by_instance = dict(zip(cluster.present, answers, strict=True))
    if has_begun:
        return _inspect_resumed(plan, by_instance)
    return _inspect_new(cluster, by_instance, checksums)


def _inspect_new(
    cluster: Cluster, answers: Mapping[Instance, Inspection], checksums: releases.Checksums
) -> Inspected:
    if not any(answer.running or answer.error for answer in answers.values()):
        fix = Remedy("{fix}; to create a new cluster, delete {etcd_adopt}", fix=NOTHING_RUNS.fix)
        _refuse((each, [MachineFinding(NOTHING_RUNS.problem, fix)]) for each in answers)
    for broken in uninstalled.find([*answers.values()]):
        if broken.cluster == cluster.name:
            _refuse(
                (each, [broken.finding]) for each in answers if answers[each] in broken.machines
            )
    chosen = {each: _choose_member(cluster, each, answer) for each, answer in answers.items()}
    _refuse(
        (each, obstacles(found) if isinstance(found, Found) else [found])
        for each, found in chosen.items()
    )
    members = {each.name: found for each, found in chosen.items() if isinstance(found, Found)}
    cluster = adopted_cluster.from_inspection(cluster, [*members.values()])
    try:
        cluster = patch_upgrade.with_upgrade(cluster, members.values())
        cluster = adopted_cluster.with_version(cluster, oldest_version(members.values()), checksums)
        if is_changing := adopted_cluster.is_changing_version(members.values()):
            cluster = adopted_cluster.with_version_change_finished(cluster, members.values())
        etcd_bugs.check_adoption(cluster.settings)
    except InvalidValue as invalid:
        raise InvalidInventory([invalid.at(f"cluster {cluster.name}")]) from None
    wishes = {each: from_instance(cluster, each) for each in answers}
    if is_changing:
        wishes = {each: replace(wish, version=None) for each, wish in wishes.items()}
    _refuse((each, _problems(cluster, members[each.name], wish)) for each, wish in wishes.items())
    return Inspected(cluster, members)


def _inspect_resumed(plan: ClusterPlan, answers: Mapping[Instance, Inspection]) -> Inspected:
    """Compare the inventory with the members that have not been taken over yet.

    An interrupted update may have left a member down, which only the next update starts. So nothing
    else is refused here: each node checks the cluster's health before it stops its member.
    """
    cluster, to_adopt = plan.cluster, [member.instance for member in plan.joining]
    running = {
        each: found
        for each, answer in answers.items()
        if isinstance(found := _choose_member(cluster, each, answer), Found)
    }
    waiting = {
        each: found
        for each, found in running.items()
        if each in to_adopt and found.origin != OURS and not obstacles(found)
    }
    _refuse(
        (each, _problems(cluster, found, from_instance(cluster, each)))
        for each, found in waiting.items()
    )
    stopped = tuple(each.name for each, seen in answers.items() if not (seen.running or seen.error))
    healthy = {
        each.name: found
        for each, found in running.items()
        if found.cluster_id == from_instance(cluster, each).cluster_id and not found.unhealthy
    }
    return Inspected(
        cluster, {each.name: found for each, found in waiting.items()}, stopped, healthy
    )


def _problems(cluster: Cluster, found: Found, wish: Wanted) -> list[MachineFinding]:
    return [*mismatches(found, wish), *patch_upgrade.problems(cluster.settings, found)]


def _choose_member(
    cluster: Cluster, instance: Instance, answer: Inspection
) -> Found | MachineFinding:
    if answer.error:
        return MachineFinding(
            Text("the machine cannot be inspected: {error}", error=answer.error),
            by_hand(Action.LOOK, "check its address and login; an adoption needs all members"),
        )
    chosen = choose(answer.running, from_instance(cluster, instance))
    return _MEMBER_IS_DOWN if chosen is NOTHING_RUNS else chosen


def _refuse(findings: Iterable[tuple[Instance, Iterable[MachineFinding]]]) -> None:
    """Raise InvalidInventory if there are findings, listing each once with all its machines."""
    addresses: dict[MachineFinding, list[str]] = defaultdict(list)
    for instance, own in findings:
        for finding in own:
            addresses[finding].append(instance.node.address)
    if addresses:
        raise InvalidInventory(
            ConfigurationError(", ".join(where), finding.problem, finding.fix)
            for finding, where in addresses.items()
        )
