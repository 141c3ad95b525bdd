"""Faults between nodes, as the preflight, a step and the nodes' facts name them."""

import pytest

from dev.nodes import network_faults as faults
from dev.waiting import eventually
from etcd_component.shared.diagnosis import network
from tests.node.members import credentials, in_parallel
from tests.unit.helpers.agent_calls import facts_in

pytestmark = pytest.mark.slow


def networks(members, *seqs):
    seqs = seqs or members.seqs
    facts = in_parallel(lambda seq: facts_in(members.run(seq, "facts").stdout), seqs)
    return {f"etcd-{seq}": each.readings.network for seq, each in zip(seqs, facts, strict=True)}


def causes(members, *seqs):
    """The lines of the causes that the status would have."""
    found = network.causes_in(networks(members, *seqs))
    return "\n".join(f"{each.type.key} {each.line}" for each in found if not each.is_one_sided)


def test_closed_port_and_mtu_are_named_and_nothing_restarts(cluster, nodes):
    three = cluster(3)
    three.prepare_all()
    peers = ("--peers", three.urls([2, 3]))
    assert "MTU" not in three.preflight(*peers)[1]
    with faults.small_mtu(nodes, 12):
        assert "etcd-3 and etcd-1 drops packets above 1400 bytes" in three.preflight(*peers)[1]
    in_parallel(lambda seq: three.join(seq, founders=three.seqs), three.seqs)
    in_parallel(three.rollout, three.seqs)
    assert causes(three) == ""

    three.change(snapshot_count=9998)
    pids = three.pids()
    with faults.closed_port(nodes, 12):
        assert "etcd-1 and etcd-2 cannot reach etcd-3 on port 2380" in causes(three)
        assert "Fix: open port 2380 on etcd-3" in three.rollout(1, check=False).stderr
    assert three.pids() == pids


def test_probes_leave_no_line_in_the_log(three):
    count = "journalctl -u etcd | grep -ciE 'rejected conn|http' || true"
    eventually("etcd has settled", lambda: networks(three, 2)["etcd-2"].serving)
    before = three.shell(2, count)
    assert {link.outcome for link in networks(three, 1)["etcd-1"].links} == {"answered", "open"}
    assert three.shell(2, count) == before


@pytest.mark.parametrize(
    ("rule", "words"),
    [
        ({"how": faults.DROP}, "etcd-3 on port 2380 (no reply)"),
        ({"how": faults.REJECT}, "etcd-3 on port 2380 (rejected by a firewall)"),
        ({"how": faults.PROHIBIT}, "etcd-3 on port 2380 (rejected by a firewall)"),
        ({"how": faults.RESET}, "etcd-3 on port 2380 (connection refused)"),
        ({"port": 2379}, "etcd-3 on port 2379"),
        ({"how": faults.DROP, "outgoing": True}, "etcd-1 and etcd-2 on port 2380 (blocked by an"),
    ],
)
def test_each_kind_of_rule_is_one_cause(three, lab, rule, words):
    eventually("etcd has settled", lambda: networks(three, 3)["etcd-3"].serving)
    with faults.closed_port(lab, 12, **rule):
        (line,) = causes(three).splitlines()
    assert line.startswith("port-closed etcd-3: ")
    assert f"cannot reach {words}" in line


def test_member_whose_own_port_is_closed_comes_back(three, lab):
    """The gate cannot see that port from outside, so it must not need it."""
    three.change(snapshot_count=9997)
    with faults.closed_port(lab, 10):
        done = three.rollout(1, check=False)
        # A peer counts it as connected only from its call until the peer's own next call fails.
        assert "etcd-1: restarted" in done.stdout or "has no connection to it" in done.stderr
        assert "header" in three.put(1, "key", "value")
        pids = three.pids()
        assert "Fix: open port 2380 on etcd-1" in three.rollout(2, check=False).stderr
        assert three.pids() == pids
    assert "no restart" in three.rollout(1).stdout
    assert "etcd-2: restarted" in three.rollout(2).stdout


