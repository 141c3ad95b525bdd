"""The directory targets that must be on a local disk, because their backups are not encrypted."""

from dataclasses import replace

from etcd_component.model import Settings
from etcd_component.model.backup import DIRECTORY
from etcd_component.state.records.cluster import ClusterRecord


def mark(settings: Settings, previous: ClusterRecord) -> Settings:
    """Return the settings with `Backup.local_only` filled in.

    It has each directory that is declared without encryption or `passphrase: false`. A directory
    that an earlier update has admitted stays out, so that a new member can always use it too.
    """
    backup, restore = settings.backup, settings.restore
    if backup is None or backup.is_encrypted or backup.allows_plain:
        return settings
    if restore and restore.backup and previous.restoring == restore.number:
        return settings  # Only a restore's first attempt finds out which directory has its backup.
    declared = {each.options["directory"] for each in backup.targets if each.kind == "directory"}
    local_only = tuple(sorted(declared - {DIRECTORY} - _admitted_directories(previous)))
    return replace(settings, backup=replace(backup, local_only=local_only))


def _admitted_directories(previous: ClusterRecord) -> set[str]:
    installed = previous.installed_backup
    if installed.get("recipients"):
        return set()
    targets = installed.get("targets", {}).values()
    plain = {each["directory"] for each in targets if each["kind"] == "directory"}
    return plain.difference(installed.get("local_only", ()))
