"""The snapshot before an upgrade, taken on the leader's node.

Each member checks who the leader is, and the leader takes the snapshot. Each member also records
which leader it saw: if the leader changes before the first restart, another snapshot is taken.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from etcd_component.agent.decide.snapshot import LeaderSeen, is_due, list_outdated
from etcd_component.agent.etcd import snapshot_file
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.member.installation import own_files, software
from etcd_component.agent.runtime import disks, markers
from etcd_component.agent.system import mounts
from etcd_component.etcd_api.errors import ApiError, UnexpectedAnswer
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, refusing, say
from etcd_component.shared.machine.paths import SNAPSHOTS

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import MemberStatus
    from etcd_component.shared.machine.paths import Paths
    from etcd_component.shared.members.version import VersionChange


def take_if_leader(run: Run, instance: Instance, change: VersionChange) -> None:
    """Record the leader, and take the snapshot if this member is the leader. Raises Refusal.

    Does nothing for a downgrade, or if a member already runs the new version.
    """
    if not change.is_upgrade or change.has_begun:
        return
    session = Session.from_run(run)
    session.choose_near(instance)  # A learner accepts no login, so it asks a voter.
    status = session.require_status()
    own = instance.find_own_entry(session.members())
    if own and own.id == status.leader:
        take(session, instance.paths, change, status)
    seen = LeaderSeen(change.version, status.leader, status.term, time.time())
    markers.note_leader(instance.paths, str(seen))


def ensure(session: Session, instance: Instance, state: NodeState, change: VersionChange) -> bool:
    """Take a snapshot before the first restart, if one is due. Raises Refusal.

    Return whether a snapshot was taken.
    """
    status = session.require_status()
    now = LeaderSeen(change.version, status.leader, status.term, time.time())
    noted = LeaderSeen.parse(state.leader_seen)
    if not is_due(noted, now):
        return False
    near = session.endpoint
    session.switch_to_leader(session.members())
    try:
        take(session, instance.paths, change, session.require_status())
    finally:
        session.endpoint = near
    return True


def take(session: Session, paths: Paths, change: VersionChange, status: MemberStatus) -> None:
    """Save and verify a snapshot from the endpoint. Raises Refusal, and then leaves no file."""
    file_name = f"before-{change.version}-from-{change.mine}.db"
    save(session, paths, change.name, "upgrade", file_name, status.size)


def save(session: Session, paths: Paths, name: str, event: str, file_name: str, size: int) -> None:
    """Save and verify a snapshot before an `event`, such as an upgrade, and prune old ones.

    `name` is this member's name, and `size` the size of the database. Raises Refusal.
    """
    doing(f"taking a snapshot before the {event}")
    mounts.require(paths.snapshots)
    for directory in (SNAPSHOTS, paths.snapshots):
        files.make_directory(directory, files.PRIVATE)
    # Delete the incomplete snapshots of killed runs.
    files.remove(*own_files.snapshots(paths, ".part"))
    purpose = f"the snapshot before the {event}"
    disks.require_space(purpose, paths.snapshots, size, "; no changes were made", stays=True)
    file = paths.snapshots / file_name
    part = file.with_name(f"{file.name}.part")
    try:
        _receive(session, name, event, part, size)
        # A rollback needs the snapshot, so it is verified before anything changes.
        contents = _describe_contents(paths, event, part)
        files.move(part, file)
    finally:
        files.remove(part)
    taken = [(path.stat().st_mtime, path.name) for path in own_files.snapshots(paths)]
    files.remove(*(paths.snapshots / old for old in list_outdated(taken)))
    say(f"{name}: snapshot before the {event} in {file} ({contents})")


def _receive(session: Session, name: str, event: str, part: Path, size: int) -> None:
    url, stall = session.endpoint, session.waits.snapshot_stall
    problem = f"the snapshot before the {event} was not received completely from {url}"
    with refusing(ApiError, problem, "No changes were made; it is safe to run this again"):
        connection, token = session.client.connection(url), session.token_at(url)
        if not snapshot_file.receive(connection, token, part, name, size, stall):
            raise UnexpectedAnswer("its checksum does not match its contents")


def _describe_contents(paths: Paths, event: str, part: Path) -> str:
    """Return a description of the snapshot. Raises Refusal if etcdutl cannot read it."""
    utility = paths.current / "bin" / "etcdutl"
    if not software.is_program(utility):
        return f"{part.stat().st_size} bytes"
    contents = snapshot_file.inspect(utility, part)
    if isinstance(contents, str):
        refuse(
            f"etcdutl cannot read the snapshot before the {event} ({part}); no member was changed."
            " Fix what the lines above show and run `pulumi up` again",
            contents,
        )
    return f"revision {contents.revision}, {contents.keys} keys, {contents.size} bytes"
