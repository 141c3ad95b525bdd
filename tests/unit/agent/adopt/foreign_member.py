"""Fakes of a member that another tool has installed: its ports and its process."""

from __future__ import annotations

from ipaddress import ip_address
from pathlib import Path

import pytest
from cryptography import x509

from etcd_component.agent.adopt import api
from etcd_component.agent.system import host, process
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import etcd_error
from tests.unit.helpers.etcd.running import CA, OTHER_CA

URLS = {
    "listen-client-urls": "https://10.0.0.1:2379",
    "listen-peer-urls": "https://10.0.0.1:2380",
}


class Etcd:
    """Both ports of a member whose root has the password `word`."""

    def __init__(self) -> None:
        self.health, self.auth, self.is_learner = {"health": "true"}, True, False
        self.failure, self.logins = None, []

    def get_json(self, path, _seconds):
        versions = {"etcdserver": "3.6.16", "etcdcluster": "3.6.0"}
        return self.health if path == "/health" else versions

    def get_with_header(self, *_):
        return [{"id": 0xA1, "peerURLs": ["https://a:1"], "isLearner": self.is_learner}], "c1"

    def get(self, *_):
        size = b"etcd_mvcc_db_total_size_in_bytes 1.2288e+07\n"
        return b'# HELP\netcd_server_id{server_id="a1"} 1\n' + size

    log_in = Connection.log_in

    def call(self, method, body, token="", seconds=0):
        if self.failure:
            raise self.failure
        if method == "auth/authenticate":
            self.logins.append(body["name"])
            if body["password"] != "word":
                raise etcd_error("authentication failed, invalid user ID or password")
            return {"token": "t"}
        if self.auth and not token:
            raise etcd_error("user name is empty")
        return {
            "auth/user/list": {"users": ["app"]},
            "auth/role/get": {"perm": [{"key": "YQ=="}]},
            "auth/status": {},
        }.get(method, {"roles": ["app"]})

    def close(self):
        pass


@pytest.fixture
def etcd(monkeypatch, tmp_path):
    fake = Etcd()
    monkeypatch.setattr(api, "connect", lambda *_: fake)
    monkeypatch.setattr(api, "PIGSTY_PASSWORD", tmp_path / "etcd.pass")
    api.PIGSTY_PASSWORD.write_text("word\n")
    return fake


class Processes:
    """/proc, and what systemd says about its services."""

    def __init__(self, root: Path) -> None:
        self.root, self.main = root, {}
        self.pki = root / "pki"
        self.pki.mkdir()
        names = [x509.DNSName("DB.example.com"), x509.IPAddress(ip_address("fd00::1"))]
        certificate, self.key = CA._issue("member", names)
        (self.pki / "both.pem").write_text(self.key + certificate)
        (self.pki / "ca.crt").write_text(f"a comment\n{OTHER_CA.pem}{CA.pem}")
        both, ca = str(self.pki / "both.pem"), str(self.pki / "ca.crt")
        self.tls = {"cert-file": both, "key-file": both, "trusted-ca-file": ca}
        self.flags = URLS | self.tls | {f"peer-{key}": path for key, path in self.tls.items()}
        self.add(1, "/usr/lib/systemd/systemd", cgroup="/init.scope")

    def add(self, pid, program, *words, cgroup="/system.slice/etcd.service", parent=1, **more):
        directory = self.root / "proc" / str(pid)
        (directory / "fd").mkdir(parents=True)
        links = {"exe": program, "cwd": "/srv", "root": more.get("root", "/")}
        for name, target in (links | {"fd/7": more.get("database", "socket:[1]")}).items():
            (directory / name).symlink_to(target)
        variables = (f"{name}={value}" for name, value in more.get("environ", {}).items())
        (directory / "environ").write_text("".join(f"{each}\0" for each in variables))
        (directory / "cmdline").write_text("".join(f"{word}\0" for word in (program, *words)))
        (directory / "status").write_text(f"PPid:\t{parent}\nUid:\t0\t0\t0\t0\n")
        (directory / "cgroup").write_text(f"0::{cgroup}\n")
        self.main.setdefault(cgroup.rpartition("/")[2], pid)

    def run(self, *argv, **_):
        unit = argv[-1]
        shown = (
            f"MainPID={self.main.get(unit, 0)}\nFragmentPath=/lib/systemd/system/{unit}\n"
            "DropInPaths=/a.conf /b.conf\nEnvironmentFiles=/etc/default/etcd (ignore_errors=yes)\n"
        )
        return process.Done(0, shown, "")

    def words(self, **more):
        return [f"--{name}={value}" for name, value in (self.flags | more).items()]

    def config(self, text="", file=None):
        sections = "".join(
            f"{port}-transport-security:\n" + "".join(f"  {k}: {v}\n" for k, v in self.tls.items())
            for port in ("client", "peer")
        )
        file = file or self.root / "etcd.conf"
        file.write_text("".join(f"{k}: {v}\n" for k, v in URLS.items()) + sections + text)
        return f"--config-file={file}"


@pytest.fixture
def proc(machine, monkeypatch):
    fake = Processes(machine.root)
    monkeypatch.setattr(host, "PROC", machine.root / "proc")
    monkeypatch.setattr(process, "run", fake.run)
    return fake
