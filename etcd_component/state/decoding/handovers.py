"""A cluster's unfinished handovers, from the newer of their two records."""

from typing import Any

from etcd_component.model import resource_types
from etcd_component.shared.access.hold import Hold
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.handover import Handover, Handovers


def read(state: LastUpdate, cluster: str) -> Handovers:
    """Return what the last update left open, or what it began if it was interrupted."""
    begun = _decoded(state.output(resource_types.PKI, cluster, "handovers") or {})
    left = _decoded(state.output(resource_types.CLUSTER, cluster, "handovers") or {})
    return begun if begun.number > left.number else left


def _decoded(output: Any) -> Handovers:
    unfinished = (
        Handover(
            each["client"],
            each["kind"],
            each["keys"],
            Hold.from_json(each["hold"]),
            tuple(each["successors"]),
            tuple(each["passwords"]) if isinstance(each["passwords"], list) else (),
        )
        for each in output.get("unfinished", ())
    )
    return Handovers(tuple(unfinished), int(output.get("number", 0)))
