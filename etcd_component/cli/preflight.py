"""The action `preflight`: checks whether the nodes of a stack can run members; changes nothing.

The nodes are those of the inventory, so it works before the first `pulumi up`. Each runs
`etcd-node preflight` of this checkout, which is sent along and not installed.
"""

import tempfile
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from etcd_component.cli.plan import configured, owners_of
from etcd_component.model import Cluster, Instance
from etcd_component.remote_agent import command_line
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.status import nodes

SECONDS = 90
"""Limit for a node; the test of a slow disk takes 20 of them."""
_MAX_PARALLEL = 16
_NO_OWNER = "none"
"""The owner before the first update: no node is claimed by it."""


@dataclass(frozen=True, slots=True)
class Result:
    """The result of the preflight for an instance."""

    name: str
    host: str
    passed: bool
    message: str
    """One or several lines."""

    def __str__(self) -> str:
        return f"{self.name} ({self.host}): {self.message}"


def preflight(stack: str, environ: Mapping[str, str]) -> list[Result]:
    """Check all nodes of a stack. Raises ReportedError.

    `pulumi` must be on PATH, and the current directory the project's.
    """
    clusters = configured(stack, environ, needs_ca=True).clusters
    instances = [
        (cluster, instance)
        for cluster in clusters
        for instance in cluster.instances
        if not instance.lost
    ]
    owners = owners_of(stack, clusters)
    with (
        # Private keys are written here; only the owner can read the directory.
        tempfile.TemporaryDirectory(prefix="etcd-preflight-") as directory,
        ThreadPoolExecutor(_MAX_PARALLEL) as pool,
    ):
        futures = [
            pool.submit(
                _check, cluster, instance, owners.get(cluster.name, _NO_OWNER), Path(directory)
            )
            for cluster, instance in instances
        ]
        return [future.result() for future in futures]


def _check(cluster: Cluster, instance: Instance, owner: str, directory: Path) -> Result:
    login = instance.node.login
    arguments = ["preflight", *_options(cluster, instance, owner)]
    command, stdin = command_line.loaded(arguments, sudo=login.sudo)

    def result(text: str, *, passed: bool = False) -> Result:
        return Result(instance.name, instance.node.address, passed, text)

    try:
        ssh_client = client.prepare(login, directory / instance.name)
        status, printed, complaint = client.run_command(ssh_client, command, stdin, SECONDS)
    except InspectionError as error:
        return result(f"not checked: {error}")
    warnings = "".join(
        f"\n  {line}" for line in printed.splitlines() if line.startswith("warning: ")
    )
    if status == 0 and command_line.proves(printed):
        last = printed.rstrip().splitlines()[-2]
        return result(last.removeprefix(f"{instance.name}: ") + warnings, passed=True)
    _, separator, findings = complaint.partition("no changes were made:\n")
    if separator:
        return result(f"preflight failed:\n{findings.rstrip()}{warnings}")
    reason = nodes.failure_reason(status, complaint)
    if status == 0:
        first = printed.strip().partition("\n")[0][:100]
        reason = f"unexpected output from the node: `{first}`"
    return result(f"not checked: {reason}")


def _options(cluster: Cluster, instance: Instance, owner: str) -> Iterator[str]:
    settings = cluster.settings
    for option, value in {
        "cluster": cluster.name,
        "owner": owner,
        "name": instance.name,
        "address": instance.node.address,
        "client-port": instance.client_port,
        "peer-port": instance.peer_port,
        "data": instance.data_dir,
        "method": settings.install,
        "version": settings.version,
        "quota": settings.quota_bytes,
        "clock": int(time.time()),
        "peers": cluster.peers_of(instance),
    }.items():
        if value != "":
            yield from (f"--{option}", str(value))
