"""Discovery over SSH of the etcd processes on machines. It needs no state and installs nothing."""

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass

from etcd_component.model import Node
from etcd_component.model.decoding import from_json
from etcd_component.remote_agent.calls import Agent, CallError, PublicInput
from etcd_component.shared.adoption.found import KEY, Found, InspectionRequest
from etcd_component.shared.io.parallel import for_each


@dataclass(frozen=True, slots=True)
class Inspection:
    """The etcd processes that run on a node.

    `shared.adoption.adoption.choose` picks an instance's member from them.
    """

    node: Node
    running: tuple[Found, ...] = ()
    error: str = ""
    """Why the node was not inspected; empty if it was."""
    clusters: tuple[str, ...] | None = None
    """The clusters that this project has installed there, running or not; None if unknown."""
    final_snapshots: tuple[str, ...] = ()
    """The file names of the snapshots that a destroy has left on the node."""


def inspect(
    nodes: Sequence[Node], request: InspectionRequest, seconds: float = 0
) -> list[Inspection]:
    """Inspect all nodes in parallel, and return the results in the order of `nodes`.

    The request's passwords are tried on the cluster with its `cluster_id`, or on any cluster if
    that is 0. With `reveal`, `Found.access.root_password` holds the password from Pigsty's file.
    `seconds` overrides the default timeout.
    """
    stdin = json.dumps(asdict(request))
    if not (request.root_password or request.passwords or request.reveal):
        stdin = PublicInput(stdin)
    return for_each(lambda node: _inspect(node, stdin, seconds), nodes)


def _inspect(node: Node, stdin: str, seconds: float) -> Inspection:
    try:
        document = Agent(node.login).call("inspect", stdin=stdin, seconds=seconds).document
        return Inspection(
            node,
            tuple(from_json(Found, each) for each in document[KEY]),
            clusters=tuple(document["clusters"]) if "clusters" in document else None,
            final_snapshots=tuple(document.get("final_snapshots", ())),
        )
    except CallError as error:
        return Inspection(node, error=str(error))
