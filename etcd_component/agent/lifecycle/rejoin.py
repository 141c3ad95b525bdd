"""A rejoin: a member that cannot run with its data moves it aside, and joins again without it.

A user requests a rejoin by raising the counter `etcd_rejoin`. In a split brain, a side is a group
of members that run as one cluster.
"""

from __future__ import annotations

import contextlib
import re
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.decide import admission
from etcd_component.agent.etcd import peers, wal
from etcd_component.agent.fence import record, returning
from etcd_component.agent.member.checks import divergence, next_start, split_brain
from etcd_component.agent.member.data import data_directory, space
from etcd_component.agent.member.installation import config_file, software
from etcd_component.agent.member.process import readiness
from etcd_component.agent.probes import crash
from etcd_component.agent.runtime import markers
from etcd_component.agent.system import host, systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.agent.upgrade import version_change
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.members import CORRUPT, voter_urls
from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, progress, refuse, refusing, say, warn
from etcd_component.shared.members import sides
from etcd_component.shared.members.configuration import max_learners
from etcd_component.shared.members.divergence import ONLY_COPY, PROBLEM
from etcd_component.shared.members.peer import Peer, parse_peers
from etcd_component.shared.values.sizes import MIB

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.lifecycle.siblings import Siblings
    from etcd_component.agent.member.turns.restart_lock import Turn
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import JoinOptions
    from etcd_component.etcd_api.members import Member, MemberStatus

LABEL = "before-rejoin"
"""The label of the copies: `member.before-rejoin-TIME`."""
_SPARE_MIB = 192
"""Space for the WAL of a new member, with some reserve, in MiB."""


# ---- recorded state


def find_kept_copy(state: NodeState, number: int) -> Path | None:
    """Return the copy that was made for this value of etcd_rejoin, if it exists."""
    begun = state.rejoin_begun
    if begun is None or begun.number != number:
        return None
    return Path(begun.copy) if Path(begun.copy).exists() else None


def note_done(run: Run[JoinOptions], instance: Instance, state: NodeState) -> None:
    """Record that the rejoin is complete, so that the same number has no further effect."""
    number = run.options.rejoin
    if number <= state.rejoin_done:
        return
    markers.note_rejoin_done(instance.paths, number)
    copy = find_kept_copy(state, number)
    if copy is not None:
        say(
            f"{instance.name}: its former data is kept in {copy}; delete it when it is no longer"
            " needed"
        )


# ---- can it run with its data?


def damage_while_serving(run: Run[JoinOptions], instance: Instance, state: NodeState) -> str:
    """Return what a serving member lacks for its next start, if it is to rejoin; else ""."""
    if run.options.rejoin <= state.rejoin_done:
        return ""
    return "; ".join(each.evidence for each in next_start.find_data_obstacles(instance))


def examine(run: Run[JoinOptions], instance: Instance, state: NodeState, session: Session) -> str:
    """Return why the member cannot run with its data, or "" if it can. Raises Refusal.

    Unless a reason is known beforehand, this starts the member to find out.
    """
    if replaced := record.known_replacement(instance, state):
        return str(replaced)
    if side := _side_to_join(run, instance):
        return f"it is split off from {', '.join(side.names)}"
    _require_answer_of_majority(run, instance, state, session.client)
    if _is_corrupt(run, instance, session):
        return "the alarm CORRUPT is raised for its data"
    if not software.has_program(instance.paths):
        software.link_version(instance.paths, run.options.version)
    evidence = cause = divergence.find_evidence_before_rejoin(instance)
    if not evidence:
        readiness.start(instance)
        cause = readiness.wait_and_explain(instance, session.client, run.waits.can_run)
        # Look for diverged data again, because a member reports its revision only while it runs.
        evidence = cause and divergence.find_evidence(instance, systemd.show(instance.paths.unit))
    if evidence:
        warn(f"{instance.name} {PROBLEM}; {ONLY_COPY}")
    if not cause:
        say(Text("{name}: runs with its data; {etcd_rejoin} was not needed", name=instance.name))
    return cause


def _side_to_join(run: Run[JoinOptions], instance: Instance) -> sides.Side | None:
    """Return the side of a split brain to join, or None if there is no split.

    Raises Refusal if no side was chosen.
    """
    found = split_brain.find_sides(instance, run.options.peers)
    if not found:
        return None
    own = sides.side_of(instance.name, found)
    side = sides.side_to_join(own, found) if own else None
    if side is None:
        split_brain.refuse_until_chosen(f"{instance.name} keeps its data", found)
    return side


