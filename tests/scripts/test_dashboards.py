"""`etcd-cluster dashboards`: the connection to the monitor, and the errors without one."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from urllib.request import ProxyHandler, build_opener

import pytest

from etcd_component.cli.commands import dashboards
from etcd_component.model.errors import ReportedError
from etcd_component.ssh import Login
from etcd_component.state import backend, clusters
from etcd_component.state.clusters import DeployedMonitor as Monitor
from etcd_component.state.steps import REMOTE_COMMAND
from etcd_component.state.values import as_secret
from tests.support.running.waiting import NEVER
from tests.support.servers.ports import free_port
from tests.support.servers.ssh_server import Server
from tests.support.servers.sshd import make_key

pytestmark = pytest.mark.slow

MONITOR = "etcd-component:index:Monitor"


class VictoriaMetrics(BaseHTTPRequestHandler):
    """Answers with the path that was requested."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.path.encode())

    def log_message(self, *_: object) -> None:
        """Log nothing."""


@pytest.fixture(autouse=True)
def _without_time_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("LOGIN_SECONDS", "_DIAL_SECONDS", "SERVICE_SECONDS"):
        monkeypatch.setattr(dashboards, name, NEVER)


@pytest.fixture
def victoria() -> Iterator[str]:
    with ThreadingHTTPServer(("127.0.0.1", 0), VictoriaMetrics) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture
def key(tmp_path: Path) -> Path:
    path = tmp_path / "key"
    make_key(path)
    return path


@pytest.fixture
def machine(tmp_path: Path, key: Path) -> Iterator[Server]:
    """The monitor's machine, which accepts the key, and has the same one as its host key."""
    server = Server(tmp_path / "authorized", key)
    server.accept(key)
    yield server
    server.close()


def monitor(machine: Server, key: Path, url: str, **login: Any) -> Monitor:
    known: dict[str, Any] = {
        "host": "127.0.0.1",
        "port": machine.port,
        "user": "root",
        "sudo": False,
        "private_key": key.read_text(),
        "private_key_passphrase": None,
        "agent": False,
        "host_key": " ".join(key.with_suffix(".pub").read_text().split()[:2]),
    }
    return Monitor(Login(**known | login), url, "")


def get(url: str) -> str:
    with build_opener(ProxyHandler({})).open(url, timeout=NEVER) as response:
        return str(response.read().decode())


def problem(target: Monitor) -> str:
    """The error message of a failed port forwarding."""
    port = free_port()
    with pytest.raises(ReportedError) as error, dashboards.forward_port(target, port, "own"):
        pass
    return str(error.value)


