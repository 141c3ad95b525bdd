"""A cluster's unfinished handovers, from the newer of their two records."""

from etcd_component.model import resource_types
from etcd_component.shared.access.hold import Hold
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.handover import Handover, Handovers
from etcd_component.state.values import is_secret


def read(state: LastUpdate, cluster: str) -> Handovers:
    """Return what the last update left open, or what it began if it was interrupted."""
    begun = _recorded_by(state, resource_types.PKI, cluster)
    left = _recorded_by(state, resource_types.CLUSTER, cluster)
    return begun if begun.number > left.number else left


def _recorded_by(state: LastUpdate, kind: str, cluster: str) -> Handovers:
    output = state.output(kind, cluster, "handovers") or {}
    passwords = state.output(kind, cluster, "held_passwords") or {}
    unfinished = (
        Handover(
            each["client"],
            each["kind"],
            each["keys"],
            Hold.from_json(each["hold"]),
            tuple(each["successors"]),
            () if is_secret(passwords) else tuple(passwords.get(each["client"], ())),
        )
        for each in output.get("unfinished", ())
    )
    return Handovers(tuple(unfinished), int(output.get("number", 0)))
