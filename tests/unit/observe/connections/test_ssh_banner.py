"""SSH ports that accept connections and send no banner are detected."""

from __future__ import annotations

import contextlib
import socket
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import replace

import pytest

from etcd_component.inventory import Configuration
from etcd_component.model import Cluster, Monitor, Node
from etcd_component.observe.connections import ssh_banner
from etcd_component.observe.connections.ssh_banner import silent_ports
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.ssh import dial
from tests.support.running.waiting import NEVER
from tests.support.servers.listeners import stop_listening
from tests.support.servers.ports import closed_port
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, node

BANNER = b"SSH-2.0-OpenSSH_9.2p1 Debian-2+deb12u3\r\n"
Serve = Callable[..., int]


@pytest.fixture
def serve(monkeypatch: pytest.MonkeyPatch) -> Iterator[Serve]:
    """Starts a local server that sends these texts, each after a delay of 0.02 s.

    With `close`, it then closes the connection; otherwise it leaves it open. The check waits for
    a server that will answer without a limit, and for the others briefly.
    """
    silent, sends_banner = set(), dial._sends_banner

    def check(connected, deadline):
        is_silent = connected.getpeername()[1] in silent
        return sends_banner(connected, time.monotonic() + 0.1 if is_silent else deadline)

    monkeypatch.setattr(ssh_banner, "SECONDS", NEVER)
    monkeypatch.setattr(dial, "_sends_banner", check)
    with contextlib.ExitStack() as stack:

        def start(*texts: bytes, close: bool = False) -> int:
            server = socket.create_server(("127.0.0.1", 0))
            stack.callback(stop_listening, server)

            def answer() -> None:
                with contextlib.suppress(OSError):
                    while True:
                        accepted = stack.enter_context(server.accept()[0])
                        for text in texts:
                            time.sleep(0.02)
                            accepted.sendall(text)
                        if close:
                            accepted.close()

            threading.Thread(target=answer, daemon=True).start()
            port: int = server.getsockname()[1]
            if not close and b"SSH-" not in b"".join(texts):
                silent.add(port)
            return port

        yield start


def refusals(configuration):
    plan = having_seen(stack_plan_of(None), silent_ports=silent_ports(configuration))
    return map(str, run_stages(plan, CheckStage.CONNECTIONS).refusals)


def plan_for(ports: list[int], bastion: int | None = None, *, lost: bool = False) -> Configuration:
    """A plan with a cluster whose machines have these SSH ports."""
    model = cluster(len(ports))
    instances = [
        replace(instance, node=_with_ssh_port(instance.node, port, bastion), lost=lost)
        for instance, port in zip(model.instances, ports, strict=True)
    ]
    return Configuration((Cluster(model.name, tuple(instances), model.settings),), ())


def _with_ssh_port(machine: Node, port: int, bastion: int | None) -> Node:
    hop = None if bastion is None else replace(machine.login, host="127.0.0.1", port=bastion)
    return Node(machine.address, replace(machine.login, host="127.0.0.1", port=port, bastion=hop))


def test_a_silent_port_is_reported_with_its_instance_and_a_fix(serve: Serve) -> None:
    healthy, silent = serve(BANNER), serve()
    (problem,) = refusals(plan_for([healthy, silent]))
    assert problem.startswith(f"etcd-2 at 127.0.0.1:{silent} accepts connections but shows no SSH")
    assert "the machine or only its sshd hangs" in problem
    assert "restart its sshd" in problem
    assert "set `etcd_lost: true`" in problem


@pytest.mark.parametrize(
    "texts",
    [[BANNER], [b"Authorised use only\r\n", BANNER], [b"SSH-", b"2.0-dropbear\r\n"]],
    ids=["banner", "with text before", "in pieces"],
)
def test_an_ssh_server_is_recognized_by_its_banner(serve: Serve, texts: list[bytes]) -> None:
    assert silent_ports(plan_for([serve(*texts)])) == []


def test_a_server_that_waits_for_the_client_banner_is_not_reported() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:

        def answer() -> None:
            accepted = server.accept()[0]
            with accepted:
                if accepted.recv(100).startswith(b"SSH-2.0-"):
                    accepted.sendall(BANNER)

        threading.Thread(target=answer, daemon=True).start()
        assert silent_ports(plan_for([server.getsockname()[1]])) == []


def test_a_server_without_an_ssh_banner_is_reported(serve: Serve) -> None:
    assert len(silent_ports(plan_for([serve(b"220 mail ESMTP\r\n")]))) == 1


def test_a_refused_or_closed_connection_is_not_reported(serve: Serve) -> None:
    assert silent_ports(plan_for([closed_port(), serve(close=True)])) == []


def test_all_ports_are_checked_in_parallel(serve, monkeypatch):
    together, check = threading.Barrier(20), dial._Port.check
    monkeypatch.setattr(dial._Port, "check", lambda *call: (together.wait(60), check(*call)))
    assert len(silent_ports(plan_for([serve() for _ in range(20)]))) == 20


def test_a_lost_machine_is_not_checked(serve: Serve) -> None:
    assert silent_ports(plan_for([serve()], lost=True)) == []
    monitor = Monitor(_with_ssh_port(node("10.10.10.20"), serve(), None), lost=True)
    assert silent_ports(Configuration((), (), monitor)) == []


def test_for_machines_behind_a_bastion_the_bastion_is_checked(serve: Serve) -> None:
    silent = serve()
    (problem,) = refusals(plan_for([22, 22], bastion=silent))
    assert problem.startswith(f"the bastion 127.0.0.1:{silent} of etcd-1, etcd-2 accepts")
    assert "etcd:sshBastion" in problem


def test_the_monitor_is_checked(serve: Serve) -> None:
    monitor = Monitor(_with_ssh_port(node("10.10.10.20"), serve(), None))
    (problem,) = refusals(Configuration((), (), monitor))
    assert problem.startswith("the monitor at 127.0.0.1:")
    assert "etcd_lost" not in problem
    assert "`lost: true`" in problem
