"""The plan of an adoption, and the model completed with inspected or recorded values."""

import json
from collections.abc import Collection, Sequence
from dataclasses import replace
from types import MappingProxyType

from etcd_component.advice.text import Text
from etcd_component.etcd_api.versions import minor_of, numbers
from etcd_component.inventory.building import options
from etcd_component.model import Cluster, Settings, releases
from etcd_component.model.adoption import Adoption
from etcd_component.model.errors import InvalidValue
from etcd_component.plan.types import AdoptionPlan, UnfinishedDestroy
from etcd_component.shared.adoption.found import OURS, PIGSTY, Found, oldest_version
from etcd_component.shared.backups.backup_names import stack_of
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, minor_change
from etcd_component.state.records.cluster import ClusterRecord


def build_plan(
    previous: ClusterRecord, cluster: Cluster, destroy: UnfinishedDestroy | None
) -> AdoptionPlan | None:
    """Plan an adoption, pending or finished. Return None if this stack creates the cluster."""
    recorded, settings = previous.adoption, cluster.settings
    found = settings.adoption or recorded.found
    if found is None and settings.adopt:  # The members are not inspected yet.
        found = Adoption(settings.adopt, members=tuple(each.name for each in cluster.present))
    if found is None:
        return None
    lifts_safeguard = previous.protected and not settings.safeguard
    notified = (name for name, each in previous.instances.items() if each.knows_adoption_finished)
    return AdoptionPlan(
        found=found,
        is_pending=not recorded.is_finished,
        has_begun=recorded.has_begun,
        is_corrected=recorded.found is not None and not recorded.has_begun,
        enables_auth=settings.requires_login and not found.auth,
        # Deleting an instance's step `guard` during an adoption restarts its member, so these steps
        # are chained. Do not chain them if the update lifts the safeguard or follows an unfinished
        # destroy. One dead machine would otherwise keep the other nodes protected, or keep them
        # from getting the guard steps that the next destroy has to delete.
        orders_guards=not (lifts_safeguard or destroy),
        notified=frozenset(notified),
    )


def is_undecided(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Return whether the cluster is to be adopted, and the adoption has changed no node yet."""
    return bool(cluster.settings.adopt) and not previous.adoption.has_begun


def from_record(previous: ClusterRecord, cluster: Cluster) -> Cluster:
    """Complete the cluster with the values that a begun adoption has recorded."""
    adoption = previous.adoption.found
    if adoption is None or not previous.adoption.has_begun:
        return cluster
    return _with_adoption(cluster, adoption, has_auth=not previous.adoption.is_auth_off)


def from_inspection(cluster: Cluster, members: Sequence[Found]) -> Cluster:
    """Complete the cluster with the values of its running members, one for each instance."""
    settings = cluster.settings
    first = next((found for found in members if found.origin != OURS), members[0])
    adoption = Adoption(
        settings.adopt or "",
        first.origin,
        tuple(instance.name for instance in cluster.present),
        first.version,
        # A learner does not report whether authentication is enabled, so count it as enabled unless
        # a member reports that it is off.
        auth=all(found.access.enabled is not False for found in members),
        named_peers=all(
            cluster.name in port.names for found in members for port in (found.client, found.peer)
        ),
        backup_stack=_backup_stack(members),
    )
    # If root's password is not configured, use one that was found in a file on a node.
    revealed = (found.access.root_password for found in members)
    password = settings.root_password or next(filter(None, revealed), None)
    cluster = replace(cluster, settings=replace(settings, root_password=password))
    return _with_adoption(cluster, adoption, has_auth=adoption.auth)


def _with_adoption(cluster: Cluster, adoption: Adoption, *, has_auth: bool) -> Cluster:
    settings = cluster.settings
    is_pigsty = adoption.origin == PIGSTY
    settings = replace(
        settings,
        adoption=adoption,
        auth=has_auth if settings.auth is None else settings.auth,
        pigsty_paths=is_pigsty if settings.pigsty_paths is None else settings.pigsty_paths,
        named_peers=adoption.named_peers or not settings.keeps_certificates,
        backup_stack=adoption.backup_stack,
    )
    return replace(cluster, settings=settings)


def _backup_stack(members: Sequence[Found]) -> str:
    """Return the suffix of the backup names of the members' former stack; empty without one."""
    installed = [found.installed for found in members if found.installed]
    # If the former stack had itself adopted the cluster, the backups are named after an even
    # earlier stack. So prefer the ID in the members' backup settings.
    named = (json.loads(each.backup).get("stack") for each in installed if each.backup)
    return str(next(filter(None, named), stack_of(installed[0].owner) if installed else ""))


def with_version(cluster: Cluster, running: str, checksums: releases.Checksums) -> Cluster:
    """Return the cluster with the running version, unless its inventory names one.

    Raises InvalidValue if the uploaded archive or `etcd_options`, which were validated for the
    default version, may not suit the running one.
    """
    settings = cluster.settings
    if not settings.version_is_default or running == settings.version:
        return cluster
    if settings.install == "upload" or not keeps_options(settings, minor_of(running)):
        raise InvalidValue(
            f"it runs etcd {running}, but its options and archive were checked for the default,"
            f" {settings.version}",
            Text('set {etcd_version:"{running}"}', running=running),
        )
    sha256 = settings.archive_sha256
    if sha256 == checksums.get(settings.version):  # Else etcd_archive_sha256 is set.
        sha256 = MappingProxyType(dict(checksums.get(running, {})))
    return replace(cluster, settings=replace(settings, version=running, archive_sha256=sha256))


def is_changing_version(members: Collection[Found]) -> bool:
    """Return whether another stack of this program has left a version change half done."""
    minors = {
        minor_of(each) for found in members for each in (found.version, found.cluster_version)
    }
    differs = len({found.version for found in members}) > 1 or len(minors - {""}) > 1
    return differs and all(found.installed for found in members)


def with_version_change_finished(cluster: Cluster, members: Collection[Found]) -> Cluster:
    """Return the cluster for an adoption that brings all members to the declared version.

    Raises InvalidValue unless etcd's cluster version is the declared minor version. A change to
    another minor version needs root's login, and the adoption has not reset root's password yet.
    """
    settings, oldest = cluster.settings, oldest_version(members)
    known = [*filter(None, (found.cluster_version for found in members)), oldest]
    minor = minor_of(min(known, key=numbers))
    decision = table.decide_during(Operation.ADOPTION, minor_change(minor, settings.minor))
    if settings.minor != minor and decision.is_refused:
        raise InvalidValue(
            f"a change of its version is half done, and the cluster is at etcd {minor}",
            decision.append_rule(
                Text(
                    "set {etcd_version} to {release}, and change it after the adoption",
                    release=oldest if minor_of(oldest) == minor else f"a release of {minor}",
                )
            ),
        )
    assert settings.adoption is not None
    adoption = replace(settings.adoption, version=settings.version)
    return replace(cluster, settings=replace(settings, adoption=adoption))


def keeps_options(settings: Settings, minor: str) -> bool:
    """Return whether `etcd_options` means the same in another minor version."""
    if minor == settings.minor:
        return True
    try:
        for key in settings.options:
            options.kind_of(minor, key)
    except InvalidValue:
        return False
    return options.GATES not in settings.options
