"""A workaround for Raft log entries of etcd 3.5 that 3.7 cannot read.

3.7 panics at membership entries that 3.5 wrote, if they come after its latest raft snapshot. 3.6
rarely writes such snapshots, so it is made to write one before the upgrade.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from etcd_component.agent.etcd import wal
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.process import readiness
from etcd_component.agent.member.turns.gate import await_reconnection
from etcd_component.agent.system.waits import attempts
from etcd_component.agent.upgrade import version_change
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import minor_of
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, say

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import VersionOptions

_OLD = re.compile(rb"/0/(members/[0-9a-f]+/attributes|version)")
_LONGEST = 64
"""The maximum length of the key of such an entry: a member ID has 16 digits."""
_CHUNK = 1 << 20
_PAUSE = 0.05


def needs_raft_snapshot(instance: Instance, mine: str, version: str) -> bool:
    """Return whether an upgrade would replay entries of 3.5 that `version` cannot read.

    `mine` is the member's current version. Raises OSError.
    """
    target = minors.SUPPORTED.get(minor_of(version))
    return (
        target is not None
        and target.upgrade_meets_old_entries
        and minor_of(mine) == minor_of(target.upgrade_floor or "")
        and log_has_old_entries(instance.data / "member")
    )


def snapshot_to_leave_behind(
    run: Run[VersionOptions], instance: Instance, state: NodeState, client: EtcdClient, mine: str
) -> None:
    """Restart the member with its current version, and make it write a raft snapshot.

    The member must have transferred the leadership before. Raises Refusal.
    """
    paths = instance.paths
    kept = version_change.keep_configuration(paths, state, mine)
    text = re.sub(r"(?m)^snapshot-count:.*\n?", "", kept)
    files.atomic_write(paths.configuration, f"{text}snapshot-count: 1\n")
    software.link_version(paths, mine)
    readiness.restart_member(run, instance, client)
    doing("waiting for a raft snapshot")
    applied = client.metric(instance.client_url, "etcd_server_proposals_applied_total")
    if applied is None:
        refuse(
            f"{instance.name}: etcd {mine} does not report how many entries it has applied, which"
            " must be known before 3.7 starts here. Run `pulumi up` again"
        )
    member = instance.data / "member"
    if not any(
        newest_raft_snapshot(member) >= applied - 1
        for _ in attempts(run.waits.raft_snapshot, _PAUSE)
    ):
        refuse(
            f"{instance.name}: etcd {mine} writes no raft snapshot, but 3.7 cannot start here"
            " without one"
        )
    await_reconnection(run, instance, client)
    say(f"{instance.name}: restarted with {mine} once more, to leave entries of etcd 3.5 behind")


def newest_raft_snapshot(member: Path) -> int:
    """Return the index of the latest raft snapshot in a member's directory; 0 if there is none."""
    return max((index for index, _ in wal.numbered_files(member / "snap", "snap")), default=0)


def log_has_old_entries(member: Path) -> bool:
    """Return whether the WAL files that etcd still reads have entries of 3.5. Raises OSError."""
    pieces = wal.numbered_files(member / "wal", "wal")
    first_read = wal.first_replayed_file(
        [first for first, _ in pieces], newest_raft_snapshot(member)
    )
    return any(_has_old_entries(piece) for _, piece in pieces[first_read:])


def _has_old_entries(piece: Path) -> bool:
    """Return whether a WAL file has entries of 3.5.

    The file is read instead of memory-mapped, because a starting etcd may truncate it.
    """
    end = b""
    with piece.open("rb") as stream:
        while content := stream.read(_CHUNK):
            if _OLD.search(end + content):
                return True
            end = (end + content)[-_LONGEST:]
    return False
