"""Discovery over SSH of Patroni's scopes in the machines' etcds. It installs nothing."""

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, field

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model import Node
from etcd_component.remote_agent.calls import Agent, CallError, PublicInput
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
    """Query all nodes in parallel, and return the answers in the order of `nodes`."""
    stdin = json.dumps(asdict(query))
    if not any(query.root_passwords):
        stdin = PublicInput(stdin)

    def ask(node: Node) -> MachineAnswer:
        try:
            answer = Agent(node.login).call("contents", stdin=stdin)
            return MachineAnswer(node, answer.decode(Contents))
        except CallError as error:
            return MachineAnswer(node, error=str(error))

    return for_each(ask, nodes)


def scopes_in(stores: Iterable[ClusterKeys]) -> list[Scope]:
    """Return the scopes in these stores, each once per cluster and API (v2 or v3).

    The members of one cluster may serve different APIs, so the stores of all members are merged.
    """
    found = {
        (scope.prefix, store.cluster_id, scope.api): scope
        for store in stores
        for scope in store.scopes
    }
    return [found[key] for key in sorted(found)]


def report_failed_reads(stores: Sequence[ClusterKeys]) -> list[MachineFinding]:
    """Return a finding for each failed read that may hide further scopes.

    An error is ignored if another member of the same cluster has read all keys, unless a login is
    needed.
    """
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
