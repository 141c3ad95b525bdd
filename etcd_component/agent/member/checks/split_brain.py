"""Detecting a split brain by comparing this member's cluster with those of its peers.

In a split brain, the members form several separate clusters, called sides. An `Account` is one
member's report of its cluster ID and member list.
"""

from __future__ import annotations

import json
import time
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple, NoReturn

from etcd_component.advice import codes
from etcd_component.agent.etcd import wal
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.fence import callers, check, record
from etcd_component.agent.runtime import node_state
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.members import parse_members
from etcd_component.shared.io.output import refuse, warn, warnings
from etcd_component.shared.members import next_start, sides
from etcd_component.shared.members.peer import Peer, parse_peers
from etcd_component.shared.members.sides import Account, Side
from etcd_component.shared.restore import database_file

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

CHOOSE = "Run `etcd-cluster status`, and follow its steps for the side that you keep"
_SECONDS = 1.5
_PAUSE = 0.5


def stored_members(data: Path) -> tuple[Member, ...]:
    """Return the member list in a data directory; empty if it cannot be read."""
    try:
        values = database_file.read_values(data / "member/snap/db", b"members")
        return parse_members([json.loads(value) for value in values])
    except (database_file.Damaged, OSError, ValueError, ApiError):
        return ()


class SplitCheck(NamedTuple):
    """The sides of a split brain, and the peers that did not answer."""

    sides: tuple[Side, ...]
    """Empty if this member and the peers that answered are one cluster."""
    silent: tuple[str, ...]

    @property
    def doubt(self) -> str:
        """A clause that names the peers that did not answer; empty if all answered."""
        if not self.silent:
            return ""
        return codes.Coded(
            "split-not-ruled-out",
            "{names} did not answer, so a split brain is not ruled out",
            names=", ".join(self.silent),
        )


def compare(instance: Instance, declared: str = "") -> SplitCheck:
    """Compare the member lists of this member and its peers. `declared` is the option --peers."""
    found = _compare_once(instance, declared)
    if not found.sides:
        return found
    # A member that replays its log after a start has an old member list for a moment, which looks
    # like a split brain. So compare again after a pause.
    time.sleep(_PAUSE)
    return _compare_once(instance, declared)


def find_sides(instance: Instance, declared: str = "", *, warns: bool = True) -> tuple[Side, ...]:
    """Return the sides that `compare` finds, and warn about peers that did not answer.

    The same warning is given only once in a run.
    """
    found = compare(instance, declared)
    text = f"{instance.name}: {found.doubt}"
    if warns and found.silent and not any(text in each for each in warnings()):
        warn(text, down=found.silent)
    return found.sides


def _compare_once(instance: Instance, declared: str) -> SplitCheck:
    state, own = node_state.read(instance.paths), Peer(instance.name, instance.peer_url)
    named = parse_peers(declared)
    by_url = {peer.url: peer for peer in (*record.peers(instance), *named, own)}
    known = [*by_url.values()]
    if instance.holds_member:
        # A member that was alone at its last update has no record of its peers, so add the machines
        # that connect to it.
        former = [Peer(each.name, each.peer_url) for each in record.left_behind(instance, state)]
        known += callers.find_unknown(own.url, [*known, *former, *state.left_behind])
    answers = check.Poll(EtcdClient(instance.paths.pki), _SECONDS).ask(known)
    accounts = [
        Account(peer.name, peer.url, answers[peer].cluster_id, answers[peer].members)
        for peer in known
        if peer in answers
    ]
    if own not in answers and state.has_joined:
        cluster_id, members = wal.cluster_id(instance.data), stored_members(instance.data)
        accounts.append(Account(own.name, own.url, cluster_id, members, runs=False))
    # The machine of a former peer may serve another stack by now. Compare only the declared peers,
    # the members that they or this member list, and the machines that list this member.
    ours = {own.url, *(peer.url for peer in named)}
    ours |= {entry.peer_url for each in accounts if each.peer_url in ours for entry in each.members}
    # Skip a cluster that a restore has replaced. Its members cannot serve their data, because the
    # fence service stops each member that has missed a restore.
    replaced = state.replaced.cluster_id if state.replaced else None
    relevant = (
        _resolve_name(each)
        for each in accounts
        if each.peer_url in ours or instance.find_own_entry(each.members)
        if each.cluster_id != replaced
    )
    # A member may also answer at a former address, so keep one account for each name.
    compared = [*{each.name: each for each in relevant}.values()]
    heard = {own.name, *(_resolve_name(each).name for each in accounts)}
    # A peer that was recorded while it joined has no name there, so prefer the member lists.
    names = {entry.peer_url: entry.label for each in compared for entry in each.members}
    unanswered = (peer for peer in by_url.values() if peer not in answers)
    silent = {names.get(peer.url, peer.name) for peer in unanswered} - heard
    return SplitCheck(
        sides.find(compared), tuple(sorted(silent & _names_with_data(instance, compared)))
    )


