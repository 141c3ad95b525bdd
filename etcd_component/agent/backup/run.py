"""Command `backup`: take a snapshot of this member, and store it in every target that needs one.

A target is a configured place for backups, such as a directory or an S3 bucket.
"""

from __future__ import annotations

import os
import time
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.backup import encryption, local_copy
from etcd_component.agent.backup.record import BackupRecord
from etcd_component.agent.backup.targets import open_store
from etcd_component.agent.backup.verify import remove_leftovers, require_space, verify
from etcd_component.agent.etcd import election, snapshot_file
from etcd_component.agent.etcd.client import SHORT, EtcdClient
from etcd_component.agent.member.checks import split_brain
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.process.readiness import with_running_client_url
from etcd_component.agent.member.process.scratch_etcd import NotRestorable
from etcd_component.agent.member.turns import defrag_wait
from etcd_component.agent.pki import expired_ca
from etcd_component.agent.runtime import disks, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, mounts, systemd
from etcd_component.etcd_api.errors import AnswerTimeout, ApiError, Passing
from etcd_component.etcd_api.members import Member, parse_status
from etcd_component.shared.backups.backup import is_due, is_first_due, patience
from etcd_component.shared.backups.backup_names import BackupName, StoredBackup
from etcd_component.shared.backups.manifest import Manifest, render_verification
from etcd_component.shared.backups.stores import AlreadyThere, LocalError, StoreError, is_pruned
from etcd_component.shared.backups.storing import Target
from etcd_component.shared.io import files, local_faults
from etcd_component.shared.io.output import (
    AskAnother,
    Refusal,
    complain,
    doing,
    refuse,
    say,
    warn,
)
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.protocol.backup_settings import BackupSettings
from etcd_component.shared.space.disk import advise_on_backup_space, floor_bytes
from etcd_component.shared.values.sizes import format_size

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import BackupFirstOptions, BackupOptions
    from etcd_component.agent.system.waits import Waits

_NICENESS = 10
_PAUSE = 0.3


class NoSnapshot(Refusal):
    """The member has given no snapshot, or only a part of one."""


def run(run: Run[BackupOptions]) -> None:
    """Take a backup now, or with --scheduled where one is due.

    Raises Refusal if a target failed.
    """
    paths, state = run.paths, node_state.read(run.paths)
    instance = with_running_client_url(Instance.load(paths), state, EtcdClient(paths.pki, SHORT))
    options, settings = run.options, BackupSettings.load(paths)
    found = () if options.scheduled or options.local else split_brain.find_sides(instance)
    if reason := split_brain.objection_to_backup(instance.name, found):
        raise AskAnother(f"{instance.name}: " + reason)
    if options.local:
        _, errors = _take_local(run, instance)
    else:
        if not (options.scheduled or options.with_second):
            local_copy.warn_if_single(instance.name, settings)
        _, errors = BackupJob(run, instance, settings).execute(scheduled=options.scheduled)
    for error in errors[1:]:
        complain(f"{instance.name}: " + error)
    if errors:
        refuse(f"{instance.name}: " + errors[0])


def before_change(run: Run[BackupFirstOptions]) -> None:
    """Take a backup before an update that is hard to undo, if the cluster has backups.

    Raises Refusal if no target got the backup, except with --local.
    """
    paths, number = run.paths, run.options.restored
    instance = Instance.find(paths)
    if instance is None or not files.has_content(paths.backup_settings):
        say(f"{run.options.name}: takes no backups yet")
        return
    state = node_state.read(paths)
    if not state.is_past_restore(number):
        say(f"{run.options.name}: no backup now; restore {number} takes its own")
        return
    if state.is_moving:
        say(f"{instance.name}: no backup now; it does not serve at its new address yet")
        return
    if expired_ca.prevents_connections(paths.pki) or expired_ca.is_locked_out(paths, state):
        say(f"{instance.name}: its certificate or CA has expired, so no backup can be taken")
        return
    client = EtcdClient(paths.pki, SHORT)
    instance = with_running_client_url(instance, state, client)
    if reason := split_brain.objection_to_backup(instance.name, split_brain.find_sides(instance)):
        # Only warn: this update may be the one that ends the split brain, by a rejoin.
        warn(f"{instance.name}: takes no backup before this update: " + reason)
        return
    if run.options.local:
        is_stored, errors = _take_local(run, instance, before_edit=True)
        outcome = "" if is_stored else "the update goes on without a backup on this machine: "
        for error in errors:
            warn(f"{instance.name}: {outcome}" + error)
    else:
        _take_required(run, instance, client)


