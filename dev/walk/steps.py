"""The steps of a walk, in a file with which it can be repeated and shortened."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from random import Random
from typing import Any, Self

from dev.lab.releases import ASCENDING
from dev.walk.faults import Fault
from dev.walk.model import PATRONI, Cluster, initial_variables
from dev.walk.operations import BY_NAME, SPACE
from dev.walk.operations.base import Plan
from dev.walk.postgres import acts
from etcd_component.etcd_api.versions import minor_of

_FAULTY = 0.4
"""Part of all updates during which something fails."""
_ADOPTED, _STATE_LOST = 0.25, 0.05
"""Parts of all walks and of all steps, where adoptions are drawn."""
_SPACE = 0.25
"""Part of all steps that are operations of `SPACE`, where they are drawn."""
_REGROWTH = 0.85
"""Part of the steps below three voters that lead back to three, where faults show more."""
_CREDENTIALS = 0.25
"""Part of all steps that change Patroni's password or certificate, and so outdate its files."""
_AT_SERVERS = 0.5
"""Part of all faults that are acts on the database servers, if there are any."""
_WITH_OPENSSH = "0.7"
"""The first release that can create the cluster of a walk with Patroni."""


@dataclass(frozen=True)
class Step:
    """One edit and its update."""

    operation: str
    """A key of `BY_NAME`."""
    arguments: Mapping[str, Any] = field(default_factory=dict)
    fault: Fault | None = None
    acts: tuple[str, ...] = ()
    """What happens to the database servers before the edit; keys of `acts.KINDS`."""

    @classmethod
    def draw(cls, cluster: Cluster, random: Random, extras: Random | None = None) -> Self:
        """Any operation that can be done now, perhaps with a fault.

        Only `extras` draws the loss of the state and the operations of `SPACE`, so that they change
        no choice of `random`.
        """
        step = cls._draw_edit(cluster, random, extras)
        if not cluster.has_patroni:
            return step
        if not cluster.just_restored and random.random() < _CREDENTIALS:
            (name,) = random.choices(("change-client-password", "revoke-certificate"), (3, 1))
            step = cls(name, {"name": PATRONI}, step.fault)
        fault = step.fault
        if fault and random.random() < _AT_SERVERS:
            # Only a fault that outlasts Patroni's `ttl` leads to a failover.
            fault = Fault(random.choice([*acts.DURING]), None, fault.after, 4 * fault.lasting)
        before = acts.draw(random, step.operation)
        return replace(step, fault=fault, acts=before)

    @classmethod
    def _draw_edit(cls, cluster: Cluster, random: Random, extras: Random | None) -> Self:
        if not (cluster.survives(1) or cluster.left_behind) and random.random() < _REGROWTH:
            return cls._regrowth(cluster, random)
        if extras and extras.random() < _STATE_LOST and cls("lose-state").plan(cluster):
            nodes = sorted(host.node for host in cluster.members.values())
            fault = Fault.draw(nodes, extras) if extras.random() < _FAULTY else None
            return cls("lose-state", {}, fault)
        # Some operations are possible only in the step after a restore.
        if extras and not cluster.just_restored and extras.random() < _SPACE:
            return cls._draw_among(dict.fromkeys(SPACE, 1), cluster, extras)
        weights = {name: operation.weight for name, operation in BY_NAME.items()}
        return cls._draw_among(weights, cluster, random)

    @classmethod
    def _regrowth(cls, cluster: Cluster, random: Random) -> Self:
        """Add voters, or first remove what prevents that."""
        name = "end-learner" if cluster.learners else "grow" if cluster.free else "forget-lost"
        return cls._draw_among({name: 1}, cluster, random)

    @classmethod
    def _draw_among(cls, weights: Mapping[str, int], cluster: Cluster, random: Random) -> Self:
        while True:
            (name,) = random.choices(list(weights), list(weights.values()))
            arguments = BY_NAME[name].draw(cluster, random)
            if arguments is None or not (plan := BY_NAME[name].plan(cluster, arguments)):
                continue
            faulty = random.random() < _FAULTY and not (
                plan.refused or plan.damage or plan.incident
            )
            nodes = sorted({host.node for host in plan.after.members.values()})
            return cls(name, arguments, Fault.draw(nodes, random) if faulty else None)

    def plan(self, cluster: Cluster) -> Plan | None:
        """The edit; None if it has no meaning for this cluster."""
        return BY_NAME[self.operation].plan(cluster, self.arguments)

    def as_json(self) -> dict[str, Any]:
        """For the file."""
        fault = asdict(self.fault) if self.fault else None
        before = {"acts": self.acts} if self.acts else {}
        return {"do": self.operation, "with": dict(self.arguments), "fault": fault, **before}


