"""Backups: one voter takes a snapshot, and stores, verifies and prunes it in each target.

An update sends each voter its settings (`render/backup.py`). `backup-config` (`schedule.py`) tries
the targets (`trial.py`) and installs a timer. Each run of it takes these steps, in the order of
`BackupJob` in `run.py`:

1. Decide (`shared/backups/backup.py`): a target is due if its newest backup is too old. Each voter
   waits longer than the one before, and the leader longest, so the next takes over if one fails.
2. Take (`agent/etcd/snapshot_file.py`): the member's snapshot goes into a work directory, where
   etcdutl must be able to read it. With recipients, it is encrypted (`encryption.py`).
3. Store (`shared/backups/storing.py`): it is uploaded to each target (`targets.py`), read back and
   compared. The manifest (`shared/backups/manifest.py`) is written last, and makes it a backup.
4. Verify (`verify.py`): if that is due, a temporary etcd starts from the copy that was read back.
   A node cannot decrypt, so for an encrypted backup it uses the snapshot of step 2.
5. Prune (`shared/backups/storing.py`): what the retention no longer keeps is deleted. A target that
   may be full is also pruned before step 2. A node prunes nothing during its restore.
6. Record (`record.py`): the node keeps the result for the metrics and the status (`report.py`,
   `status/findings/backups/outdated.py`).

These begin at step 2:

- `backup` without `--scheduled`, for `etcd-cluster backup` (`cli/commands/backups/__init__.py`).
- `backup-first`, before a new version or CA (`plan/settings/backup_first.py`). Further voters add
  a backup on their own disks (`local_copy.py`).
- `backup-replaced`, before a restore (`agent/restore/last_backup.py`). It never prunes, because it
  might delete the backup that is restored next.

After a failure:

- In 2: no target has a new backup, so each is still due at the next run.
- In 3: the other targets go on. Files without a manifest do not count, and are pruned later.
- In 4: the backup stays, but not as a verified one, and step 5 is skipped for that target.
- In 5: the new backup counts, and the old ones stay until the next pruning.

The record tells a target's failures from those of the node, such as a full work directory.

`agent/restore/__init__.py` has the way from a backup to a cluster. The snapshots before an upgrade
(`agent/upgrade/snapshot.py`) and in a destroy (`agent/install/final_snapshot.py`) go to no target.
"""
