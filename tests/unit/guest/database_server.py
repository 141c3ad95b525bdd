"""A database server in a temporary directory, and an etcd on the loopback that knows logins."""

import base64
import json
import os
import ssl
import threading
import time
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address

import yaml
from cryptography import x509

from dev.authority import Authority
from etcd_component.guest import main
from etcd_component.guest.system import accounts
from etcd_component.guest.system.processes import Process
from etcd_component.guest.system.systemd import Unit
from etcd_component.model import Delivery
from etcd_component.render.client_files import ClientBundle, config_files
from etcd_component.render.delivery import request
from etcd_component.shared.protocol.delivery import WRITE

OTHER_USER = 54321
VIP_VARIABLES = {"VIP_IP": "192.0.2.1", "VIP_NETMASK": "24", "VIP_INTERFACE": "eth0"}
"""A unit of vip-manager has these, so that its file needs only what a test is about."""
OWN = "name: db-1\npostgresql:\n  authentication: {superuser: {password: secret-of-postgres}}\n"


def connected(report):
    (program,) = report.programs
    assert (report.error, program.problem, report.outdated) == ("", "", ())
    assert (program.settings.differs, program.settings.login_works) == ((), True)
    return program


class _Gateway(BaseHTTPRequestHandler):
    def do_GET(self):
        self._send({"etcdserver": "3.6.0"})

    def do_POST(self):
        body, etcd = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), self.server
        etcd.calls += 1
        answer = {"header": {"cluster_id": etcd.endpoint}, "token": "token"}
        if "password" in body and (body["name"], body["password"]) not in etcd.logins:
            answer = {"error": "etcdserver: authentication failed, invalid user ID or password"}
        if value := etcd.keys.get(base64.b64decode(body.get("key", "")).decode()):
            answer["kvs"] = [{"value": base64.b64encode(value.encode()).decode()}]
        if self.path.endswith("txn") and not etcd.grants:
            answer = {"error": "etcdserver: permission denied"}
        if etcd.needs_login and not ("password" in body or self.headers["Authorization"]):
            answer = {"error": "etcdserver: user name is empty"}
        self._send(answer)

    def _send(self, answer):
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(answer).encode())


class Etcd(ThreadingHTTPServer):
    needs_login = False

    def __init__(self, folder, authority=None):
        super().__init__(("127.0.0.1", 0), _Gateway)
        self.authority, self.endpoint = authority or Authority(), f"127.0.0.1:{self.server_port}"
        self.logins, self.keys, self.calls, self.grants = set(), {}, 0, True
        names = [x509.IPAddress(ip_address("127.0.0.1")), x509.DNSName("localhost")]
        (folder / "member.pem").write_text("".join(self.authority._issue("member", names)))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / "member.pem")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def server_close(self):
        self.shutdown()
        super().server_close()

    def bundle(self, user="pg-main", kind="patroni", keys="/pg/main/"):
        """Return a client with a new password and a new certificate."""
        password = f"secret-{os.urandom(4).hex()}"
        self.logins.add((user, password))
        pems = self.authority.pem, *self.authority.issue_client()
        return ClientBundle("etcd", user, kind, keys, (self.endpoint,), password, *pems)

    def renewed(self, bundle):
        cert, key = self.authority.issue_client()
        return replace(bundle, cert=cert, key=key)


class Server:
    def __init__(self, etc):
        self.etc, self.units, self.processes, self.contained = etc, [], [], []

    def write(self, name, text):
        path = self.etc / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode())
        return path

    def load(self, name):
        return yaml.safe_load((self.etc / name).read_text())

    def copy(self, bundle, directory="patroni/etcd"):
        """Copy a client's files by hand; return the text of the first configuration."""
        texts = config_files(bundle, str(self.etc / directory))
        pems = {"ca.crt": bundle.ca, "client.crt": bundle.cert, "client.key": bundle.key}
        for name, text in (pems | dict(texts)).items():
            self.write(f"{directory}/{name}", text).chmod(0o600)
        return texts[0][1]

    def install(self, config, unit="patroni.service", **environment):
        program = ["vip-manager", "--config"] if "vip" in unit else ["patroni"]
        argv = [*program, str(self.etc / config)] if config else program
        if "vip" in unit:
            environment = VIP_VARIABLES | environment
        self.units.append(Unit(unit, 0, str(os.getuid()), argv, environment, "/"))

    def one_file(self, bundle, **environment):
        """Install a Patroni that was connected by hand; return the path of its file."""
        self.install("patroni/config.yml", **environment)
        return self.write("patroni/config.yml", OWN + self.copy(bundle))

    def start(self):
        """Start or restart all units, as processes with IDs that no real one can have."""
        time.sleep(0.02)  # The clocks of files and processes tick every 10 ms.
        ticks = int(time.clock_gettime(time.CLOCK_BOOTTIME) * os.sysconf("SC_CLK_TCK"))
        self.units = [unit._replace(pid=pid) for pid, unit in enumerate(self.units, 2**30)]
        self.processes = [
            Process(
                unit.pid,
                1,
                ticks,
                accounts.own(),
                unit.argv,
                dict(unit.environment),
                "/",
                unit.name,
                True,
            )
            for unit in self.units
        ]
        time.sleep(0.02)

    def request(self, bundle, mode=WRITE, **fields):
        fields = {
            key: str(value) if key in {"config", "directory"} else value
            for key, value in fields.items()
        }
        return replace(request(bundle, Delivery(owner=str(os.getuid())), mode), **fields)

    def visit(self, bundle, mode=WRITE, **fields):
        (report,) = main.serve([self.request(bundle, mode, **fields)])
        assert not any(word in repr(report) for word in ("secret-", "PRIVATE", "unexpected")), (
            report
        )
        return report

    def snapshot(self):
        """Return what any write would change."""
        paths = (path for path in self.etc.rglob("*") if path.is_symlink() or path.is_file())
        return {path: (path.lstat().st_ino, path.lstat().st_ctime_ns) for path in paths}
