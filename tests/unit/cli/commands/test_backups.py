"""The actions `backups`, `backup` and `backup-verify`, with nodes and targets in memory."""

from __future__ import annotations

import contextlib
import dataclasses
import errno
import hashlib
import io
import json
import re
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from etcd_component.cli.commands import backups
from etcd_component.cli.stack import Stack
from etcd_component.inventory import Configuration
from etcd_component.model import AgeKey, Backup, BackupTarget
from etcd_component.model.errors import ReportedError
from etcd_component.shared.backups.backup_names import BackupName, StoredBackup, stack_of
from etcd_component.shared.backups.manifest import Manifest, render_verification
from etcd_component.shared.io.output import AskAnother
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.exchange import ProgramOffer
from etcd_component.ssh.sudo import sudoers
from tests.unit.agent.memory_store import MemoryStore
from tests.unit.cli import stacks
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.program.recording import cluster

NOW = 1_797_602_700
SNAPSHOT = b"all keys"
ON_NODES = BackupTarget("node", "directory", {"directory": "/srv/backups"})
OFF_SITE = BackupTarget("offsite", "s3", {"bucket": "backups"})

BANNER = "Welcome to this machine!\n"
KEY = AgeKey("age1own", "AGE-SECRET-KEY-1OWN")


def printed(command, *flags, status=0):
    with contextlib.redirect_stdout(io.StringIO()) as text, contextlib.redirect_stderr(text):
        assert stacks.run(command, "prod", *flags)[0] == status
    return text.getvalue().rstrip()


@dataclass
class FakeTargets:
    """Backups on the nodes and in the off-site target."""

    store: MemoryStore = field(default_factory=lambda: MemoryStore("a bucket"))
    node_files: dict[str, int] = field(default_factory=dict)
    """Files in the directory on each node."""
    unreachable: set[str] = field(default_factory=set)
    commands: list[tuple[str, str]] = field(default_factory=list)
    """Pairs of an instance and a command that it received."""
    received: bytes = b""
    backup: Backup = field(default_factory=lambda: Backup(targets=(ON_NODES, OFF_SITE)))

    def add(self, *, encrypted: bool = False, content: bytes = SNAPSHOT) -> StoredBackup:
        """Store a backup off-site."""
        backup = StoredBackup(BackupName(NOW, 7, "etcd", stack_of("ours")), encrypted)
        sha256 = hashlib.sha256(content).hexdigest()
        size = len(SNAPSHOT)
        recipients = (KEY.recipient,) if encrypted else ()
        manifest = Manifest(
            "etcd", 1, "etcd-1", NOW, 7, 5, size, "", sha256, "3.6.14", 1, recipients=recipients
        )
        self.store.contents |= {backup.snapshot: content, backup.manifest: manifest.text.encode()}
        return backup

    def run(
        self, node: client.SshClient, line: str, stdin: ProgramOffer, _: float
    ) -> tuple[int, str, str]:
        """A replacement of `client.run_command`."""
        ssh_client = node.directory.name
        self.commands.append((ssh_client, line))
        if ssh_client in self.unreachable:
            return client.UNREACHABLE, "", "ssh: Connection refused"
        if "backup-files" in line:
            return 0, f"{BANNER}{json.dumps({'files': self.node_files})}\n", ""
        if "backup-verify" in line:
            self.received = stdin.content.rest.read()
            note = render_verification("etcd-1", 5)
            waiting = "waiting for another etcd-node, which takes a backup\n"
            return 0, f"{BANNER}{waiting}{note}{note.strip()} [etcd-node backup-verify done]\n", ""
        return 0, f"{ssh_client}: etcd-x is stored in local [etcd-node backup done]\n", ""


@pytest.fixture
def targets(monkeypatch: pytest.MonkeyPatch) -> FakeTargets:
    targets = FakeTargets()
    names = {instance.node.login: instance.name for instance in cluster(3).instances}
    monkeypatch.setattr(
        Stack,
        "configuration",
        lambda *_, **__: Configuration((cluster(3, backup=targets.backup),), ()),
    )
    monkeypatch.setattr(Stack, "owner", lambda *_: "ours")
    monkeypatch.setattr(backups, "open_off_site", lambda _: targets.store)
    monkeypatch.setattr(
        client, "prepare", lambda login, _: client.SshClient(Path(names[login]), login)
    )
    monkeypatch.setattr(client, "run_command", targets.run)

    def refuse(*_: int) -> None:
        raise PermissionError

    # These actions run as any user.
    monkeypatch.setattr("os.fchown", refuse)
    return targets


def test_backups_are_listed_from_all_targets_and_nodes(targets: FakeTargets) -> None:
    backup = targets.add()
    targets.node_files = {backup.snapshot: 20480, backup.manifest: 300}
    targets.unreachable = {"etcd-2"}
    text = printed("backups", status=1)
    assert re.findall("^etcd: (.*)", text, re.MULTILINE) == [
        "target node (/srv/backups on etcd-1)",
        "target node (/srv/backups on etcd-2)",
        "target node (/srv/backups on etcd-3)",
        "target offsite (a bucket)",
    ]
    listed = text.split("etcd: target")[1:]
    assert ["refused" in each for each in listed] == [False, True, False, False]
    assert "20 KiB" in listed[0]


