"""`restore-prepare`: restore a backup beside the data, while the cluster still serves.

A later step, the switch (`steps.switch`), replaces the member's data with the result.
"""

from __future__ import annotations

import contextlib
import json
import secrets
import time
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from etcd_component.advice.text import Text
from etcd_component.agent.backup.verify import verify
from etcd_component.agent.decide.lineage import VARIANTS
from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.etcd import snapshot_file
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.session import Credentials
from etcd_component.agent.fence.check import lineage_of
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.process import readiness
from etcd_component.agent.member.process.scratch_etcd import NotRestorable, chown_to_etcd
from etcd_component.agent.restore import (
    former_cluster,
    kept,
    logins,
    patroni,
    raft_index,
    removed_access,
    root,
    source,
    survivor,
)
from etcd_component.agent.runtime import hold_file, markers, node_state, restore_progress
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system.process import run as run_program
from etcd_component.etcd_api.errors import NotFound
from etcd_component.etcd_api.versions import minor_of
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, doing, refuse, refusing, say, warn
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.members.version import restore_objection
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.access_rules import AccessRules
from etcd_component.shared.restore.kept_data import is_kept_name
from etcd_component.shared.restore.login import EtcdLogin
from etcd_component.shared.restore.restoring import find_quota_problem, first_revision
from etcd_component.shared.restore.sources import OWN, explain_unreadable
from etcd_component.shared.values.times import how_old

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.access import AccessStep
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import PrepareOptions

_DATABASES = 2
"""The copies of the database that need space: one to verify the backup, and the restored one."""


def run(run: Run[PrepareOptions]) -> None:
    """Restore the backup into a scratch directory. After a failure, the members run as before."""
    options, paths = run.options, run.paths
    instance = Instance.load(paths)
    number, state = options.number, node_state.read(paths)
    if state.is_past_restore(number):
        _require_same_request(run, instance, state)
        say(f"{instance.name}: restore {number} was done before")
        return
    prepared = state.prepared_restore
    if prepared and state.is_switching_to_restore(number):
        _require_same_request(run, instance, state)
        scratch = restore_progress.scratch(instance, number)
        if (scratch / "member").exists():
            # Replace the temporary certificate, because that of the former attempt may have
            # expired.
            root.save_certificate(scratch, _parse_stdin(run)["root"])
        say(f"{instance.name}: was switching to {prepared.source}")
        return
    # Prepare again from the start: what an earlier run prepared may be out of date, or from another
    # source.
    markers.forget_prepared_restore(paths)
    software.link_version(paths, options.version if not software.has_program(paths) else "")
    objection = restore_objection(instance.name, software.linked_version(paths), options.version)
    if objection and options.version and len(parse_peers(options.peers)) > 1:
        refuse(objection + ". No changes were made")
    try:
        with files.scratch_directory(paths.backup_work) as work:
            _prepare(run, instance, state, work)
    except (Refusal, OSError):
        # Ignore a failed cleanup, as on a full disk. It must neither hide the original error nor
        # keep the member stopped.
        with contextlib.suppress(OSError, Refusal):
            # Delete the marker first. Without the data, it would look like a finished switch.
            markers.forget_prepared_restore(paths)
            restore_progress.discard_scratch(instance)
        if options.source == OWN:
            readiness.start(instance)
        raise


def _require_same_request(run: Run[PrepareOptions], instance: Instance, state: NodeState) -> None:
    """Raise Refusal if `from` in `etcd_restore` was changed after the switch.

    The data has been replaced already, so the change would be ignored.
    """
    options, request = run.options, state.restore_request
    if request and request.number == options.number and request.digest != options.request:
        refuse(
            Text(
                "{name} has switched to the data of restore {number} already, so its `from` cannot"
                " change. In {etcd_restore}, set number: {following}",
                name=instance.name,
                number=request.number,
                following=options.number + 1,
            )
        )


def _parse_stdin(run: Run[PrepareOptions]) -> dict[str, Any]:
    try:
        return dict(json.loads(run.stdin))
    except ValueError:
        refuse("standard input is not the JSON that is expected")


def _prepare(run: Run[PrepareOptions], instance: Instance, state: NodeState, work: Path) -> None:
    options, paths, known = run.options, instance.paths, _parse_stdin(run)
    snapshot = _checked(_obtain_snapshot(run, instance, known, work), options.quota)
    programs = paths.current / "bin"
    contents = snapshot_file.inspect(programs / "etcdutl", snapshot.file)
    if isinstance(contents, str):
        raise _unusable_error(snapshot, contents)
    if reason := explain_unreadable(
        snapshot.name, contents.version, software.linked_version(paths)
    ):
        refuse(
            Text(
                "{reason}; no changes were made. Set {etcd_version} to {version} or newer",
                reason=reason,
                version=minor_of(contents.version),
            )
        )
    # Require space for two copies, because `verify` may restore its own copy on the same disk.
    source.require_space(instance.real, _DATABASES * contents.size)
    with refusing(NotRestorable, f"{snapshot.name} cannot be restored", "No changes were made"):
        keys = verify(run, snapshot.file, contents.revision, snapshot.options)
        seen = former_cluster.highest_counter(instance, EtcdClient(paths.pki), options.peers)
        first = first_revision(known.get("now") or int(time.time()), max(seen, contents.revision))
        _restore(instance, state, snapshot, options.number, first - contents.revision)
        scratch = restore_progress.scratch(instance, options.number)
        _raise_raft_index(instance, scratch, first)
        root.save_certificate(scratch, known["root"])
        chown_to_etcd(scratch)
        rules = AccessRules.from_json(known.get("access", {}))
        scopes = patroni.save_old_keys(scratch)
        restored = removed_access.read(instance.name, scratch, snapshot.taken, scopes)
        removed_access.save(scratch, rules, restored)
        _set_logins(run, instance, scratch, known, [*removed_access.surplus_steps(rules, restored)])
    # Sync the data before writing the marker file that records it as prepared. If a crash left the
    # marker without the data, the switch would mistake the former data for the restored data.
    files.synchronize_tree(scratch)
    uploaded = str(Path.cwd() / options.file) if options.file else ""
    prepared = Prepared(options.number, snapshot.name, contents.revision, snapshot.taken, uploaded)
    markers.note_restore_request(paths, options.number, options.request)
    markers.note_prepared_restore(paths, prepared)
    age = f", {how_old(time.time() - snapshot.taken)}" if snapshot.taken else ""
    say(
        f"{instance.name}: {snapshot.name} is ready to be switched to: revision"
        f" {contents.revision}, {keys} keys{age}"
    )


