"""The options of `etcd-node preflight` for judging the network latency between the nodes."""

from collections.abc import Iterator

from etcd_component.model import Cluster
from etcd_component.shared.protocol.timing import ELECTION_TIMEOUT, HEARTBEAT_INTERVAL


def timing_flags(cluster: Cluster) -> Iterator[tuple[str, str]]:
    """Yield each option with its value, unless the value is the agent's default."""
    settings = cluster.settings
    if settings.heartbeat_interval != HEARTBEAT_INTERVAL:
        yield "--heartbeat-interval", str(settings.heartbeat_interval)
    if settings.election_timeout != ELECTION_TIMEOUT:
        yield "--election-timeout", str(settings.election_timeout)
    yield from (("--learner", each.name) for each in cluster.present if each.learner)
