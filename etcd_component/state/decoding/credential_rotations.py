"""Decode a cluster's unfinished rotations of clients' credentials.

An update records the rotations in `Pki` before its steps, and in the cluster at its end. The newer
record counts.
"""

from etcd_component.model import resource_types
from etcd_component.shared.access.hold import Hold
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.credential_rotation import CredentialRotation, CredentialRotations
from etcd_component.state.values import is_secret


def read(state: LastUpdate, cluster: str) -> CredentialRotations:
    """Return the rotations that the last update left open.

    If that update was interrupted, return the rotations that it began with.
    """
    begun = _recorded_by(state, resource_types.PKI, cluster)
    left = _recorded_by(state, resource_types.CLUSTER, cluster)
    return begun if begun.number > left.number else left


def _recorded_by(state: LastUpdate, kind: str, cluster: str) -> CredentialRotations:
    output = state.output(kind, cluster, "handovers") or {}
    passwords = state.output(kind, cluster, "held_passwords") or {}
    unfinished = (
        CredentialRotation(
            each["client"],
            each["kind"],
            each["keys"],
            Hold.from_json(each["hold"]),
            tuple(each["successors"]),
            () if is_secret(passwords) else tuple(passwords.get(each["client"], ())),
        )
        for each in output.get("unfinished", ())
    )
    return CredentialRotations(tuple(unfinished), int(output.get("number", 0)))
