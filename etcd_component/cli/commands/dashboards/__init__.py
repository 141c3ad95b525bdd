"""The command `dashboards`: opens the monitor's dashboards to a browser on this machine.

The monitor is reached through SSH with the recorded login, so it need not listen on an address that
other machines can reach.
"""

import contextlib
import re
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from http.client import HTTPException
from pathlib import Path
from urllib.error import HTTPError, URLError
from urllib.parse import urlsplit
from urllib.request import getproxies

from etcd_component.advice.text import Text
from etcd_component.cli import terminal
from etcd_component.cli.commands.dashboards import vmui
from etcd_component.cli.commands.dashboards.download import vmui_files
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.ssh import Login, client, launcher_log
from etcd_component.ssh.connections import forwarding
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.settings import route
from etcd_component.state import backend, clusters
from etcd_component.state.clusters import DeployedMonitor as Monitor

LOGIN_SECONDS = 20
_DIAL_SECONDS = LOGIN_SECONDS // 2
_PROXY_SECONDS = 15
"""The extra seconds for a login if the stack connects with OpenSSH, which may use a proxy."""
SERVICE_SECONDS = 5
"""The seconds to wait for the monitor's answer after the SSH login, in case it is restarting."""


def run(stack: str, port: int) -> None:
    """Serve the dashboards until interrupted; port 0 picks a free one. Raises ReportedError."""
    with contextlib.suppress(KeyboardInterrupt, SystemExit), serve(stack, port) as (_, ssh):
        ssh.wait()
        raise ReportedError("the SSH connection was lost; run the same command again")


@contextlib.contextmanager
def serve(stack: str, port: int) -> Iterator[tuple[int, subprocess.Popen[bytes]]]:
    """Serve the dashboards while the context is open. Raises ReportedError.

    Yields the local port and the `ssh` process.
    """
    monitor, inner = clusters.monitor(backend.export_state(stack)), free_port()
    if monitor is None:
        raise ReportedError(
            Text(
                "the stack {stack} has no monitor yet; set etcd:etcd_monitor, or add a Monitor to"
                " your program, and run {etcd-cluster:up {stack}} (on the lab: make up MONITOR=1)",
                stack=stack,
            )
        )
    with (
        listen(vmui_files(), monitor, port, inner) as web,
        forward_port(monitor, inner, stack) as ssh,
    ):
        threading.Thread(target=web.serve_forever, daemon=True).start()
        try:
            terminal.show(instructions(monitor, stack, web.server_port, getproxies()))
            yield web.server_port, ssh
        finally:
            web.shutdown()


def _local_url(monitor: Monitor, port: int) -> str:
    """Return the monitor's URL at the local end of a port forwarding.

    HTTPS works at this URL, because the monitor's certificate is also valid for 127.0.0.1.
    """
    return f"{urlsplit(monitor.url).scheme}://127.0.0.1:{port}"


# ---- port forwarding


@contextlib.contextmanager
def forward_port(monitor: Monitor, port: int, stack: str) -> Iterator[subprocess.Popen[bytes]]:
    """Forward a local port to the monitor while the context is open, by `ssh`.

    Raises ReportedError if the monitor does not answer.
    """
    target = urlsplit(monitor.url).netloc
    with tempfile.TemporaryDirectory(prefix="etcd-dashboards-") as name:
        log = Path(name) / "log"
        ssh_client = client.prepare(monitor.login, Path(name, "ssh"), dial_seconds=_DIAL_SECONDS)
        seconds = LOGIN_SECONDS + _PROXY_SECONDS * monitor.login.uses_openssh
        limit = time.monotonic() + seconds
        with forwarding.open_tunnel(
            ssh_client, f"127.0.0.1:{port}:{target}", log, limit
        ) as process:
            _await_answer(monitor, port, process, log, stack, limit)
            yield process


def _await_answer(
    monitor: Monitor,
    port: int,
    process: subprocess.Popen[bytes],
    log: Path,
    stack: str,
    login_limit: float,
) -> None:
    opener = vmui.direct_opener(monitor.ca)
    service_limit = None
    while True:
        if process.poll() is not None:
            raise ReportedError(login_problem(log.read_text(errors="replace"), monitor, stack))
        try:
            opener.open(f"{_local_url(monitor, port)}/health", timeout=SERVICE_SECONDS).close()
        except HTTPError:
            log_ignored()
            return
        except (OSError, HTTPException) as error:
            reason = error.reason if isinstance(error, URLError) else error
        else:
            return
        now = time.monotonic()
        if isinstance(reason, ConnectionRefusedError):
            # `ssh` listens on the local port only after the login. A refused connection therefore
            # means that the login is still in progress, so wait until its time limit.
            if now > login_limit:
                raise ReportedError(
                    _describe_unreachable(monitor.login, "the login takes too long")
                )
        elif service_limit is None:
            service_limit = now + SERVICE_SECONDS
        elif now > service_limit:
            raise ReportedError(service_problem(log.read_text(errors="replace"), monitor, stack))
        time.sleep(0.1)


