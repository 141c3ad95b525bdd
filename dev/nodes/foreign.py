"""Running clusters that other tools have left on lab nodes, for adoptions.

`pigsty(lab)` and `autobase(lab)` take clean nodes, and return when the cluster serves.
"""

from __future__ import annotations

import functools
import json
import shlex
import ssl
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cached_property, partial
from ipaddress import ip_address
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import rsa

from dev import elections
from dev.authority import Authority, dated, named, pem_of, unlocked
from dev.clients.gateway import Access, Member
from dev.waiting import anything, eventually
from etcd_component.etcd_api.errors import ApiError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from dev.lab import Lab

VERSION = "3.6.16"
PASSWORD = "Former.Root.Password"  # noqa: S105 - of lab nodes
_FIRST_NODE = 10
_USER = "etcd of a former tool"
UNPACKED = "/var/cache/former-programs"
"""Stays on a node between tests."""
PACKAGED = "/usr/local/lib/systemd/system"
"""A directory of units that /etc overrides, like that of a distribution's packages."""

PATHS = "/usr/bin/etcd /usr/bin/etcdctl /usr/bin/etcdutl /etc/profile.d/etcdctl.sh /var/lib/etcd"
"""What these clusters have beyond the paths of our own."""


@functools.cache
def _key(_purpose: str) -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, 2048)


class FormerAuthority(Authority):
    """A CA with an RSA key and a path length of 1, which may sign certificates and CRLs."""

    def __post_init__(self) -> None:
        self._name = named(self.name)
        usage = x509.KeyUsage(True, False, False, False, False, True, True, False, False)
        self.certificate = (
            dated(self._name, self._name, self.key, 36500)
            .add_extension(x509.BasicConstraints(ca=True, path_length=1), critical=True)
            .add_extension(usage, critical=True)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(self.key.public_key()), False)
            .sign(self.key, hashes.SHA256())
        )

    def issue_plain(
        self, name: str, dns: Iterable[str] = (), ips: Iterable[str] = ()
    ) -> tuple[str, str]:
        """A certificate without key usages and its key, PEM."""
        key = _key(name)
        names = [*map(x509.DNSName, dns), *(x509.IPAddress(ip_address(ip)) for ip in ips)]
        issuer = x509.AuthorityKeyIdentifier.from_issuer_public_key(self.key.public_key())
        builder = dated(named(name), self._name, key, 7300).add_extension(issuer, critical=False)
        if names:
            builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
        return pem_of(builder.sign(self.key, hashes.SHA256())), unlocked(key)


