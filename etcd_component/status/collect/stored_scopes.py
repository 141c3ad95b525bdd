"""Patroni's last known keys, read from the nodes' disks while etcd has no quorum."""

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.decoding import from_json
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import Login
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember


def read(cluster: DesiredCluster, inspected: Mapping[str, Facts]) -> ScopesReading | None:
    """Return the scopes of the member with the newest data; None if no node can read them."""
    whole = (
        each
        for each in cluster.members
        if (facts := inspected.get(each.name)) and facts.data == "whole" and not facts.is_fenced
    )
    return read_from(cluster, whole)


def read_from(cluster: DesiredCluster, members: Iterable[DesiredMember]) -> ScopesReading | None:
    """Return the scopes in the newest data of these members; None if no node can read them."""
    if "kubernetes" in cluster.client_kinds and not cluster.patroni_clients:
        return None  # Skip the large database of Kubernetes, as no Patroni client is declared.
    places = [(each.login, each.data_dir) for each in members if each.login]
    answers = filter(None, for_each(partial(_read_from_node, cluster.name), places))
    newest = max(answers, key=lambda each: each["revision"], default=None)
    if newest is None:
        return None
    return ScopesReading(tuple(from_json(Scope, each) for each in newest["scopes"]), is_stale=True)


def _read_from_node(cluster: str, place: tuple[Login, str]) -> dict[str, Any]:
    login, data_dir = place
    try:
        return Agent(login, cluster).call("stored-scopes", "--data", data_dir).document
    except CallError:
        log_ignored()
        return {}
