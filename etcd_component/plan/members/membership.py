"""The plan of which members join, restart, rejoin, move and leave."""

from collections.abc import Collection, Iterable, Mapping
from types import MappingProxyType

from etcd_component import render
from etcd_component.etcd_api.hidden_urls import UrlForm
from etcd_component.model import Cluster, Instance, Node
from etcd_component.plan.machines import nodes
from etcd_component.plan.members import moves
from etcd_component.plan.pki.types import PkiPlan
from etcd_component.plan.types import (
    MemberAction,
    MemberFiles,
    MemberPlan,
    Mode,
    Removal,
    RestorePlan,
    UndeclaredMember,
    UnfinishedDestroy,
)
from etcd_component.shared.members.configuration import hides_client_url, quota_in, with_url_form
from etcd_component.shared.values.parsing import without_port
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord, RolloutRecord


def build_plan(
    previous: ClusterRecord,
    cluster: Cluster,
    mode: Mode,
    pki: PkiPlan,
    restore: RestorePlan | None,
    restore_number: int,
    destroy: UnfinishedDestroy | None,
    postponed: Collection[str],
) -> Mapping[str, MemberPlan]:
    """Plan each declared instance. The `postponed` learners keep the form of their client URL."""
    version, arrival = cluster.settings.version, _arrival_action(previous, cluster, mode)
    trusted = pki.trust.bundle, pki.token_key.public_key
    declared = {instance.name for instance in cluster.instances}
    # Count the leaving members as peers too. They leave only after all joins, and may be the only
    # running members if one edit replaces the whole cluster.
    leaving = {name: url for name, url in previous.peer_urls.items() if name not in declared}
    urls = {each.name: each.peer_url for each in cluster.present} | leaving
    # Joins come before the rolling restart, so the members may still listen at former ports.
    ports = {
        name: moves.former_peer_ports(previous.instance(name), url) for name, url in urls.items()
    }

    def at_former_ports(names: Iterable[str]) -> list[str]:
        hosts = {name: without_port(urls[name]) for name in names}
        return [f"{name}={host}:{port}" for name, host in hosts.items() for port in ports[name]]

    former = [f"{name}={url}" for name, url in leaving.items()] + at_former_ports(urls)

    def member(instance: Instance) -> MemberPlan:
        applied = previous.instance(instance.name)
        files = MemberFiles(render.etcd_config(cluster, instance), render.unit(cluster, instance))
        rolled_out = _find_rolled_out(applied, version, files, *trusted)
        if rolled_out and instance.name in postponed:
            files = rolled_out
        is_promoted = applied.is_learner and not instance.learner
        is_outdated = _is_outdated(applied.rollout, version, files, *trusted)
        changes_only_url_form = is_outdated and rolled_out is not None
        repairs = nodes.begins_repair(applied, instance)
        is_reached = not (instance.lost or instance.is_absent)
        rejoins, peers = instance.rejoin > applied.reports.join.rejoin, cluster.peers_of(instance)
        others = [each.name for each in cluster.present if each.name != instance.name]
        return MemberPlan(
            instance=instance,
            action=_action(applied, instance, arrival),
            node=nodes.build_plan(previous, cluster, instance, restore, destroy),
            files=files,
            peers=",".join(filter(None, [peers, *former])),
            rejoin_peers=",".join([peers, *at_former_ports(others)]) if rejoins else peers,
            former_peer_ports=ports.get(instance.name, ()),
            resumes_bootstrap=applied.bootstrapping and nodes.is_correctable(previous, instance),
            is_promoted=is_promoted,
            changes_only_url_form=changes_only_url_form,
            was_hidden=hides_client_url(applied.etcd_config)
            or (is_promoted and changes_only_url_form),
            starts_early=repairs or _gets_new_files(applied, cluster, files),
            # A learner that is hidden from Patroni restarts with its real client URL when it is
            # promoted. If nothing else changes, do not count a restart in the rolling restart too.
            restarts=is_reached and is_outdated and not (is_promoted and changes_only_url_form),
            raises_quota=0 < quota_in(applied.etcd_config) < cluster.settings.quota_bytes,
            repeats_rollout=applied.has_other_files,
            rejoins=rejoins,
            repairs=repairs,
            is_rejoin_raised=instance.rejoin > applied.joined_with.rejoin,
            is_repair_raised=instance.repair > applied.joined_with.repair,
            move=moves.build_plan(previous, instance, restore_number),
            move_number=moves.count_moves(previous, instance),
        )

    return MappingProxyType({instance.name: member(instance) for instance in cluster.instances})


