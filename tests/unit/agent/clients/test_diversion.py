"""A diversion fails one attempt of each client, and touches no other connection."""

import os
import socket
from itertools import count
from types import SimpleNamespace

import pytest

from etcd_component.agent.clients import diversion, handshakes
from etcd_component.agent.system import sockets


def end(remote, local=("10.0.0.1", 2379), uid=998, inode=0):
    return sockets.Socket(local, remote, uid, inode, socket.AF_INET, repr(remote).encode())


def test_only_the_first_attempt_is_reset_and_a_second_one_is_a_return(monkeypatch):
    attempts, ports, resets = {"idle": 0, "moves": 1, "returns": 9}, count(), []
    present = [end((host, next(ports))) for host in attempts]

    def reset(each):
        present.remove(each)
        resets.append(host := each.remote[0])
        if resets.count(host) <= attempts[host]:
            present.append(end((host, next(ports))))
        return True

    monkeypatch.setattr(sockets, "reset", reset)
    assert diversion.Diversion(present.copy).run() == {"returns"}
    assert [*map(resets.count, attempts)] == [1, 2, 2]


@pytest.fixture
def machine(monkeypatch):
    """A scheduler, and a clock that only sleeps and listings advance. One connection is idle."""
    machine = SimpleNamespace(policy=os.SCHED_OTHER, now=0.0, cost=0.0, sleeps=[])

    def sleep(seconds):
        machine.sleeps.append((machine.policy, seconds))
        machine.now += seconds

    def connections():
        machine.now += machine.cost
        return [end(("idle", 1))]

    machine.connections = connections
    clock = SimpleNamespace(monotonic=lambda: machine.now, sleep=sleep)
    monkeypatch.setattr(diversion, "time", clock)
    monkeypatch.setattr(sockets, "reset", lambda _: True)
    monkeypatch.setattr(
        os, "sched_setscheduler", lambda _, policy, __: setattr(machine, "policy", policy)
    )
    return machine


def test_a_busy_machine_does_not_delay_the_reset(machine):
    diversion.Diversion(machine.connections).run()
    assert {policy for policy, _ in machine.sleeps} == {os.SCHED_FIFO}
    assert machine.policy == os.SCHED_OTHER


def test_with_many_connections_other_programs_keep_most_of_the_processor(machine):
    machine.cost = 0.05
    diversion.Diversion(machine.connections).run()
    assert sum(seconds for _, seconds in machine.sleeps) > 0.6 * machine.now


def test_a_machine_without_real_time_priority_still_diverts(machine, monkeypatch):
    def deny(*_):
        raise PermissionError

    monkeypatch.setattr(os, "sched_setscheduler", deny)
    assert diversion.Diversion(machine.connections).run() == set()
    assert {policy for policy, _ in machine.sleeps} == {os.SCHED_OTHER}


def test_other_hosts_the_gateway_and_backups_are_spared(monkeypatch):
    etcd, gateway, backup, patroni = (("10.0.0.1", port) for port in (2379, 1, 2, 3))
    served = [*map(end, (gateway, backup, patroni, ("10.0.0.9", 4)))]
    callers = [end(etcd, gateway, inode=7), end(etcd, backup, uid=0), end(etcd, patroni)]
    monkeypatch.setattr(
        sockets, "list_established", lambda **by: served if "local_port" in by else callers
    )
    assert handshakes.connections(2379, {"10.0.0.1"}, {"socket:[7]"}) == [end(patroni)]


def test_the_kernel_lists_only_the_sockets_of_that_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()
        with socket.create_connection(address) as client, server.accept()[0]:
            (served,) = sockets.list_established(local_port=address[1])
            (caller,) = sockets.list_established(remote_port=address[1])
            assert (served.local, served.remote) == (address, client.getsockname())
            assert (caller.uid, caller.inode) == (os.geteuid(), os.fstat(client.fileno()).st_ino)
