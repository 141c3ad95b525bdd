"""The search for drift and health problems, in the background of a preview.

Nodes are inspected over SSH, and members are queried over TLS.
"""

import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any, Final

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Cluster, Instance, Login
from etcd_component.model.errors import ReportedError
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import client
from etcd_component.ssh.connections import sharing
from etcd_component.ssh.errors import InspectionError, WorkstationError
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudo_password
from etcd_component.state.records.stack import StackRecord
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired, members, nodes, relay
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.collect.reachability import peers_reaching
from etcd_component.status.results import Observation, Report
from etcd_component.status.survey import query_members, ssh_ports

SECONDS: Final = 4.0
"""How long a preview waits for the observation, counted from the observation's start.

The limit is extended for logins with OpenSSH, and for members that give no direct answer.
"""
GRACE: Final = 0.3
"""The least time that `reports` waits, even if `SECONDS` have already passed."""
_CONNECT_SECONDS: Final = 2
"""The timeout for connecting to a node."""
_REQUEST_SECONDS: Final = 1.5
"""The timeout of a request to a member."""
_RELAY_SECONDS: Final = 8.0
"""The extra time, after the deadline, for members that must be queried through a node."""
_PROXY_SECONDS: Final = 6.0
"""The extra time for a login through the user's SSH proxy, which may be slow to start."""
_POLL_SECONDS: Final = 0.05
"""How often a wait checks whether the deadline applies and has passed."""
_TIMED_OUT: Final = "timed out"


def has_recorded_logins(clusters: Iterable[Cluster], previous: StackRecord) -> bool:
    """Return whether an update has used the login of each node, and all logins use OpenSSH.

    The nodes may then be inspected before the checks of an edit have passed. Only with OpenSSH do
    parallel commands share a login. Otherwise the checks and the inspection would each try a
    refused key, and sshd blocks an address after a few refusals.
    """
    return all(
        each.node.login.uses_openssh
        and each.name in previous.instances
        and each.node.login == previous.instances[each.name].login
        for cluster in clusters
        for each in cluster.present
    )


