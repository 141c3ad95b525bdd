"""The certificates that members serve and clients hold during a rotation."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from dev.clients.etcdctl import EtcdctlClient, served_certificate
from dev.lab import Lab


def signers(lab: Lab, count: int) -> set[str]:
    """Names of the CAs that signed the served certificates."""
    issuers = (served_certificate(lab.address(position)).issuer for position in range(count))
    return {issuer.rfc4514_string().split("CN=")[1].split(",")[0] for issuer in issuers}


def with_copied_files(client: EtcdctlClient, directory: Path) -> EtcdctlClient:
    """The same client with copies of its certificates, which later updates do not replace."""
    directory.mkdir()
    copies = {}
    for name in ("ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"):
        copies[name] = str(directory / name)
        Path(copies[name]).write_bytes(Path(client.environment[name]).read_bytes())
    return replace(client, environment=client.environment | copies)


def assert_two_clusters(first: EtcdctlClient, second: EtcdctlClient) -> None:
    """IDs and passwords differ, and the second cluster rejects clients of the first."""
    assert not first.cluster_ids() & second.cluster_ids()
    assert first.environment["ETCDCTL_PASSWORD"] != second.environment["ETCDCTL_PASSWORD"]
    crossed = EtcdctlClient(
        first.environment | {"ETCDCTL_ENDPOINTS": second.endpoints[0]}, first.program
    )
    assert crossed.run("get", "probe").returncode != 0