def _require_answer_of_majority(
    run: Run[JoinOptions], instance: Instance, state: NodeState, client: EtcdClient
) -> None:
    """Raise Refusal if most peers are missing from the member's data and do not answer.

    The member would otherwise run with that data as a cluster of its own, and the rejoin would
    count as done.
    """
    declared = parse_peers(run.options.peers)
    own = client.members_or_none(instance.peer_url) or split_brain.stored_members(instance.data)
    missing = [
        peer
        for peer in declared
        if peer in state.known_peers
        if not any(each.name == peer.name or peer.url in each.peer_urls for each in own)
        if own and client.members_or_none(peer.url) is None
    ]
    # Count names, because a peer is declared at several ports while its port changes.
    names = dict.fromkeys(peer.name for peer in missing)
    if len(names) >= quorum(len({peer.name for peer in declared}) + 1):
        refuse(
            f"{instance.name} keeps its data: it is split off from"
            f" {', '.join(names)}, which do not answer."
            f" {split_brain.CHOOSE}"
        )


def _is_corrupt(run: Run[JoinOptions], instance: Instance, session: Session) -> bool:
    """Return whether CORRUPT is raised for this member; False if no voter can be queried."""
    client = session.client
    others = (client.members_or_none(peer.url) for peer in instance.known_peers(run.options.peers))
    members = client.members_or_none(instance.peer_url, 10) or next(filter(None, others), ())
    if not _try_login(session, voter_urls(members, instance.peer_urls)):
        return False
    return _has_corruption_alarm(instance, session)


def _has_corruption_alarm(instance: Instance, session: Session) -> bool:
    own = instance.find_own_entry(session.members())
    with refusing(ApiError, f"{instance.name}: the alarms cannot be read", "No changes were made"):
        alarms = session.alarms()
    # etcd raises the alarm for member 0 if it does not know whose data is wrong. Count that alarm
    # as this member's, because a person has set `etcd_rejoin` on this member.
    return own is not None and any(
        alarm.kind == CORRUPT and alarm.member_id in {own.id, 0} for alarm in alarms
    )


def _try_login(session: Session, urls: Sequence[str]) -> bool:
    """Log in at the first voter that accepts it, without retries."""
    for url in urls:
        doing(f"logging in at {url}")
        with contextlib.suppress(ApiError):
            session.log_in(url)
            return True
    return False


# ---- moving the data aside


def set_data_aside(
    run: Run[JoinOptions],
    instance: Instance,
    state: NodeState,
    session: Session,
    siblings: Siblings,
    cause: str,
    turn: Turn | None = None,
) -> None:
    """Move the data aside and keep it as a copy, after checking everything that could fail.

    If the member still serves in its cluster, pass the cluster-wide restart lock as `turn`.
    """
    paths = instance.paths
    last_crash = crash.observe(instance, systemd.show(paths.unit))
    cause = f"{cause} ({last_crash.text})" if last_crash and cause not in last_crash.text else cause
    if last_crash.outlasts_rejoin:
        refuse(
            f"{instance.name} does not run, but new data would not fix that: {last_crash.text}. Fix"
            " it and run `pulumi up` again; its data was not changed"
        )
    side = _side_to_join(run, instance)
    known = returning.peers_to_join(instance, state, run.options.peers)
    others = [peer for peer in known if side is None or peer.name in side.names]
    ask = partial(_require_readmission, run, instance, others, session, siblings, cause)
    reference = turn.look(ask, bool) if turn else ask()
    _check_room_for_copy(instance, reference)
    data_directory.require_movable(instance.data)
    if side:
        warn(
            f"{instance.name}: its side of the split brain may hold writes that the others lack;"
            f" {ONLY_COPY}"
        )
    elif turn is None:
        _warn_of_unreplicated_writes(instance, reference, last_crash.text)
    copy = data_directory.new_copy_path(instance.data, LABEL)
    markers.begin_rejoin(paths, run.options.rejoin, copy)
    # Record that the instance has been a member, in case its bootstrap was interrupted before that
    # was recorded. Without its data, it must not bootstrap again.
    if not state.has_joined:
        config_file.write_joined(instance, state)
    doing("moving the data aside")
    if turn:
        turn.confirm()
        # Stop etcd explicitly, because it must stop even if no data is left to move.
        systemd.stop(paths.unit)
    is_kept = data_directory.set_aside(instance.data, paths, LABEL, copy)
    moved = f"its data was moved to {copy}, and " if is_kept else ""
    say(f"{instance.name}: {cause}; {moved}it joins again with the data of the others")


