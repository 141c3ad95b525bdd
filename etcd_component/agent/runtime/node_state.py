"""The one reader of an instance's marker files, in which operations record their progress.

`markers` writes them. Nothing is cached, because other processes change markers while a command
runs: etcd's unit, the fence service (which stops a member that has missed a restore), and commands
that systemd timers start.

A command calls `read` and passes the state to its decisions. The few markers that are polled, or
that are needed to reach the members, also have a function of their own.
"""

from __future__ import annotations

import json
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from etcd_component.agent.decide.node_state import (
    JOINED,
    BegunRejoin,
    BootstrapPermit,
    NodeState,
    Prepared,
    Replaced,
    RestoreRequest,
    Seen,
)
from etcd_component.agent.runtime.markers import ADOPTION_FORMAT, SAFEGUARD_OFF, VERSION_HEADING
from etcd_component.agent.system import systemd
from etcd_component.shared.adoption import adoption_record
from etcd_component.shared.io import files
from etcd_component.shared.members.peer import Peer, parse_peers
from etcd_component.shared.values.parsing import as_number, value_in

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_component.shared.machine.paths import Paths

_Value = TypeVar("_Value")


def read(paths: Paths) -> NodeState:
    """Return an instance's current state. A damaged marker does not block reading the others."""
    membership, is_in_use = files.read_text(paths.membership), paths.guard.exists()
    former_version, former_configuration = _read_former_version(paths)
    rejoin_begun = _rejoin_begun(paths)
    prepared = _read_json(paths.restore_prepared, lambda values: Prepared(**values))
    is_stopped = paths.restore_stopped.exists()
    restore_done = _number(paths.restored)
    has_prepared = prepared.number > restore_done if prepared else paths.restore_prepared.exists()
    if is_stopped and restore_done and not has_prepared:
        is_stopped = not _has_outlived_restore(paths, membership)
    former_stack = _read_json(paths.former_stack, dict)
    is_adopted, adoption = paths.adoption.exists(), _read_json(paths.adoption, _adoption)
    has_hiding_marker = paths.hidden.exists()
    return NodeState(
        has_membership=files.has_content(paths.membership),
        membership=membership,
        initial_state=value_in(membership, "initial-cluster-state"),
        initial_cluster=value_in(membership, "initial-cluster"),
        has_written_data=paths.identity.exists(),
        data_ids=files.read_text(paths.identity).strip(),
        joined_at=files.mtime_of(paths.identity),
        knows_peers=paths.known_peers.exists(),
        known_peers=known_peers(paths),
        has_left=has_left(paths),
        peers_when_left=_peers(paths.left),
        bootstrap_permit=_bootstrap_permit(paths),
        has_hiding_marker=has_hiding_marker,
        hides_client_url=has_hiding_marker and not paths.revealed.exists(),
        is_in_use=is_in_use,
        has_safeguard=is_in_use and files.read_text(paths.guard) != SAFEGUARD_OFF,
        repair_done=_number(paths.repaired),
        started_with=started_with(paths),
        started_at=files.mtime_of(paths.started),
        version=Path(files.link_target(paths.current)).name,
        former_version=former_version,
        former_configuration=former_configuration,
        leader_seen=files.read_text(paths.leader_seen),
        is_moving=paths.moved_from.exists(),
        moved_from=files.read_text(paths.moved_from).strip(),
        moved_peers=_peers(paths.moved_peers),
        former_peer_url=former_peer_url(paths),
        endpoint_changed_at=files.mtime_of(paths.new_endpoint),
        is_changing_endpoint=paths.new_endpoint.exists()
        and not files.has_content(paths.new_endpoint),
        rejoin_done=_number(paths.rejoined),
        rejoin_begun=rejoin_begun,
        is_rejoining=rejoin_begun is not None and not _is_member(paths, membership),
        restore_done=restore_done,
        has_prepared_restore=has_prepared,
        prepared_restore=prepared if has_prepared else None,
        restore_request=_restore_request(paths),
        is_stopped_for_restore=is_stopped,
        replaced=_read_json(paths.fenced, lambda values: _decode_replaced(values, restore_done)),
        members_seen=members_seen(paths),
        left_behind=_peers(paths.left_behind),
        adoption_record=adoption,
        adoption_fault=_adoption_fault(paths) if is_adopted and adoption is None else "",
        accepts_any_peer_name=paths.any_peer_name.exists(),
        is_taken_over=_is_taken_over(paths, former_stack),
        former_stack=former_stack,
        superseded=tuple(files.read_text(paths.superseded).split()),
    )


def former_peer_url(paths: Paths) -> str:
    """Return the peer URL in the member list during a change of the peer port, or ""."""
    return files.read_text(paths.former_peer_url).strip()


