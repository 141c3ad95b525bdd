"""Reads the alerts that fire on the monitor."""

from __future__ import annotations

from dev.clients.monitor import Labels

Firing = set[tuple[str, str]]
MEMBER_DOWN: Firing = {("EtcdServerDown", "etcd-3"), ("EtcdNoFailureTolerance", "etcd-3")}
NO_DELAYS = """
cd /etc/etcd-monitor/rules
sed -i 's/^ *for: .*//; s/\\[2m\\]/[1m]/' alerting.yml
"""
"""Removes the delays of the alerts, which the tests of the rules cover."""
FIRING = 'ALERTS{alertstate="firing"}'


def firing(series: dict[Labels, float]) -> Firing:
    """The firing alerts, each with its instance."""
    alerts = [dict(labels) for labels in series]
    assert all(
        alert["cls"] == "etcd" and alert["job"] == "etcd" and alert["ip"] for alert in alerts
    )
    return {(alert["alertname"], alert["ins"]) for alert in alerts}