def _take_local(
    run: Run, instance: Instance, *, before_edit: bool = False
) -> tuple[bool, list[str]]:
    """Back up to this machine's own disks. Return whether a backup was stored, and the errors."""
    paths = instance.paths
    try:
        settings = local_copy.restrict_targets(BackupSettings.load(paths))
        mounts.require(paths.backup_work)
    except Refusal as refusal:
        return False, [str(refusal)]
    if not settings.targets:
        say(f"{instance.name}: takes no further backup, because no target is on its own disks")
        return False, []
    if not _serves(instance, EtcdClient(paths.pki)):
        return False, ["its etcd does not serve"]
    local_copy.await_new_name()
    return BackupJob(run, instance, settings, before_edit=before_edit).execute()


def _take_required(run: Run, instance: Instance, client: EtcdClient) -> None:
    """Take the backup without which the update must not go on.

    Raises Refusal if no target got the backup. It is skipped if etcd is stopped or has no leader.
    """
    if not _serves(instance, client):
        if _may_have_leader(instance):
            refuse(
                Text(
                    "{name}: etcd runs but does not answer, so no backup can be taken before this"
                    " edit; no changes were made. Run `pulumi up` again when it answers, or set"
                    " {etcd_backup} to false",
                    name=instance.name,
                )
            )
        say(f"{instance.name}: does not serve, so no backup can be taken")
        return
    settings = BackupSettings.load(instance.paths)
    if settings.voters == 1:
        local_copy.warn_if_single(instance.name, settings)
    is_stored, errors = BackupJob(run, instance, settings, before_edit=True).execute()
    for error in errors:
        warn(f"{instance.name}: " + error)
    if not is_stored:
        refuse(
            Text(
                "{name}: no target got the backup that is taken before this edit; no changes were"
                " made. Fix that and run `pulumi up` again, or set {etcd_backup} to false",
                name=instance.name,
            )
        )


@dataclass(frozen=True)
class SnapshotOrigin:
    """The member and the cluster that a snapshot comes from. The file does not name them."""

    member: str
    cluster_id: int = 0
    members: tuple[str, ...] = ()


def receive_snapshot(
    waits: Waits, client: EtcdClient, member: Instance | Member, token: str, snapshot: Path
) -> SnapshotOrigin:
    """Save a member's snapshot to a file, and return its origin. Raises ApiError, Refusal."""
    members = client.members(member.peer_url)
    defrag_wait.await_defragmentation(client, members, waits.busy)
    connection = client.connection(member.client_url)
    status = parse_status(connection.call("maintenance/status", {}, token))
    names = sorted(each.name for each in members)
    require_space(snapshot.parent, status.size)
    stall = waits.snapshot_stall
    if not snapshot_file.receive(connection, token, snapshot, member.name, status.size, stall):
        raise NoSnapshot("the snapshot is incomplete. The next run takes another one")
    return SnapshotOrigin(member.name, status.cluster_id, tuple(names))


def _serves(instance: Instance, client: EtcdClient) -> bool:
    members = client.members_or_none(instance.peer_url) or ()
    return election.finds_leader(client, [instance.client_url], members)


def _may_have_leader(instance: Instance) -> bool:
    """Return whether etcd runs, and either has a leader or does not answer in time."""
    if not systemd.is_active(instance.paths.unit):
        return False
    answer = EtcdClient(instance.paths.pki).metric(instance.client_url, "etcd_server_has_leader")
    return answer is None or answer == 1


