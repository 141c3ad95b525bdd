"""The names and descriptions of all node metrics. `make docs` copies them into the manual."""

from __future__ import annotations

PREFIX = "etcd_node_"

HELP = {
    "info": "Always 1. The label `version` is the installed release of etcd.",
    "membership": (
        "Always 1. The label `state` is not-joined, joining, joined, lost (the data is gone) or"
        " removed (by the cluster)."
    ),
    "members": "Number of members in this member's list; absent while it is down.",
    "unit_active": "1 if etcd's systemd unit is active.",
    "unit_restarts": "How often systemd has restarted etcd automatically.",
    "restart_pending": "1 if etcd runs with outdated files and needs a restart.",
    "files_changed_by_hand": "1 if installed files were changed by hand, or in a version change.",
    "certificate_not_after_timestamp_seconds": (
        "Expiry of each `certificate`: server, or ca with a `number` for each trusted CA."
    ),
    "data_size_bytes": "Size of the file system with the data.",
    "data_free_bytes": "Free space on the file system with the data.",
    "clock_synchronized": "1 if the node's clock is synchronized.",
    "time_seconds": "The node's clock during the scrape; only on the exporter's port.",
    "written_timestamp_seconds": "When these metrics were collected.",
    "backup_taken_timestamp_seconds": "Time of the newest backup in each `target`; 0 for none.",
    "backup_verified_timestamp_seconds": (
        "Time of the newest backup in each `target` that passed a test restore; 0 for none."
    ),
    "backup_size_bytes": "Size of the newest backup in each `target`.",
    "backup_revision": "Revision of the newest backup in each `target`.",
    "backup_count": "Number of backups in each `target`.",
    "backup_target_up": "1 if the last backup to the `target` succeeded.",
    "backup_interval_seconds": "Configured time between two backups.",
    "backup_verify_interval_seconds": "Configured time between two test restores; 0 for none.",
    "backup_failures": "How many backup runs in a row have failed.",
    "backup_duration_seconds": "How long this member's last backup took.",
    "backup_free_bytes": "Free space on the file system where backups are prepared.",
    "backup_room_bytes": "Space that backups may use on each local `mount`.",
    "backup_planned_bytes": "Space that backups need on each local `mount` at full retention.",
    "defrag_finished_timestamp_seconds": "End of this member's last defragmentation; 0 for none.",
    "defrag_reclaimed_bytes": "Space that the last defragmentation reclaimed.",
    "defrag_duration_seconds": "How long the last defragmentation took.",
    "defrag_checked_timestamp_seconds": "When the timer last checked if a defragmentation is due.",
    "defrag_failures": "How many runs in a row have left a due defragmentation undone.",
}
"""The HELP text of each gauge, by its name without `PREFIX`."""