def test_a_target_that_fails_is_listed_with_the_reason(targets: FakeTargets) -> None:
    targets.store.error = "the bucket is gone"
    assert printed("backups", status=1).endswith("\n  the bucket is gone")


def test_the_first_reachable_voter_takes_a_backup(targets: FakeTargets) -> None:
    targets.backup = Backup(targets=(OFF_SITE,))
    targets.unreachable = {"etcd-1"}
    assert printed("backup") == "etcd-2: etcd-x is stored in local"
    targets.unreachable = {"etcd-1", "etcd-2", "etcd-3"}
    with pytest.raises(ReportedError, match="no node of etcd can be reached"):
        backups.take("prod", None)


@pytest.mark.parametrize(
    ("down", "holders"), [("", "12"), ("1", "23"), ("2", "13"), ("23", "1"), ("12", "3")]
)
def test_a_second_voter_keeps_a_backup_or_there_is_a_warning(targets, down, holders):
    targets.unreachable = {f"etcd-{seq}" for seq in down}
    text = printed("backup")
    assert re.findall(r"(\d): etcd-x is stored", text) == list(holders)
    assert ("warning: etcd: no second voter" in text) == (len(holders) == 1)
    local = [name for name, line in targets.commands if "--local" in line]
    assert local == [name for name, _ in targets.commands if name > f"etcd-{holders[0]}"]


@pytest.mark.parametrize(("full", "status"), [("etcd-1", 1), ("etcd-2", 0)])
def test_only_a_failure_of_the_first_voter_fails_the_command(targets, monkeypatch, full, status):
    def run(node, *more):
        return (1, "", "it is full") if node.directory.name == full else targets.run(node, *more)

    monkeypatch.setattr(client, "run_command", run)
    assert printed("backup", status=status).count("is stored") == 2


def test_a_voter_on_the_smaller_side_of_a_split_brain_is_skipped(targets, monkeypatch):
    def run(node, *more):
        declined = AskAnother.status, "", "it is split"
        return declined if node.directory.name == "etcd-1" else targets.run(node, *more)

    monkeypatch.setattr(client, "run_command", run)
    assert printed("backup").count("is stored") == 2
    assert [name for name, line in targets.commands if "--local" not in line] == ["etcd-2"]


def test_a_failed_cluster_does_not_stop_the_others(
    targets: FakeTargets, monkeypatch: pytest.MonkeyPatch
) -> None:
    clusters = tuple(cluster(1, name, backup=targets.backup) for name in ("etcd", "other"))
    monkeypatch.setattr(Stack, "configuration", lambda *_, **__: Configuration(clusters, ()))

    def run(ssh_client: str, line: str, stdin: bytes, seconds: float) -> tuple[int, str, str]:
        if "other" in line:
            return targets.run(ssh_client, line, stdin, seconds)
        return 1, "", "etcd-1: the disk is full\n"

    monkeypatch.setattr(client, "run_command", run)
    text = printed("backup", status=1)
    assert "is stored in local" in text
    assert "the disk is full" in text


def test_verify_restores_the_newest_off_site_backup(targets: FakeTargets) -> None:
    backup = targets.add()
    result = printed("backup-verify")
    assert "was restored: revision 7, 5 keys (offsite)" in result
    assert targets.received == SNAPSHOT
    assert targets.store.listing.newest_restorable == StoredBackup(
        backup.name, is_verified=True, size=len(SNAPSHOT)
    )


def test_a_changed_or_missing_off_site_backup_is_not_verified(targets: FakeTargets) -> None:
    backup = targets.add()
    targets.store.contents[backup.snapshot] = b"another"
    with pytest.raises(ReportedError, match="is not what was stored there"):
        backups.verify("prod", None, None)
    targets.store.contents.clear()
    with pytest.raises(ReportedError, match="there is no backup in a bucket"):
        backups.verify("prod", None, None)


