"""The action `status`: compares the clusters of a stack with what the stack declares.

It changes nothing. The stack's state says what is desired; all members are queried over TLS and all
nodes are inspected over SSH, in parallel and with short limits.
"""

import ssl
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

from etcd_component.etcd_api import connection
from etcd_component.model.errors import ReportedError
from etcd_component.ssh import client
from etcd_component.ssh.client import SshClient
from etcd_component.ssh.errors import InspectionError
from etcd_component.state import backend
from etcd_component.status import desired, former_members, members, nodes
from etcd_component.status.analysis import analyze
from etcd_component.status.desired import DesiredCluster, DesiredMember, Files
from etcd_component.status.facts import Facts
from etcd_component.status.formats import as_json, as_text
from etcd_component.status.members import ClusterStatus, MemberStatus
from etcd_component.status.results import ExitStatus, Observation, Report

__all__ = ["ExitStatus", "Report", "ReportedError", "as_json", "as_text", "status"]

_MAX_PARALLEL = 16


def status(stack: str, *, over_ssh: bool = True) -> list[Report]:
    """A report for each cluster of a stack. Raises ReportedError if its state cannot be read.

    `pulumi` must be on PATH, and the current directory the project's.
    """
    clusters = desired.read(backend.export_state(stack)["deployment"], stack)
    with (
        # Private keys are written here; only the owner can read the directory.
        tempfile.TemporaryDirectory(prefix="etcd-status-") as directory,
        ThreadPoolExecutor(max_workers=len(clusters)) as pool,
    ):
        futures = [
            pool.submit(_inspect_cluster, cluster, Path(directory), over_ssh=over_ssh)
            for cluster in clusters
        ]
        return [future.result() for future in futures]


def _inspect_cluster(cluster: DesiredCluster, directory: Path, *, over_ssh: bool) -> Report:
    if cluster.missing:
        return analyze(Observation(cluster, {}, ClusterStatus(), {}, time.time()))
    ssh_clients = {
        member.name: _way(member.files, directory / member.name)
        for member in cluster.members
        if over_ssh and member.files
    }
    tls = members.client_context(cluster, directory)
    with ThreadPoolExecutor(_MAX_PARALLEL) as pool:
        futures = {
            member.name: pool.submit(_inspect_node, cluster, member, ssh_clients[member.name])
            for member in cluster.members
            if member.name in ssh_clients
        }
        member_statuses, cluster_status = query_members(cluster, tls, ssh_clients)
        facts = {name: future.result() for name, future in futures.items()}
    former = former_members.running(
        former_members.known(cluster, facts.values()),
        tls,
        _way_to_others(cluster, member_statuses, ssh_clients),
    )
    return analyze(
        Observation(cluster, member_statuses, cluster_status, facts, time.time(), former)
    )


def _way_to_others(
    cluster: DesiredCluster,
    statuses: Mapping[str, MemberStatus],
    ssh_clients: Mapping[str, SshClient | str],
) -> members.Dial:
    """How to reach a machine without a login: through a node, if members were reached that way."""
    for member in cluster.members:
        ssh_client = ssh_clients.get(member.name)
        if statuses[member.client_url].via_node and isinstance(ssh_client, SshClient):
            return ssh_client.dial
    return connection.dial


def _way(files: Files, directory: Path) -> SshClient | str:
    """The SSH connection to a node; a text is the reason why there is none."""
    try:
        return client.prepare(files.login, directory)
    except InspectionError as error:
        return str(error)


def _inspect_node(
    cluster: DesiredCluster, member: DesiredMember, ssh_client: SshClient | str
) -> Facts | str:
    if isinstance(ssh_client, str):
        return ssh_client
    assert member.files is not None
    try:
        return nodes.inspect(cluster.name, member.files, ssh_client)
    except InspectionError as error:
        return str(error)


def query_members(
    cluster: DesiredCluster,
    tls: ssl.SSLContext,
    ssh_clients: Mapping[str, SshClient | str],
    seconds: float = members.SECONDS,
) -> tuple[dict[str, MemberStatus], ClusterStatus]:
    """The status of each member, by client URL, and that of the cluster.

    A member that is unreachable from here is queried through its node, if `ssh_clients` has one.
    """
    clients_by_url = {member.client_url: ssh_clients.get(member.name) for member in cluster.members}

    def query(url: str) -> MemberStatus:
        direct = members.query_member(url, tls, seconds=seconds)
        ssh_client = clients_by_url.get(url)
        if direct.reached or not isinstance(ssh_client, SshClient):
            return direct
        # A firewall may block the client port from here, but not from the node itself.
        through_node = members.query_member(url, tls, ssh_client.dial, seconds)
        return replace(through_node, via_node=True) if through_node.reached else direct

    def dial(url: str) -> members.Dial:
        ssh_client = clients_by_url.get(url)
        return (
            ssh_client.dial
            if statuses[url].via_node and isinstance(ssh_client, SshClient)
            else connection.dial
        )

    statuses = _in_parallel(query, [member.client_url for member in cluster.members])
    # The leader first, because the others forward each login to it.
    voters = [
        url for url, status in statuses.items() if status.has_leader and not status.is_learner
    ]
    voters.sort(key=lambda url: not statuses[url].is_leader)
    cluster_status = members.query_cluster(
        [(url, dial(url)) for url in voters], tls, cluster.root_passwords
    )
    undeclared = [
        member.client_url
        for member in cluster_status.members or ()
        if member.client_urls and not statuses.keys() & set(member.client_urls)
    ]
    return statuses | _in_parallel(query, undeclared), cluster_status


def _in_parallel(
    query: Callable[[str], MemberStatus], urls: Iterable[str]
) -> dict[str, MemberStatus]:
    urls = list(urls)
    with ThreadPoolExecutor(_MAX_PARALLEL) as pool:
        return dict(zip(urls, pool.map(query, urls), strict=True))
