"""Proposes a new cluster beside one that `inspect` finds unfit for adoption. Performs no I/O."""

import itertools
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Any

from etcd_component.etcd_api.members import Member
from etcd_component.inventory.values.prefixes import directory
from etcd_component.model import releases
from etcd_component.model.errors import InvalidValue
from etcd_component.shared.adoption.adoption import endpoint, obstacles
from etcd_component.shared.adoption.adoption_ways import is_move
from etcd_component.shared.adoption.contents import DATA_PARENTS, ClusterKeys
from etcd_component.shared.adoption.found import Found
from etcd_component.shared.patroni.scope import V2, Scope, client_prefix
from etcd_component.status.discovery.inspection import Inspection
from etcd_component.status.discovery.patroni_scopes import MachineAnswer, scopes_in

_NAME, _FIRST_PORT, _PORT_STEP = "dcs", 2479, 100
_PORTS = 3
"""The number of consecutive ports needed: for clients, peers and a monitored node's metrics."""


@dataclass(frozen=True, slots=True)
class OldMember:
    """A running etcd that another tool has installed."""

    machine: MachineAnswer
    found: Found
    store: ClusterKeys


@dataclass(frozen=True, slots=True)
class Proposal:
    """A new cluster on the machines of an old one."""

    name: str
    hosts: dict[str, dict[str, Any]]
    vars: dict[str, Any]
    old: Sequence[OldMember]
    scopes: Sequence[Scope]
    lacking: Sequence[Member]
    """The old members whose machines were not found, so that `hosts` may be incomplete."""


def is_beyond_adoption(found: Found) -> bool:
    """Return whether a member needs a new cluster, rather than a repair or another setting."""
    return not found.installed and any(is_move(each.fix) for each in obstacles(found))


def uses_v2(scopes: Sequence[Scope]) -> bool:
    """Return whether a running Patroni uses the API v2, which adopted members do not serve."""
    return any(scope.api == V2 and scope.servers for scope in scopes)


def propose(
    answers: Sequence[Inspection], machines: Sequence[MachineAnswer], *, always: bool = False
) -> list[Proposal]:
    """Return a proposal for each cluster that cannot be adopted.

    With `always`, return one for each cluster that another tool has installed.
    """
    names = {name for machine in machines for name in machine.contents.names}
    ports = {port for machine in machines for port in machine.contents.ports}
    used = [found.data_dir for answer in answers for found in answer.running]
    free = (each for each in DATA_PARENTS if not any(map(PurePosixPath(each).is_relative_to, used)))
    parent, proposals = next(free, DATA_PARENTS[0]), []
    for old in _group_by_cluster(answers, machines):
        scopes = scopes_in(each.store for each in old)
        if not (always or uses_v2(scopes) or any(is_beyond_adoption(each.found) for each in old)):
            continue
        name = _unused_name(_NAME, names, "")
        steps = itertools.count(_FIRST_PORT, _PORT_STEP)
        port = next(each for each in steps if ports.isdisjoint(range(each, each + _PORTS)))
        names.add(name)
        ports.add(port)
        vars_: dict[str, Any] = {
            "etcd_cluster": name,
            "etcd_port": port,
            "etcd_peer_port": port + 1,
            "etcd_data": f"{parent}/etcd-{name}",
            "etcd_version": releases.default(),
            "etcd_safeguard": True,
            "etcd_defrag": True,
            "etcd_backup": True,
        }
        if clients := _clients(scopes):
            vars_["etcd_clients"] = clients
        members = max((each.store.members for each in old), key=len)
        hosts = _hosts(old, members, machines)
        running = {each.found.name for each in old}
        lacking = [
            member
            for member in (members if len(members) > max(len(old), len(hosts)) else ())
            if member.name not in running and endpoint(member.peer_url)[0] not in hosts
        ]
        proposals.append(Proposal(name, hosts, vars_, old, scopes, lacking))
    return proposals


def _group_by_cluster(
    answers: Sequence[Inspection], machines: Sequence[MachineAnswer]
) -> list[list[OldMember]]:
    running = {(each.node.address, found.pid): found for each in answers for found in each.running}
    members = [
        OldMember(machine, running[machine.node.address, store.pid], store)
        for machine in machines
        for store in machine.contents.stores
        if (machine.node.address, store.pid) in running
    ]
    # A member that does not answer reports no cluster ID. So look up its peer URL in the member
    # lists of those that do answer.
    listed = {
        peer.peer_url: each.store.cluster_id for each in members for peer in each.store.members
    }
    clusters = defaultdict(list)
    for each in members:
        by_url = next((listed[url] for url in each.found.peer_urls if url in listed), 0)
        clusters[each.store.cluster_id or each.found.cluster_id or by_url].append(each)
    return [*clusters.values()]


def _hosts(
    old: Sequence[OldMember], members: Sequence[Member], machines: Sequence[MachineAnswer]
) -> dict[str, dict[str, Any]]:
    """Return the new cluster's hosts, including machines whose old member is stopped.

    A machine that was given under two names appears once.
    """
    peers = {endpoint(member.peer_url)[0] for member in members} - {"127.0.0.1", "::1", "localhost"}
    hosts: dict[str, dict[str, Any]] = {}
    for machine in (each for each in machines if not each.error):
        node = machine.node
        own = [each.store.address or node.login.host for each in old if each.machine is machine]
        for address in (own or sorted(peers & {node.address, *machine.contents.addresses}))[:1]:
            ssh = {} if address == node.address else {"ansible_host": node.address}
            hosts.setdefault(address, {"etcd_seq": len(hosts) + 1, **ssh})
    return hosts


def _clients(scopes: Sequence[Scope]) -> dict[str, dict[str, str]]:
    clients: dict[str, dict[str, str]] = {}
    for prefix in _valid_prefixes({scope.prefix for scope in scopes}):
        words = re.findall("[a-z0-9]+", prefix.split("/")[-2].lower())
        name = "-".join(words if words[:1] == ["pg"] else ["pg", *words])[:50].rstrip("-")
        clients[_unused_name(name, clients, "-")] = {"kind": "patroni", "prefix": prefix}
    return clients


def _valid_prefixes(prefixes: Collection[str]) -> Iterator[str]:
    for prefix in sorted({client_prefix(each, prefixes) for each in prefixes}):
        try:
            yield directory(prefix)
        except InvalidValue:
            continue


def _unused_name(name: str, taken: Collection[str], separator: str) -> str:
    numbered = (f"{name}{separator}{number}" for number in itertools.count(2))
    return next(each for each in itertools.chain([name], numbered) if each not in taken)