def _set_logins(
    run: Run[PrepareOptions],
    instance: Instance,
    scratch: Path,
    known: dict[str, Any],
    revocations: Sequence[AccessStep],
) -> None:
    """Give root and the declared users the stack's logins. Raises NotRestorable, Refusal."""
    programs, password = instance.paths.current / "bin", known["root"]["password"]
    root.set_password(programs, scratch, instance.name, password, run.waits.start)
    declared = [EtcdLogin(**each) for each in known.get("logins", ())]
    database = kept.database(scratch / "member")
    try:
        interim = logins.former_interim_users(database, hold_file.read(run.paths))
    except database_file.Damaged as error:
        raise NotRestorable(str(error)) from error
    if declared or interim or revocations:
        doing("setting the passwords of users in the restored data")
        credentials = Credentials(json.dumps({"name": "root", "password": password}))
        with root.open_session(instance, scratch, credentials, run.waits) as session:
            removed_access.apply(session, instance.name, revocations)
            logins.admit(session, declared)
            for name in interim:
                session.call_with_retries("auth/user/delete", {"name": name}, NotFound)


def _obtain_snapshot(
    run: Run[PrepareOptions], instance: Instance, known: dict[str, Any], work: Path
) -> source.Snapshot:
    options = run.options
    if options.file:
        # The upload is in the SSH user's home, which is the working directory. Do not use $HOME:
        # with sudo, it would be root's home.
        return source.load_upload(Path.cwd() / options.file, known, work)
    if options.source == OWN:
        return survivor.copy(instance, work, missed_restore=bool(known.get("missed_restore")))
    if is_kept_name(options.source):
        return kept.copy(instance, options.source, work)
    return source.fetch(instance.cluster, options.source, known, work)


def _checked(snapshot: source.Snapshot, quota: int) -> source.Snapshot:
    """Check the snapshot, and return it with the options that etcdutl needs for it.

    Raises Refusal if it is damaged or too large.
    """
    try:
        database = database_file.check(snapshot.file)
    except database_file.Damaged as error:
        raise _unusable_error(snapshot, str(error)) from None
    if excess := find_quota_problem(snapshot.name, database.size, quota):
        refuse(excess.problem + ". No changes were made; " + excess.fix)
    # A `db` file that was copied from a data directory has no checksum at its end, so etcdutl must
    # skip that check.
    return replace(snapshot, options=() if database.has_checksum else ("--skip-hash-check=true",))


def _unusable_error(snapshot: source.Snapshot, reason: str) -> Refusal:
    # Suggest a new upload, because a power cut may have truncated the uploaded file.
    again = (
        Text(". If your file is intact, {upload_again}", upload_again=source.UPLOAD_AGAIN)
        if snapshot.is_uploaded
        else ""
    )
    return Refusal(
        Text(
            "{name} cannot be restored: {reason}. No changes were made; set `from` to another copy"
            " or backup{again}",
            name=snapshot.name,
            reason=reason,
            again=again,
        )
    )


def _raise_raft_index(instance: Instance, scratch: Path, index: int) -> None:
    try:
        raft_index.raise_to(scratch / "member", index)
    except raft_index.UnknownDataFormat as error:
        warn(
            f"{instance.name}: the Raft index cannot be raised with this version of etcd ({error})."
            " Restart clients that are logged in with `simple` tokens after the restore"
        )


def _restore(
    instance: Instance, state: NodeState, snapshot: source.Snapshot, number: int, bump: int
) -> None:
    """Restore the snapshot into a scratch directory on the data's file system.

    Raises NotRestorable, and Refusal for a fault of this machine.
    """
    doing("restoring the backup beside the data")
    scratch = restore_progress.reserve_scratch(instance, number)
    files.discard(scratch)
    name, url = instance.name, instance.new_peer_url
    # Give the cluster a new ID. Members of the former cluster that still run are then ignored, and
    # their fence service stops them.
    token = lineage_of(instance.paths, state).token(number, secrets.randbelow(VARIANTS))
    done = run_program(
        *(str(instance.paths.current / "bin" / "etcdutl"), "snapshot", "restore"),
        *(str(snapshot.file), *snapshot.options),
        *("--data-dir", str(scratch), "--name", name, "--initial-cluster", f"{name}={url}"),
        *("--initial-advertise-peer-urls", url),
        *("--initial-cluster-token", token),
        *("--bump-revision", str(bump), "--mark-compacted"),
    )
    done.refuse_local_fault("etcdutl", instance.real)
    if not done.ok:
        raise NotRestorable(snapshot_file.complaint(done.err))