def login_problem(log: str, monitor: Monitor, stack: str) -> str:
    """Return why `ssh` ended, according to its log, and how to fix that."""
    lines = [line.strip() for line in log.splitlines() if line.strip()] or ["ssh ended"]
    failed = failures.diagnose_login(monitor.login, log)
    if failed and (failed.kind is failures.Kind.HOST_KEY or monitor.login.uses_openssh):
        return failed
    if ended := launcher_log.read(log):
        return _describe_unreachable(monitor.login, ended.words)
    relogin = Text("run {etcd-cluster:relogin {stack}}", stack=stack)
    for pattern, fix in {
        "Permission denied|Too many authentication failures": (
            "if the user or the key of the stack has changed, " + relogin
        ),
        "Could not resolve hostname": (
            "correct its address in the stack file or your DNS, then " + relogin
        ),
    }.items():
        if line := next((line for line in lines if re.search(pattern, line)), ""):
            return (
                f"the login on the monitor's machine {monitor.login.host} failed ({line}); " + fix
            )
    return _describe_unreachable(monitor.login, lines[-1])


def _describe_unreachable(login: Login, reason: str) -> str:
    host, port = login.first_hop
    client_side = "this machine"
    if login.uses_openssh:
        host, port = login.host, route.effective_login(login).port
        client_side = "the proxy" if route.is_proxied(login) else client_side
    return (
        f"the monitor's machine {login.host} cannot be reached ({reason}); check that it runs and"
        f" that {host} port {port} is open to {client_side}"
    )


def service_problem(log: str, monitor: Monitor, stack: str) -> str:
    """Return why the monitor does not answer although the SSH login succeeded."""
    if "administratively prohibited" in log:
        return (
            f"sshd on {monitor.login.host} refuses port forwarding. If `sshd -T` there shows that"
            " AllowTcpForwarding, DisableForwarding or PermitOpen forbids it, change the existing"
            " line in sshd_config or sshd_config.d, because a later one is ignored; check with"
            " `sshd -t`, and reload sshd. Otherwise a `Match` block forbids it, or `restrict`,"
            " `no-port-forwarding` or `permitopen` before the key in authorized_keys"
        )
    return Text(
        "the service etcd-monitor on {host} does not answer; start it with"
        " `systemctl start etcd-monitor` there, or repair it with {etcd-cluster:up {stack}}",
        host=monitor.login.host,
        stack=stack,
    )


# ---- the browser's side


def listen(files: str, monitor: Monitor, port: int, forwarded_port: int) -> vmui.VmuiServer:
    """Return the server for the browser. Raises ReportedError if the port is unusable."""
    try:
        return vmui.VmuiServer(files, _local_url(monitor, forwarded_port), monitor.ca, port)
    except (OSError, OverflowError) as error:
        fix = "choose another one with --port; 0 takes any free one"
        raise ReportedError(f"port {port} of this machine cannot be used: {error}; {fix}") from None


def instructions(monitor: Monitor, stack: str, port: int, proxies: Mapping[str, str]) -> str:
    """Return the dashboards' URL, with advice on the login and on a proxy."""
    lines = [f"Dashboards: http://127.0.0.1:{port}/ (Ctrl-C ends this)"]
    if monitor.ca:
        # Tell the user where to find the password. If the local server added the password itself,
        # every user of this machine could read the monitor through it.
        lines.append(
            "Log in as monitor. The password is monitor_password of:"
            f" etcd-cluster outputs {stack} --show-secrets"
        )
    if "http" in proxies:
        without_login = re.sub(r"//[^/]*@", "//", proxies["http"])
        lines.append(
            f"Your environment has the HTTP proxy {without_login}: a browser that uses it must not"
            " do so for 127.0.0.1 (no_proxy=127.0.0.1)."
        )
    return "\n".join(lines)


def free_port() -> int:
    """Return a port of the loopback address that is free now."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])
