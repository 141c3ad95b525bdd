"""Faults of real members raise alerts on the monitor."""

from __future__ import annotations

import base64
import contextlib

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.clients.gateway import Member
from dev.clients.monitor import MonitorClient, shorten_intervals
from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import shell
from dev.nodes.machine_faults import slow_disk
from etcd_component.etcd_api.errors import ApiError
from tests.live.alerts import FIRING, MEMBER_DOWN, NO_DELAYS, Firing, firing
from tests.live.conftest import Connect, inventory

NO_SPACE = {"EtcdAlarmNospace", "EtcdQuotaFull"}
"""Raised for any member: when one is out of space, all reject writes, whatever their own usage."""

EXPIRING: Firing = {("EtcdCertificateExpiresNow", f"etcd-{seq}") for seq in (1, 2, 3)}
SLOW_DISK: Firing = {("EtcdWalFsyncSlow", "etcd-2")}


def names(alerts: Firing) -> set[str]:
    """The names of the alerts, without their instances."""
    return {name for name, _ in alerts}


class Leader:
    """A connection to the first member, which is the leader."""

    def __init__(self, client: EtcdctlClient) -> None:
        access = client.access()
        self._member = Member(access.urls[0], access)
        access.renew("", self._member)

    def fill(self) -> None:
        """Write until the database is full."""
        with pytest.raises(ApiError, match="space exceeded"):
            self._put(40)

    def _put(self, mebibytes: int) -> None:
        for number in range(mebibytes):
            body = {"key": _encoded(str(number)), "value": _encoded("x" * 2**20)}
            self._member.call("kv/put", body)

    def is_busy(self) -> bool:
        """Send deletions, which need consensus but no space in the database. Always True."""
        for _ in range(5):
            # The slow disk of the second member may delay a request beyond its timeout.
            with contextlib.suppress(ApiError):
                self._member.call("kv/deleterange", {"key": _encoded("nothing")})
        return True


def _encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


@pytest.mark.slow
def test_member_faults_raise_alerts_that_resolve_after_repair(
    nodes_with_monitor: Lab, project: Project, connect: Connect
) -> None:
    days = {"etcd_cert_days": 5, "etcd_cert_renew_days": 1}
    stack = project.stack(inventory(nodes_with_monitor, 3, etcd_quota="16MiB", **days))
    stack.up()
    client, monitor = connect(stack), MonitorClient.of(stack)
    shorten_intervals(nodes_with_monitor, NO_DELAYS)
    if client.leader() != "etcd-1":
        client("move-leader", f"{client.members()['etcd-1']['ID']:x}")
    leader = Leader(client)

    # The alert fires while writes are rejected, and for one more minute.
    leader.fill()
    monitor.await_series(
        FIRING, lambda series: firing(series) >= EXPIRING and names(firing(series)) >= NO_SPACE
    )
    with slow_disk(nodes_with_monitor, 11, seconds=0.2):
        shell(nodes_with_monitor, 12, "systemctl stop etcd")
        monitor.await_series(
            FIRING, lambda series: leader.is_busy() and firing(series) >= MEMBER_DOWN | SLOW_DISK
        )
    assert monitor.query('{__name__=~"etcd_node_.*", exported_cls!=""}') == {}

    shell(nodes_with_monitor, 12, "systemctl start etcd")
    # Entries that the member has yet to apply would fill its database again.
    monitor.await_series(
        "etcd:ins:raft_lag",
        lambda series: len(series) == 3 and max(series.values()) < 100,
    )
    client("compact", str(client.statuses()[0]["header"]["revision"]))
    for endpoint in client.endpoints:
        assert client.run("defrag", ETCDCTL_ENDPOINTS=endpoint).returncode == 0
    client("alarm", "disarm")
    stack.edit(etcd_cert_days=1825, etcd_cert_renew_days=365)
    stack.up()
    monitor.await_series(
        FIRING,
        lambda series: (
            not firing(series) & (MEMBER_DOWN | EXPIRING) and not names(firing(series)) & NO_SPACE
        ),
    )
