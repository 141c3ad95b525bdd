"""The action `status`, which compares the clusters of a stack with what the stack declares.

It changes nothing. The desired state comes from the stack's Pulumi state. All members are queried
over TLS and all nodes are inspected over SSH, in parallel and with short timeouts.
"""

import ssl
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from etcd_component.remote_agent import agent_file
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni import reader
from etcd_component.shared.patroni.learners import is_visible_learner
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.facts import Facts, FormerMember
from etcd_component.ssh import Login, client
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.settings import route
from etcd_component.state import backend
from etcd_component.status.analysis import analyze
from etcd_component.status.clients import with_clients
from etcd_component.status.collect import (
    desired,
    members,
    nodes,
    relay,
    scopes,
    servers,
    stored_scopes,
)
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.collect.members import ClusterStatus, Dial
from etcd_component.status.collect.reachability import peers_reaching
from etcd_component.status.postgres import with_postgres
from etcd_component.status.results import Observation, Report

_MAX_PARALLEL = 16


def status(stack: str, *, over_ssh: bool = True) -> list[Report]:
    """Return a report for each cluster of a stack.

    Raises ReportedError if the state cannot be read. `pulumi` must be on PATH, and the current
    directory must be the project's.
    """
    if over_ssh:
        agent_file.sha256()  # Pack the agent now, while Pulumi is still exporting the state.
    clusters = desired.read(backend.export_state(stack)["deployment"], stack)
    # Private keys are written here; only the owner can read the directory.
    with tempfile.TemporaryDirectory(prefix="etcd-status-") as directory:
        inspect = partial(
            _inspect_cluster, stack=stack, directory=Path(directory), over_ssh=over_ssh
        )
        with ThreadPoolExecutor(len(clusters)) as pool:
            return list(pool.map(inspect, clusters))


def _inspect_cluster(
    cluster: DesiredCluster, stack: str, directory: Path, *, over_ssh: bool
) -> Report:
    if cluster.missing:
        silent = _find_login_failures(cluster) if over_ssh else {}
        refusals = _refusals(_inspect_unformed(cluster, silent)) if over_ssh else {}
        seen = Observation(cluster, {}, ClusterStatus(), silent, time.time(), refusals=refusals)
        return analyze(replace(seen, ssh_ports=ssh_ports(cluster, silent)))
    tls = members.client_context(cluster, directory)
    facts: dict[str, Facts | str] = {}
    tunnels: dict[str, Dial] = {}
    inspections = {}
    with ThreadPoolExecutor(_MAX_PARALLEL) as pool:
        for member in cluster.members:
            if not (over_ssh and member.login):
                continue
            try:
                node = client.prepare(member.login, directory / member.name)
            except InspectionError as error:
                facts[member.name] = str(error)
                continue
            tunnels[member.client_url] = partial(relay.dial, node)
            inspections[member.name] = pool.submit(
                nodes.inspect, cluster.name, member.data_dir, node, is_brief=False
            )
        read = partial(reader.read, hints=scopes.role_prefixes(cluster))
        statuses, cluster_status = query_members(cluster, tls, tunnels, read_scopes=read)
        visited = visit_servers(cluster, statuses) if over_ssh else {}
    facts |= {name: inspection.result() for name, inspection in inspections.items()}
    if detours := _find_peer_tunnels(cluster, statuses, facts, tunnels):
        # Query the reachable members again too, so that all Raft indexes are from about the same
        # moment.
        unreached = {url: each for url, each in statuses.items() if not each.reached}
        statuses, cluster_status = query_members(
            cluster, tls, tunnels | detours, known=unreached, read_scopes=read
        )
    # Former members have no SSH login. If the current members were reached through a node, use that
    # tunnel for them too.
    urls = [each.client_url for each in cluster.members if isinstance(facts.get(each.name), Facts)]
    dial = next((tunnels[url] for url in urls if statuses[url].via_node), members.dial_directly)
    former = query_former(cluster, facts.values(), tls, dial)
    seen = Observation(
        cluster,
        statuses,
        cluster_status,
        facts,
        time.time(),
        former,
        _refusals(facts),
        visited,
        ssh_ports(cluster, facts),
    )
    report = analyze(seen)
    reading = _choose_scopes_reading(seen, has_quorum=report.has_quorum)
    return with_clients(with_postgres(report, seen, reading, stack), seen, reading, stack)


