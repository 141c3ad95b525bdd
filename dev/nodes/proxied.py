"""Lab nodes that this machine reaches only through a proxy, and the people who log in there.

    this machine --> OUTER --> INNER --> nodes

Both bastions are lab nodes of their own, and all nodes reach each other. Only OUTER accepts
connections from this machine. The nodes can still download from its archive server.
"""

from __future__ import annotations

import contextlib
import ctypes
import dataclasses
import enum
import os
import shlex
import shutil
import socket
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from dev.clients.etcdctl import EtcdctlClient
from dev.lab import Lab, base, keys, network
from dev.lab.shell import run
from dev.nodes import network_faults, tunnel
from dev.nodes.inspection import forget_neighbours, shell
from dev.nodes.login_faults import changed
from etcd_component.etcd_api.connection import dial

OUTER, INNER = 40, 41
"""The node numbers of the bastions."""

_USER_CA = "/etc/ssh/user_ca.pub"
_HOST_CERTIFICATE = "/etc/ssh/host-cert.pub"
_DROP_IN = "/etc/ssh/sshd_config.d/00-certificates.conf"
# systemd refuses the sixth start within ten seconds, unless its counter is reset.
_RESTART = "systemctl reset-failed ssh; systemctl restart ssh"


class Proxy(enum.Enum):
    """A way to the nodes in a person's configuration."""

    CHAIN = "chain"
    """`ProxyJump` through both bastions."""
    SSH_W = "ssh-w"
    """A `ProxyCommand` with `ssh -W` through OUTER."""
    OPAQUE = "opaque"
    """A `ProxyCommand` that connects from the address of OUTER without a login there."""


@dataclass(frozen=True)
class Person:
    """A home directory with a key, a certificate for one user, and a configuration of `ssh`."""

    user: str
    home: Path

    @property
    def config(self) -> Path:
        """The file for `ssh -F`. It first includes `config.d/*.conf`, to which a test may add."""
        return self.home / ".ssh" / "config"

    @property
    def key(self) -> Path:
        """The private key, which `ssh` finds only through the configuration."""
        return self.home / ".ssh" / "work"

    @property
    def known_hosts(self) -> Path:
        """The file that has only the line of the host CA."""
        return self.home / ".ssh" / "known_hosts"

    @property
    def environment(self) -> dict[str, str]:
        """The variables for `Stack.environment`: the home, and a site file without SSH settings."""
        return {"HOME": str(self.home), "ETCD_SITE": str(self.home / "site.yaml")}


