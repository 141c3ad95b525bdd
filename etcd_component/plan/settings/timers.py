"""The changes of the timers for backups and defragmentation."""

from collections.abc import Mapping
from typing import Any

from etcd_component.model import Cluster
from etcd_component.plan.settings import pruning
from etcd_component.plan.settings.types import Switch, TimerChange, TimersPlan
from etcd_component.render import desired_state
from etcd_component.state.records.cluster import ClusterRecord


def build_plan(previous: ClusterRecord, cluster: Cluster) -> TimersPlan:
    """Compare the declared timers with those of the last update."""
    before, after = previous.declared, desired_state.cluster_document(cluster)
    former, backup = before.get("backup") or {}, cluster.settings.backup
    if "targets" in former:
        former = desired_state.without_access_keys(former)  # Earlier releases recorded them.
    had_directory = any(each["kind"] == "directory" for each in former.get("targets", {}).values())
    new_keys = _new_access_keys(previous, cluster)
    return TimersPlan(
        backup=_change(former, after["backup"], new_keys),
        defrag=_change(before.get("defrag") or {}, after.get("defrag") or {}),
        ends_encryption=bool(former.get("recipients") and backup and not backup.encrypted_for),
        pruning=pruning.find(former, after["backup"], has_new_keys=bool(new_keys)),
        unavailable_backups=_departing_voters(previous, cluster) if had_directory else (),
    )


def _new_access_keys(previous: ClusterRecord, cluster: Cluster) -> tuple[str, ...]:
    """Return the setting `targets` if an access key differs from that in the encrypted step."""
    installed, backup = previous.installed_backup.get("targets", {}), cluster.settings.backup
    differs = any(
        installed[each.name].get("access_key") != each.options.get("access_key")
        for each in (backup.targets if backup else ())
        if each.name in installed
    )
    return ("targets",) if differs else ()


def _change(
    before: Mapping[str, Any], after: Mapping[str, Any], unrecorded: tuple[str, ...] = ()
) -> TimerChange:
    changed = tuple(name for name in after if after[name] != before.get(name) or name in unrecorded)
    # An earlier release may have recorded settings that no longer exist. Report no change if only
    # those differ.
    return TimerChange(None if after and not changed else Switch.between(before, after), changed)


def _departing_voters(previous: ClusterRecord, cluster: Cluster) -> tuple[str, ...]:
    gone = map(
        previous.instance, sorted(previous.members - {each.name for each in cluster.present})
    )
    return tuple(each.name for each in gone if not (each.is_learner or each.is_removed_as_lost))