def _names_with_data(instance: Instance, accounts: Iterable[Account]) -> set[str]:
    """Return the names of the members that may have data.

    Members that were removed, or have not joined yet, are excluded.
    """
    listed = {entry.name for each in accounts for entry in each.members if entry.started}
    if listed <= {instance.name} and instance.holds_member:
        # After `force-new-cluster`, the list has only this member, but the former members still
        # have their data. So use the saved peers.
        return {peer.name for peer in record.peers(instance)}
    return listed


def _resolve_name(account: Account) -> Account:
    """Return the account with the member's name, if the peer was known only by its address."""
    entry = account.entry_in(account.members)
    is_address = account.peer_url.startswith(f"https://{account.name}:")
    return replace(account, name=entry.label) if entry and is_address else account


def is_stopped_side(instance: Instance, found: Sequence[Side]) -> bool:
    """Return whether starting this member would bring back a second cluster.

    Such a start could also stop the running cluster: its members exit if this member tells them
    that they were removed.
    """
    own = sides.side_of(instance.name, found)
    return own is not None and not own.running


def require_one_running(
    instance: Instance, denial: str, declared: str = "", *, warns: bool = True
) -> tuple[Side, ...]:
    """Return all sides, or raise Refusal if several run. The refusal begins with `denial`."""
    found = find_sides(instance, declared, warns=warns)
    if len(sides.select_running(found)) > 1:
        refuse_until_chosen(denial, found)
    return found


def require_safe_start(instance: Instance, declared: str) -> None:
    """Raise Refusal if this member belongs to a stopped side of a split cluster."""
    found = find_sides(instance, declared)
    if is_stopped_side(instance, found):
        refuse_until_chosen(f"{instance.name} is not started", found)


def objection_to_join(instance: Instance, declared: str) -> str:
    """Return why this instance cannot join a split cluster; empty if at most one side runs."""
    found = sides.select_running(find_sides(instance, declared))
    if not found[1:]:
        return ""
    return codes.Coded(
        "join-of-split-cluster",
        "{name} cannot join: {split}. {choose}",
        name=instance.name,
        split=sides.describe_split(found),
        choose=CHOOSE,
    )


def objection_to_backup(name: str, found: Sequence[Side]) -> str:
    """Return why this member takes no backup; empty unless a larger side than its own runs.

    A backup of the smaller side would become the `latest` backup. The other members would also
    count it when they decide whether a backup is due and which backups to delete.
    """
    own = sides.side_of(name, found)
    if own is None or all(len(each.running) <= len(own.running) for each in found):
        return ""
    return codes.Coded(
        "backup-of-smaller-side",
        "{split}. A smaller side takes no backups. {choose}",
        split=sides.describe_split(found),
        choose=CHOOSE,
    )


def check_backup(instance: Instance) -> None:
    """Raise Refusal if a larger side runs, or else warn of each side that the backup lacks."""
    found = find_sides(instance)
    if reason := objection_to_backup(instance.name, found):
        refuse(reason)
    for other in (side.running[0] for side in found if instance.name not in side.names):
        warn(
            f"{instance.name}: the cluster is split, so this backup lacks the writes of the side of"
            f" {other}. To save those, run `{next_start.snapshot_command(other).line}` on its node"
        )


def refuse_until_chosen(denial: str, found: Iterable[Side]) -> NoReturn:
    """Raise a Refusal that begins with `denial` and asks the user to choose a side."""
    refuse(denial + ": " + sides.describe_split(found) + ". " + CHOOSE)
