"""The zones of a cluster's instances, and which instances survive the loss of a zone."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Self

from etcd_component.model.cluster import Cluster


@dataclass(frozen=True, slots=True)
class Zones:
    """Where the instances are, and where the leader should be. Empty without zones."""

    by_instance: dict[str, str] = field(default_factory=dict)
    """The zone of each instance that has one."""
    leader: str | None = None

    @classmethod
    def from_cluster(cls, cluster: Cluster) -> Self:
        """Return the zones that a cluster declares, including those of its lost instances."""
        named = {each.name: each.zone for each in cluster.instances if each.zone}
        return cls(named, cluster.settings.leader_zone)

    def __bool__(self) -> bool:
        return bool(self.by_instance or self.leader)

    def names(self, instances: Iterable[str]) -> list[str]:
        """Return the zones of these instances, sorted."""
        return sorted({self.by_instance[each] for each in instances if each in self.by_instance})

    def instances_in(self, zone: str | None, instances: Iterable[str]) -> list[str]:
        """Return the instances that are in a zone; with None, the instances without a zone."""
        return [each for each in instances if self.by_instance.get(each) == zone]

    def instances_outside(self, zone: str, instances: Iterable[str]) -> list[str]:
        """Return the instances that survive the loss of a zone, including those without one."""
        return [each for each in instances if self.by_instance.get(each) != zone]

    def preferred_leaders(self, instances: Iterable[str]) -> list[str]:
        """Return the instances in the leader's zone; none if that zone is not set."""
        return self.instances_in(self.leader, instances) if self.leader else []
