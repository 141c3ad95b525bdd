"""The restore of a cluster: one member, the seed, gets the data of a backup, and the others join.

One update runs these steps, in the order of `resources/steps/restore.py`. The Pulumi program has
located the backup before they start (`observe/restore/restore_source.py`).

1. `restore-prepare` (`prepare.py`): the seed restores the backup beside its data. All still serve.
2. `backup-replaced` (`last_backup.py`): with backups on, the present data is backed up.
3. `restore-stop` (`steps.py`): the other members stop, with their data in place.
4. `restore-read`, `restore-receive` (`current.py`): the seed gets their copies of Patroni's keys.
5. `restore-switch` (`steps.py`): the seed stops, writes the current keys into the restored data
   or blocks Patroni's election (`patroni.py`), deletes the users that the stack has removed
   (`removed_access.py`), sets its former data aside, and serves the restored data.
6. `restore-reset` (`steps.py`): the others set their data aside.
7. `join` (`agent/lifecycle/join.py`): they join the seed as new members.
8. `restore-clean` (`steps.py`): only with `rm_former_data`, the former data is deleted.

How to undo a restore:

- Until the seed serves in step 5: delete `etcd_restore` and update. `join` then calls `give_up` in
  `steps.py`, and all members go on with their former data.
- From then until step 7: the restore can only be finished, because two clusters must never serve.
  A second restore, from `member.before-restore-N`, then brings the former data back.
- After step 8: only a backup has the former data, such as the backup of step 2.
"""