@dataclass
class Foreign:
    """A cluster on the first nodes of a lab. Members are numbered from 1."""

    lab: Lab
    size: int = 3
    name: str = "etcd"
    version: str = VERSION
    password: str = field(default="", repr=False)
    """Root's password; empty if authentication is off."""
    unit: str = "etcd.service"
    unit_directory: str = "/etc/systemd/system"
    """Or PACKAGED."""
    user: str = "etcd"
    options: dict[str, Any] = field(default_factory=dict)
    """More settings of etcd, by the names of its flags."""
    authority: FormerAuthority = field(
        default_factory=lambda: FormerAuthority(name="former CA", key=_key("CA"))
    )
    cluster_id: str = ""
    """Hexadecimal."""

    data_dir = ""
    programs = ""
    """The directory of etcd, etcdctl and etcdutl."""
    pki = ""
    """The directory of ca.crt, server.crt and server.key."""

    @property
    def seqs(self) -> range:
        """The numbers of the members."""
        return range(1, self.size + 1)

    @property
    def ca_cert(self) -> str:
        """The CA's certificate, PEM."""
        return self.authority.pem

    @property
    def ca_key(self) -> str:
        """The CA's key, PEM."""
        return unlocked(self.authority.key)

    def node(self, seq: int) -> int:
        """The lab's number of a member's node."""
        return _FIRST_NODE + seq - 1

    def address(self, seq: int) -> str:
        """A member's IP address."""
        return self.lab.address(seq - 1)

    def member_name(self, seq: int) -> str:
        """A member's name in etcd."""
        raise NotImplementedError

    def files(self, seq: int) -> dict[str, tuple[str, str, str]]:
        """Content, owner and mode of a member's files, by path."""
        raise NotImplementedError

    # ---- clients

    @cached_property
    def client_pair(self) -> tuple[str, str]:
        """The certificate and the key of a client, PEM."""
        return self.authority.issue_plain("client")

    @cached_property
    def tls(self) -> ssl.SSLContext:
        """The TLS settings of a client that knows only the former CA."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cadata=self.ca_cert)
        with tempfile.TemporaryDirectory() as directory:
            pair = Path(directory, "client.pem")
            pair.write_text("".join(self.client_pair))
            context.load_cert_chain(pair)
        return context

    def client(self, *seqs: int) -> Access:
        """A client for `Writer`, of these members or of all."""
        urls = [f"https://{self.address(seq)}:2379" for seq in seqs or self.seqs]
        return Access(urls, self.tls, self.password)

    def call(self, method: str, body: dict[str, Any] | None = None, seq: int = 1) -> Any:
        """Send one request to a member's gateway, as root if it has a password. Raises ApiError."""
        access = self.client(seq)
        member = Member(access.urls[0], access)
        try:
            access.renew("", member)
            return member.call(method, body or {})
        finally:
            member.close()

    def insist(self, method: str, body: dict[str, Any], seconds: float = 60) -> Any:
        """Repeat a change of the members, which etcd refuses for some seconds after a start."""
        call = partial(self.call, method, body)
        return eventually(method, call, seconds, accept=anything, tolerate=(ApiError,), pause=0.3)

    def member_ids(self, seq: int = 1) -> dict[str, str]:
        """The member IDs by peer URL."""
        members = self.call("cluster/member/list", seq=seq)["members"]
        return {member["peerURLs"][0]: member["ID"] for member in members}

    def add_user(self, name: str, password: str, prefix: str) -> None:
        """Add a user, whose role of the same name may read and write the keys with a prefix."""
        script = (
            f"user add {shlex.quote(f'{name}:{password}')}",
            f"role add {name}",
            f"role grant-permission {name} --prefix=true readwrite {prefix}",
            f"user grant-role {name} {name}",
        )
        for arguments in script:
            self.etcdctl(arguments)

    def etcdctl(self, arguments: str, seq: int = 1) -> str:
        """Run etcdctl on a member's node with that member's files, as the former tool does."""
        variables = {
            "ENDPOINTS": f"https://{self.address(seq)}:2379",
            "CACERT": f"{self.pki}/ca.crt",
            "CERT": f"{self.pki}/server.crt",
            "KEY": f"{self.pki}/server.key",
            **({"USER": f"root:{self.password}"} if self.password else {}),
        }
        words = (f"ETCDCTL_{name}={shlex.quote(value)}" for name, value in variables.items())
        timeouts = "--dial-timeout=30s --command-timeout=30s"
        return self.shell(seq, f"{' '.join(words)} etcdctl {timeouts} {arguments}")

    # ---- the nodes

    def shell(self, seq: int, script: str, *, check: bool = True) -> str:
        """Run a script as root on a member's node; return what it printed."""
        return self.lab.exec(self.node(seq), "sh", "-e", stdin=script, check=check).stdout.strip()

    def on_all(self, do: Callable[[int], Any], seqs: Iterable[int] = ()) -> list[Any]:
        """Call a function for these members or for all, at the same time."""
        with ThreadPoolExecutor(8) as pool:
            return list(pool.map(do, seqs or self.seqs))

    def install_programs(self, seq: int, version: str = "") -> None:
        """Install or replace etcd's programs, as a package manager does."""
        version = version or self.version
        (archive,) = (self.lab.home / "archive" / f"v{version}").glob("*.tar.gz")
        script = f"""
            unpacked={UNPACKED}/{version}
            if [ ! -d $unpacked ]; then
              mkdir -p $unpacked.new; tar -xz --strip-components=1 -C $unpacked.new
              mv $unpacked.new $unpacked
            fi
            cp -f --remove-destination $unpacked/etcd* {self.programs}
        """
        with archive.open("rb") as stream:
            command = self.lab.exec_command(self.node(seq), ["sh", "-ec", script])
            subprocess.run(command, stdin=stream, check=True)

    def run_playbook(self, *seqs: int) -> None:
        """Do what one run of the former tool does: write all its files, and restart its unit.

        Like Ansible, it replaces links by files. It does not wait for etcd.
        """
        self.on_all(lambda seq: self.shell(seq, self._playbook(seq)), seqs)

    def _playbook(self, seq: int) -> str:
        lines = [
            f"getent passwd etcd >/dev/null || useradd --system --user-group -c '{_USER}' etcd",
            f"install -d -o etcd -g etcd -m 0750 /etc/etcd {self.pki}",
            f"mkdir -p {self.data_dir} {self.unit_directory}",
            f"chown {self.user}: {self.data_dir}; chmod 700 {self.data_dir}",
        ]
        for path, (content, owner, mode) in self.files(seq).items():
            lines += [
                f"printf %s {shlex.quote(content)} >{path}.new",
                f"chown {owner} {path}.new; chmod {mode} {path}.new; mv -T {path}.new {path}",
            ]
        lines += [f"systemctl enable -q {self.unit}", f"systemctl restart --no-block {self.unit}"]
        return "\n".join(lines)

    def await_health(self, seconds: float = 60) -> None:
        """Wait until every member answers a linearizable read."""
        for seq in self.seqs:
            header = eventually(
                f"member {seq} answers a read",
                partial(self.call, "kv/range", {"key": "AA=="}, seq),
                seconds,
                tolerate=(ApiError,),
                pause=0.1,
                details=partial(self.shell, seq, f"journalctl -u {self.unit} -n 20 -o cat"),
            )["header"]
            found = f"{int(header['cluster_id']):x}"
            assert self.cluster_id in {"", found}
            self.cluster_id = found

    def build(self) -> Self:
        """Install and start the cluster on clean nodes."""
        self.on_all(self.install_programs)
        self.run_playbook()
        self.await_health()
        if self.password:
            self.call("auth/user/add", {"name": "root", "password": self.password})
            self.call("auth/role/add", {"name": "root"})
            self.call("auth/user/grant", {"user": "root", "role": "root"})
            self.call("auth/enable")
        return self

    def _settings(self, seq: int) -> dict[str, Any]:
        own = f"https://{self.address(seq)}"
        peers = (f"{self.member_name(n)}=https://{self.address(n)}:2380" for n in self.seqs)
        return {
            "name": self.member_name(seq),
            "data-dir": self.data_dir,
            "listen-peer-urls": f"{own}:2380",
            "listen-client-urls": f"{own}:2379,https://127.0.0.1:2379",
            "initial-advertise-peer-urls": f"{own}:2380",
            "advertise-client-urls": f"{own}:2379",
            "initial-cluster": ",".join(peers),
            "initial-cluster-token": self.name,
            "initial-cluster-state": "new",
            "bcrypt-cost": 4,
            **elections.setting("election-timeout"),
        }

    def _tls_paths(self) -> dict[str, str]:
        names = {"cert-file": "server.crt", "key-file": "server.key", "trusted-ca-file": "ca.crt"}
        return {key: f"{self.pki}/{name}" for key, name in names.items()}

    def _common_files(self, pair: tuple[str, str], start: str) -> dict[str, tuple[str, str, str]]:
        unit = (
            "[Unit]\nDescription=etcd of a former tool\nAfter=network.target\n\n"
            f"[Service]\nType=notify\nUser={self.user}\n{start}\nRestart=on-failure\n\n"
            "[Install]\nWantedBy=multi-user.target\n"
        )
        return {
            f"{self.pki}/ca.crt": (self.ca_cert, "etcd:etcd", "644"),
            f"{self.pki}/server.crt": (pair[0], "etcd:etcd", "644"),
            f"{self.pki}/server.key": (pair[1], "etcd:etcd", "600"),
            f"{self.unit_directory}/{self.unit}": (unit, "root:root", "644"),
        }


