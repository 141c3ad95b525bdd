"""Verifying a snapshot: restore it into a scratch directory, and start etcd with it."""

from __future__ import annotations

import shutil
import sys
from typing import TYPE_CHECKING
from urllib.request import ProxyHandler, build_opener

from etcd_component.agent.etcd.snapshot_file import complaint
from etcd_component.agent.member.process.scratch_etcd import (
    LOOPBACK,
    NotRestorable,
    ScratchEtcd,
    chown_to_etcd,
    serve,
)
from etcd_component.agent.runtime import disks
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, process
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.metrics import metric_in
from etcd_component.shared.backups.manifest import render_verification
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, refusing, say
from etcd_component.shared.machine.paths import RUN, Paths

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import BackupVerifyOptions

_NAME = "verification"
_PAUSE = 0.05
_COPIES = 4
"""The number of copies of a snapshot on disk: plain, encrypted, read back, and restored."""
_RESTORED = "restored"
_DATABASES = 2
"""The space that a verification needs, as a multiple of the database's size.

It covers the restored database, and as much again for what etcd writes.
"""
_LOGS = 3 * 64 * 1024 * 1024
"""Bytes that etcd reserves for its log."""


def run(run: Run[BackupVerifyOptions]) -> None:
    """Restore a snapshot that another machine fetched and decrypted (`backup-verify`).

    Prints the verification. Raises Refusal if the snapshot cannot be restored.
    """
    instance, options = Instance.load(run.paths), run.options
    with files.scratch_directory(instance.paths.backup_work) as work:
        require_space(work, options.size)
        doing("receiving the snapshot")
        snapshot = work / "snapshot.db"
        with files.writing_large(snapshot) as writer:
            shutil.copyfileobj(sys.stdin.buffer, writer, 1024 * 1024)
        if snapshot.stat().st_size != options.size:
            refuse("the snapshot is incomplete; run the command again")
        with refusing(NotRestorable):
            keys = verify(run, snapshot, options.revision)
    say(render_verification(instance.name, keys).rstrip())


def require_space(work: Path, size: int) -> None:
    """Raise Refusal if `work` lacks the space to store and verify a snapshot of `size` bytes."""
    disks.require_space("a backup", work, _COPIES * size)


def verify(run: Run, snapshot: Path, revision: int, options: Sequence[str] = ()) -> int:
    """Restore a snapshot, start etcd with it, and return the number of keys.

    Raises NotRestorable, OSError, and Refusal for a fault of this machine, such as a full disk.

    It uses a scratch directory below `backup_work`, or a tmpfs if enough memory is free. The
    restored database must be at `revision`, and etcd must serve it within `run.waits.start`
    seconds. `options` are passed to `etcdutl snapshot restore`.
    """
    doing("restoring the backup to verify it")
    programs, work = run.paths.current / "bin", run.paths.backup_work / _RESTORED
    size = snapshot.stat().st_size
    if memory := _choose_tmpfs_directory(work, size):
        work = memory
    else:
        disks.require_space("the verification", host.existing_parent(work), size + _LOGS)
    with files.scratch_directory(work):
        data = work / "data"
        done = process.run(
            *(str(programs / "etcdutl"), "snapshot", "restore", str(snapshot), *options),
            *("--data-dir", str(data), "--name", _NAME),
            *("--initial-cluster", f"{_NAME}=http://localhost:2380"),
        )
        done.refuse_local_fault("etcdutl", work)
        if not done.ok:
            raise NotRestorable(f"etcdutl cannot restore it: {complaint(done.err)}")
        chown_to_etcd(work)
        with serve(programs / "etcd", data, _NAME, work, "--unsafe-no-fsync") as etcd:
            return _count_keys(etcd, revision, run.waits.start)


def remove_leftovers(paths: Paths) -> None:
    """Delete the database that a killed verification has left in memory."""
    files.discard(_tmpfs_path(paths.backup_work / _RESTORED))


def _tmpfs_path(work: Path) -> Path:
    return RUN / f"verify{str(work).replace('/', '-')}"


def _choose_tmpfs_directory(work: Path, size: int) -> Path | None:
    """Return a directory in memory for a database of `size` bytes; None if memory is scarce.

    Writing a throwaway database to disk would slow the members down. The name is derived from
    `work`, so that the next run removes what a killed run has left.
    """
    scratch = _tmpfs_path(work)
    shutil.rmtree(scratch, ignore_errors=True)
    needed = (_DATABASES * size + _LOGS) >> 20
    is_memory = host.file_system_type(RUN) == "tmpfs"
    has_room = needed < min(host.free_mib(RUN) // 2, host.available_memory_mib() // 4)
    return scratch if is_memory and has_room else None


def _count_keys(etcd: ScratchEtcd, revision: int, seconds: float) -> int:
    opener = build_opener(ProxyHandler({}))
    for _ in attempts(seconds, _PAUSE):
        etcd.require_running()
        try:
            with opener.open(f"http://{LOOPBACK}:{etcd.port}/metrics", timeout=5) as answer:
                text = answer.read().decode()
        except OSError:
            text = ""
        if metric_in(text, "etcd_server_has_leader") == 1:
            actual = int(metric_in(text, "etcd_debugging_mvcc_current_revision") or -1)
            # An empty database is at revision 1, but etcdutl reports 0.
            if actual != max(revision, 1):
                raise NotRestorable(f"it is at revision {actual}, and should be at {revision}")
            return int(metric_in(text, "etcd_debugging_mvcc_keys_total") or 0)
    raise NotRestorable(f"etcd does not serve it within {seconds:g} s")