def _require_readmission(
    run: Run[JoinOptions],
    instance: Instance,
    others: list[Peer],
    session: Session,
    siblings: Siblings,
    cause: str,
) -> MemberStatus:
    """Raise Refusal unless the others can take this member back. Return a voter's status."""
    client = session.client
    reports = peers.observe(client, others)
    if not reports.formed:
        lines = "".join(f"\n{report}" for report in [*reports.unreachable, *reports.idle])
        refuse(
            f"{instance.name} cannot run with its data ({cause}), and no other member answers, so"
            f" its data is kept:{lines}\n  Start the other members and run `pulumi up` again; if"
            " it is the only member, restore a snapshot. No changes were made"
        )
    members = members_to_join(run, instance, client, reports.formed[0].url)
    # Check the quorum before the login, because without a quorum no member accepts one.
    check_quorum_of_others(instance, client, members)
    # Prefer the peers that were just seen in a formed cluster. The member list may also have
    # members that are split off with this one, and are about to stop.
    asked = [each for each in members if each.is_at(peer.url for peer in reports.formed)]
    session.choose([*dict.fromkeys([*voter_urls(asked), *voter_urls(members, instance.peer_urls)])])
    await_room_for_learner(run, instance, session, siblings, members)
    return session.require_status("No changes were made")


def members_to_join(
    run: Run[JoinOptions], instance: Instance, client: EtcdClient, peer_url: str
) -> tuple[Member, ...]:
    """Return the member list from a peer port.

    Raises Refusal, also if this member has the wrong version or quota for that cluster.
    """
    with refusing(ApiError, f"the peer at {peer_url} does not return its member list"):
        members = client.members(peer_url)
    version_change.refuse_to_join_another_minor(run, instance, client, members)
    space.require_room_to_join(instance, client, members)
    return members


def check_quorum_of_others(
    instance: Instance, client: EtcdClient, members: Sequence[Member]
) -> None:
    """Raise Refusal if the others have no quorum without this member."""
    doing("checking the quorum of the other members")
    own = instance.find_own_entry(tuple(members))
    others = [member for member in members if member.is_voter and member != own]
    # The alarm CORRUPT makes `/readyz` fail, so check whether the member has a leader instead.
    absent = [
        other for other in others if not other.started or not client.has_leader(other.client_url)
    ]
    reason = admission.objection_to_removal(
        instance.name,
        sum(member.is_voter for member in members),
        len(others) - len(absent),
        [member.name or "-" for member in absent],
    )
    if reason:
        refuse(reason)


def await_room_for_learner(
    run: Run[JoinOptions],
    instance: Instance,
    session: Session,
    siblings: Siblings,
    members: Sequence[Member],
) -> None:
    """Wait until etcd would accept this member as a learner again. Raises Refusal.

    A corrupt member does not wait, because its removal lets the cluster take writes again.
    """
    declared = run.options.peers
    allowed = max_learners(files.read_text(instance.paths.configuration))

    def blocking(listed: Sequence[Member]) -> list[Member]:
        others = [each for each in listed if not each.is_at(instance.peer_urls)]
        return admission.blocking_learners(others, declared, allowed)

    learners = blocking(members)
    if not learners or _has_corruption_alarm(instance, session):
        return
    # Wait if a declared learner is in the way, because the same update may be promoting it.
    if managed := [each.label for each in learners if not admission.is_unmanaged(each, declared)]:
        progress(f"{instance.name}: waiting; {', '.join(managed)} must become a voter first")
        for _ in attempts(run.waits.add):
            members = session.members()
            if not (learners := blocking(members)):
                check_quorum_of_others(instance, session.client, members)
                return
            siblings.refuse_if_failed(session.client, members, learners)
    reason = admission.describe_blocked_rejoin(instance.name, learners[0], declared)
    raise siblings.timeout_error(reason, learners)


def _check_room_for_copy(instance: Instance, reference: MemberStatus) -> None:
    """Raise Refusal unless the disk has room for the new data beside the copy of the old."""
    needed = reference.size // MIB + _SPARE_MIB
    host.require_inodes("a rejoin", instance.data, "; no changes were made")
    free = host.free_mib(instance.data)
    if free < needed:
        refuse(
            f"{instance.name}: only {free} MiB are free under {instance.data} beside the copy of"
            f" its data, but the data of the others needs {needed} MiB. Free space and run `pulumi"
            " up` again. No changes were made"
        )


def _warn_of_unreplicated_writes(
    instance: Instance, reference: MemberStatus, crash_text: str
) -> None:
    journal = systemd.journal(instance.paths.unit, 3000)
    clusters = re.findall(r'"cluster-id":"([0-9a-f]*)"', journal)
    reason = admission.describe_unique_writes(
        clusters[-1] if clusters else "",
        f"{reference.cluster_id:x}",
        wal.highest_entry(instance.data),
        reference.index,
        crash_text,
    )
    if reason:
        warn(
            f"{instance.name}: its data may hold writes that the others lack: "
            + reason
            + ". Inspect the copy before you delete it"
        )
