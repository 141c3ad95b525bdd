"""Command `endpoint`: how long this member has had its client URL, and which members serve."""

from __future__ import annotations

import time
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

from etcd_component.agent.etcd.client import SHORT, EtcdClient
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io.output import print_json
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.endpoint import Endpoint

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run

_ELECTION_SECONDS = 4.0
"""How long a health check is retried, so that an election is not taken for an outage."""


def run(run: Run) -> None:
    """Print an `Endpoint`. Raises Refusal."""
    instance, client = Instance.load(run.paths), EtcdClient(run.paths.pki)
    listed = client.members_or_none(instance.peer_url) or ()
    members = [each for each in listed if each.started and not each.is_hidden]
    healthy = for_each(lambda member: _serves(client, member.client_url), members)
    serving = tuple(each.name for each, serves in zip(members, healthy) if serves)
    state = node_state.read(run.paths)
    is_full = "NOSPACE" in _health(client, instance.client_url).get("reason", "")
    has_changed = bool(state.endpoint_changed_at)
    print_json(asdict(Endpoint(age(state, time.time()), has_changed, serving, is_full)))


def age(state: NodeState, now: float) -> int:
    """Return the seconds for which the member has served at its client URL; 0 if unknown."""
    if state.hides_client_url or not (state.has_joined and state.joined_at):
        return 0
    since = max(state.joined_at, state.endpoint_changed_at)
    if state.is_changing_endpoint:
        since = state.started_at if state.has_loaded_new_endpoint else now
    return max(int(now - since), 0)


def _serves(client: EtcdClient, url: str) -> bool:
    answers = (_health(client, url, "?exclude=NOSPACE") for _ in attempts(_ELECTION_SECONDS))
    return any(each.get("health") == "true" for each in answers)


def _health(client: EtcdClient, url: str, query: str = "") -> dict[str, Any]:
    try:
        answer = client.connection(url).get_json(f"/health{query}", SHORT)
    except ApiError:
        return {}
    return answer if isinstance(answer, dict) else {}
