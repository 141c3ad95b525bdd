"""Bootstrapping a cluster with the other founders, which may start much later.

The founders are the voters that were declared when the cluster was created.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.decide.admission import LEARNER, VOTER
from etcd_component.agent.decide.joining import pending_founders
from etcd_component.agent.decide.node_state import NEW
from etcd_component.agent.etcd import peers, wal
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import client_url, config_file, software
from etcd_component.agent.member.process import readiness
from etcd_component.agent.runtime import markers, node_state
from etcd_component.shared.io.output import doing, say
from etcd_component.shared.members.peer import parse_peers

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import JoinOptions

_PAUSE = 1.0
"""Seconds between two checks of the other founders."""
_ELECTION = 15.0
"""Seconds that a majority of the founders has to become ready without the others."""


class _OthersToComeError(Exception):
    """Some founders have not started yet, and nothing else is missing."""


def _founder_watch(
    run: Run[JoinOptions], instance: Instance, client: EtcdClient, founders: str
) -> Callable[[float], bool]:
    """Return a callback for the wait until this founder is ready.

    The callback ends the wait by raising `_OthersToComeError` if it only depends on founders that a
    later step of the update will start.
    """
    next_look = run.waits.founders

    def watch(waited: float) -> bool:
        nonlocal next_look
        if not instance.holds_member:
            return False
        state = node_state.read(instance.paths)
        # Record that etcd has written data. The data may contain votes, so this founder must never
        # bootstrap again without that data.
        has_written = wal.note_identity(instance.paths, state, instance.data)
        if waited >= next_look and has_written:
            next_look = waited + _PAUSE
            reports = peers.observe(client, instance.known_peers(founders))
            doing("waiting for etcd to be ready")
            missing = pending_founders(founders, reports)
            # If a majority has started, keep waiting for its election. Otherwise the stack's state
            # would record as unformed a cluster that forms a moment later.
            is_electing = 2 * len(missing) < len(parse_peers(founders)) and waited < _ELECTION
            if missing and not is_electing:
                verb = "have" if len(missing) > 1 else "has"
                raise _OthersToComeError(f"{', '.join(missing)} {verb} not begun yet")
        return False

    return watch


def bootstrap(run: Run[JoinOptions], instance: Instance, client: EtcdClient) -> None:
    """Start this founder, and wait for the others that have started. Raises Refusal."""
    founders = run.options.founders
    # Advertise the real client URL. An earlier attempt to join as a learner may have hidden it from
    # Patroni.
    client_url.end_hiding(instance.paths)
    markers.permit_bootstrap(instance.paths)
    prepare(run, instance, NEW, founders)
    if await_others(run, instance, client, founders):
        run.result.member = "running"
        others = [peer for peer in parse_peers(founders) if peer.name != instance.name]
        say(
            f"{instance.name}: bootstrapped the cluster with {len(others)} other members; runs,"
            f" {query_role(instance, client)}"
        )


def has_begun(instance: Instance, state: NodeState) -> bool:
    """Return whether the instance is a founder that has started but not joined yet."""
    return instance.holds_member and state.initial_state == NEW


def began_with_others(instance: Instance, state: NodeState, founders: str) -> bool:
    """Return whether the instance started with other founders; False if `founders` is empty."""
    differ = set(state.initial_cluster.split(",")) != set(founders.split(","))
    return bool(founders) and has_begun(instance, state) and differ


def await_others(
    run: Run[JoinOptions], instance: Instance, client: EtcdClient, founders: str
) -> bool:
    """Start a founder, wait for the others, and return whether this founder is ready.

    If other founders have not started, return False and leave etcd running. Waiting longer would
    not help: the Pulumi step that starts them may be waiting for this step to finish.
    """
    watch = _founder_watch(run, instance, client, founders)
    try:
        readiness.start_member(run, instance, client, run.waits.start, watch)
    except _OthersToComeError as missing:
        markers.end_bootstrap(instance.paths)
        run.result.member = "waiting"
        say(f"{instance.name}: started as a founder; {missing}")
        return False
    return True


def prepare(run: Run[JoinOptions], instance: Instance, state: str, initial_cluster: str) -> None:
    """Prepare etcd to start without data. Raises Refusal.

    `state` is `new` to bootstrap with the founders, or `existing` to join; `initial_cluster` lists
    the members.
    """
    paths = instance.paths
    markers.forget_identity(paths)
    software.link_version(paths, run.options.version)
    config_file.write_joining(paths, state, initial_cluster, run.options.token)
    markers.forget_left(paths)
    data_directory.prepare(instance)


def query_role(instance: Instance, client: EtcdClient) -> str:
    """Return `voter` or `learner`, as the peer port reports; `unknown` if it does not answer."""
    own = instance.find_own_entry(client.members_or_none(instance.peer_url, 10) or ())
    if own is None:
        return "unknown"
    return VOTER if own.is_voter else LEARNER
