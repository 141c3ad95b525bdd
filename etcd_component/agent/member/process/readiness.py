"""Starting a member, waiting until it is ready, and recording its state."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.decide import peer_reports
from etcd_component.agent.etcd import peers, wal
from etcd_component.agent.etcd.client import advance_log
from etcd_component.agent.member.checks import divergence
from etcd_component.agent.member.installation import config_file
from etcd_component.agent.member.process import shutdown
from etcd_component.agent.member.process.start import is_up_to_date
from etcd_component.agent.probes import crash, survey
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import pause_after
from etcd_component.etcd_api.members import voter_urls
from etcd_component.shared.diagnosis.symptom import CauseScope
from etcd_component.shared.io.output import doing, progress, refuse, say
from etcd_component.shared.members.divergence import ONLY_COPY, PROBLEM
from etcd_component.shared.members.peer import Peer

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import PeerOptions
    from etcd_component.agent.system.systemd import UnitState

_PAUSE = 0.1
"""The minimum number of seconds between two checks."""
_SILENCE = 5.0
"""Seconds of waiting after which a message lists the members that do not answer."""
_IDLE = 4.0
"""Seconds between two calls of `_advance_log`, for a member that may be waiting for a log entry."""
_ADVANCE_SECONDS = 1.0
_FAILOVER = 0.2
"""Seconds that clients get to move to the other members before a restarted member returns.