def known_peers(paths: Paths) -> tuple[Peer, ...]:
    """Return the other members as of the last time that this member was ready."""
    return _peers(paths.known_peers)


def members_seen(paths: Paths) -> tuple[Seen, ...]:
    """Return the member list that the fence keeps up to date."""
    return _read_json(paths.members_seen, _members) or ()


def files_age(paths: Paths) -> float:
    """Return how many seconds ago an update last changed the member's configuration or markers."""
    return abs(time.time() - files.mtime_of(paths.etc))


def started_with(paths: Paths) -> str:
    """Return the record that etcd's unit writes at each start."""
    return files.read_text(paths.started)


def has_left(paths: Paths) -> bool:
    """Return whether the member has left. Unlike `read`, this never touches the data disk."""
    return paths.left.exists()


def holds_member(data: Path) -> bool:
    """Return whether a data directory has a WAL file. Like etcd, this ignores other files."""
    try:
        return any(path.suffix == ".wal" for path in (data / "member" / "wal").iterdir())
    except OSError:
        return False


def _is_member(paths: Paths, membership: str) -> bool:
    """Return whether the instance has joined and has data.

    `read` uses this to tell whether a rejoin is still in progress. The rejoin's marker alone does
    not show that, because it stays if `etcd_rejoin` is reverted half way.
    """
    data = value_in(files.read_text(paths.configuration), "data-dir")
    return membership.startswith(JOINED) and holds_member(Path(data))


def _has_outlived_restore(paths: Paths, membership: str) -> bool:
    """Return whether the marker `restore-stopped` is a leftover of a finished restore.

    Releases up to 0.7 wrote that marker empty, and a killed run could leave it behind. An empty
    marker still applies only if the unit is disabled and the member has its membership file.
    """
    if files.has_content(paths.restore_stopped):
        return False
    return not membership or systemd.show(paths.unit).enabled


def _is_taken_over(paths: Paths, former_stack: dict[str, str] | None) -> bool:
    """Return whether this member is being adopted from another stack.

    The marker alone does not prove it. After a killed run, the marker can exist while the claim
    file still names the former stack, or names it again. So the owners are compared.
    """
    if former_stack is None:
        return paths.former_stack.exists()
    # Compare only the first line of each claim file, which names the stack.
    former_owner = str(former_stack.get(paths.claim.name)).partition("\n")[0]
    return former_owner != files.read_text(paths.claim).partition("\n")[0]


def _number(path: Path) -> int:
    return as_number(files.read_text(path))


def _peers(path: Path) -> tuple[Peer, ...]:
    return tuple(parse_peers(files.read_text(path)))


def _read_json(path: Path, decode: Callable[[Any], _Value]) -> _Value | None:
    """Return the value in a JSON file; None if the file is missing or damaged."""
    try:
        return decode(json.loads(files.read_bytes(path)))
    except (ValueError, TypeError, KeyError, AttributeError):
        return None


def _adoption(values: Any) -> adoption_record.NodeAdoption | None:
    return (
        adoption_record.NodeAdoption(**values) if values.pop("format") == ADOPTION_FORMAT else None
    )


def _adoption_fault(paths: Paths) -> str:
    return (
        f"{paths.adoption} is damaged, or a later release wrote it; no changes were made. Restore"
        " the file, or use that release"
    )


def _decode_replaced(values: Any, restore_done: int) -> Replaced | None:
    replaced = Replaced(**values)
    return replaced if replaced.number > restore_done else None


def _members(entries: Any) -> tuple[Seen, ...]:
    return tuple(Seen(**entry) for entry in entries)


def _read_former_version(paths: Paths) -> tuple[str, str]:
    """Return the former version, and etcd's configuration for it."""
    heading, _, configuration = files.read_text(paths.former_configuration).partition("\n")
    if not heading.startswith(VERSION_HEADING):
        return "", ""
    return heading[len(VERSION_HEADING) :].strip(), configuration


def _rejoin_begun(paths: Paths) -> BegunRejoin | None:
    number, _, copy = files.read_text(paths.rejoin_begun).strip().partition(" ")
    is_open = number.isdecimal() and int(number) > _number(paths.rejoined)
    return BegunRejoin(int(number), copy) if is_open and copy else None


def _restore_request(paths: Paths) -> RestoreRequest | None:
    number, _, digest = files.read_text(paths.restore_request).strip().partition(" ")
    return RestoreRequest(int(number), digest) if number.isdecimal() and digest else None


def _bootstrap_permit(paths: Paths) -> BootstrapPermit | None:
    pid = _number(paths.bootstrapping)
    return BootstrapPermit(pid, files.mtime_of(paths.bootstrapping)) if pid else None