class BackupJob:
    """One run that takes a snapshot, and stores, verifies and prunes backups in the targets.

    `save_replaced` is given before a restore: it writes the snapshot of the data that the restore
    will replace. `before_edit` marks the backup before an update.

    Both kinds of backup may use the disk space that is reserved for etcd's growth. Otherwise a
    tight disk would block every update: the backup comes first, so the update could not lower the
    retention to make room.
    """

    def __init__(
        self,
        run: Run,
        instance: Instance,
        settings: BackupSettings,
        save_replaced: Callable[[Path], SnapshotOrigin] | None = None,
        *,
        before_edit: bool = False,
    ) -> None:
        self._run = run
        self._instance = instance
        self._settings = settings
        self._before_restore = save_replaced is not None
        self._is_routine = not (before_edit or self._before_restore)
        self._save = save_replaced or self._save_own
        self._client = EtcdClient(instance.paths.pki)
        self._work = instance.paths.backup_work
        self._snapshot = self._work / "snapshot.db"
        self._stored = self._work / "snapshot.db.age" if settings.recipients else self._snapshot
        """What the stores get: the snapshot, or its encrypted copy."""
        self._record = BackupRecord.load(instance.paths.backup_record)
        self._errors: list[str] = []
        self._lacks_snapshot = False
        self._name_taken: dict[str, AlreadyThere] = {}
        """The targets that have another snapshot under the name of the last attempt."""

    def execute(self, *, scheduled: bool = False) -> tuple[bool, list[str]]:
        """Take, store, verify and prune backups, and record the outcome.

        With `scheduled`, only targets that are due get a backup. Returns whether any target has a
        new backup, and the errors.
        """
        # Lower the CPU priority, even for a manual backup, so that etcd is not slowed down.
        os.nice(_NICENESS)
        instance, record = self._instance, self._record
        # A killed run leaves unencrypted copies. Delete them even if nothing is due, because other
        # members may take all further backups.
        files.discard(self._work)
        remove_leftovers(instance.paths)
        targets = [
            Target(name, instance.cluster, open_store(arguments), self._settings.stack)
            for name, arguments in self._settings.targets.items()
        ]
        due = [target for target in targets if not scheduled or self._needs_backup(target)]
        is_stored = False
        if due:
            self._prune_first(due)
            may_wait = scheduled and not self._errors
            is_stored = self._back_up(due)
            may_wait &= self._lacks_snapshot and not is_stored
            if may_wait and self._is_paused(node_state.read(instance.paths)):
                say(f"{instance.name}: no backup now; this member waits for an update")
                return False, []
        elif not self._errors:
            say(f"{instance.name}: no backup is due")
        if self._errors:
            record.failures += 1
        # Reset the count of failures, unless nothing was due and a target still has an error. That
        # target was not retried, so it may still be broken.
        elif due or not any(target.error for target in record.targets.values()):
            record.failures = 0
        try:
            # An uninstall does not wait for a manual backup, so the backup service or the whole
            # instance may be gone by now. In that case, do not create the record file again.
            if self._before_restore or instance.paths.backup_settings.exists():
                record.save(instance.paths.backup_record)
        except (Refusal, OSError) as error:
            # Report this error last: on a full disk, the earlier errors explain more.
            self._errors.append(str(error))
        return is_stored, self._errors

    def _is_paused(self, state: NodeState) -> bool:
        """Return whether an update explains that the member gives no snapshot.

        That is so while the member joins, just after an update has changed its files, and while an
        operation such as a restore leaves it without a leader. Nothing is wrong with the backups
        then, so the run does not count as a failure. If the pause lasts, their age is reported.
        """
        is_busy = bool(state.under_way) or not state.has_joined
        return (
            state.is_entering
            or node_state.files_age(self._instance.paths) < self._run.waits.quiet
            or (is_busy and not self._client.has_leader(self._instance.client_url))
        )

    def _prune_first(self, targets: list[Target]) -> None:
        """Prune the targets that may be full, before the backup.

        Pruning normally follows a successful backup, so it would never free a full target.
        """
        for target in targets:
            # Always prune a directory target. That is cheap, and on a full disk the last run may
            # have been unable to record its failure.
            may_be_full = self._record.failures or target.name in self._settings.directories
            if may_be_full and self._may_prune(target):
                target.prune_first(self._settings.keep)

    def _may_prune(self, target: Target) -> bool:
        """Return whether the target may be pruned now.

        Nothing is pruned during a restore. Pruning might delete the backup that is being restored,
        which each attempt fetches again.
        """
        under_way = node_state.read(self._instance.paths).under_way
        is_restoring = self._before_restore or Operation.RESTORE in under_way
        return not is_restoring and is_pruned(self._settings.targets[target.name])

    def _back_up(self, targets: list[Target]) -> bool:
        """Back up to the targets, and return whether any of them has stored the backup."""
        is_stored = self._attempt(targets)
        # Names are precise to the second, and another member may have taken a backup in the same
        # second. Retry once with a new name.
        if again := [each for each in targets if self._name_taken.pop(each.name, None)]:
            local_copy.await_new_name()
            is_stored |= self._attempt(again)
        for name, error in self._name_taken.items():
            self._fail(name, error)
        return is_stored

    def _attempt(self, targets: list[Target]) -> bool:
        """Take one snapshot, and return whether any of the targets has stored it."""
        begun = time.monotonic()
        try:
            with files.scratch_directory(self._work):
                backup, manifest = self._take()
                done = [each for each in targets if self._store(each, backup, manifest)]
        except (Refusal, OSError) as error:
            self._lacks_snapshot = isinstance(error, NoSnapshot)
            self._fail_by_itself([target.name for target in targets], error)
            return False
        self._record.seconds = round(time.monotonic() - begun, 3)
        if done:
            say(f"{self._instance.name}: {backup.name} is stored in {', '.join(map(str, done))}")
        return bool(done)

    # ---- what is due

    def _needs_backup(self, target: Target) -> bool:
        """Return whether the target is due for a backup.

        The target is not listed if the record already shows a backup that is recent enough.
        """
        known = self._record.for_target(target.name)
        if known.newest and not self._is_due(known.newest):
            return False
        try:
            held = target.listing()
        except StoreError as error:
            self._fail(target.name, error)
            return False
        self._record.note_listing(target.name, held)
        if held.newest:
            return self._is_due(held.newest.name.taken)
        since = self._instance.paths.backup_settings.stat().st_mtime
        return is_first_due(since, time.time(), self._rank)

    def _is_due(self, newest: float) -> bool:
        settings = self._settings
        return is_due(newest, time.time(), settings.every, patience(self._rank, settings.tick))

    @property
    def _rank(self) -> int:
        """The member's position in the order in which the voters try a due backup.

        The leader is last, unless it is the only voter.
        """
        settings = self._settings
        if settings.voters > 1 and self._client.is_leader(self._instance.client_url):
            return settings.voters
        return settings.rank

    # ---- the snapshot

    def _save_own(self, snapshot: Path) -> SnapshotOrigin:
        """Save this member's snapshot, and retry during an election.

        This member may be taking over the backup from a leader that has just failed.
        """
        split_brain.check_backup(self._instance)
        url, waits = self._instance.client_url, self._run.waits
        end = time.monotonic() + waits.login
        while True:
            try:
                token = self._client.connection(url).log_in(self._settings.login)
                return receive_snapshot(waits, self._client, self._instance, token, snapshot)
            except ApiError as error:
                if not isinstance(error, (Passing, AnswerTimeout)) or time.monotonic() >= end:
                    raise NoSnapshot(f"{url} gives no snapshot: " + str(error)) from None
            time.sleep(_PAUSE)

    def _take(self) -> tuple[StoredBackup, Manifest]:
        """Take, check and perhaps encrypt the snapshot, and describe it. Raises Refusal."""
        instance, settings = self._instance, self._settings
        snapshot, stored = self._snapshot, self._stored
        doing("taking a snapshot")
        # Backup names are precise to the second. If a scheduled backup was taken in this very
        # second, wait for the next one to get another name.
        if any(known.newest == int(time.time()) for known in self._record.targets.values()):
            local_copy.await_new_name()
        taken = int(time.time())
        origin = self._save(snapshot)
        programs = instance.paths.current / "bin"
        contents = snapshot_file.inspect(programs / "etcdutl", snapshot)
        if isinstance(contents, str):
            refuse(f"etcdutl cannot read the snapshot, so it was not stored: {contents}")
        if settings.recipients:
            encryption.encrypt(snapshot, stored, settings.recipients)
        sha256 = files.sha256_of(snapshot)
        manifest = Manifest(
            cluster=instance.cluster,
            cluster_id=origin.cluster_id,
            member=origin.member,
            taken=taken,
            revision=contents.revision,
            keys=contents.keys,
            size=snapshot.stat().st_size,
            sha256=sha256,
            stored_sha256=files.sha256_of(stored) if settings.recipients else sha256,
            version=software.linked_version(instance.paths),
            root_password_generation=settings.root_password_generation,
            recipients=settings.recipients,
            stored_size=stored.stat().st_size,
            members=origin.members,
            before_restore=self._before_restore,
        )
        name = BackupName(taken, contents.revision, instance.cluster, settings.stack)
        return StoredBackup(name, is_encrypted=bool(settings.recipients)), manifest

    # ---- storing

    def _store(self, target: Target, backup: StoredBackup, manifest: Manifest) -> bool:
        """Store, verify and prune, and return whether the target has the backup.

        A failed verification gives False; a failure to prune does not.
        """
        try:
            self._require_room(target, manifest.stored_size)
        except (Refusal, OSError) as error:
            self._fail(target.name, error)
            return False
        try:
            copy = target.add(backup, self._stored, manifest, self._work)
            held = target.listing()
            self._record.note_listing(target.name, held)
            if self._verification_is_due(held.newest_restorable):
                self._verify(target, backup, copy)
            files.remove(copy)
        except AlreadyThere as error:
            self._name_taken[target.name] = error
            return False
        # After each of these failures, the other targets still get the backup.
        except StoreError as error:
            self._fail(target.name, error)
            return False
        except NotRestorable as error:
            # The target has returned the very bytes that it got, so the snapshot is at fault.
            reason = Text("its snapshot cannot be restored: {error}", error=error)
            self._fail_by_itself([target.name], Refusal(reason))
            return False
        except (Refusal, OSError) as error:
            self._fail_by_itself([target.name], error)
            return False
        if not self._may_prune(target):
            return True
        try:
            target.prune(self._settings.keep)
            self._record.note_listing(target.name, target.listing())
        except StoreError as error:
            self._fail(target.name, error)
        except OSError as error:
            self._fail_by_itself([target.name], error)
        return True

    def _require_room(self, target: Target, size: int) -> None:
        """Raise Refusal if a directory's disk lacks the space for a backup of `size` bytes."""
        directory = Path(self._settings.directories.get(target.name, ""))
        # Skip directories on a file server. A backup there cannot fill a member's disk, and the
        # server may not report its free space.
        if target.name not in self._settings.directories or disks.has_server(directory):
            return
        disk = disks.observe(self._instance, directory, self._settings, temporary=self._work)
        reserve = disk.reserve if self._is_routine else floor_bytes(disk.members)
        if disk.free - size < reserve:
            refuse(
                Text(
                    "a backup of {size} does not fit on the disk {disk}, of which {reserve} stay"
                    " free for etcd and other programs; {fix}",
                    size=format_size(size),
                    disk=disk,
                    reserve=format_size(reserve),
                    fix=advise_on_backup_space(disk, self._instance.name),
                )
            )
        if disk.members:
            # A member has its data on this disk. While the work files still exist, require room for
            # both the stored backup and the copy that is read back.
            disks.require_space("a backup", host.existing_parent(directory), 2 * size)

    def _verification_is_due(self, newest: StoredBackup | None) -> bool:
        every = self._settings.verify_every
        return bool(every) and is_due(newest.name.taken if newest else 0, time.time(), every, 0)

    def _verify(self, target: Target, backup: StoredBackup, copy: Path) -> None:
        """Restore the copy that was read back, and record the verification.

        For an encrypted backup, the snapshot from before the encryption is restored instead. The
        private key is never on a node, so only `etcd-cluster backup-verify` tests the decryption.
        Raises NotRestorable, StoreError, Refusal, OSError.
        """
        is_encrypted = backup.is_encrypted
        keys = verify(self._run, self._snapshot if is_encrypted else copy, backup.name.revision)
        text = render_verification(self._instance.name, keys)
        target.add_verification(backup, text, self._work, is_decrypted=not is_encrypted)

    def _fail(self, name: str, error: Exception) -> None:
        """Record a failure in the use of a target."""
        if isinstance(error, LocalError):
            self._fail_by_itself([name], error)
            return
        self._errors.append(Text("target {name}: {error}", name=name, error=error))
        self._record.note_failure(name, str(error))

    def _fail_by_itself(self, names: list[str], error: Exception) -> None:
        """Record that these targets lack their backup because of this machine or its etcd."""
        reason = (
            local_faults.describe(error, self._work) if isinstance(error, OSError) else str(error)
        )
        self._errors.append(reason)
        for name in names:
            self._record.note_failure(name, reason, self._instance.name)
