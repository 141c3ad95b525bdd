"""The actions `backups`, `backup` and `backup-verify`: the backups of a stack's clusters.

Targets and nodes are those of the inventory, so that backups are found without the cluster and its
state. The agent of this checkout is sent along with each command.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any, BinaryIO

from etcd_component.agent.backup.manifest import Manifest
from etcd_component.agent.backup.stores import StoreError, open_store
from etcd_component.agent.backup.storing import Target
from etcd_component.agent.backup.table import table
from etcd_component.agent.decide.backup_names import Backup, Listing, listing, stack_of
from etcd_component.cli.plan import configured, owners_of
from etcd_component.model import AgeKey, Cluster, Instance
from etcd_component.model.errors import ReportedError
from etcd_component.remote_agent import command_line
from etcd_component.render.backup import stores
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.status import nodes
from etcd_component.status.facts import document_in

_LIST_SECONDS = 30
_TRANSFER_SECONDS = 3600
"""Limit for taking a backup, and for sending one to a node and restoring it there."""
_MAX_PARALLEL = 16


@dataclass(frozen=True, slots=True)
class Held:
    """What a target holds of a cluster's backups."""

    cluster: str
    target: str
    """Its name and place."""
    backups: Listing | None
    """None if the target cannot be read."""
    error: str = ""

    def __str__(self) -> str:
        lines = table(self.backups, time.time()) if self.backups else [f"  {self.error}"]
        return "\n".join((f"{self.cluster}: {self.target}", *lines))


def backups(stack: str, environ: Mapping[str, str], cluster: str | None = None) -> list[Held]:
    """What all targets hold. A directory is on every voter's node.

    Raises ReportedError.
    """
    with (
        tempfile.TemporaryDirectory(prefix="etcd-backups-") as directory,
        ThreadPoolExecutor(_MAX_PARALLEL) as pool,
    ):
        futures = [
            pool.submit(_read, location)
            for chosen in _with_backups(stack, environ, cluster)
            for location in _locations(chosen, Path(directory))
        ]
        return [future.result() for future in futures]


def back_up(stack: str, environ: Mapping[str, str], cluster: str | None = None) -> Iterator[str]:
    """Take a backup of each cluster now; yields what the nodes report.

    Raises ReportedError at the end, if any of them has failed.
    """
    errors = []
    for chosen in _with_backups(stack, environ, cluster):
        try:
            yield _on_a_voter(chosen, ["backup"]).rstrip()
        except ReportedError as error:
            errors.append(str(error))
    _raise(errors)


def verify(
    stack: str, environ: Mapping[str, str], identity: Path | None, cluster: str | None = None
) -> Iterator[str]:
    """Restore the newest backup of each off-site target as it lies there; yields the results.

    They are decrypted on this machine, with the private key of age in the file `identity`, or that
    of the passphrase. Raises ReportedError at the end, if any of them has failed.
    """
    errors = []
    chosen_clusters = _with_backups(stack, environ, cluster)
    owners = owners_of(stack, chosen_clusters)
    for chosen in chosen_clusters:
        assert chosen.settings.backup
        targets = stores(chosen.settings.backup)
        off_site = {name: values for name, values in targets.items() if not _on_nodes(values)}
        if not off_site:
            yield (
                f"{chosen.name}: all its backups are on the nodes, which verify them. For those of"
                " another place add a target to etcd_backup"
            )
        own_stack = stack_of(owners[chosen.name]) if chosen.name in owners else ""
        for name, arguments in off_site.items():
            try:
                target = Target(name, chosen.name, open_store(arguments), own_stack)
                yield f"{chosen.name}: {_verify(chosen, target, identity)} ({name})"
            except (StoreError, ReportedError, OSError) as error:
                errors.append(f"{chosen.name}: target {name}: {error}")
    _raise(errors)


def _raise(errors: Sequence[str]) -> None:
    """Raises ReportedError with all of these errors, if there are any."""
    if errors:
        raise ReportedError("\n".join(errors))


def keys(stack: str, environ: Mapping[str, str], cluster: str | None = None) -> Iterator[str]:
    """The private keys that follow from passphrases, as identity files of age.

    Raises ReportedError.
    """
    found = [(chosen.name, _key(chosen)) for chosen in _with_backups(stack, environ, cluster)]
    if not any(key for _, key in found):
        raise ReportedError("no etcd_backup of the stack has a passphrase")
    for name, key in found:
        if key:
            yield f"# backups of {name}; public key: {key.recipient}\n{key.identity}"


def _key(cluster: Cluster) -> AgeKey | None:
    """The key of its passphrase, if backups have one."""
    return cluster.settings.backup.key if cluster.settings.backup else None


def _with_backups(stack: str, environ: Mapping[str, str], name: str | None) -> list[Cluster]:
    clusters = configured(stack, environ).clusters
    if name is not None and name not in {cluster.name for cluster in clusters}:
        names = ", ".join(cluster.name for cluster in clusters)
        raise ReportedError(f"the stack {stack} has no cluster {name}; its clusters are: {names}")
    found = [
        cluster for cluster in clusters if cluster.settings.backup and name in {None, cluster.name}
    ]
    if not found:
        raise ReportedError(
            f"no backups are configured for {name or f'the stack {stack}'}; set etcd_backup: true"
            " in its vars and run `pulumi up`"
        )
    return found


# ---- listing


