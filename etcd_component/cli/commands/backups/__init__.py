"""The commands `backups`, `backup`, `backup-verify` and `backup-key`.

A target is a backup destination: a directory on the nodes, or off-site storage such as S3. Targets
and nodes come from the inventory, if there is one, so that backups are found without the cluster
and its state. Each call runs this package's version of the agent, `etcd-node`, even if another
version is installed on the node.
"""

import json
import os
import shutil
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile, gettempdir
from typing import Any, BinaryIO

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text, either, join, render
from etcd_component.cli import advised_commands, progress, terminal
from etcd_component.cli.commands.backups.s3_access import OWN_CREDENTIALS, S3Access
from etcd_component.cli.project import require_cluster
from etcd_component.cli.stack import Stack, check_flag
from etcd_component.debug_log import children
from etcd_component.inventory.values.age_keys import from_passphrase
from etcd_component.model import AgeKey, Cluster, Instance
from etcd_component.model.errors import ReportedError
from etcd_component.plan.settings import backup_first
from etcd_component.remote_agent import calls, transcript
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.render.backup import stack_id, store_arguments
from etcd_component.shared.backups.backup_names import StoredBackup, listing
from etcd_component.shared.backups.stores import LocalError, StoreError, open_off_site
from etcd_component.shared.backups.storing import Target
from etcd_component.shared.backups.table import format_table
from etcd_component.shared.io import local_faults
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.ssh.errors import InspectionError, WorkstationError
from etcd_component.text.input_text import UndecodableError, decode


def show(
    stack: str,
    cluster: str | None,
    *,
    s3_credentials: str | None = None,
    use_proxy: bool = False,
    **flags: Any,
) -> int:
    """Print what all targets hold; return 1 if one cannot be read. Raises ReportedError."""
    access = S3Access(s3_credentials, use_proxy)
    clusters = _find_clusters_with_backups(Stack(stack, **flags), cluster)
    _warn_of_flags(access, clusters)
    places = [
        (chosen, name, arguments, voter)
        for chosen in clusters
        for name, arguments in _targets(chosen).items()
        for voter in (chosen.voters if _is_on_nodes(arguments) else [None])
    ]
    with progress.show("Listing the backups in all targets"):
        results = for_each(lambda place: _read(*place, access), places)
    failures = merge_failures(each for each in results if isinstance(each, MachineFailure))
    by_first = {each.names[0]: each for each in failures}
    for each in results:
        if isinstance(each, str):
            terminal.show(each)
        elif shared := by_first.get(each.name):
            terminal.show(*shared.names, "  " + shared.words + shared.likewise)
    return 1 if failures else 0


def take(stack: str, cluster: str | None, **flags: Any) -> None:
    """Take a backup of each cluster now. Raises ReportedError at the end, if one has failed."""
    clusters = _find_clusters_with_backups(Stack(stack, **flags), cluster)
    if errors := [error for chosen in clusters if (error := _take(chosen))]:
        raise ReportedError(join("\n", errors))


def _take(cluster: Cluster) -> str:
    """Back up to all targets from the first reachable voter; return the error, if any.

    A backup in a node's directory is lost with its machine. So if a target is such a directory,
    further voters take a local backup until two voters have one. A voter on the smaller side of a
    split brain declines, and the next voter is asked.
    """
    wanted = 2 if backup_first.further_voters(cluster) else 1
    flags = ["--with-second"] if wanted > 1 else []
    holders: list[str] = []
    errors, failure, split = [], "", ""
    for voter in cluster.voters:
        is_further = bool(holders or failure)
        if len(holders) == wanted or (is_further and wanted == 1):
            break
        try:
            _take_on(voter, ["--local"] if is_further else flags)
            holders.append(voter.name)
        except CallError as error:
            errors.append(error)
            if error.is_declined:
                split = error.reason
            elif error.has_started and not is_further:
                failure = error.reason
    if 0 < len(holders) < wanted:
        terminal.say(
            f"warning: {cluster.name}: no second voter could take a backup, so the one on"
            f" {holders[0]} would be lost with that machine (" + calls.summary(errors) + ")"
        )
    return failure if holders or failure else split or _describe_unreachable(cluster, errors)


def _take_on(voter: Instance, flags: list[str]) -> None:
    """Take a backup on a voter, and print the agent's output. Raises CallError."""
    with progress.show(f"Taking a backup of the cluster {voter.cluster}"):
        answer = Agent.from_instance(voter).call("backup", *flags)
    output = advised_commands.render_node_output(answer.output)
    terminal.paragraphs(*transcript.for_people(output.split("\n")))


