"""What an operation is: an edit that may be drawn now, and what is expected of it."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from random import Random
from typing import Any

from dev.walk.model import Cluster

Arguments = Mapping[str, Any]
"""Everything that was drawn at random, as JSON has it. With them an operation can be repeated."""

REASONS = {
    "ca": "cannot sign yet|certificates of another CA are in use|not all members trust",
    "data": "cannot move it",
    "demote": "etcd cannot demote a voter|the cluster has no voter",
    "former": "removal needs the previous one|password cannot change while the same update",
    "joins": "cannot join while the same update",
    "learners": r"cannot join beside the learner|\d learners; etcd \S+ allows 1",
    "minor": "etcd changes by one minor version",
    "moved": "cannot be moved to|cannot get a new address",
    "number": "this machine is etcd-",
    "answers": "so it is not lost",
    "password": "never had a password of generation",
    "quorum": "quorum",
    "rename": "a cluster cannot be renamed",
    "safeguard": "protected|marked for protection",
}
"""Kinds of refusals, and what the messages of each contain (regular expressions)."""


@dataclass(frozen=True)
class Damage:
    """What happens to a machine before the edit."""

    kind: str
    """A name in `dev.walk.damage`."""
    node: int


@dataclass(frozen=True)
class Incident:
    """What happens between the edit and its last update."""

    kind: str
    """A name in `dev.walk.incidents`."""
    arguments: Arguments = field(default_factory=dict)


class Source(StrEnum):
    """Where a restore takes its data from."""

    BACKUP = "backup"
    LATEST = "latest"
    FILE = "file"
    SURVIVOR = "survivor"
    SAME = "same"
    """The source of the last restore."""
    FORMER = "former"
    """The data that the last restore replaced."""

    @property
    def is_newest(self) -> bool:
        """Whether it may have any write before the update: a timer can take another backup."""
        return self in {Source.LATEST, Source.SURVIVOR}


@dataclass(frozen=True)
class Plan:
    """An edit, and what the model expects of the update."""

    after: Cluster
    """With the edit. It is what the cluster is afterwards, unless the edit is refused."""
    refused: str = ""
    """The kind of refusal, one of `REASONS`; empty if the update succeeds."""
    damage: tuple[Damage, ...] = ()
    older_state: bool = False
    """Whether the stack's state from before the last step is restored first."""
    loses_state: bool = False
    """Whether a new stack adopts the cluster, and then replaces its CA and passwords."""
    destroys: bool = False
    """Whether the cluster is destroyed after the edit, and created again."""
    revives: bool = False
    """Whether the destroyed cluster is created from its final snapshot."""
    restores: Source | None = None
    incident: Incident | None = None
    loses_writes: bool = False
    """Whether the incident loses acknowledged writes, so that no client may run meanwhile."""
    renewed: tuple[int, ...] = ()
    """Machines that get an empty disk after the update, so that they can be used again."""
    returning: tuple[int, ...] = ()
    """Machines that were off, and are started again after the update."""


class Operation(ABC):
    """Something that people do with a cluster."""

    weight = 1
    """How often it is drawn, compared with others."""

    @abstractmethod
    def draw(self, cluster: Cluster, random: Random) -> Arguments | None:
        """Choose at random what the operation needs; None if it cannot be done now."""

    @abstractmethod
    def plan(self, cluster: Cluster, arguments: Arguments) -> Plan | None:
        """The edit. None if it has no meaning for this cluster, as after steps were left out."""
