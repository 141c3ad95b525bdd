"""A CA rotation stops before it cuts off a Patroni whose files were not copied."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from dev.clients.patroni import CERTIFICATES, SHORT_TIMES, VIP_CERTIFICATES
from dev.nodes.inspection import FIRST, processes
from tests.live.patroni_pair import pair, same_primary, start_cluster_and_pair

__all__ = ["pair"]

pytestmark = pytest.mark.slow


def test_the_primary_outlasts_a_rotation_in_which_each_copy_is_forgotten(
    pair, nodes, project, tmp_path
):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES)
    stack.edit(etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
    stack.up()
    with same_primary(pair):
        # With its new files, vip-manager does not give the forgotten Patroni away.
        copy_for_vip_manager(stack, pair, tmp_path)
        stack.edit(etcd_ca_signing=2)
        for _ in range(2):
            assert_stops(stack, "etcd-3 gets its new", "does not accept the member's certificate")
        copy_for_patroni(stack, pair, tmp_path)
        assert_passes(stack)

        copy_for_vip_manager(stack, pair, tmp_path)
        connect_patroni_to(pair, 3)
        last = processes(nodes, 3)[-1]
        stack.edit(etcd_ca_trusted=[2])
        for _ in range(2):
            assert_stops(stack, "etcd-3 restarts", "a CA that the member does not trust")
        assert processes(nodes, 3)[-1] == last
        copy_for_patroni(stack, pair, tmp_path)
        assert_passes(stack)
        assert processes(nodes, 3)[-1] != last


def test_a_stopped_rollout_can_be_reverted_or_accepted(pair, nodes, project, tmp_path):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES)
    stack.edit(etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
    stack.up()
    copy_for_patroni(stack, pair, tmp_path)
    copy_for_vip_manager(stack, pair, tmp_path)
    with same_primary(pair):
        stack.edit(etcd_ca_signing=2)
        assert_passes(stack)
        # Only the primary keeps its former certificate.
        primary = pair.leader
        pair.run_on(primary, f"cp -a {CERTIFICATES} /root/former")
        copy_for_patroni(stack, pair, tmp_path)
        pair.run_on(primary, f"cp -a /root/former/. {CERTIFICATES}")
        stack.edit(etcd_ca_trusted=[2])
        keep_connecting(pair, primary, nodes.naming.address(FIRST))
        assert_stops(stack, "etcd-2 restarts")
        pair.run_on(primary, "systemctl stop connecting")
        copy_for_vip_manager(stack, pair, tmp_path)
        assert_stops(stack, f"of {nodes.naming.address(nodes.naming.number(primary))} with")
        stack.edit(etcd_ca_trusted=[1, 2])
        assert_passes(stack)
    stack.edit(etcd_ca_trusted=[2], etcd_accept_demotion=["main"])
    assert_passes(stack)
    pair.eventually("demotion", lambda: pair.leader != primary)


def test_a_rollout_stops_for_a_scope_that_falls_silent_during_it(pair, nodes, project, tmp_path):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES)
    first = processes(nodes, 1)
    stack.edit(etcd_options={"tls-min-version": "TLS1.3"})
    with ThreadPoolExecutor() as pool:
        stopped = pool.submit(assert_stops, stack, "has stopped renewing")
        pair.eventually("restart of etcd-1", lambda: processes(nodes, 1) != first, 120)
        pair.run_on_both("systemctl kill -s STOP --kill-who=main patroni")
    stopped.result()
    # For the next update, the scope was silent before.
    assert_passes(stack)


def assert_stops(stack, *words):
    outcome = stack.up(check=False)
    assert outcome.text.rpartition("Diagnostics:")[2].count("the update stops before") == 1, (
        outcome.text
    )
    assert "Traceback" not in outcome.text
    for each in ("scope main", *words):
        assert each in outcome.text


def assert_passes(stack):
    assert "without proof" not in stack.up().text


def copy_for_patroni(stack, pair, directory):
    stack.client("pg-main", directory / "pg-main", "--at", CERTIFICATES)
    pair.copy_patroni_files(directory / "pg-main")


def copy_for_vip_manager(stack, pair, directory):
    stack.client("vip-main", directory / "vip-main", "--at", VIP_CERTIFICATES)
    pair.install_vip_manager_files(directory / "vip-main")
    pair.wait_for_vip_on(pair.leader)


def keep_connecting(pair, name, address):
    """Connect with Patroni's files again and again, because Patroni may never pick that member."""
    connect = f"openssl s_client -connect {address}:2379 -cert client.crt -key client.key"
    loop = f"cd {CERTIFICATES}; while :; do sleep 0.5 | {connect}; done"
    pair.run_on(name, f"systemd-run -q -u connecting sh -c '{loop}'")


def connect_patroni_to(pair, seq):
    """Let Patroni reach only this member for a moment. It then stays there."""
    others = [pair.lab.naming.address(FIRST + each) for each in range(3) if each + 1 != seq]
    for address in others:
        pair.run_on_both(f"ip route add prohibit {address} && ss -K dst {address}")
    for _ in range(2):
        pair.wait_for_contact()
    for address in others:
        pair.run_on_both(f"ip route del prohibit {address}")
