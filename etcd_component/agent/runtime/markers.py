"""The writers of an instance's marker files. `node_state` reads them.

A marker is a small file on the node in which an operation records its progress. Each change is on
the disk when its function returns. A failed write raises Refusal.
"""

from __future__ import annotations

import contextlib
import json
import os
from dataclasses import asdict
from typing import TYPE_CHECKING

from etcd_component.shared.io import files

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from pathlib import Path

    from etcd_component.agent.decide.node_state import Prepared, Replaced, Seen
    from etcd_component.shared.adoption.adoption_record import NodeAdoption
    from etcd_component.shared.machine.paths import Paths
    from etcd_component.shared.members.peer import Peer

ADOPTION_FORMAT = 1
SAFEGUARD_OFF = "safeguard=false\n"
VERSION_HEADING = "# Of etcd "
"""The text before the version in the first line that `begin_version_change` saves."""


# ---- membership


def note_membership(paths: Paths, keys: str) -> None:
    """Record the keys of etcd's configuration that say how the member joins."""
    files.atomic_write(paths.membership, keys)


def forget_membership(paths: Paths) -> None:
    """Reset the instance to one that has not begun to bootstrap or to join."""
    files.remove(paths.membership)


def note_identity(paths: Paths, identity: str) -> None:
    """Record the IDs of the member and the cluster that wrote the data."""
    files.atomic_write(paths.identity, f"{identity}\n")


def forget_identity(paths: Paths) -> None:
    """Delete the recorded IDs, so that the data of any member is accepted from now on."""
    files.remove(paths.identity)


def note_peers(paths: Paths, peers: Iterable[Peer]) -> None:
    """Record the other members."""
    files.atomic_write(paths.known_peers, _lines(peers))


def note_left(paths: Paths, peers: Iterable[Peer]) -> None:
    """Record that the member has left, and the peers through which it could join again.

    The marker stays until the member is uninstalled or joins again.
    """
    files.atomic_write(paths.left, _lines(peers))
    # The order matters: a repeated run does nothing once the membership file is gone, so the
    # markers `rejoined` and `bootstrapping` must be deleted before it.
    files.remove(paths.rejoined, paths.bootstrapping, paths.membership, paths.known_peers)


def forget_left(paths: Paths) -> None:
    """Let a member that has left start again."""
    files.remove(paths.left)


def forget_attempt(paths: Paths) -> None:
    """Forget how and with whom the instance tried to bootstrap or to join."""
    files.remove(paths.membership, paths.known_peers, paths.bootstrapping)


def forget_cluster(paths: Paths) -> None:
    """Forget what the member knew about a cluster that a restore replaces."""
    files.remove(paths.identity, paths.left, paths.known_peers, paths.bootstrapping)


def permit_bootstrap(paths: Paths) -> None:
    """Allow etcd to bootstrap the cluster while this process is running."""
    paths.bootstrapping.parent.mkdir(parents=True, exist_ok=True)
    files.atomic_write(paths.bootstrapping, f"{os.getpid()}\n", 0o600)


def end_bootstrap(paths: Paths) -> None:
    """Undo `permit_bootstrap`."""
    files.remove(paths.bootstrapping)


def _lines(peers: Iterable[Peer]) -> str:
    return "".join(f"{peer.name}={peer.url}\n" for peer in peers)


# ---- a learner's client URL


def begin_hiding(paths: Paths) -> None:
    """Hide the client URL until the member's promotion. See `member.installation.client_url`."""
    files.atomic_write(paths.hidden, "until its promotion\n")
    files.remove(paths.revealed)


def reveal_until_boot(paths: Paths) -> None:
    """Suspend `begin_hiding` until the machine boots again."""
    files.make_directory(paths.revealed.parent)
    files.atomic_write(paths.revealed, "")


def end_hiding(paths: Paths) -> None:
    """Undo `begin_hiding`."""
    files.remove(paths.hidden, paths.revealed)


# ---- the stack


def note_in_use(paths: Paths, *, safeguard: bool) -> None:
    """Record that the stack uses the instance, and whether `etcd_safeguard` blocks its removal."""
    files.atomic_write(paths.guard, "safeguard=true\n" if safeguard else SAFEGUARD_OFF)


def forget_in_use(paths: Paths) -> None:
    """Allow the instance to be uninstalled."""
    files.remove(paths.guard)