def visit_servers(
    cluster: DesiredCluster, statuses: Mapping[str, ObservedMember]
) -> servers.ServerReports:
    """Inspect the clients' servers, and have them test their connections to the voters.

    `statuses` is keyed by client URL.
    """
    if not any(each.healthy for each in statuses.values()):
        # Skip the test login. With no healthy member, it would wait for each member in turn, and
        # exceed the time limit of the inspection.
        return servers.observe(cluster.hosted, tries_login=False)
    # Include voters that have not answered this machine, because a later query through a peer's
    # node may still reach them.
    voters = tuple(urlsplit(url).netloc for url, each in statuses.items() if not each.is_learner)
    return servers.observe(cluster.hosted, voters=voters)


def _find_peer_tunnels(
    cluster: DesiredCluster,
    statuses: Mapping[str, ObservedMember],
    facts: Mapping[str, Facts | str],
    tunnels: Mapping[str, Dial],
) -> dict[str, Dial]:
    """Return, by client URL, a tunnel to each member that only its peers can reach.

    The tunnel goes over SSH through the node of such a peer.
    """
    urls = {member.name: member.client_url for member in cluster.members}
    return {
        url: tunnels[urls[peers[0]]]
        for name, url in urls.items()
        if not (statuses[url].reached or isinstance(facts.get(name), Facts))
        if (peers := peers_reaching(name, facts))
    }


def _choose_scopes_reading(seen: Observation, *, has_quorum: bool) -> ScopesReading:
    """Return the best reading of Patroni's scopes that a member has given.

    If all readings have failed and there is no quorum, the scopes are read from the nodes' disks.
    """
    readings = sorted(seen.status.readings.values(), key=lambda each: (each.error, each.is_stale))
    reading = readings[0] if readings else ScopesReading(error=seen.status.error)
    if reading.error and not has_quorum:
        return stored_scopes.read(seen.cluster, seen.inspected) or reading
    return scopes.without_kubernetes(reading, seen.cluster)


def ssh_ports(cluster: DesiredCluster, facts: Mapping[str, Facts | str]) -> dict[str, int]:
    """Return the effective SSH port of each instance whose inspection has failed."""
    failed = (each for each in cluster.members if isinstance(facts.get(each.name), str))
    return {each.name: route.effective_login(each.login).port for each in failed if each.login}


def _refusals(facts: Mapping[str, Facts | str]) -> dict[str, str]:
    return {
        name: each.refusal
        for name, each in facts.items()
        if isinstance(each, Facts) and each.refusal
    }


def _inspect_unformed(cluster: DesiredCluster, silent: Mapping[str, str]) -> dict[str, Facts | str]:
    """Inspect the claimed machines that accept a login, and return their facts by instance."""
    claimed = {
        each.name: (each.data_dir, each.login)
        for each in cluster.members
        if each.login and each.name not in silent
    }
    facts = for_each(lambda node: nodes.inspect(cluster.name, *node), claimed.values())
    return dict(zip(claimed, facts, strict=True))


def _find_login_failures(cluster: DesiredCluster) -> dict[str, str]:
    """Return why claimed machines accept no login, by instance.

    No update can form the cluster while a login fails.
    """
    claimed = {member.name: member.login for member in cluster.members if member.login}
    reasons = for_each(_login_failure, claimed.values())
    return {name: reason for name, reason in zip(claimed, reasons, strict=True) if reason}


def _login_failure(login: Login) -> str:
    try:
        return nodes.login_failure(login)
    except InspectionError as error:
        return str(error)