def test_cut_off_member_is_told_from_stopped_and_dead_ones(cluster, nodes):
    three = cluster(3).bootstrap(access=True)
    three.waits = {"login": 0}
    nodes.cut(12, peers=True)
    failed = three.run(3, "place-leader", "--voter", "etcd-3", stdin=credentials(), check=False)
    assert "etcd-3 is cut off from its peers" in failed.stderr
    (line,) = causes(three).splitlines()
    assert "etcd-3 is cut off from its peers: " in line
    assert causes(three, 1, 2) == ""
    nodes.heal(12)
    three.stop(3)
    assert causes(three) == ""


def test_mtu_is_named_at_both_ends_and_its_remedy_ends_it(cluster, nodes):
    three = cluster(3).bootstrap()
    with faults.small_mtu(nodes, 12):
        (line,) = causes(three).splitlines()
        assert line.startswith("mtu etcd-3: ")
        assert "above 1400 bytes" in line
        assert "MTU" in causes(three, 3)
        with faults.interface(nodes, 12, "link set eth0 mtu 1400", "link set eth0 mtu 1500"):
            assert causes(three) == ""


def test_preflight_names_the_same_over_ipv6(cluster, nodes):
    two = cluster(2)
    two.send_program(1)

    def address(node):
        words = f"fd00:e7cd::{node}/64 dev eth0"
        return faults.interface(nodes, node, f"address add {words} nodad", f"address del {words}")

    def preflight(*rules):
        with faults.rules(nodes, 11, *rules, ipv6=True):
            return two.preflight("--peers", "etcd-2=https://[fd00:e7cd::11]:2380")[1]

    with address(10), address(11):
        eventually("the addresses work", lambda: "etcd-2" not in preflight(), 10)
        assert "port 2380 (rejected by a" in preflight("INPUT -p tcp --dport 2380 -j REJECT")
        assert "above 1400 bytes" in preflight("INPUT -m length --length 1401:65535 -j DROP")


def test_failed_bootstrap_names_the_mtu(cluster, nodes):
    two = cluster(2, waits={"start": 6, "peers": 1})
    two.prepare_all()
    with faults.small_mtu(nodes, 10), faults.small_mtu(nodes, 11):
        two.join(1, founders=two.seqs)
        assert "drops packets above 1400" in two.join(2, founders=two.seqs, check=False).stderr


def test_silent_name_server_is_named_and_no_probe_hangs(cluster, nodes):
    three = cluster(3, addresses=lambda seq: f"m{seq}.lab.test")
    hosts = "".join(f"{three.lab_address(seq)} {three.address(seq)}\n" for seq in three.seqs)
    in_parallel(lambda seq: three.shell(seq, "cat >>/etc/hosts", stdin=hosts), three.seqs)
    three.bootstrap()
    with faults.silent_name_server(nodes, 12, "lab.test"):
        assert facts_in(three.run(3, "facts").stdout).readings.unknown == ()
        (line,) = causes(three).splitlines()
        assert line.startswith("name-server etcd-3: etcd-3 cannot resolve m1.lab.test, m2.lab")
        three.shell(3, "cat >>/etc/hosts", stdin=hosts)
        eventually("etcd has read /etc/hosts again", lambda: causes(three) == "")


def test_packet_loss_at_one_node_is_one_cause_and_ends_with_it(three, lab):
    with faults.packet_loss(lab, 12, 0.4):
        (line,) = causes(three).splitlines()
    assert line.startswith("packet-loss ")
    assert "etcd-3" in line
    assert causes(three) == ""


def test_packet_loss_does_not_explain_a_stopped_member(three, lab):
    three.stop(3)
    with faults.packet_loss(lab, 12, 0.4):
        (cause,) = network.causes_in(networks(three))
    assert (cause.type.key, "etcd-3" in cause.explains) == ("packet-loss", False)