@dataclass(frozen=True)
class Walk:
    """A cluster to begin with, and the steps from there."""

    seed: int
    size: int
    version: str
    watchable: bool
    """Whether the lab has a machine for a monitor."""
    fault: Fault | None = None
    """During the first update."""
    steps: tuple[Step, ...] = ()
    release: str = ""
    """The release that creates the cluster before the first update; empty for none."""
    backups: bool = False
    safeguard: bool = False
    own_ca: bool = False
    adopted: bool = False
    """Whether Pigsty creates the cluster, and the first update adopts it."""
    patroni: bool = False
    """See `Cluster.has_patroni`."""

    @classmethod
    def begin(cls, seed: int, random: Random, *, watchable: bool) -> Self:
        """A small cluster."""
        size = random.choice((1, 2, 3, 3, 3))
        fault = Fault.draw([*range(size)], random) if random.random() < _FAULTY else None
        version = random.choice(ASCENDING)
        # With etcd 3.5, release 0.2 sometimes leaves a member without a user's role.
        oldest = "0.3" if minor_of(version) == "3.5" else "0.2"
        return cls(
            seed,
            size,
            version,
            watchable,
            fault,
            release=random.choice(("", oldest)),
            backups=random.choice((True, True, False)),
            safeguard=random.choice((True, False, False, False)),
            own_ca=random.choice((True, False, False)),
        )

    def perhaps_adopted(self, adoptions: Random) -> Self:
        """Return this walk, or the same from a cluster of Pigsty."""
        is_drawn = adoptions.random() < _ADOPTED
        return replace(self, adopted=True, release="", own_ca=False) if is_drawn else self

    def with_patroni(self) -> Self:
        """Return this walk with database servers, which need a cluster of ours to begin with."""
        return replace(self, patroni=True, adopted=False, release=self.release and _WITH_OPENSSH)

    @property
    def cluster(self) -> Cluster:
        """The first inventory."""
        empty = Cluster(
            {},
            initial_variables(self.version, patroni=self.patroni),
            watchable=self.watchable,
            own_ca=int(self.own_ca),
        )
        return empty.adding(*range(self.size)).using(
            etcd_backup=self.backups, etcd_safeguard=self.safeguard or None
        )

    @classmethod
    def read(cls, path: Path) -> Self:
        """From its file."""
        values = json.loads(path.read_text())
        steps = tuple(
            Step(step["do"], step["with"], _fault(step["fault"]), tuple(step.get("acts", ())))
            for step in values["steps"]
        )
        return cls(**values | {"fault": _fault(values["fault"]), "steps": steps})

    def write(self, path: Path) -> None:
        """Into a file, one step a line."""
        values = {name: value for name, value in asdict(self).items() if name != "steps"}
        values["steps"] = []
        steps = ",\n".join(f"  {json.dumps(step.as_json())}" for step in self.steps)
        path.write_text(json.dumps(values).removesuffix("]}") + f"\n{steps}\n]}}\n")


def _fault(values: dict[str, Any] | None) -> Fault | None:
    return Fault(**values) if values else None
