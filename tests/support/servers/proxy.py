"""Tinyproxy from Debian's packages."""

from __future__ import annotations

import contextlib
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.support.servers.ports import free_port, wait_for

PASSWORD = "hazel-pylon-marmot"
LOGIN = f"etcd:{PASSWORD}"


@dataclass(frozen=True)
class ProxyServer:
    url: str
    log: Path

    @property
    def requests(self) -> list[str]:
        """Method and target of each request so far."""
        return re.findall(r"Request \(file descriptor \d+\): (\S+ \S+)", self.log.read_text())


@contextlib.contextmanager
def running(folder: Path, tunnel_port: int, address: str = "127.0.0.1") -> Iterator[ProxyServer]:
    """Run a proxy that requires LOGIN, and tunnels only one port (like Squid) of its address."""
    program = subprocess.check_output([Path(__file__).parents[3] / "dev/get-proxy"], text=True)
    port = free_port()
    settings, hosts, log = (folder / f"proxy.{name}" for name in ("conf", "hosts", "log"))
    hosts.write_text(f"^{re.escape(address)}$\n")
    settings.write_text(
        f"Listen {address}\nPort {port}\nConnectPort {tunnel_port}\nTimeout 60\nMaxClients 50\n"
        f'BasicAuth {LOGIN.replace(":", " ")}\nFilter "{hosts}"\nFilterDefaultDeny Yes\n'
        f'LogLevel Connect\nLogFile "{log}"\n'
    )
    with subprocess.Popen([program.strip(), "-d", "-c", settings]) as process:
        try:
            wait_for(port, process, address)
            yield ProxyServer(f"http://{address}:{port}", log)
        finally:
            process.kill()
