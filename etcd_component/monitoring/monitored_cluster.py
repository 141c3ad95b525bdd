"""A cluster as its monitor sees it: instances, scrape endpoints and a client certificate."""

from dataclasses import dataclass, field
from typing import Literal, Self

from etcd_component.model import Cluster

Role = Literal["voter", "learner"]

JOB = "etcd"
"""The label `job` of all metrics about etcd."""


@dataclass(frozen=True, slots=True)
class MonitoredMember:
    """An instance that the stack declares."""

    ins: str
    """The instance's name, `{cluster}-{seq}`."""
    ip: str
    """The address of its node, as in the inventory."""
    target: str
    """Endpoint of etcd's metrics, as `host:port`."""
    role: Role
    exporter: str | None = None
    """Endpoint of the node metrics, as `host:port`."""
    zone: str | None = None

    def labels(self, cls: str, job: str = JOB) -> dict[str, str]:
        """Return the labels of all the member's series. `cls` is the cluster's name."""
        zone = {"zone": self.zone} if self.zone else {}
        return {"cls": cls, "ins": self.ins, "ip": self.ip, "job": job, **zone}


@dataclass(frozen=True, slots=True)
class MonitoredCluster:
    """A cluster, and a certificate that can read its metrics and nothing else."""

    name: str
    version: str
    """Release without the `v`: `3.6.14`."""
    members: tuple[MonitoredMember, ...]
    """The members in the order of their numbers, without those marked `etcd_lost`."""
    ca: str
    """PEM of all trusted CAs."""
    cert: str
    """The monitor's client certificate, as PEM."""
    key: str = field(repr=False)
    """The private key of `cert`, as PEM."""

    @classmethod
    def from_model(cls, cluster: Cluster, ca: str, cert: str, key: str) -> Self:
        """Return the monitor's view of a cluster; `cert` and `key` are the monitor's."""
        members = tuple(
            MonitoredMember(
                instance.name,
                instance.node.address,
                instance.endpoint,
                "learner" if instance.learner else "voter",
                instance.exporter,
                instance.zone,
            )
            for instance in cluster.present
        )
        return cls(cluster.name, cluster.settings.version, members, ca, cert, key)