def note_repair_done(paths: Paths, number: int) -> None:
    """Record that this value of etcd_repair has had its effect."""
    files.atomic_write(paths.repaired, f"{number}\n")


# ---- starts and versions


def note_start(paths: Paths, inputs: str) -> None:
    """Record what etcd is started with."""
    paths.started.parent.mkdir(parents=True, exist_ok=True)
    files.atomic_write(paths.started, inputs)


def can_note_start(paths: Paths, inputs: str) -> bool:
    """Return whether `note_start` would succeed, by writing a test file."""
    attempt = paths.started.with_name(f"{paths.started.name}.try")
    try:
        attempt.parent.mkdir(parents=True, exist_ok=True)
        attempt.write_text(inputs, encoding="utf-8")
    except OSError:
        return False
    finally:
        with contextlib.suppress(OSError):
            files.remove(attempt)
    return True


def forget_start(paths: Paths) -> None:
    """Delete the record of the last start, so that the next rollout restarts the member."""
    files.remove(paths.started)


def begin_version_change(paths: Paths, version: str, configuration: str) -> None:
    """Keep the version and the configuration that a rollback needs."""
    files.atomic_write(paths.former_configuration, f"{VERSION_HEADING}{version}\n{configuration}")


def end_version_change(paths: Paths) -> None:
    """Undo `begin_version_change`."""
    files.remove(paths.former_configuration)


def note_leader(paths: Paths, seen: str) -> None:
    """Record the leader at the check before an upgrade."""
    files.make_directory(paths.leader_seen.parent)
    files.atomic_write(paths.leader_seen, f"{seen}\n", 0o600)


def forget_since_boot(paths: Paths) -> None:
    """Delete the markers below /run."""
    files.remove(paths.started, paths.leader_seen, paths.clock_seen, paths.bootstrapping)
    files.remove(paths.last_refusal, paths.revealed)


# ---- new addresses and ports


def begin_move(paths: Paths, former_address: str) -> None:
    """Record that the cluster knows the member at another address."""
    files.atomic_write(paths.moved_from, f"{former_address}\n")


def end_move(paths: Paths) -> None:
    """Undo `begin_move`."""
    files.remove(paths.moved_from)


def note_moved_peers(paths: Paths, moved: str) -> None:
    """Record the new URLs of all members that have moved, as `name=peer-url,...`."""
    files.atomic_write(paths.moved_peers, f"{moved}\n")


def forget_moved_peers(paths: Paths) -> None:
    """Undo `note_moved_peers`."""
    files.remove(paths.moved_peers)


def begin_endpoint_change(paths: Paths) -> None:
    """Record that the member gets another client URL at its next start."""
    files.atomic_write(paths.new_endpoint, "")


def end_endpoint_change(paths: Paths) -> None:
    """Record that clients can learn of the new client URL from now on."""
    files.atomic_write(paths.new_endpoint, "served\n")


def begin_port_change(paths: Paths, former_url: str) -> None:
    """Record the peer URL that the member list has until the rollout."""
    files.atomic_write(paths.former_peer_url, f"{former_url}\n")


def end_port_change(paths: Paths) -> None:
    """Undo `begin_port_change`."""
    files.remove(paths.former_peer_url)


# ---- rejoins


def begin_rejoin(paths: Paths, number: int, copy: Path) -> None:
    """Record where the data is about to be kept for this value of etcd_rejoin."""
    files.atomic_write(paths.rejoin_begun, f"{number} {copy}\n")


def note_rejoin_done(paths: Paths, number: int) -> None:
    """Record that this value of etcd_rejoin has had its effect."""
    files.atomic_write(paths.rejoined, f"{number}\n")
    files.remove(paths.rejoin_begun)


# ---- restores


def note_restore_request(paths: Paths, number: int, digest: str) -> None:
    """Record the digest of a restore's `from` setting, to detect a later change of it."""
    files.atomic_write(paths.restore_request, f"{number} {digest}\n")


def note_prepared_restore(paths: Paths, prepared: Prepared) -> None:
    """Record the data that the next step of a restore switches to."""
    files.atomic_write(paths.restore_prepared, f"{json.dumps(prepared._asdict())}\n", 0o600)


