"""Decode the record of a cluster from its instances, its other resources and its Stashes."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.model import Delivery, resource_names, resource_types, stored_servers
from etcd_component.model.adoption import Adoption
from etcd_component.model.decoding import from_json
from etcd_component.shared.access.removed import RemovedAccess
from etcd_component.shared.io.proxy import LOGIN_NAME
from etcd_component.shared.machine.node_services import BACKUP
from etcd_component.state import release_0_1
from etcd_component.state.decoding import access, destroy, machines, pki, under_way
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.adoption import AdoptionRecord
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.left_behind import STASH_SUFFIX, LeftBehind
from etcd_component.state.values import json_object

_Instances = Mapping[str, InstanceRecord]


def cluster_record(state: LastUpdate, cluster: str, names: Sequence[str]) -> ClusterRecord:
    """Return the record of a cluster that has the instances `names`."""

    def stash(kind: resource_names.Record) -> str:
        return resource_names.record(cluster, kind)

    is_destroying = destroy.has_begun(state, cluster, names)
    found = (
        machines.instance_record(state, cluster, name, is_destroying=is_destroying)
        for name in names
    )
    instances = {each.name: each for each in sorted(found, key=lambda each: each.seq)}
    present = [name for name, each in instances.items() if each.is_present]
    outputs = state.outputs.get((resource_types.CLUSTER, cluster), {})
    restored, source = state.stash_value(stash("restored")) or (0, "")
    begun, backup = _last_begun_restore(instances), _backup(state, instances)
    bootstrap = state.stash_value(stash("bootstrap")) or []
    backup_key = state.output(resource_types.CLUSTER, cluster, "backup_key")
    record = ClusterRecord(
        cluster,
        instances=instances,
        pki=pki.read(state, cluster, instances),
        access=access.read(state, cluster, present),
        adoption=_adoption(state, cluster),
        owner=state.secret_text(resource_types.STASH, stash("owner"), "output"),
        founders=bootstrap[1:] if state.is_stashed(stash("bootstrap")) else None,
        protected=state.has_safeguard(cluster, present),
        blocks_destroy=state.blocks_destroy(cluster),
        has_protect_option=state.is_protected(resource_types.CLUSTER, cluster),
        has_lost_credentials=destroy.has_deleted_credentials(state, cluster, names),
        restored=int(restored),
        restored_from=source,
        restoring=begun if begun > int(restored) else 0,
        left_behind=_left_behind(state, cluster),
        tracks_left_behind=state.is_stashed(stash("left-behind")),
        declared=outputs.get("desired") or {},
        deliveries=_deliveries(state, cluster),
        removed_access=_removed_access(state, cluster),
        endpoints=tuple(outputs.get("endpoints") or ()),
        installed_backup=backup,
        declines_backups=bool(outputs.get("declines_backups")),
        backup_key=backup_key if isinstance(backup_key, list) else (),
        proxy_login=_proxy_login(state, backup, present),
        terms=Terms.ARGUMENTS if outputs.get("terms") == Terms.ARGUMENTS.value else Terms.INVENTORY,
        is_migrating=release_0_1.is_pending(state, cluster),
    )
    operations = under_way.operations(state, record, is_destroying=is_destroying)
    return replace(record, under_way=operations)


def _adoption(state: LastUpdate, cluster: str) -> AdoptionRecord:
    value = state.stash_value(resource_names.record(cluster, "adopted"))
    if not isinstance(value, Mapping):
        return AdoptionRecord()
    found = from_json(Adoption, value)
    is_finished = state.is_stashed(resource_names.record(cluster, "adoption-finished"))
    is_turned_on = state.is_stashed(resource_names.record(cluster, "authenticated"))
    return AdoptionRecord(
        found,
        has_begun=is_finished or any(state.step(name, "node") for name in found.members),
        is_finished=is_finished,
        is_auth_off=not (found.auth or is_turned_on),
    )


def _last_begun_restore(instances: _Instances) -> int:
    """Return the number of the last restore that has begun, or 0.

    Until a restore ends, only the instances' Commands have its number.
    """
    claimed = (each.claim.counters.restored for each in instances.values() if each.claim)
    return max((*claimed, *(each.restore.begun for each in instances.values())), default=0)


def _deliveries(state: LastUpdate, cluster: str) -> dict[str, Delivery]:
    name = resource_names.servers(cluster)
    stored = state.secret_text(resource_types.SERVERS, name, stored_servers.OUTPUT)
    return stored_servers.decode(stored)


def _left_behind(state: LastUpdate, cluster: str) -> tuple[LeftBehind, ...]:
    values = (
        state.output(resource_types.STASH, name, "output")
        for name in state.names(resource_types.STASH, f"{cluster}: ")
        if name.endswith(STASH_SUFFIX)
    )
    return tuple(sorted(LeftBehind(*value) for value in values if isinstance(value, list)))


def _removed_access(state: LastUpdate, cluster: str) -> RemovedAccess:
    """Return the recorded removals, with the unmanaged names that the last `declare` has pruned."""
    recorded = state.output(resource_types.CLUSTER, cluster, "removed_access") or {}
    step = state.commands.get(resource_names.declared_access(cluster))
    return RemovedAccess.from_json(recorded) | RemovedAccess.from_events(
        step.stdout if step else ""
    )


def _backup(state: LastUpdate, instances: _Instances) -> Mapping[str, Any]:
    names = (name for name, each in instances.items() if not each.lost)
    texts = (state.stdin(resource_names.of_step(name, BACKUP)) for name in names)
    return json_object(next(filter(None, texts), ""))


def _proxy_login(
    state: LastUpdate, backup: Mapping[str, Any], present: Sequence[str]
) -> str | None:
    for target in backup.get("targets", {}).values():
        if "proxy_login" in target:
            return str(target["proxy_login"])
    for name in present:
        command = state.step(name, "binary")
        if command and command.stdin and command.result.method == "archive":
            return dict(state.credentials(command.name)).get(LOGIN_NAME, "")
    return None
