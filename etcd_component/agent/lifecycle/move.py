"""Commands `move-start` and `move`: a member follows its machine to a new address.

The command `claim` has already recorded the new address. `move-start` starts the member with a
local proxy (the relay), through which it reaches peers whose listed addresses are outdated. `move`
then waits for a quorum and updates the member list. All moved members are started before any waits,
so that `pulumi up --parallel 1` works too.
"""

from __future__ import annotations

from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.advice.remedy import UP, Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.decide import conflicts
from etcd_component.agent.etcd import membership
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.lifecycle import resume
from etcd_component.agent.member.checks import next_start
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.process import readiness, relay, start
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.connection import Connection, client_context, dial
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io.output import Refusal, doing, refuse, refusing, say
from etcd_component.shared.members import moving
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.operations.operations import Operation

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import MoveOptions
    from etcd_component.shared.machine.paths import Paths

_SECONDS = 2.0
_FAILURES = 3


def begin(run: Run[MoveOptions]) -> None:
    """Start the member at its new address, without waiting for it. Raises Refusal."""
    paths, instance, state = run.paths, Instance.load(run.paths), node_state.read(run.paths)
    if not _is_moving(run, instance, state):
        return
    if not instance.holds_member:
        say(f"{instance.name}: has no data, and rejoins at {instance.new_peer_url}")
        return
    # Ignore a restore that has not stopped the member yet, because `join` gives it up later in this
    # update.
    ending = () if state.is_stopped_for_restore else (Operation.RESTORE,)
    denial = f"{instance.name} cannot move"
    if reason := conflicts.objection(state, Operation.MOVE, denial, ending):
        refuse(reason)
    if not state.has_membership:
        resume.restore_membership(run, instance, state)
        state = node_state.read(paths)
    start.require_joined(instance, state)
    if not _is_rejoin_requested(run, state):
        next_start.require_none(instance, next_start.find_data_obstacles(instance))
    _stop(run, instance)
    _refuse_copy(instance, state)
    # Set the owner of the data, because data that was copied here may belong to another user.
    data_directory.prepare(instance)
    markers.end_port_change(paths)
    relay.install(paths, run.options.peers)
    systemd.require("daemon-reload")
    readiness.start(instance)
    say(f"{instance.name}: started at {instance.new_peer_url}")


def _stop(run: Run[MoveOptions], instance: Instance) -> None:
    """Stop etcd, which may still serve if the machine has kept its former address.

    There is no health check, because the other members may be down until they have moved too.
    Raises Refusal.
    """
    unit = instance.paths.unit
    with Turn(instance, run.waits.gate) as turn:
        if systemd.is_active(unit):
            turn.take()
        doing("stopping etcd")
        turn.confirm()
        # Kill etcd: in a clean stop, a leader without its peers would spend seconds on a leader
        # transfer.
        systemd.kill(unit)


def _is_moving(run: Run[MoveOptions], instance: Instance, state: NodeState) -> bool:
    """Return whether a move is in progress, and end one that a restore has made obsolete.

    Raises Refusal if the data has disappeared during the move.
    """
    # If a restore has reset the member, the cluster does not know it at any address. There is then
    # nothing to move, so end the move.
    is_new = not (instance.holds_member or state.has_joined)
    if state.is_moving and is_new:
        _end(instance.paths)
    if is_new or not state.is_moving:
        say(f"{instance.name}: no move is in progress")
        return False
    if not (instance.holds_member or _is_rejoin_requested(run, state)):
        refuse(
            Text(
                "{name} is moving, but its data is no longer in {data}. {fix}",
                name=instance.name,
                data=instance.data,
                fix=Remedy(
                    "Mount its data disk; if the data is lost, raise {rejoin} on this {host}."
                    " Then run {up}",
                    rejoin=Edit("etcd_rejoin", EditKind.RAISE, instance.name),
                    up=UP,
                ),
            )
        )
    return True


def _is_rejoin_requested(run: Run[MoveOptions], state: NodeState) -> bool:
    """Return whether etcd_rejoin was raised, so that `join` may replace the member's data.

    The move is still needed then, because `join` finds the member to replace by its new URL.
    """
    return run.options.rejoin > state.rejoin_done


