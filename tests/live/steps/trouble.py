"""A node that fails the preflight."""

from __future__ import annotations

from dev.nodes.inspection import FIRST, shell, traces
from dev.waiting import eventually


def preflight_reports_all_problems_of_a_node_and_changes_nothing(stack, nodes):
    """The stack is new. In the end, the problems are removed."""
    address = nodes.address(0)
    shell(
        nodes,
        FIRST,
        "systemd-run -q --unit squatter perl -MIO::Socket::INET -e 'my @s = IO::Socket::INET->new("
        f'LocalAddr => "{address}:2380", Listen => 1, ReuseAddr => 1) or die; sleep\''
        " && mkdir -p /data/etcd && echo precious >/data/etcd/file",
    )
    eventually("perl listens", lambda: f"{address}:2380" in shell(nodes, FIRST, "ss -Hltn"))
    try:
        refused = stack.up(check=False)
    finally:
        shell(nodes, FIRST, "systemctl stop squatter")
    assert refused.status != 0
    assert "the peer port 2380 is in use by `perl`" in refused.text
    assert "/data/etcd is not empty and does not belong to this instance" in refused.text
    assert (
        "Fix: inspect it, then move its contents away, or set etcd_data to another directory"
        in refused.text
    )
    for noise in ("never retrieved", "Traceback"):
        assert noise not in refused.text
    assert traces(nodes, FIRST) == ["/data/etcd"]
    assert shell(nodes, FIRST, "ls -A /data/etcd; cat /data/etcd/file") == "file\nprecious"

    shell(nodes, FIRST, "rm -rf /data")