def test_the_browser_reaches_the_monitor_over_ssh_without_a_proxy(
    machine: Server, key: Path, victoria: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:1")
    monkeypatch.setenv("no_proxy", "")
    target, port = monitor(machine, key, victoria), free_port()
    with (
        dashboards.listen(str(tmp_path), target, 0, port) as server,
        dashboards.forward_port(target, port, "own") as ssh,
    ):
        threading.Thread(target=server.serve_forever).start()
        assert get(f"http://127.0.0.1:{server.server_port}/api/v1/query") == "/api/v1/query"
        server.shutdown()
    assert ssh.poll() is not None


def test_a_jump_host_is_used(machine: Server, key: Path, victoria: str) -> None:
    target = monitor(machine, key, victoria)
    behind = monitor(machine, key, victoria, bastion=target.login)
    port = free_port()
    with dashboards.forward_port(behind, port, "own"):
        assert get(f"http://127.0.0.1:{port}/x") == "/x"
    assert machine.connections == 2


def test_a_refused_login_is_reported_with_a_fix(
    machine: Server, key: Path, victoria: str, tmp_path: Path
) -> None:
    make_key(tmp_path / "other")
    machine.accept(tmp_path / "other")
    message = problem(monitor(machine, key, victoria))
    assert "Permission denied (publickey)" in message
    assert "etcd-cluster relogin own" in message


def test_a_changed_host_key_is_reported(machine: Server, key: Path, victoria: str) -> None:
    other = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
    message = problem(monitor(machine, key, victoria, host_key=other))
    assert "run `etcd-cluster relogin --host-key SHA256:" in message


def test_an_unknown_or_unreachable_machine_is_reported(
    machine: Server, key: Path, victoria: str
) -> None:
    unknown = problem(monitor(machine, key, victoria, host="monitor.invalid"))
    assert "Could not resolve hostname monitor.invalid" in unknown
    assert "correct its address in the stack file" in unknown
    silent = problem(monitor(machine, key, victoria, port=free_port()))
    assert "cannot be reached" in silent
    assert "Connection refused" in silent


def test_a_stopped_monitor_is_reported_with_a_fix(
    machine: Server, key: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dashboards, "SERVICE_SECONDS", 0.5)
    stopped = f"http://127.0.0.1:{free_port()}"
    message = problem(monitor(machine, key, stopped))
    assert "the service etcd-monitor on 127.0.0.1 does not answer" in message
    assert "systemctl start etcd-monitor" in message


def test_disabled_port_forwarding_is_reported_with_a_fix(
    machine: Server, key: Path, victoria: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dashboards, "SERVICE_SECONDS", 0.5)
    # Each request must last until `ssh` closes it, because only then the log has the refusal.
    patient = SimpleNamespace(open=lambda url, **_: build_opener(ProxyHandler({})).open(url))
    monkeypatch.setattr(dashboards.vmui, "direct_opener", lambda _: patient)
    machine.accept(key, "no-port-forwarding")
    assert "AllowTcpForwarding" in problem(monitor(machine, key, victoria))


def test_a_port_in_use_is_reported_with_the_option_for_another(
    machine: Server, key: Path, victoria: str
) -> None:
    port = int(victoria.rpartition(":")[2])
    with pytest.raises(ReportedError, match=r"in use.* --port"):
        dashboards.listen("", monitor(machine, key, victoria), port, 1)


def test_the_instructions_show_a_proxy_without_its_password(
    machine: Server, key: Path, victoria: str
) -> None:
    target = monitor(machine, key, victoria)
    text = dashboards.instructions(target, "own", 8427, {"http": "http://ada:secret@proxy:3128"})
    assert "HTTP proxy http://proxy:3128" in text
    assert "proxy" not in dashboards.instructions(target, "own", 8427, {})


# ---- the monitor in the state


def resource(kind: str, name: str, **properties: Any) -> dict[str, Any]:
    return {
        "urn": f"urn:pulumi:own::etcd::{kind}::{name}",
        "type": kind.rsplit("$", maxsplit=1)[-1],
        **properties,
    }


SERVE = resource(
    f"{MONITOR}${REMOTE_COMMAND}",
    "monitor-10.0.0.20-serve",
    inputs={
        "connection": as_secret({"host": "10.0.0.20", "user": "ada"}),
        "create": "sudo etcd-monitor",
    },
)
COMPONENT = resource(MONITOR, "monitor", outputs={"url": "https://10.0.0.20:8428"})
# A cluster may have the name of the monitor.
OF_CLUSTER = resource(
    "etcd-component:index:Cluster$tls:index/selfSignedCert:SelfSignedCert",
    "monitor-ca",
    outputs={"certPem": "of the cluster"},
)
OF_MONITOR = resource(
    f"{MONITOR}$tls:index/selfSignedCert:SelfSignedCert",
    "monitor-ca",
    outputs={"certPem": "of the monitor"},
)


def test_the_monitor_is_read_from_the_state() -> None:
    state = {"resources": [COMPONENT, OF_MONITOR, OF_CLUSTER, SERVE]}
    deployed = clusters.monitor({"deployment": state})
    assert deployed
    assert (deployed.login.host, deployed.login.user, deployed.ca) == (
        "10.0.0.20",
        "ada",
        "of the monitor",
    )
    assert dashboards._local_url(deployed, 99) == "https://127.0.0.1:99"
    assert clusters.monitor({"deployment": {"resources": [COMPONENT, OF_MONITOR]}}) is None


def test_a_stack_without_a_monitor_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backend, "export_state", lambda _: {"deployment": {}})
    with pytest.raises(ReportedError, match=r"has no monitor yet.*etcd-cluster up own"):
        dashboards.run("own", 0)