def forget_prepared_restore(paths: Paths) -> None:
    """Undo `note_prepared_restore`."""
    files.remove(paths.restore_prepared)


def note_stopped_for_restore(paths: Paths) -> None:
    """Keep the member stopped until the restore is finished or given up."""
    files.atomic_write(paths.restore_stopped, "stopped\n")


def note_restore_done(paths: Paths, number: int) -> None:
    """Record that the member has finished or given up this restore."""
    # Delete `restore_stopped` before writing the number. That marker names no restore, so if a
    # crash left it after the number was written, it would seem to belong to the next restore.
    files.remove(paths.restore_stopped)
    files.atomic_write(paths.restored, f"{number}\n")
    files.remove(paths.restore_prepared)


def forget_restore_steps(paths: Paths) -> None:
    """Undo `note_prepared_restore` and `note_stopped_for_restore`."""
    files.remove(paths.restore_prepared, paths.restore_stopped)


def note_replaced(paths: Paths, replaced: Replaced) -> None:
    """Record that a restore has replaced the cluster without this member."""
    files.atomic_write(paths.fenced, f"{json.dumps(replaced._asdict())}\n")


def note_members_seen(paths: Paths, members: Iterable[Seen]) -> None:
    """Record the member list, for the fence service to query.

    The fence stops this member if the others show that it has missed a restore.
    """
    entries = [member._asdict() for member in members]
    files.atomic_write(paths.members_seen, f"{json.dumps(entries)}\n")


def note_left_behind(paths: Paths, peers: Iterable[Peer]) -> None:
    """Record the former members that, according to the stack, have missed a restore."""
    if text := _lines(peers):
        files.atomic_write(paths.left_behind, text)
    else:
        files.remove(paths.left_behind)


# ---- adoptions


def note_adoption(paths: Paths, record: NodeAdoption) -> None:
    """Record the running etcd that this stack adopts, and the stage of the adoption."""
    text = json.dumps({"format": ADOPTION_FORMAT, **asdict(record)}, indent=1)
    files.atomic_write(paths.adoption, f"{text}\n")


def forget_adoption(paths: Paths) -> None:
    """Undo `note_adoption`."""
    files.remove(paths.adoption)


def accept_any_peer_name(paths: Paths) -> None:
    """Leave the check of the names in peers' certificates out of etcd's configuration."""
    files.atomic_write(paths.any_peer_name, "")


def require_peer_names(paths: Paths) -> None:
    """Undo `accept_any_peer_name`."""
    files.remove(paths.any_peer_name)


def _files_of_stack(paths: Paths) -> tuple[Path, ...]:
    """Return the files that only matter to the stack that wrote them.

    The claim, which names that stack, comes last.
    """
    counters = (paths.rejoined, paths.rejoin_begun, paths.repaired)
    return (*counters, paths.desired_access, paths.left_behind, paths.guard, paths.claim)


def begin_takeover(paths: Paths) -> None:
    """Save a copy of the current stack's files, before another stack adopts the member."""
    kept = {path.name: files.read_text(path) for path in _files_of_stack(paths) if path.exists()}
    files.atomic_write(paths.former_stack, f"{json.dumps(kept, indent=1)}\n")


def note_superseded(paths: Paths, owners: Iterable[str]) -> None:
    """Record the stacks that the member was adopted from."""
    files.atomic_write(paths.superseded, "".join(f"{owner}\n" for owner in owners))


def forget_files_of_stack(paths: Paths) -> None:
    """Delete what `begin_takeover` has copied, except the claim."""
    files.remove(*_files_of_stack(paths)[:-1])


def put_back_files_of_stack(paths: Paths, kept: Mapping[str, str]) -> None:
    """Restore the files to their state at `begin_takeover`."""
    for path in _files_of_stack(paths):
        if path.name in kept:
            files.atomic_write(path, kept[path.name])
        else:
            files.remove(path)


def forget_restores(paths: Paths) -> None:
    """Delete the markers of all restores, because an adopting stack numbers them anew."""
    # Delete `restored` last. Without that number, the other markers would count as those of an
    # unfinished restore, and take effect again.
    files.remove(paths.fenced, paths.restore_prepared, paths.restore_request, paths.restored)


def end_takeover(paths: Paths) -> None:
    """Delete the copy that `begin_takeover` has made."""
    files.remove(paths.former_stack)