def verify(
    stack: str,
    cluster: str | None,
    identity: Path | None,
    *,
    s3_credentials: str | None = None,
    use_proxy: bool = False,
    **flags: Any,
) -> None:
    """Test the newest backup of each off-site target by restoring the stored file.

    Backups are decrypted on this machine, with the age private key in the file `identity`, or else
    with the key derived from the passphrase. Raises ReportedError at the end, if any backup has
    failed.
    """
    errors: list[str] = []
    source = Stack(stack, **flags)
    access, clusters = (
        S3Access(s3_credentials, use_proxy),
        _find_clusters_with_backups(source, cluster),
    )
    _warn_of_flags(access, clusters)
    for chosen in clusters:
        off_site = {name: each for name, each in _targets(chosen).items() if not _is_on_nodes(each)}
        if not off_site:
            note = Text(
                "{name}: all its backups are on the nodes, which verify them. For those of"
                " another place add a target to {etcd_backup}",
                name=chosen.name,
            )
            terminal.show(render(note, chosen.terms))
        owner = source.owner(chosen.name)
        own = owner and stack_id(chosen, owner)
        for name, arguments in off_site.items():
            try:
                target = Target(
                    name, chosen.name, open_off_site(access.local_arguments(arguments)), own
                )
                with progress.show(f"Verifying the newest backup in {name}"):
                    terminal.show(f"{chosen.name}: {_verify(chosen, target, identity)} ({name})")
            except (LocalError, WorkstationError) as error:
                errors.append(Text("{name}: {error}", name=chosen.name, error=error))
            except OSError as error:
                reason = local_faults.describe(error, Path(gettempdir()))
                errors.append(f"{chosen.name}: this machine cannot verify a backup: {reason}")
            except (StoreError, ReportedError) as error:
                advice = access.advice(arguments) if isinstance(error, StoreError) else ""
                errors.append(
                    Text(
                        "{name}: target {target}: {error}{advice}",
                        name=chosen.name,
                        target=name,
                        error=error,
                        advice=advice,
                    )
                )
    if errors:
        raise ReportedError(join("\n", errors))


def print_keys(stack: str, cluster: str | None, passphrase_file: Path | None) -> None:
    """Print the private keys of passphrases, as identity files of age. Raises ReportedError."""
    advice = "name a file that has the passphrase of the backups with --passphrase-file FILE"
    if passphrase_file is None:
        keys = {
            each.name: _key(each)
            for each in _find_clusters_with_backups(Stack(stack, offline=True), cluster, advice)
        }
    else:
        try:
            text = decode(passphrase_file.expanduser().read_bytes())
        except OSError as error:
            raise ReportedError(f"cannot read {passphrase_file}: {error.strerror}") from None
        except UndecodableError as error:
            raise ReportedError(f"{passphrase_file}: {error}; save it as UTF-8") from None
        keys = {"that passphrase": check_flag("--passphrase-file", from_passphrase, text)}
    if not any(keys.values()):
        raise ReportedError(
            Text(
                "no {etcd_backup} of the stack has a passphrase; if one had, {advice}",
                advice=advice,
            )
        )
    for name, key in keys.items():
        if key:
            terminal.show(f"# backups of {name}; public key: {key.recipient}\n{key.identity}")


def _key(cluster: Cluster) -> AgeKey | None:
    """Return the age key derived from the backup passphrase, if there is one."""
    return cluster.settings.backup.key if cluster.settings.backup else None


def _targets(cluster: Cluster) -> dict[str, dict[str, Any]]:
    return (
        store_arguments(cluster.settings.backup, cluster.settings)
        if cluster.settings.backup
        else {}
    )


def _find_clusters_with_backups(stack: Stack, name: str | None, advice: str = "") -> list[Cluster]:
    usual = Text("run {pulumi:up}, or describe the cluster and its targets with --inventory FILE")
    with progress.show(f"Reading the stack {stack.name}"):
        clusters = stack.clusters(advice or usual)
    require_cluster(stack.name, name, [cluster.name for cluster in clusters])
    found = [cluster for cluster in clusters if _targets(cluster) and name in {None, cluster.name}]
    if not found:
        raise ReportedError(
            Text(
                "no backups are configured for {subject}; {fix}",
                subject=name or f"the stack {stack.name}",
                fix=Remedy(
                    "set {etcd_backup:true}{where} and run {up}",
                    where=either(" in its vars (in a program: backup)", ""),
                    up=UP,
                ),
            )
        )
    return found


def _warn_of_flags(access: S3Access, clusters: list[Cluster]) -> None:
    for warning in access.warnings([each for one in clusters for each in _targets(one).values()]):
        terminal.say(f"warning: {warning}")


def _is_on_nodes(arguments: Mapping[str, object]) -> bool:
    return arguments["kind"] == "directory"