class Pigsty(Foreign):
    """A YAML file, members named CLUSTER-SEQ, a certificate for each, and root's password."""

    data_dir, programs, pki = "/data/etcd", "/usr/bin", "/etc/etcd"

    def member_name(self, seq: int) -> str:
        """The cluster's name and the number."""
        return f"{self.name}-{seq}"

    def files(self, seq: int) -> dict[str, tuple[str, str, str]]:
        """The unit, TLS files, YAML configuration, password file and shell profile."""
        name = self.member_name(seq)
        pair = self.authority.issue_plain(
            name, ["localhost", name], ["127.0.0.1", self.address(seq)]
        )
        settings = self._settings(seq) | {
            "quota-backend-bytes": 8 * 1024**3,
            "auto-compaction-mode": "periodic",
            "auto-compaction-retention": "24h",
            **self.options,
        }
        text = "".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items())
        for port in ("client", "peer"):
            text += f"{port}-transport-security:\n"
            text += "".join(f"  {key}: {path}\n" for key, path in self._tls_paths().items())
        start = "ExecStart=/usr/bin/etcd --config-file /etc/etcd/etcd.conf"
        profile = f"export ETCDCTL_CACERT={self.pki}/ca.crt\n"
        return self._common_files(pair, start) | {
            "/etc/etcd/etcd.conf": (text, "etcd:etcd", "644"),
            "/etc/etcd/etcd.pass": (self.password, "root:etcd", "640"),
            "/etc/profile.d/etcdctl.sh": (profile, "root:root", "644"),
        }