def _refuse_copy(instance: Instance, state: NodeState) -> None:
    """Raise Refusal if the member answers at its former address, while it is stopped here.

    Two processes with one member ID could vote twice. An answer is proof, because only this member
    has a certificate with its name. No answer is the usual case, and lets the move go on.
    """
    former = state.moved_from
    # Also try the port in the last known member list. After an interrupted change of the peer port,
    # etcd at the former address still listens on that one.
    listed = (each.peer_url for each in state.members_seen if each.name == instance.name)
    ports = dict.fromkeys(urlsplit(url).port for url in (instance.peer_url, *listed))
    if not any(
        _is_served_at(instance, former, f"https://{instance.name}:{port}") for port in ports
    ):
        return
    # Disable the unit: on a clone of the whole machine, the next boot would start the copy.
    systemd.require("disable", "-q", instance.paths.unit)
    refuse(
        Text(
            "{name} still runs on {former}, so the data here is a copy, and was not started."
            " Restore the address {former} in the {inventory}; or disable {unit} there, copy its"
            " {data} here again, and run `pulumi up`",
            name=instance.name,
            former=former,
            unit=instance.paths.unit,
            data=instance.data,
        )
    )


def _is_served_at(instance: Instance, address: str, url: str) -> bool:
    pki = instance.paths.pki
    tls = client_context(pki / "ca.crt", pki / "server.crt", pki / "server.key")
    try:
        Connection(url, tls, lambda _, port, limit: dial(address, port, limit)).served_certificate(
            _SECONDS
        )
    except ApiError:
        return False
    return True


def finish(run: Run[MoveOptions]) -> None:
    """Tell the cluster the new peer URLs of all moved members. Raises Refusal."""
    instance, session = Instance.load(run.paths), Session.from_run(run)
    state = node_state.read(run.paths)
    if not _is_moving(run, instance, state):
        return
    session.choose(_await_quorum(run, instance, state, session.client))
    for member in moving.list_url_updates(session.members(), parse_peers(run.options.peers)):
        doing(f"announcing the peer URL {member.peer_url}")
        problem = f"updating the peer URL of {member.name} to {member.peer_url} failed"
        with refusing(ApiError, problem, "Run `pulumi up` again"):
            membership.update(session, instance, member, run.waits.announce)
    # Wait until the member has applied the new URLs, because it then runs without the relay
    # (`member.process.relay`).
    if not _is_rejoin_requested(run, state):
        readiness.start_member(run, instance, session.client, run.waits.start)
    elif instance.holds_member:
        readiness.wait_and_explain(instance, session.client, run.waits.can_run)
    _end(run.paths)
    say(f"{instance.name}: the cluster knows it at {instance.peer_url}")


def _await_quorum(
    run: Run[MoveOptions], instance: Instance, state: NodeState, client: EtcdClient
) -> list[str]:
    """Wait for a quorum, and return the client URL of one ready voter, in a list.

    This member may need a snapshot, which the leader can only send to its new URL. Until then its
    own member list may have only former addresses, so the lists of the others count too. Raises
    Refusal.
    """
    doing("waiting for a quorum")
    unit, moved = instance.paths.unit, parse_peers(run.options.peers)
    listed = {peer.name: peer for peer in (*instance.known_peers(), *moved)}
    urls = dict.fromkeys([instance.peer_url, *(peer.url for peer in listed.values())])
    if instance.holds_member:
        readiness.start(instance)
    failures = systemd.show(unit).restarts
    for _ in attempts(run.waits.start):
        for url in urls:
            members = client.members_or_none(url) or ()
            if instance.name not in {member.name for member in members}:
                continue
            if ready := next(filter(client.takes_part, moving.endpoints(members, moved)), ""):
                return [ready]
        reason = readiness.why_given_up(systemd.show(unit), failures, _FAILURES)
        if reason and not _is_rejoin_requested(run, state):
            readiness.fail_with_diagnosis(run, instance, client, reason)
    raise Refusal(
        f"{instance.name} runs at its new address, but there is no quorum within"
        f" {run.waits.start:g} s; its data is intact. Start the other members, open their peer"
        " ports to the new addresses, or correct their addresses too. Then run `pulumi up` again",
        "\n".join([*readiness.describe_peers(client, listed.values()), systemd.journal_tail(unit)]),
    )


def _end(paths: Paths) -> None:
    relay.remove(paths)
    systemd.require("daemon-reload")
    # Delete the record of etcd's start, so that the command `rollout` restarts the member, which
    # then runs without the relay.
    markers.forget_start(paths)
    markers.end_move(paths)
