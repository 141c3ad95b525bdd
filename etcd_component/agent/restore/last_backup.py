"""`backup-replaced`: back up the data that a restore is about to replace, in every attempt.

While the cluster serves, the seed (the member that gets the restored data) takes a snapshot from
any member. Without a quorum etcd gives no snapshot, and the members' data may differ, so each
member stores its own `db` file.
"""

from __future__ import annotations

import json
import time
from functools import partial
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text, join
from etcd_component.agent.backup import encryption, plain_shares, verify
from etcd_component.agent.backup import run as backup
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.session import Credentials, Session
from etcd_component.agent.restore import former_cluster, kept
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io import local_faults
from etcd_component.shared.io.output import Refusal, refuse, say, warn
from etcd_component.shared.protocol.backup_settings import BackupSettings
from etcd_component.shared.restore import database_file

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import LastBackupOptions
    from etcd_component.etcd_api.members import Member


def run(run: Run[LastBackupOptions]) -> None:
    """Back up the current data. Raises Refusal if that fails for a cluster that still serves.

    Standard input has root's `logins` and the backup `settings` of this update, so that the same
    update can correct a target, or add the first one.
    """
    instance, options = Instance.load(run.paths), run.options
    name, is_seed = instance.name, instance.name == options.seed
    if _is_past(node_state.read(run.paths), options.number, is_seed=is_seed):
        say(f"{name}: restore {options.number} is past its backup")
        return
    client = EtcdClient(instance.paths.pki)
    serving = [
        member
        for member in former_cluster.find_running_members(instance, client, options.peers)
        if not member.is_learner and client.has_leader(member.client_url)
    ]
    if serving and not is_seed:
        say(f"{name}: {options.seed} takes the backup")
    elif not serving and not kept.database(instance.real / "member").exists():
        say(f"{name}: has no data to back up")
    else:
        _back_up(run, instance, client, serving)


def _is_past(state: NodeState, number: int, *, is_seed: bool) -> bool:
    """Return whether an earlier attempt has got beyond the backup on this node."""
    return (
        state.is_past_restore(number)
        or state.is_switching_to_restore(number)
        or (not is_seed and state.is_stopped_for_restore)
    )


def _back_up(
    run: Run[LastBackupOptions], instance: Instance, client: EtcdClient, serving: Sequence[Member]
) -> None:
    known = json.loads(run.stdin)
    settings = BackupSettings.parse(known["settings"])
    session = Session(client, Credentials(known["logins"]), run.waits)
    # Wait for the next second: backup names have a resolution of one second, and another member may
    # just have stored its file at the same revision.
    time.sleep(1 - time.time() % 1)
    save = partial(_save, instance, session, serving)
    try:
        plain_shares.require_local(instance.paths, settings)
        if settings.recipients:
            encryption.ensure_installed()
        is_stored, errors = backup.BackupJob(run, instance, settings, save).execute()
    except (Refusal, OSError) as failure:
        is_stored, errors = False, [str(failure)]
    if is_stored:
        for error in errors:
            warn(Text("{name}: {error}", name=instance.name, error=error))
        return
    problem = Text(
        "{name}: the current data cannot be backed up ({errors})",
        name=instance.name,
        errors=join("; ", errors),
    )
    if serving:
        refuse(
            Text(
                "{problem}, so it was not replaced. Fix that and run `pulumi up` again, or add"
                " `skip_backup: true` to {etcd_restore}",
                problem=problem,
            )
        )
    # Only warn if no member serves: the data may be damaged, which is a reason for the restore and
    # must not prolong the outage.
    warn(Text("{problem}; it is kept on this node only", problem=problem))


def _save(
    instance: Instance, session: Session, serving: Sequence[Member], snapshot: Path
) -> backup.SnapshotOrigin:
    """Save the snapshot of the first member that gives one, or else this member's `db` file."""
    faults = []
    for member in serving:
        try:
            session.log_in(member.client_url)
            return backup.receive_snapshot(
                session.waits, session.client, member, session.token, snapshot
            )
        except (ApiError, Refusal) as error:  # noqa: PERF203
            faults.append(Text("{name} gives no snapshot: {error}", name=member.name, error=error))
    file = kept.database(instance.real / "member")
    # Do not use this member's file if it is down while others serve: the file lacks their later
    # writes.
    if not serving or any(member.name == instance.name for member in serving):
        try:
            verify.require_space(snapshot.parent, database_file.read(file).size)
            database_file.copy_as_snapshot(file, snapshot)
            return backup.SnapshotOrigin(instance.name)
        except (database_file.Damaged, OSError) as error:
            if local_faults.is_shortage(error):
                raise
            faults.append(Text("{file}: {error}", file=file, error=error))
    raise Refusal(join("; ", faults))