def query_members(
    cluster: DesiredCluster,
    tls: ssl.SSLContext,
    tunnels: Mapping[str, Dial],
    seconds: float = members.SECONDS,
    known: Mapping[str, ObservedMember] | None = None,
    *,
    read_scopes: members.ReadScopes | None = None,
) -> tuple[dict[str, ObservedMember], ClusterStatus]:
    """Return the status of each member by client URL, and the status of the cluster.

    A firewall may close the client ports to this machine. A member that is unreachable from here is
    therefore queried through its own node, if `tunnels` has its URL, and then through a node whose
    tunnel has worked for another member. `known` holds the results of direct queries, which are not
    repeated.
    """
    used: dict[str, Dial] = {}

    def retry_through(dial: Dial | None, url: str, direct: ObservedMember) -> ObservedMember:
        if direct.reached or dial is None:
            return direct
        relayed = members.query_member(url, tls, dial, seconds)
        if not relayed.reached:
            return direct
        used[url] = dial
        return replace(relayed, via_node=True)

    def query(url: str) -> ObservedMember:
        direct = (known or {}).get(url) or members.query_member(url, tls, seconds=seconds)
        if _may_be_foreign(cluster, direct):
            direct = ObservedMember(error="no answer")
        return retry_through(tunnels.get(url), url, direct)

    def query_all(urls: Sequence[str]) -> dict[str, ObservedMember]:
        first = _query_in_parallel(query, urls)
        other = next(iter(used.values()), None)
        return _query_in_parallel(lambda url: retry_through(other, url, first[url]), urls)

    statuses = query_all([member.client_url for member in cluster.members])
    unreached = (each for each in cluster.members if not statuses[each.client_url].reached)
    statuses |= query_all([each.former_url for each in unreached if each.former_url])
    # Try the leader first, because the other voters forward each login to it.
    voters = [
        url for url, status in statuses.items() if status.has_leader and not status.is_learner
    ]
    voters.sort(key=lambda url: not statuses[url].is_leader)
    ways = [(url, used.get(url, members.dial_directly)) for url in voters]

    def ask(endpoints: Sequence[tuple[str, Dial]]) -> ClusterStatus:
        return members.query_cluster(endpoints, tls, cluster.root_passwords, read_scopes)

    cluster_status = ask(ways)
    listed = {member.id for member in cluster_status.members or ()}
    leaders = sum(status.is_leader for status in statuses.values())
    if listed and (leaders > 1 or any(statuses[url].id not in listed for url in voters)):
        # Ask each of the other voters too, because the first answer may describe only one side of a
        # split brain.
        answers = [cluster_status, *for_each(ask, ([way] for way in ways[1:]))]
        told = {url: each for answer in answers for url, each in answer.memberships.items()}
        readings = {url: each for answer in answers for url, each in answer.readings.items()}
        cluster_status = replace(cluster_status, memberships=told, readings=readings)
    undeclared = [
        member.client_url
        for member in cluster_status.members or ()
        if member.client_urls and not statuses.keys() & set(member.client_urls)
    ]
    statuses |= query_all(undeclared)
    # Query each undeclared learner through a voter's node if its port is closed to this machine,
    # because Patroni may still reach it.
    voter_node = next((tunnels[url] for url in voters if url in tunnels), None)
    for learner in filter(is_visible_learner, cluster_status.members or ()):
        if (url := learner.client_url) in undeclared:
            statuses[url] = retry_through(voter_node, url, statuses[url])
    return statuses, cluster_status


def _may_be_foreign(cluster: DesiredCluster, direct: ObservedMember) -> bool:
    """Return whether a direct query may have failed because this machine is in another network.

    In such a network, a member's name does not resolve, or its address belongs to a machine with
    another certificate.
    """
    is_untrusted = direct.reached and not (direct.certificate or direct.expired)
    logins = (each.login for each in cluster.members if each.login and each.login.uses_openssh)
    return (is_untrusted or direct.is_unresolved) and any(map(route.is_proxied, logins))


def query_former(
    cluster: DesiredCluster, facts: Iterable[Facts | str], tls: ssl.SSLContext, dial: Dial
) -> dict[FormerMember, ObservedMember]:
    """Return the status of each member that a restore left behind, and that answers again.

    The candidates are the instances marked lost, and those that nodes remember although they were
    deleted from the inventory. A different etcd at the same address does not count.
    """
    remembered = [old for node in facts if isinstance(node, Facts) for old in node.left_behind]
    former = {old.client_url: old for old in (*cluster.left_behind, *remembered) if old.client_url}
    urls = sorted(former.keys() - {member.client_url for member in cluster.members})
    statuses = _query_in_parallel(lambda url: members.query_member(url, tls, dial), urls)
    return {
        former[url]: status
        for url, status in statuses.items()
        if not status.error and former[url].id in {0, status.id}
    }


def _query_in_parallel(
    query: Callable[[str], ObservedMember], urls: Sequence[str]
) -> dict[str, ObservedMember]:
    with ThreadPoolExecutor(_MAX_PARALLEL) as pool:
        return dict(zip(urls, pool.map(query, urls), strict=True))