class Autobase(Foreign):
    """An environment file, host names as member names, one certificate for all, no passwords."""

    data_dir, programs, pki = "/var/lib/etcd", "/usr/local/bin", "/etc/etcd/tls"

    def member_name(self, seq: int) -> str:
        """The host name."""
        return f"node{self.node(seq)}"

    @cached_property
    def _pair(self) -> tuple[str, str]:
        dns = ["localhost", *map(self.member_name, self.seqs)]
        return self.authority.issue_plain("etcd", dns, ["127.0.0.1", *map(self.address, self.seqs)])

    def files(self, seq: int) -> dict[str, tuple[str, str, str]]:
        """The unit, TLS files and environment file."""
        tls = self._tls_paths() | {"client-cert-auth": "true"}
        settings = self._settings(seq) | tls | {f"peer-{key}": tls[key] for key in tls}
        settings |= {"auto-compaction-retention": 1, **self.options}
        text = "".join(
            f'ETCD_{key.upper().replace("-", "_")}="{value}"\n' for key, value in settings.items()
        )
        start = (
            "EnvironmentFile=-/etc/etcd/etcd.conf\n"
            'ExecStart=/bin/bash -c "GOMAXPROCS=1 /usr/local/bin/etcd"'
        )
        environment = {"/etc/etcd/etcd.conf": (text, "etcd:etcd", "644")}
        return self._common_files(self._pair, start) | environment


def pigsty(lab: Lab, size: int = 3, **fields: Any) -> Pigsty:
    """A running cluster as Pigsty's playbook leaves it."""
    return Pigsty(lab, size, **{"password": PASSWORD, **fields}).build()


def autobase(lab: Lab, size: int = 3, **fields: Any) -> Autobase:
    """A running cluster as Autobase leaves it."""
    return Autobase(lab, size, **fields).build()