The pause keeps two loads on the other members apart: first many clients log in to them again, and
then this member's start makes each of them hash its database.
"""
_FAILURES = 3
"""The number of failed starts after which waiting is useless."""

STOPPED = "it exited"
FAILED = "it failed"
FLAPS = "it keeps failing and restarting"


def await_member(
    run: Run[PeerOptions],
    instance: Instance,
    client: EtcdClient,
    seconds: float,
    watch: Callable[[float], bool] | None = None,
) -> None:
    """Wait until the member is ready. Raises Refusal after `seconds`, or if it cannot run.

    `watch` is for a member that is still joining. It is called with the seconds waited while etcd
    is starting, and returns whether it has reported the member's progress.
    """
    doing("waiting for etcd to be ready")
    announced = False

    def check(state: UnitState, waited: float) -> None:
        nonlocal announced
        # systemd reports the unit as starting until etcd is ready, so call `watch` during that
        # time.
        if watch is not None and state.is_starting and watch(waited):
            announced = True
        if waited >= _SILENCE and not announced:
            announced = True
            _say_who_is_missing(instance, client, run.options.peers)

    reason = _why_not_ready(instance, client, seconds, _FAILURES, check)
    if reason:
        fail_with_diagnosis(run, instance, client, reason)


def wait_and_explain(instance: Instance, client: EtcdClient, seconds: float, unit: str = "") -> str:
    """Wait up to `seconds` for a started member. Return why it is not ready, or "" if it is.

    `unit` is the unit that runs the member, if that is not ours.
    """
    doing(f"checking whether {instance.name} can run with its data")
    return _why_not_ready(instance, client, seconds, _FAILURES - 1, lambda *_: None, unit)


def _why_not_ready(
    instance: Instance,
    client: EtcdClient,
    seconds: float,
    limit: int,
    check: Callable[[UnitState, float], None],
    unit: str = "",
) -> str:
    """Wait until the member is ready. Return why the wait was given up, or "" on success.

    `limit` is the maximum number of failed starts; `check` is called while the member is not ready.
    """
    unit, begun = unit or instance.paths.unit, time.monotonic()
    state = systemd.show(unit)
    failures, turn = state.restarts, 0
    pid, started = state.main_pid, 0.0
    while True:
        waited = time.monotonic() - begun
        if state.is_active and not state.has_job and client.takes_part(instance.client_url):
            return ""
        check(state, waited)
        if reason := why_given_up(state, failures, limit):
            return reason
        if waited >= seconds:
            return Coded("quorum-timeout", "no quorum within {seconds:g} s", seconds=seconds)
        if waited >= (turn + 1) * _IDLE:
            turn += 1
            _advance_log(instance, client, turn)
        if state.main_pid != pid:
            # A new process is usually ready in a moment, however long the wait has been. So begin
            # again with short pauses.
            pid, started = state.main_pid, waited
        time.sleep(pause_after(waited - started, _PAUSE))
        state = systemd.show(unit)


def _advance_log(instance: Instance, client: EtcdClient, turn: int) -> None:
    """Make an idle cluster write an entry to its Raft log; `turn` chooses the voter that is asked.

    etcd does not raise its applied index for a snapshot, only for the next entry. Until then, a
    member that was more than 5000 entries behind refuses its own announcement ("too many
    requests"), and does not become ready. Source: `applySnapshot` in `server/etcdserver/server.go`,
    3.5 to 3.7.
    """
    members = client.members_or_none(instance.new_peer_url, _ADVANCE_SECONDS) or ()
    if urls := voter_urls(members, instance.peer_urls):
        advance_log(client, urls[turn % len(urls)], _ADVANCE_SECONDS)


def why_given_up(state: UnitState, failures: int, limit: int) -> str:
    """Return why further waiting for the unit is useless; empty if it may still become ready.

    `failures` is the unit's restart count before the wait, and `limit` the maximum number of
    further restarts.
    """
    # While a start is still queued, the unit shows its previous state. So give up only if systemd
    # has no job for the unit.
    if not state.has_job and state.active == "inactive":
        return STOPPED
    if not state.has_job and state.active == "failed":
        return FAILED
    return FLAPS if state.restarts >= failures + limit else ""


def describe_peers(client: EtcdClient, known: Iterable[Peer]) -> list[str]:
    """Return one line for each peer: name, address and state."""
    return [str(report) for report in peers.observe(client, known).all]


def _say_who_is_missing(instance: Instance, client: EtcdClient, named: str) -> None:
    reports = peers.observe(client, instance.known_peers(named)).all
    missing = [str(report) for report in reports if report.state.kind != peer_reports.FORMED]
    doing("waiting for etcd to be ready")
    if missing:
        progress(f"{instance.name}: waiting for the other members; these do not answer:")
        say("\n".join(missing))


def fail_with_diagnosis(
    run: Run[PeerOptions], instance: Instance, client: EtcdClient, reason: str
) -> None:
    """Raise Refusal with what keeps the member from becoming ready, and the fix."""
    unit = instance.paths.unit
    last_crash = crash.observe(instance, systemd.show(unit))
    reports = describe_peers(client, instance.known_peers(run.options.peers))
    details = "\n".join([*reports, systemd.journal_tail(unit)])
    if peers.is_unknown_to_peers(client, instance, run.options.peers):
        # Stop the unit: a removed member may fail instead of exiting, and systemd would restart it
        # forever.
        systemd.stop(unit)
        refuse(
            Text(
                "{name} was removed from its cluster, so it cannot come back with its data. {fix}",
                name=instance.name,
                fix=Remedy(
                    "Raise {rejoin} on this {host} to let it join again; a copy of its data is"
                    " kept",
                    rejoin=Edit("etcd_rejoin", EditKind.RAISE, instance.name),
                ),
            ),
            details,
        )
    if evidence := divergence.find_evidence(instance, systemd.show(unit)):
        refuse(
            Text(
                "{name} {problem} ({evidence}). {fix}",
                name=instance.name,
                problem=PROBLEM,
                evidence=evidence,
                fix=Remedy(
                    "Raise {rejoin} on this {host} to let it join again; {only_copy}",
                    only_copy=ONLY_COPY,
                    rejoin=Edit("etcd_rejoin", EditKind.RAISE, instance.name),
                ),
            ),
            details,
        )
    symptom = f"{instance.name} does not become ready: " + reason
    if explained := survey.explain(instance.paths, run.options.peers, symptom, CauseScope.START):
        refuse(explained, details)
    cause = f" ({last_crash.text})" if last_crash else ""
    fix = "Fix that and run `pulumi up` again"
    if last_crash.kind == crash.DATA:
        fix = Remedy(
            "Raise {rejoin} on this {host} to let it join again; a copy of its data is kept",
            rejoin=Edit("etcd_rejoin", EditKind.RAISE),
        )
    refuse(
        Text(
            "{name} does not become ready: {reason}{cause}. {fix}",
            name=instance.name,
            reason=reason,
            cause=cause,
            fix=fix,
        ),
        details,
    )


# ---- starting


def start(instance: Instance) -> None:
    """Start the unit unless it is running or starting, and enable it. Do not wait for it.

    A plain `systemctl start` would wait until etcd is ready, but the first member of a new cluster
    of three cannot become ready alone.
    """
    unit = instance.paths.unit
    state = systemd.show_or_refuse(unit)
    if not state.enabled:
        systemd.require("enable", "-q", unit)
    # This also covers a unit that is waiting for systemd's next automatic restart: start it at
    # once.
    if not state.is_active and not state.is_starting:
        systemd.restart_without_waiting(unit)


def start_member(
    run: Run[PeerOptions],
    instance: Instance,
    client: EtcdClient,
    seconds: float,
    watch: Callable[[float], bool] | None = None,
) -> None:
    """Start the member, wait until it is ready, and record its state. Raises Refusal."""
    start(instance)
    state = node_state.read(instance.paths)
    await_member(run, with_running_client_url(instance, state, client), client, seconds, watch)
    record_joined(instance, client)


def with_running_client_url(instance: Instance, state: NodeState, client: EtcdClient) -> Instance:
    """Return the instance with the client URL that its running process uses.

    A changed client URL in the configuration applies only after the member's restart.
    """
    if not systemd.is_active(instance.paths.unit) or is_up_to_date(instance.paths, state):
        return instance
    own = instance.find_own_entry(client.members_or_none(instance.peer_url) or ())
    return replace(instance, client_url=own.client_url) if own and own.client_url else instance


def restart_member(run: Run[PeerOptions], instance: Instance, client: EtcdClient) -> None:
    """Restart the member and wait until it is ready. Raises Refusal."""
    doing("restarting etcd")
    systemd.enable(instance.paths.unit)
    linger = _FAILOVER if node_state.known_peers(instance.paths) else 0
    shutdown.begin("restart", instance.paths.unit, instance.data, linger)
    await_member(run, instance, client, run.waits.start)
    record_joined(instance, client)


# ---- recorded state


def record_joined(instance: Instance, client: EtcdClient) -> None:
    """Record that the member has joined, and remove the other members from its configuration.

    See `config_file.write_joined` for the reason.
    """
    state = node_state.read(instance.paths)
    wal.note_identity(instance.paths, state, instance.data)
    remember_peers(instance, state, client)
    markers.end_bootstrap(instance.paths)
    if state.has_loaded_new_endpoint:
        markers.end_endpoint_change(instance.paths)
    alone = f"{instance.name}={instance.new_peer_url}"
    if not state.has_joined or state.initial_cluster != alone:
        config_file.write_joined(instance, state)


def remember_peers(instance: Instance, state: NodeState, client: EtcdClient) -> None:
    """Save the other members, so that this one can find its cluster again."""
    members = client.members_or_none(instance.peer_url, 10)
    # Keep the saved peers if the member does not answer: an empty file would mean that this is the
    # only member.
    if members is None:
        return
    others = (member for member in members if not member.is_at(instance.peer_urls))
    peers = tuple(Peer(member.label, member.peer_url) for member in others)
    if peers != state.known_peers or not state.knows_peers:
        markers.note_peers(instance.paths, peers)
