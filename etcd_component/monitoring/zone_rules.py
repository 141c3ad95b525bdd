"""The rules about the zones of a cluster. A cluster without zones has no such rules."""

from collections.abc import Iterator
from typing import Any

from etcd_component.model import quorum
from etcd_component.model.zones import Zones
from etcd_component.monitoring.monitored_cluster import JOB, MonitoredCluster

_MARGIN = "etcd:zone:quorum_margin"
_ALERT = "EtcdNoFailureTolerance"


def zone_rules(cluster: MonitoredCluster, runbook_url: str) -> Iterator[dict[str, Any]]:
    """Yield a recording rule for each zone with voters, and an alert for some zones.

    The rule records how many more voters could fail after the zone's loss. The alert fires if a
    missing voter brings that number below 0. A zone whose loss always ends the quorum gets no
    alert.
    """
    zones = Zones({each.ins: each.zone for each in cluster.members if each.zone})
    voters = [each.ins for each in cluster.members if each.role == "voter"]
    needed = quorum(len(voters) or 1)
    for zone in zones.names(voters):
        # Select instances by name, because for some minutes after a change of its zone an instance
        # has two series.
        others = zones.instances_outside(zone, voters)
        outside = f'cls="{cluster.name}", ins=~"{"|".join(others)}"'
        up = f'up{{job="{JOB}", {outside}}} == 1 unless on (cls, ins) etcd_server_is_learner == 1'
        margin = f"(count(max by (ins) ({up})) or vector(0)) - {needed}"
        labels = {"cls": cluster.name, "job": JOB, "zone": zone}
        yield {"record": _MARGIN, "expr": margin, "labels": labels}
        # If the cluster can never survive this zone's loss, omit the alert, because no repair of a
        # member would clear it. Previews warn of such a layout instead.
        if len(others) >= needed:
            yield _alert(outside, margin, labels, runbook_url)


def _alert(outside: str, margin: str, labels: dict[str, str], runbook_url: str) -> dict[str, Any]:
    """Return the alert that fires if the cluster would not survive the loss of a zone.

    The alert stays silent if the cluster tolerates no failure at all, because the general alert of
    the same name reports that case.
    """
    return {
        "alert": _ALERT,
        "expr": (
            f"etcd:ins:voter_missing{{{outside}}} and on () ({margin} < 0)"
            " and on (cls) (etcd:cls:quorum_margin > 0)"
        ),
        "for": "1m",
        "labels": {"level": "1", "severity": "WARN", "category": "etcd", **labels},
        "annotations": {
            "summary": (
                f"{labels['cls']} would not survive the loss of zone {labels['zone']}:"
                " {{ $labels.ins }} is missing"
            ),
            "description": (
                "The voters that are up outside this zone are no quorum. Bring this voter back."
            ),
            "runbook_url": f"{runbook_url}#{_ALERT.lower()}",
        },
    }
