"""Asks machines over SSH for Patroni's scopes in their etcds. It installs nothing."""

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, field

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model import Node
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.shared.adoption.contents import ClusterKeys, Contents, Query
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.patroni.scope import Scope


@dataclass(frozen=True, slots=True)
class MachineAnswer:
    """The answer of a node."""

    node: Node
    contents: Contents = field(default_factory=Contents)
    error: str = ""
    """Why the node did not answer; empty if it did."""


def read(nodes: Sequence[Node], query: Query) -> list[MachineAnswer]:
    """Ask all nodes at once; the results are in their order."""
    stdin = json.dumps(asdict(query))

    def ask(node: Node) -> MachineAnswer:
        try:
            answer = Agent(node.login).call("contents", stdin=stdin)
            return MachineAnswer(node, answer.decoded(Contents))
        except CallError as error:
            return MachineAnswer(node, error=str(error))

    return for_each(ask, nodes)


def scopes_in(stores: Iterable[ClusterKeys]) -> list[Scope]:
    """Each scope once for each cluster and API. Members may differ in the APIs that they serve."""
    found = {
        (scope.prefix, store.cluster_id, scope.api): scope
        for store in stores
        for scope in store.scopes
    }
    return [found[key] for key in sorted(found)]


def unread(stores: Sequence[ClusterKeys]) -> list[MachineFinding]:
    """Why there may be more scopes. One member that has read all keys speaks for its cluster."""
    complete = {store.cluster_id for store in stores if not store.error} - {0}
    findings = (
        MachineFinding(
            store.error,
            by_hand(
                Action.OTHER,
                "give it with --root-password-file or --ask-root-password"
                if store.needs_login
                else "start its members until it has a quorum, or see"
                " `etcd-cluster help move-patroni/if-the-old-etcd-cannot-be-read`",
            ),
        )
        for store in stores
        if store.needs_login or (store.error and store.cluster_id not in complete)
    )
    return [*dict.fromkeys(findings)]
