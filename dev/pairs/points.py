"""The named points at which each operation is left half done."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from etcd_component.shared.operations.operations import Operation


@dataclass(frozen=True)
class Point:
    """A step of an operation, and when it fails."""

    when: Literal["before", "during", "after"]
    """`after`: the step has done its work on the node, and Pulumi has not recorded that."""
    step: str
    """The name of a Command, or of a member's part in what is no update."""
    serves: bool = True
    """Whether the cluster is sure to have a quorum there."""
    update: int = 1
    """Which update of a CA rotation, or of the way to certificate logins, it belongs to."""

    def __str__(self) -> str:
        return f"{self.when}-{self.step}" + (f"-{self.update}" if self.update > 1 else "")


LAST_UPDATE_OF_LOGINS = 4
"""The update that allows logins by certificate. The three before it rotate the CA."""

_VERSION_CHANGE = (
    Point("before", "etcd-2-rollout"),
    Point("after", "etcd-2-rollout"),
    Point("before", "etcd-1-rollout"),
    Point("after", "etcd-3-rollout"),
)

POINTS: Mapping[Operation, tuple[Point, ...]] = {
    Operation.CREATE: (
        Point("before", "etcd-3-member", serves=False),
        Point("after", "etcd-access"),
        Point("after", "etcd-2-node", serves=False),
        Point("before", "etcd-1-rollout"),
        Point("after", "etcd-1-member", serves=False),
    ),
    Operation.GROW: (
        Point("after", "etcd-4-member"),
        Point("before", "etcd-4-member"),
        Point("after", "etcd-4-node"),
        Point("before", "etcd-4-rollout"),
    ),
    Operation.SHRINK: (
        Point("after", "etcd-1-member"),
        Point("before", "etcd-1-node"),
        Point("before", "etcd-1-member"),
        Point("after", "etcd-1-node"),
    ),
    Operation.RESTART: (
        Point("before", "etcd-2-rollout"),
        Point("after", "etcd-2-rollout"),
        Point("before", "etcd-1-rollout"),
    ),
    Operation.UPGRADE: _VERSION_CHANGE,
    Operation.DOWNGRADE: _VERSION_CHANGE,
    Operation.CA_ROTATION: (
        Point("before", "etcd-2-rollout"),
        Point("before", "etcd-2-tls", update=2),
        Point("after", "etcd-3-rollout"),
        Point("after", "etcd-1-rollout", update=3),
    ),
    Operation.PASSWORD_ROTATION: (
        Point("after", "etcd-access"),
        Point("before", "etcd-access"),
        Point("before", "etcd-2-rollout"),
    ),
    Operation.MOVE: (
        Point("after", "etcd-2-move-start"),
        Point("after", "etcd-2-node"),
        Point("after", "etcd-2-move"),
        Point("before", "etcd-2-rollout"),
    ),
    Operation.REJOIN: (
        Point("before", "etcd-2-member"),
        Point("after", "etcd-2-member"),
        Point("after", "etcd-2-node"),
    ),
    Operation.RESTORE: (
        Point("after", "etcd-1-restore-switch", serves=False),
        Point("after", "etcd-1-restore-prepare"),
        Point("before", "etcd-1-restore-switch", serves=False),
        Point("after", "etcd-3-member"),
        Point("before", "etcd-3-restore-reset", serves=False),
    ),
    Operation.ADOPTION: (
        Point("before", "etcd-2-member"),
        Point("after", "etcd-2-member"),
        Point("after", "etcd-2-node"),
        Point("before", "etcd-access"),
    ),
    Operation.HAND_BACK: (
        Point("before", "etcd-2-hand-back"),
        Point("before", "etcd-3-hand-back"),
    ),
    Operation.DEFRAG: (Point("during", "etcd-1-defrag"), Point("during", "etcd-2-defrag")),
    Operation.DESTROY: (
        Point("before", "etcd-2-guard"),
        Point("before", "etcd-2-node", serves=False),
        Point("after", "etcd-2-node", serves=False),
    ),
    Operation.CERT_LOGINS: (
        Point("before", "etcd-2-rollout", update=LAST_UPDATE_OF_LOGINS),
        Point("before", "etcd-2-tls", update=2),
        Point("after", "etcd-declared", update=LAST_UPDATE_OF_LOGINS),
        Point("before", "etcd-2-rollout"),
        Point("after", "etcd-1-rollout", update=3),
    ),
    Operation.END_CERT_LOGINS: (
        Point("before", "etcd-2-rollout"),
        Point("after", "etcd-3-rollout"),
    ),
}
