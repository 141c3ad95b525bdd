"""No test sees what an earlier one has done to a node."""

import pytest

from dev.lab import firewall
from dev.lab.shell import run
from dev.nodes.cleaning import clean_nodes, removed_texts
from dev.nodes.fingerprint import fingerprint
from dev.nodes.inspection import FIRST, shell, traces

pytestmark = pytest.mark.slow

CHANGES = (
    "touch /usr/share/new",
    "echo '# more' >>/etc/fstab",
    "chmod 700 /opt",
    "rm /usr/bin/curl",
    "rm -r /usr/share/doc; mkdir /usr/share/doc",
    "useradd somebody",
    "dpkg --purge age",
    "touch /run/new",
    "mount -t tmpfs none /media",
    "ip address add fd00::5/64 dev eth0 nodad",
    "ip route add blackhole 192.0.2.0/24",
    "systemctl set-environment A=b",
    "systemd-run -q --on-active=1h true",
    "systemd-run -q -p Type=exec sleep infinity",
    "systemctl stop ssh",
)


def test_a_cluster_and_its_journal_are_removed_without_a_new_machine(cluster, nodes):
    cluster(1).bootstrap()
    shell(nodes, FIRST, "logger in the journal; echo in a file >/tmp/.left")

    assert clean_nodes(nodes) == []

    assert traces(nodes, FIRST) == []
    assert shell(nodes, FIRST, "journalctl -q -u etcd; journalctl -q -t root; ls -A /tmp") == ""
    kept = (removed_texts(nodes) / f"node{FIRST}").read_bytes()
    assert b"in the journal" in kept
    assert b"in a file" in kept


def test_any_other_change_is_noticed_and_gets_a_new_machine(nodes):
    seen = [fingerprint(nodes, FIRST)]
    for change in CHANGES:
        shell(nodes, FIRST, change)
        seen.append(fingerprint(nodes, FIRST))
        assert seen[-1] != seen[-2], change
    inside = ["ip", "netns", "exec", nodes.naming.namespace(FIRST), firewall.backend(), "-w"]
    run([*inside, "-A", "INPUT", "-j", "DROP"])
    assert fingerprint(nodes, FIRST) != seen[-1]

    assert clean_nodes(nodes) == [FIRST]

    assert fingerprint(nodes, FIRST) == seen[0]