def find_undeclared(previous: ClusterRecord, cluster: Cluster) -> tuple[UndeclaredMember, ...]:
    """Return the members that are no longer declared, except those that were marked lost."""
    declared = {instance.name for instance in cluster.instances}
    return tuple(
        UndeclaredMember(
            each.name,
            Node(each.address, each.claimed_with) if each.claimed_with else None,
            is_retained=each.stays_member,
        )
        for each in previous.instances.values()
        if each.is_present and each.name not in declared
    )


def find_lost_removals(
    previous: ClusterRecord, cluster: Cluster, restore: RestorePlan | None
) -> tuple[Removal, ...]:
    """Plan the removal of the members that are marked as lost.

    There is none to remove before the cluster is formed, because no member list exists yet.
    """
    if not (previous.is_formed and cluster.voters):
        return ()
    through = restore.seed if restore else cluster.voters[0].name
    return tuple(
        Removal(
            each.name, each.peer_url, through, previous.instance(each.name).has_proof_of_removal
        )
        for each in cluster.instances
        if each.lost
    )


def _arrival_action(previous: ClusterRecord, cluster: Cluster, mode: Mode) -> MemberAction:
    """Decide how new instances become members: by adoption, by a join or by the bootstrap.

    If the cluster has members, new instances join, even if all those members are going to leave.
    """
    if mode is Mode.ADOPT:
        return MemberAction.ADOPT
    has_member = any(previous.instance(each.name).is_member for each in cluster.present)
    return (
        MemberAction.JOIN
        if has_member or find_undeclared(previous, cluster)
        else MemberAction.FOUND
    )


def _action(applied: InstanceRecord, instance: Instance, arrival: MemberAction) -> MemberAction:
    if instance.lost:
        return MemberAction.IGNORE_LOST if applied.is_removed_as_lost else MemberAction.REMOVE_LOST
    if not applied.is_member:
        return arrival
    return MemberAction.SKIP if instance.is_absent else MemberAction.KEEP


def _find_rolled_out(
    applied: InstanceRecord, version: str, files: MemberFiles, bundle: str | None, key: str | None
) -> MemberFiles | None:
    """Return a learner's `files` with the form of the client URL that its last rollout had.

    Return None for a voter, and if that rollout differs in anything but the form.
    """
    if not (applied.is_learner and applied.rollout):
        return None
    for form in UrlForm:
        candidate = files._replace(config=with_url_form(files.config, form))
        if not _is_outdated(applied.rollout, version, candidate, bundle, key):
            return candidate
    return None


def _gets_new_files(applied: InstanceRecord, cluster: Cluster, files: MemberFiles) -> bool:
    """Return whether the update installs another version, configuration or unit."""
    if applied.binary and applied.binary.version != cluster.settings.version:
        return True
    return (applied.etcd_config, (applied.config or {}).get(cluster.unit)) != files


def _is_outdated(
    last: RolloutRecord | None,
    version: str,
    files: MemberFiles,
    bundle: str | None,
    key: str | None,
) -> bool:
    """Return whether a member's last rollout differs from what this update installs.

    The CA bundle and the token key are None if the update generates new ones.
    """
    if last is None:
        return False
    if bundle is None or key is None or last.version != version:
        return True
    return last.fingerprint != render.fingerprint(*files, bundle, key)