def _read(
    cluster: Cluster,
    name: str,
    arguments: Mapping[str, Any],
    voter: Instance | None,
    access: S3Access,
) -> str | MachineFailure:
    """Return the listing of a target, or of its directory on a voter, or the failure."""
    where = f"{cluster.name}: target {name}"
    try:
        if voter:
            where += f" ({arguments['directory']} on {voter.name})"
            answer = Agent.from_instance(voter).call(
                "backup-files", "--directory", arguments["directory"]
            )
            held = answer.document["files"]
        elif access.needs_node(arguments):
            reader, held = _list_files_through_voter(cluster, arguments)
            where += f" (bucket {arguments['bucket']} at {arguments['url']}, read by {reader})"
        else:
            store = open_off_site(access.local_arguments(arguments))
            where += f" ({store.where})"
            held = store.files()
    except (StoreError, InspectionError) as error:
        host = voter.node.login.host if voter else ""
        return MachineFailure(where, host, str(error) + access.advice(arguments))
    return join("\n", (where, *format_table(listing(cluster.name, held), time.time())))


def _list_files_through_voter(
    cluster: Cluster, arguments: Mapping[str, Any]
) -> tuple[str, dict[str, int]]:
    """List a target from the first voter that can read it; return its name and the files.

    The node need not belong to the cluster yet, so this also works on a new machine where nothing
    is installed.
    """
    answer = calls.first_answer(
        map(Agent.from_instance, cluster.voters),
        lambda agent: agent.call("backup-files", stdin=json.dumps(arguments)),
        "no node can read it",
        f". {OWN_CREDENTIALS}",
    )
    return answer.agent.name, answer.document["files"]


def _verify_on_a_voter(cluster: Cluster, options: list[str], stdin: BinaryIO) -> dict[str, Any]:
    """Verify a backup on the first reachable voter. Raises ReportedError."""
    errors = []
    for voter in cluster.voters:
        try:
            return Agent.from_instance(voter).call("backup-verify", *options, stdin=stdin).document
        except CallError as error:
            if error.has_started:
                raise ReportedError(f"the test restore failed on {error.named}") from None
            errors.append(error)
    raise ReportedError(_describe_unreachable(cluster, errors))


def _describe_unreachable(cluster: Cluster, errors: list[CallError]) -> str:
    problem = f"no node of {cluster.name} can be reached"
    return calls.summary(errors, problem, "; check the machines and the login")


# ---- verifying


def _verify(cluster: Cluster, target: Target, identity: Path | None) -> str:
    """Restore the newest backup on a node, and record the verification. Raises ReportedError."""
    held = target.listing()
    # `held.newest` ignores backups dated in the future, but this machine's clock may be behind. So
    # consider those backups too, unless their revision is lower than that of `held.newest`.
    lowest = held.newest.name.revision if held.newest else 0
    newest = max((each for each in held.backups if each.name.revision >= lowest), default=None)
    if newest is None:
        raise StoreError(f"there is no backup in {target.store.where}")
    with TemporaryDirectory(prefix="etcd-backups-") as name, TemporaryFile() as stdin:
        work, key = Path(name), _key(cluster)
        manifest = target.fetch_manifest(newest, work)
        stored = target.fetch(newest, manifest, work)
        if not newest.is_encrypted:
            with stored.open("rb") as stream:
                shutil.copyfileobj(stream, stdin)
        elif identity or (key and key.recipient in manifest.recipients):
            _decrypt(newest, stored, stdin, identity, key)
        else:
            raise ReportedError(
                Text(
                    "{name} is encrypted for {recipients}, and {etcd_backup} has no passphrase, or"
                    " another one now. Take a new backup with {etcd-cluster:backup}, or name a"
                    " file with the private key: --identity FILE",
                    name=newest.name,
                    recipients=" and ".join(manifest.recipients),
                )
            )
        options = ["--revision", str(manifest.revision), "--size", str(manifest.size)]
        verification = _verify_on_a_voter(cluster, options, stdin)
        target.add_verification(newest, f"{json.dumps(verification)}\n", work)
    keys = verification["keys"]
    return f"{newest.name} was restored: revision {manifest.revision}, {keys} keys"


def _decrypt(
    backup: StoredBackup, stored: Path, target: BinaryIO, identity: Path | None, key: AgeKey | None
) -> None:
    if shutil.which("age") is None:
        raise WorkstationError("`age` is missing on this machine; install the package age")
    if identity and not os.access(identity.expanduser(), os.R_OK):
        raise WorkstationError(f"--identity: {identity} is missing or unreadable; correct the path")
    done = children.run(
        ["age", "--decrypt", "--identity", identity.expanduser() if identity else "-", stored],
        input=key.identity if key else None,
        stdout=target,
        stderr=subprocess.PIPE,
        errors="replace",
        check=False,
    )
    if done.returncode == 0:
        return
    if fault := local_faults.find_in_output(
        "age", done.returncode, done.stderr, Path(gettempdir())
    ):
        raise WorkstationError(fault)
    raise ReportedError(f"age cannot decrypt {backup.name}: {done.stderr.strip()}")