class DriftObserver:
    """A background observation that starts on creation, with the inventory's logins."""

    def __init__(self, clusters: Sequence[Cluster], previous: StackRecord) -> None:
        """Start the threads. `previous` is the recorded state to compare with."""
        self._clusters = clusters
        self._deadline = time.monotonic() + SECONDS
        # Private keys are written here; only the owner can read the directory.
        self._directory = tempfile.TemporaryDirectory(
            prefix="etcd-drift-", ignore_cleanup_errors=True
        )
        self._facts: dict[str, Facts | str] = {}
        self._observations: dict[str, Observation] = {}
        self._relays: dict[str, members.Dial] = {}
        self._cluster_count: int | None = None
        self._has_unreached = False
        """Whether a member gave no direct answer, so that a query through a node may follow."""
        self._is_awaited = False
        """Whether `reports` is waiting."""
        self._error = ""
        """Why a query failed. Unlike a timeout, it still holds at the next call of `reports`."""
        self._local_error = ""
        """A fault of this machine. It suppresses the reports, which would blame a node for it."""
        self.problem = ""
        """Why the last call of `reports` omitted some or all clusters; empty if it did not."""
        self._node_threads = {
            instance.name: _start_thread(self._inspect_node, instance)
            for cluster in clusters
            for instance in cluster.present
        }
        self._members_thread = _start_thread(self._query_clusters, previous)

    def inspects(self, clusters: Iterable[Cluster]) -> bool:
        """Return whether an observation of these clusters would inspect the same nodes alike."""
        return _list_inspections(clusters) == _list_inspections(self._clusters)

    def reports(self) -> list[Report]:
        """Wait until all have answered or the time is up, and return a report per cluster.

        Only the clusters in the state are reported, and new nodes are not waited for. Call
        `clean_up` after the last report.
        """
        self._extend_deadline(GRACE)
        self._is_awaited = True
        self._wait_for(self._members_thread)
        if self._has_unreached:
            self._members_thread.join(_RELAY_SECONDS)
        observations = [*self._observations.values()]
        for observation in observations:
            for member in observation.cluster.members:
                if member.name in self._node_threads:
                    self._wait_for(self._node_threads[member.name])
        self._is_awaited = False
        if self._local_error:
            self.problem = self._local_error
            return []
        is_complete = len(observations) == self._cluster_count
        self.problem = self._error or ("" if is_complete else "timed out while querying a member")
        return [analyze(self._with_facts(observation)) for observation in observations]

    def _extend_deadline(self, seconds: float) -> None:
        self._deadline = max(self._deadline, time.monotonic() + seconds)

    def _wait_for(self, thread: threading.Thread) -> None:
        # Poll, because other threads may extend the deadline. The deadline applies only while
        # `reports` is waiting, so until then wait without a limit.
        while thread.is_alive() and not (self._is_awaited and time.monotonic() >= self._deadline):
            thread.join(_POLL_SECONDS)

    def clean_up(self) -> None:
        """Remove the files with private keys."""
        self._directory.cleanup()

    def _with_facts(self, observation: Observation) -> Observation:
        # Omit the members that leave. They are not in the inventory, so their nodes were not
        # inspected, and must not be reported as timed out.
        facts = {
            member.name: self._facts.get(member.name, _TIMED_OUT)
            for member in observation.cluster.members
            if member.name in self._node_threads
        }
        ports = ssh_ports(observation.cluster, facts)
        return replace(observation, facts=facts, ssh_ports=ports, time=time.time())

    def _inspect_node(self, instance: Instance) -> None:
        login, directory = instance.node.login, Path(self._directory.name) / instance.name
        try:
            node = client.prepare(login, directory, dial_seconds=_CONNECT_SECONDS)
            if login.uses_openssh:
                # Drop a dead shared SSH connection first, and extend the deadline afterwards, so
                # that the wait for it does not use up the time of the new login.
                sharing.drop_if_dead(login, _CONNECT_SECONDS)
                seconds = SECONDS + _PROXY_SECONDS * route.is_proxied(login)
                seconds += sudo_password.SECONDS * sudo_password.is_usable(login)
                self._extend_deadline(seconds)
            self._relays[instance.name] = partial(relay.dial, node)
            self._facts[instance.name] = nodes.inspect(instance.cluster, instance.data_dir, node)
        except WorkstationError as error:
            self._local_error = str(error)
        except InspectionError as error:
            self._facts[instance.name] = str(error)
        except OSError as error:
            # This thread may outlive the deadline, and `clean_up` may have removed the key
            # directory meanwhile. Record the error instead of letting the thread crash.
            self._facts[instance.name] = error.strerror or str(error)

    def _query_clusters(self, previous: StackRecord) -> None:
        try:
            clusters = [*desired.formed_clusters(previous)]
        except ReportedError as error:
            self._error = str(error)
            return
        self._cluster_count = len(clusters)
        threads = [_start_thread(self._query_cluster, cluster) for cluster in clusters]
        for thread in threads:
            thread.join()

    def _query_cluster(self, cluster: DesiredCluster) -> None:
        try:
            tls = members.client_context(cluster, Path(self._directory.name))
            direct, status = query_members(cluster, tls, {}, _REQUEST_SECONDS)
            # Keep this observation as the fallback, in case the nodes take too long.
            self._observations[cluster.name] = Observation(cluster, direct, status, {}, 0)
            unreached = {url: each for url, each in direct.items() if not each.reached}
            if unreached:
                # Only the nodes can tell a closed port from a dead member, so wait for their facts.
                self._extend_deadline(nodes.SECONDS)
                self._has_unreached = True
            if relays := {
                member.client_url: self._relays[node]
                for member in cluster.members
                if member.client_url in unreached
                and (node := self._find_relay_node(member.name, cluster))
            }:
                # Query the reachable members again too, so that all Raft indexes are from about the
                # same moment.
                seen, status = query_members(cluster, tls, relays, _REQUEST_SECONDS, unreached)
                self._observations[cluster.name] = Observation(cluster, seen, status, {}, 0)
        except WorkstationError as error:
            self._local_error = str(error)
        except ReportedError as error:
            self._error = str(error)
        except OSError as error:
            self._error = error.strerror or str(error)

    def _find_relay_node(self, name: str, cluster: DesiredCluster) -> str:
        """Return the instance whose node can reach a member, if any: its own, or else a peer."""
        if name in self._node_threads:
            self._wait_for(self._node_threads[name])
        if isinstance(facts := self._facts.get(name), Facts):
            return name if facts.unit == "active" else ""
        for peer in cluster.members:
            if peer.name in self._node_threads:
                self._wait_for(self._node_threads[peer.name])
        inspected = {each.name: self._facts.get(each.name, "") for each in cluster.members}
        # A busy node omits the links that it has not tested in time. Such a peer may still reach
        # the member, so use it if no peer is known to reach the member.
        untried = (
            peer
            for peer, seen in inspected.items()
            if isinstance(seen, Facts)
            and all(link.name != name for link in seen.readings.network.links)
        )
        return next(chain(peers_reaching(name, inspected), untried), "")


def _list_inspections(clusters: Iterable[Cluster]) -> list[tuple[str, Login, str]]:
    instances = (each for cluster in clusters for each in cluster.present)
    return [(each.name, each.node.login, each.data_dir) for each in instances]


def _start_thread(target: Callable[..., None], *arguments: Any) -> threading.Thread:
    def run() -> None:
        try:
            target(*arguments)
        except RuntimeError:
            log_ignored()
            # Once the program is ending, starting a thread raises RuntimeError. Ignore the error
            # only then.
            if threading.main_thread().is_alive():
                raise

    # Daemon threads: a preview that fails for another reason does not wait for them.
    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread
