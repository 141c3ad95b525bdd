"""A client of a cluster on this machine: etcdctl, its TLS context and the served certificates."""

from __future__ import annotations

import json
import os
import socket
import ssl
import subprocess
import tarfile
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from cryptography import x509

from dev.clients.gateway import Access, Dial
from dev.lab import Lab
from dev.lab.releases import PREVIOUS, VERSIONS
from dev.waiting import TimedOut, eventually
from etcd_component.etcd_api import connection

SECONDS = 30
_HANG_SECONDS = 120
"""The limit of a whole run, in which etcdctl may wait for one endpoint after another."""
_TIMEOUT_FLAGS = ("--dial-timeout", "--command-timeout")
"""By default, etcdctl gives up after 2 s and 5 s, and a busy machine may stall for longer."""


@dataclass(frozen=True)
class EtcdctlClient:
    """Runs etcdctl against a cluster, with the variables in `environment`."""

    environment: dict[str, str] = field(repr=False)
    program: Path
    dial: Dial = connection.dial
    """How the client of `access` connects."""

    @property
    def endpoints(self) -> list[str]:
        """Client URLs."""
        return self.environment["ETCDCTL_ENDPOINTS"].split(",")

    def run(self, *argv: str, **environment: str | None) -> subprocess.CompletedProcess[str]:
        """Run etcdctl; a variable of None is left out of its environment."""
        variables = {**self.environment, **environment}
        return subprocess.run(
            [self.program, *argv],
            env={"PATH": os.environ["PATH"], "GOGC": "off", "GOMAXPROCS": "1"}
            | {name: value for name, value in variables.items() if value is not None},
            capture_output=True,
            text=True,
            check=False,
            timeout=_HANG_SECONDS,
        )

    def _run_patiently(
        self, *argv: str, **environment: str | None
    ) -> subprocess.CompletedProcess[str]:
        """Run a command that etcd is expected to answer. Timeouts in `argv` stay as they are."""
        given = {word.partition("=")[0] for word in argv}
        timeouts = (f"{flag}=20s" for flag in _TIMEOUT_FLAGS if flag not in given)
        return self.run(*argv, *timeouts, **environment)

    def __call__(self, *argv: str) -> str:
        """The output of etcdctl, which must succeed."""
        result = self._run_patiently(*argv)
        assert result.returncode == 0, f"etcdctl {' '.join(argv)}: {result.stdout}{result.stderr}"
        return result.stdout.strip()

    def json(self, *argv: str) -> Any:
        """The JSON output of etcdctl."""
        return json.loads(self(*argv, "-w", "json"))

    def members(self) -> dict[str, dict[str, Any]]:
        """The cluster's members by name."""
        return {member.get("name", ""): member for member in self.json("member", "list")["members"]}

    def add_learner(self, name: str, peer_url: str) -> str:
        """Add a learner as a person would, and return the output of etcdctl.

        etcd refuses a new member until the voters have been connected for five seconds.
        """
        argv = "member", "add", name, "--learner", "--peer-urls", peer_url
        result = eventually(
            "etcd is ready for a new member",
            lambda: self._run_patiently(*argv),
            SECONDS,
            accept=lambda result: not (result.returncode and "unhealthy cluster" in result.stderr),
        )
        assert result.returncode == 0, result.stderr
        return result.stdout

    def statuses(self) -> list[dict[str, Any]]:
        """Status of every endpoint."""
        return [endpoint["Status"] for endpoint in self.json("endpoint", "status")]

    def cluster_ids(self) -> set[int]:
        """The cluster IDs that the endpoints report."""
        return {status["header"]["cluster_id"] for status in self.statuses()}

    def leader(self) -> str:
        """The leader's name."""
        (leader,) = {status["leader"] for status in self._statuses_after_election()}
        (name,) = (name for name, member in self.members().items() if member["ID"] == leader)
        return name

    def _statuses_after_election(self) -> list[dict[str, Any]]:
        """Return the statuses once all name the same leader, or else the last ones.

        etcdctl asks one endpoint after another, so an election in between makes them differ.
        """

        def agree(statuses: list[dict[str, Any]]) -> bool:
            leaders = {status.get("leader") for status in statuses}
            return len(leaders) == 1 and all(leaders)

        try:
            return eventually("one leader", self.statuses, SECONDS, accept=agree, pause=0.2)
        except TimedOut as timeout:
            return list(timeout.last)

    def assert_one_healthy_cluster(self, *names: str) -> int:
        """Exactly these members, all healthy voters of one writable cluster with RBAC.

        Returns the cluster's ID.
        """
        members = self.members()
        assert sorted(members) == sorted(names)
        assert not [member for member in members.values() if member.get("isLearner")]
        assert len(self.endpoints) == len(names)
        health = self.json("endpoint", "health")
        assert [endpoint["health"] for endpoint in health] == [True] * len(names), health
        statuses = self._statuses_after_election()
        (cluster_id,) = {status["header"]["cluster_id"] for status in statuses}
        assert len({status["leader"] for status in statuses}) == 1
        value = str(time.time_ns())
        self("put", "probe", value)
        for endpoint in self.endpoints:
            read = self._run_patiently(
                "get", "probe", "--print-value-only", ETCDCTL_ENDPOINTS=endpoint
            )
            assert read.stdout.strip() == value, read.stderr
        self.assert_password_required()
        return int(cluster_id)

    def assert_password_required(self) -> None:
        """Every member rejects a client with a certificate but without a password."""
        for endpoint in self.endpoints:
            anonymous = self._run_patiently(
                "get",
                "probe",
                ETCDCTL_ENDPOINTS=endpoint,
                ETCDCTL_USER=None,
                ETCDCTL_PASSWORD=None,
            )
            assert anonymous.returncode != 0
            # With etcd_cert_logins, a certificate without a name is a user without rights.
            refusals = ("user name is empty", "permission denied")
            assert any(each in anonymous.stderr for each in refusals), anonymous.stderr

    def access(self) -> Access:
        """A client that writes through the gateway, by way of every endpoint."""
        password = self.environment["ETCDCTL_PASSWORD"]
        return Access(self.endpoints, self.context(), password, self.dial)

    def context(self) -> ssl.SSLContext:
        """The TLS context of a client of this cluster."""
        context = ssl.create_default_context(cafile=self.environment["ETCDCTL_CACERT"])
        context.load_cert_chain(self.environment["ETCDCTL_CERT"], self.environment["ETCDCTL_KEY"])
        return context


def unpack_etcdctl(
    lab: Lab, directory: Path, versions: Sequence[str] = (PREVIOUS, *VERSIONS)
) -> Path:
    """Unpack the etcdctl of the first of these releases that the lab serves; return its path."""
    served = (lab.home / "archive" / f"v{version}" for version in versions)
    (archive,) = next(filter(Path.is_dir, served)).glob("*.tar.gz")
    with tarfile.open(archive) as packed:
        (etcdctl,) = (file for file in packed.getmembers() if Path(file.name).name == "etcdctl")
        directory.mkdir(parents=True, exist_ok=True)
        content = packed.extractfile(etcdctl)
        assert content is not None
        (directory / "etcdctl").write_bytes(content.read())
    (directory / "etcdctl").chmod(0o755)
    return directory / "etcdctl"


def served_certificate(address: str, port: int = 2379) -> x509.Certificate:
    """The certificate that a port serves, without verification."""
    context = ssl.create_default_context()
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    with (
        socket.create_connection((address, port), timeout=SECONDS) as plain,
        context.wrap_socket(plain) as tls,
    ):
        der = tls.getpeercert(binary_form=True)
    assert der is not None
    return x509.load_der_x509_certificate(der)
