"""Bootstrapping a cluster with the other founders, which may start much later."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.decide.admission import LEARNER, VOTER
from etcd_component.agent.decide.joining import founders_to_come
from etcd_component.agent.decide.peer import parse_peers
from etcd_component.agent.etcd import peers, wal
from etcd_component.agent.install import configure
from etcd_component.agent.member import config_file, readiness, software, start
from etcd_component.agent.system import files
from etcd_component.agent.system.output import doing, say

if TYPE_CHECKING:
    from etcd_component.agent.etcd.client import Client
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import JoinOptions

NEW, EXISTING = "new", "existing"
_PAUSE = 1.0
"""Seconds between two checks of the other founders."""


class _OthersToComeError(Exception):
    """Some founders have not started yet, and nothing else is missing."""

    def __init__(self, names: tuple[str, ...]) -> None:
        super().__init__()
        self.names = names


class _FounderWatcher:
    """Stops waiting for founders that a later step of the update will start."""

    has_reported = False

    def __init__(
        self, run: Run[JoinOptions], instance: Instance, client: Client, founders: str
    ) -> None:
        self._instance = instance
        self._client = client
        self._founders = founders
        self._next_look = run.waits.founders

    def check(self, waited: float) -> None:
        if not self._instance.holds_member:
            return
        # From now on its data may contain votes, so it must never bootstrap again without it.
        wal.note_identity(self._instance.paths, self._instance.data)
        if waited < self._next_look or not self._instance.paths.identity.exists():
            return
        self._next_look = waited + _PAUSE
        known = self._instance.known_peers(self._founders)
        missing = founders_to_come(self._founders, peers.observe(self._client, known))
        doing("waiting for etcd to be ready")
        if missing:
            raise _OthersToComeError(missing)


def bootstrap(run: Run[JoinOptions], instance: Instance, client: Client) -> None:
    """Start this founder, and wait for the others that have started. Raises Refusal."""
    founders = run.options.founders
    start.permit_bootstrap(instance.paths)
    prepare(run, instance, NEW, founders)
    if await_others(run, instance, client, founders):
        run.result.member = "running"
        others = [peer for peer in parse_peers(founders) if peer.name != instance.name]
        say(
            f"{instance.name}: bootstrapped the cluster with {len(others)} other members; runs,"
            f" {role(instance, client)}"
        )


def resume(run: Run[JoinOptions], instance: Instance, client: Client) -> bool:
    """Start a founder again. Returns whether it is ready. Raises Refusal."""
    text = files.read_text(instance.paths.membership)
    return await_others(run, instance, client, files.value_in(text, "initial-cluster"))


def has_begun(instance: Instance) -> bool:
    """Whether it is a founder that has started but not joined its cluster yet."""
    text = files.read_text(instance.paths.membership)
    return instance.holds_member and files.value_in(text, "initial-cluster-state") == NEW


def began_with_others(instance: Instance, founders: str) -> bool:
    """Whether it has started with a different list of founders; false if `founders` is empty."""
    text = files.read_text(instance.paths.membership)
    recorded = set(files.value_in(text, "initial-cluster").split(","))
    return bool(founders) and has_begun(instance) and recorded != set(founders.split(","))


def was_joining(instance: Instance) -> bool:
    """Whether it was joining an existing cluster and has not finished."""
    text = files.read_text(instance.paths.membership)
    return not instance.has_joined and files.value_in(text, "initial-cluster-state") == EXISTING


def await_others(run: Run[JoinOptions], instance: Instance, client: Client, founders: str) -> bool:
    """Start a founder and wait for the others. Returns whether it is ready.

    If other founders have not started, it returns false and etcd keeps running: the step that
    starts them may be waiting for this one to finish.
    """
    watcher = _FounderWatcher(run, instance, client, founders)
    try:
        readiness.start_member(run, instance, client, run.waits.start, watcher)
    except _OthersToComeError as missing:
        files.remove(instance.paths.bootstrapping)
        run.result.member = "waiting"
        verb = "have" if len(missing.names) > 1 else "has"
        say(
            f"{instance.name}: started as a founder; {', '.join(missing.names)} {verb} not begun"
            " yet"
        )
        return False
    return True


def prepare(run: Run[JoinOptions], instance: Instance, state: str, initial_cluster: str) -> None:
    """Prepare etcd to start without data. Raises Refusal.

    `state` is `new` to bootstrap with the founders, or `existing` to join; `initial_cluster` lists
    the members.
    """
    paths = instance.paths
    files.remove(paths.identity)
    software.link_version(paths, run.options.version)
    config_file.write_joining(paths, state, initial_cluster, run.options.token)
    files.remove(paths.left)
    configure.prepare_data_directory(instance)


def role(instance: Instance, client: Client) -> str:
    """`voter` or `learner`, as reported on its peer port; `unknown` if it does not answer."""
    own = instance.own_among(client.members_or_none(instance.peer_url, 10) or ())
    if own is None:
        return "unknown"
    return VOTER if own.is_voter else LEARNER