@dataclass(frozen=True, slots=True)
class _Location:
    """A target, or a directory of it on one node."""

    cluster: Cluster
    name: str
    arguments: Mapping[str, object]
    instance: Instance | None
    directory: Path
    """Where ssh's configuration goes."""


def _locations(cluster: Cluster, directory: Path) -> Iterator[_Location]:
    assert cluster.settings.backup
    for name, arguments in stores(cluster.settings.backup).items():
        instances: Sequence[Instance | None] = (None,)
        if _on_nodes(arguments):
            instances = cluster.voters
        for instance in instances:
            own = directory / f"{cluster.name}-{name}-{instance.name if instance else ''}"
            yield _Location(cluster, name, arguments, instance, own)


def _on_nodes(arguments: Mapping[str, object]) -> bool:
    return arguments["kind"] == "directory"


def _read(location: _Location) -> Held:
    cluster = location.cluster.name
    where = f"target {location.name}"
    try:
        if location.instance:
            path = str(location.arguments["directory"])
            where += f" ({path} on {location.instance.name})"
            arguments = ["backup-files", "--directory", path]
            printed = _run(location.instance, location.directory, arguments, _LIST_SECONDS)
            held = document_in(printed, "files")["files"]
        else:
            store = open_store(location.arguments)
            where += f" ({store.where})"
            held = store.files()
    except (StoreError, InspectionError, ReportedError) as error:
        return Held(cluster, where, None, str(error))
    return Held(cluster, where, listing(cluster, held))


# ---- nodes


def _run(
    instance: Instance,
    directory: Path,
    arguments: list[str],
    seconds: float,
    stdin: BinaryIO | None = None,
) -> str:
    """The output of the agent. `stdin` begins with the agent itself.

    Raises InspectionError if the node cannot be reached, ReportedError if the agent fails.
    """
    login = instance.node.login
    line, program = command_line.loaded(arguments, sudo=login.sudo)
    ssh_client = client.prepare(login, directory)
    status, printed, complaint = client.run_command(ssh_client, line, stdin or program, seconds)
    if status == 0:
        return printed
    reason = nodes.failure_reason(status, complaint)
    if status == nodes.UNREACHABLE:
        raise InspectionError(reason)
    raise ReportedError(reason)


def _on_a_voter(cluster: Cluster, arguments: list[str], stdin: BinaryIO | None = None) -> str:
    """Run the agent on the first voter's node that can be reached. Raises ReportedError."""
    arguments = [*arguments, "--cluster", cluster.name]
    faults = []
    for voter in cluster.voters:
        with tempfile.TemporaryDirectory(prefix="etcd-backups-") as directory:
            if stdin:
                stdin.seek(0)
            try:
                return _run(voter, Path(directory) / "ssh", arguments, _TRANSFER_SECONDS, stdin)
            except InspectionError as error:
                faults.append(f"{voter.name}: {error}")
    raise ReportedError(
        f"no node of {cluster.name} can be reached ({'; '.join(faults)}); check the machines and"
        " the login"
    )


# ---- verifying


def _verify(cluster: Cluster, target: Target, identity: Path | None) -> str:
    newest = target.listing().newest
    if newest is None:
        raise StoreError(f"there is no backup in {target.store.where}")
    with tempfile.TemporaryDirectory(prefix="etcd-backups-") as name:
        work = Path(name)
        manifest = target.manifest_of(newest, work)
        stored = target.fetch(newest, manifest, work)
        verification = _verify_on_node(cluster, newest, manifest, stored, identity)
        target.add_verification(newest, f"{json.dumps(verification)}\n", work)
    keys = verification["keys"]
    return f"{newest.name} was restored: revision {manifest.revision}, {keys} keys"


def _verify_on_node(
    cluster: Cluster, backup: Backup, manifest: Manifest, stored: Path, identity: Path | None
) -> dict[str, Any]:
    """Restore a backup on a node; returns the verification. Raises ReportedError."""
    with tempfile.TemporaryFile() as stdin:
        stdin.write(command_line.loaded([])[1])
        if backup.is_encrypted:
            stdin.flush()
            key = _key(cluster)
            if identity is None and (key is None or key.recipient not in manifest.recipients):
                raise ReportedError(_no_key(backup, manifest))
            _decrypt(backup, stored, stdin, identity, key)
        else:
            with stored.open("rb") as stream:
                shutil.copyfileobj(stream, stdin)
        options = ["--revision", str(manifest.revision), "--size", str(manifest.size)]
        printed = _on_a_voter(cluster, ["backup-verify", *options], stdin)
    try:
        return document_in(printed, "keys")
    except InspectionError as error:
        raise ReportedError(str(error)) from None


def _no_key(backup: Backup, manifest: Manifest) -> str:
    return (
        f"{backup.name} is encrypted for {' and '.join(manifest.recipients)}, and etcd_backup has"
        " no passphrase, or another one now. Take a new backup with `make backup`, or name a file"
        " with the private key: make backup-verify IDENTITY=~/.config/age/etcd.txt"
    )


def _decrypt(
    backup: Backup, stored: Path, target: BinaryIO, identity: Path | None, key: AgeKey | None
) -> None:
    if shutil.which("age") is None:
        raise ReportedError("`age` is missing on this machine; install the package age")
    done = subprocess.run(
        ["age", "--decrypt", "--identity", identity or "-", stored],
        input=key.identity if key else None,
        stdout=target,
        stderr=subprocess.PIPE,
        text=True,
        check=False,
    )
    if done.returncode != 0:
        raise ReportedError(f"age cannot decrypt {backup.name}: {done.stderr.strip()}")