@dataclass(frozen=True)
class ProxiedLab:
    """A lab behind its bastions; `behind_proxies` makes one."""

    lab: Lab
    directory: Path
    how: str
    accepts_lab_key: bool
    _rules: dict[int, contextlib.ExitStack] = field(default_factory=dict, repr=False)

    def person(self, user: str, proxy: Proxy) -> Person:
        """Return a new person who logs in everywhere as `root`, or as `admin`, who has sudo."""
        person = Person(user, self.directory / f"{user}-{proxy.value}")
        included = person.config.with_name("config.d")
        included.mkdir(parents=True)
        _make_key(person.key)
        self._sign("user_ca", person.key.with_suffix(".pub"), user)
        subnet, authority = self.lab.naming.subnet, (self.directory / "host_ca.pub").read_text()
        person.known_hosts.write_text(f"@cert-authority {subnet}.* {authority}")
        (included / "proxy.conf").write_text(self._proxy_config(person, proxy))
        person.config.write_text(
            f"Include {included}/*.conf\n"
            f"Match host {subnet}.*\n"
            f"  User {user}\n"
            f"  IdentityFile {person.key}\n"
            f"  CertificateFile {person.key}-cert.pub\n"
            "  IdentitiesOnly yes\n"
            f"  UserKnownHostsFile {person.known_hosts}\n"
        )
        site = yaml.safe_load(self.lab.site_file.read_text())
        shared = {name: value for name, value in site.items() if not name.startswith("ssh")}
        Path(person.environment["ETCD_SITE"]).write_text(yaml.safe_dump(shared))
        return person

    def start(self, number: int) -> None:
        """Boot a node that was killed or wiped. `Lab.start` would wait in vain for its SSH port."""
        self._open(number)
        self.lab.start(number)
        self._enclose(number)

    def stopped_sshd(self, number: int) -> AbstractContextManager[None]:
        """Stop the sshd of a bastion or a node for a `with` block, and end its connections."""
        return changed(self.lab, number, "systemctl kill ssh; systemctl stop 'ssh.*'", _RESTART)

    @contextlib.contextmanager
    def broken_proxies(self) -> Iterator[None]:
        """Let new connections through every proxy fail for a `with` block. The nodes stay well."""
        self._expired.touch()
        try:
            with self.stopped_sshd(OUTER):
                yield
        finally:
            self._expired.unlink()

    def inside(self, client: EtcdctlClient) -> EtcdctlClient:
        """Return a client that connects from INNER, as does its `access()` for a `Writer`."""
        program = self.directory / "etcdctl"
        _write_script(program, f'exec {self._from(INNER, str(client.program))} "$@"')
        return dataclasses.replace(client, program=program, dial=self.dial)

    def dial(self, host: str, port: int, seconds: float) -> socket.socket:
        """Open a TCP connection from INNER. Raises Unreachable."""

        def connect() -> socket.socket:
            with network.namespace_file(self.lab.naming, INNER).open() as namespace:
                if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
                    raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
            return dial(host, port, seconds)

        # Only this thread changes its network namespace, and the socket stays there.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(connect).result()

    @contextlib.contextmanager
    def enclosed(self) -> Iterator[None]:
        """Make the CAs and the tunnel, and configure all running nodes for a `with` block."""
        for authority in ("user_ca", "host_ca"):
            _make_key(self.directory / authority)
        _write_script(
            self.directory / "tunnel",
            f"[ ! -e {self._expired} ] || {{ echo 'tunnel: session expired' >&2; exit 1; }}\n"
            f'exec {self._from(OUTER, sys.executable, "-IS", tunnel.__file__)} "$@"',
        )
        try:
            with ThreadPoolExecutor() as pool:
                list(pool.map(self._enclose, self._running()))
            yield
        finally:
            for number in [*self._rules]:
                self._open(number)
            # The cleaning replaces a node that is down, so its files may stay.
            undo = f"rm -f {_USER_CA} {_HOST_CERTIFICATE} {_DROP_IN}; {_RESTART}"
            for number in self._running():
                shell(self.lab, number, undo)

    @property
    def _expired(self) -> Path:
        """The file whose presence makes the opaque proxy fail."""
        return self.directory / "expired"

    def _running(self) -> list[int]:
        return [node.number for node in self.lab.nodes() if node.running]

    def _from(self, number: int, *command: str) -> str:
        """Return a command line that runs a program of this machine in the network of a node."""
        namespace = network.namespace_file(self.lab.naming, number)
        return shlex.join(["nsenter", f"--net={namespace}", *command])

    def _proxy_config(self, person: Person, proxy: Proxy) -> str:
        naming = self.lab.naming
        outer, inner = naming.address(OUTER), naming.address(INNER)
        option = {
            Proxy.CHAIN: "ProxyJump outer,inner",
            # `ssh` ignores HOME, and passes its `-F` on only to the hops of a ProxyJump.
            Proxy.SSH_W: f"ProxyCommand ssh -F {person.config} -W %h:%p outer",
            Proxy.OPAQUE: f"ProxyCommand {self.directory / 'tunnel'} %h %p",
        }[proxy]
        return (
            f"Host outer\n  HostName {outer}\n"
            f"Host inner\n  HostName {inner}\n"
            f"Match host {naming.subnet}.*,!{outer},!{inner}\n  {option}\n"
        )

    def _enclose(self, number: int) -> None:
        """Give a node's sshd the certificates, and close its ports to this machine."""
        naming = self.lab.naming
        public = self.directory / f"node{number}.pub"
        shutil.copy(keys.host_keys_home(naming, number) / "ssh_host_ed25519_key.pub", public)
        certificate = self._sign("host_ca", public, naming.address(number), "-h")
        settings = f"TrustedUserCAKeys {_USER_CA}\nHostCertificate {_HOST_CERTIFICATE}\n"
        files = {
            _USER_CA: (self.directory / "user_ca.pub").read_text(),
            _HOST_CERTIFICATE: certificate.read_text(),
            _DROP_IN: settings + ("" if self.accepts_lab_key else "AuthorizedKeysFile none\n"),
        }
        writes = [f"printf %s {shlex.quote(text)} >{path}" for path, text in files.items()]
        shell(self.lab, number, "; ".join(["set -e", *writes, _RESTART]))
        if number != OUTER:
            rule = f"INPUT -s {naming.gateway} -p tcp --syn -j {self.how}"
            self._rules[number] = contextlib.ExitStack()
            self._rules[number].enter_context(network_faults.rules(self.lab, number, rule))

    def _open(self, number: int) -> None:
        if number in self._rules:
            self._rules.pop(number).close()

    def _sign(self, authority: str, public: Path, principal: str, *options: str) -> Path:
        """Certify a public key; return the file of the certificate."""
        signing = ["-s", str(self.directory / authority), "-I", principal, "-n", principal]
        run(["ssh-keygen", "-q", *signing, *options, str(public)])
        return public.with_name(f"{public.stem}-cert.pub")


@contextlib.contextmanager
def behind_proxies(
    lab: Lab,
    directory: Path,
    *,
    how: str = network_faults.NO_ROUTE,
    accepts_lab_key: bool = False,
) -> Iterator[ProxiedLab]:
    """Start both bastions, and put all running nodes behind them for a `with` block.

    Args:
        lab: a running lab.
        directory: a new directory for CAs and homes, whose path needs no quotes.
        how: what a node does with a TCP connection from this machine, such as `DROP`.
        accepts_lab_key: whether the lab's plain key works beside certificates. A stack with the
            lab's site file and OUTER as `sshBastion` then reaches the nodes too.
    """
    directory.mkdir(mode=0o700)
    proxied = ProxiedLab(lab, directory, how, accepts_lab_key)
    try:
        # The bastions of an earlier test had these addresses, but other network cards.
        forget_neighbours(lab)
        lab.up_with_system(base.NODES, OUTER, INNER)
        with proxied.enclosed():
            yield proxied
    finally:
        for node in lab.nodes():
            if node.number in (OUTER, INNER):
                lab.remove(node.number)


def _make_key(path: Path) -> None:
    run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", path.name, "-f", str(path)])


def _write_script(path: Path, text: str) -> None:
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