def test_an_encrypted_backup_is_decrypted_on_this_machine(
    targets: FakeTargets, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    targets.add(encrypted=True, content=b"encrypted")
    with pytest.raises(ReportedError, match="--identity FILE"):
        backups.verify("prod", None, None)
    with pytest.raises(ReportedError, match=r"^etcd: --identity: .* is missing"):
        backups.verify("prod", None, tmp_path / "identity")
    (tmp_path / "identity").touch()
    age = tmp_path / "age"
    age.write_text(f"#!/bin/sh\ngrep -q encrypted \"$4\" && printf '{SNAPSHOT.decode()}'\n")
    age.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    backups.verify("prod", None, tmp_path / "identity")
    assert targets.received == SNAPSHOT
    age.write_text(
        f"#!/bin/sh\n[ \"$3$(cat)\" = -{KEY.identity} ] && printf '{SNAPSHOT.decode()}'\n"
    )
    targets.backup = dataclasses.replace(targets.backup, key=KEY)
    backups.verify("prod", None, None)
    age.write_text("#!/bin/sh\necho 'no identity matched' >&2; exit 1\n")
    with pytest.raises(ReportedError, match=r"age cannot decrypt .*: no identity matched"):
        backups.verify("prod", None, tmp_path / "identity")


def test_the_encryption_key_is_printed_in_the_format_of_age(targets: FakeTargets) -> None:
    with pytest.raises(ReportedError, match="has a passphrase"):
        backups.print_keys("prod", None, None)
    targets.backup = dataclasses.replace(targets.backup, key=KEY)
    file = printed("backup-key")
    assert [line for line in file.splitlines() if not line.startswith("#")] == [KEY.identity]


@pytest.mark.parametrize(
    ("name", "message"),
    [("other", "has no cluster other; its clusters are: etcd"), (None, "set etcd_backup: true")],
)
def test_a_cluster_without_backups_is_reported_with_a_fix(
    monkeypatch: pytest.MonkeyPatch, name: str | None, message: str
) -> None:
    monkeypatch.setattr(Stack, "configuration", lambda *_, **__: Configuration((cluster(1),), ()))
    with pytest.raises(ReportedError, match=message):
        backups.show("prod", name)


@pytest.fixture
def opened_here(targets, monkeypatch):
    """The arguments of the stores that this machine opens, for a target with a role."""
    options = {"url": "https://s3.invalid", "bucket": "b", "proxy": "http://proxy.invalid:3128"}
    options |= {"credentials": "instance_role", "metadata_url": "http://metadata.invalid"}
    targets.backup, opened = Backup(targets=(BackupTarget("offsite", "s3", options),)), []
    monkeypatch.setattr(backups, "open_off_site", lambda each: opened.append(each) or targets.store)
    return opened


def test_a_target_with_a_role_is_read_by_a_node_and_never_here(targets, opened_here):
    targets.unreachable = {"etcd-1"}
    assert "read by etcd-2" in printed("backups")
    assert "--s3-credentials" in printed("backup-verify", status=1)
    targets.unreachable = {"etcd-1", "etcd-2", "etcd-3"}
    text = printed("backups", status=1)
    assert "--s3-credentials" in text
    assert "etcd-1, etcd-2 and etcd-3: " in text
    assert opened_here == []


@pytest.mark.parametrize("command", ["backups", "backup-verify"])
@pytest.mark.parametrize("flags", [(), ("--use-proxy",)])
def test_this_machine_uses_only_what_the_flags_name(targets, opened_here, command, flags):
    backup = targets.add()
    assert str(backup.name) in printed(command, "--s3-credentials", "./mine", *flags)
    (arguments,) = opened_here
    assert (arguments["credentials"], arguments["credential_process"]) == ("process", "./mine")
    assert ("proxy" in arguments) == bool(flags)


@pytest.mark.usefixtures("targets")
def test_flags_for_s3_are_checked():
    assert printed("backups", "--s3-credentials", "a", "--use-proxy").count("has no effect") == 2
    assert "open quote" in printed("backups", "--s3-credentials", "'a", status=3)
    text = printed("backups", "--s3-credentials", "TOKEN=hidden aws", status=3)
    assert "env NAME=value" in text
    assert "hidden" not in text
    assert "needs a shell" in printed("backups", "--s3-credentials", "a 2>/dev/null", status=3)


def test_a_clock_that_is_behind_hides_no_backup_from_its_verification(targets, monkeypatch):
    backup = targets.add()
    monkeypatch.setattr("time.time", lambda: backup.name.taken - 9 * 3600)
    assert f"{backup.name} was restored" in printed("backup-verify")


@pytest.mark.parametrize("command", ["backup", "backups"])
@pytest.mark.usefixtures("targets")
def test_a_refused_password_for_sudo_is_shown_once(monkeypatch, command):
    def run(login, *_):
        log = "etcd-sudo: it was refused. Fix: repeat it"
        raise InspectionError(sudoers.refusal(dataclasses.replace(login, sudo=True), log))

    answer_calls(monkeypatch, run)
    text = printed(command, status=1)
    assert (text.count("it was refused"), "check the machines" in text) == (1, False)


def test_a_full_disk_here_is_blamed_on_neither_key_nor_target(targets, monkeypatch, tmp_path):
    def fill_disk(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    targets.add(encrypted=True)
    targets.backup = dataclasses.replace(targets.backup, key=KEY)
    age = tmp_path / "age"
    age.write_text("#!/bin/sh\necho 'write /dev/stdout: no space left on device' >&2; exit 1\n")
    age.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    with pytest.raises(ReportedError, match=r"^etcd: age has failed because of this.*Free space"):
        backups.verify("prod", None, None)
    targets.store.get = fill_disk
    with pytest.raises(ReportedError, match=r"^etcd: this machine cannot verify.*Free space"):
        backups.verify("prod", None, None)
