"""Backups on S3 and SFTP servers: encryption, verification, restore and takeover."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from dev.authority import Authority
from dev.driver.release import with_release
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.lab.releases import DEFAULT, PREVIOUS
from dev.nodes.inspection import FIRST, processes, shell
from dev.s3_server import S3Server, versitygw_program
from etcd_component.remote_agent import yaml_reader
from tests.live import checks
from tests.live.conftest import Connect, inventory
from tests.live.data import keys
from tests.live.hosts import names, write_hosts
from tests.live.status import read_status
from tests.live.steps.backup import BREAK_DIRECTORY

pytestmark = pytest.mark.slow

BUCKET = "backups"
KEY = "inventory.etcd.vars.etcd_backup.targets.offsite.secret_key"
PASSPHRASE = "inventory.etcd.vars.etcd_backup.passphrase"


@pytest.fixture
def s3(lab: Lab, tmp_path: Path) -> Iterator[S3Server]:
    """An S3 server that the nodes can reach."""
    folder = tmp_path / "s3"
    folder.mkdir()
    server = S3Server(versitygw_program(), folder, Authority(), address=lab.naming.gateway)
    server.start()
    server.create_bucket(BUCKET)
    yield server
    server.kill()


def test_offsite_backups_are_encrypted_verified_and_restorable(
    nodes: Lab, project: Project, connect: Connect, s3: S3Server, tmp_path: Path
) -> None:
    identity = tmp_path / "identity.txt"
    subprocess.run(["age-keygen", "-o", identity], capture_output=True, check=True)
    public = subprocess.run(
        ["age-keygen", "-y", identity], capture_output=True, text=True, check=True
    ).stdout.strip()
    target = {"kind": "s3", "prefix": "etcd/", **s3.target(BUCKET)}
    secret_key = target.pop("secret_key")
    backup = {"recipients": [public], "targets": {"offsite": target}}
    stack = project.stack(inventory(nodes, 1, etcd_backup=backup))
    secrets = {KEY: secret_key, PASSPHRASE: "five words of my own"}
    for key, value in secrets.items():
        stack.set_secret(key, value, nested=True)
    stack.up()
    connect(stack)("put", "/before", "1")

    run = checks.in_project(stack)
    s3.kill()
    with checks.proves("offsite-restore", run), checks.proves("backup-target", run):
        s3.start()
    stored = [file for file in (s3.folder / "objects").rglob("*.db.age") if file.is_file()]
    assert stored
    assert all(file.read_bytes().startswith(b"age-encryption.org/v1") for file in stored)
    for options in ([], ["--identity", str(identity)]):
        assert "was restored: revision" in stack.action("backup-verify", *options)
    subprocess.run(
        ["age", "--decrypt", "--identity", "-", "--output", tmp_path / "snapshot.db", stored[0]],
        input=stack.action("backup-key", secret=True).encode(),
        check=True,
    )
    assert (tmp_path / "snapshot.db").stat().st_size > 10_000
    assert read_status(stack).exit == 0

    assert stack.action("backups").count(" yes ") >= 1
    s3.kill()
    assert "offsite" in stack.action("backup", check=False)
    s3.start()

    # The node and the state are lost; only the stack file is left.
    nodes.kill(FIRST)
    nodes.wipe(FIRST)
    nodes.start(FIRST)
    assert stack.action("backups").count(" yes ") >= 1
    restore = {"from": "latest", "number": 1}
    new_stack = project.stack(inventory(nodes, 3, etcd_backup=backup, etcd_restore=restore))
    for key, value in secrets.items():
        new_stack.set_secret(key, value, nested=True)
    new_stack.up()
    assert keys(connect(new_stack)) == ["/before"]
    connect(new_stack).assert_one_healthy_cluster(*names(1, 2, 3))


def test_a_former_stack_keeps_its_unfilled_secrets_and_its_plain_backups(
    nodes, project, connect, s3
):
    def refusal():
        outcome = stack.pulumi("preview", check=False)
        assert outcome.status != 0, outcome.text
        return " ".join(outcome.text.split())

    def set_passphrase(value):
        stack.pulumi("config", "set", "--secret", "--path", f"etcd:{PASSPHRASE}", stdin=value)

    target = {"kind": "s3", **s3.target(BUCKET)}
    secret_key = target.pop("secret_key")
    stack = project.stack(inventory(nodes, 1, etcd_backup={"targets": {"offsite": target}}))
    stack.set_secret(KEY, secret_key, nested=True)
    stack.set_secret("etcd_root_password", "${DCS_ROOT_PASSWORD}")
    with_release(stack, "0.10").up()
    connect(stack)("put", "/before", "1")
    assert "is stored in offsite" in stack.action("backup")
    before = processes(nodes, 1)

    assert "backups would go to offsite unencrypted" in refusal()
    set_passphrase("${BACKUP_PASSPHRASE}")
    text = refusal()
    assert "etcd_backup.passphrase is a reference" in text
    assert "BACKUP_PASSPHRASE" not in text
    set_passphrase("false")
    assert "etcd_root_password is a reference" in stack.up().text
    assert processes(nodes, 1) == before

    connect(stack)("put", "/after", "1")
    (plain, *_) = sorted((s3.folder / "objects").rglob("*.db"), reverse=True)
    stack.set_secret(PASSPHRASE, "five words of my own", nested=True)
    stack.edit(etcd_restore={"from": plain.stem, "number": 1})
    stack.up()
    assert keys(connect(stack)) == ["/before"]


LOOK_DURING_A_VERIFICATION = """
systemd-run -q --unit backups sh -c 'while :; do etcd-node backup --cluster etcd; done'
until pid=$(pgrep -f 'bin/etcd --name [v]erification') && kill -STOP $pid; do :; done
etcd-node inspect </dev/null | grep '^{'
etcd-node contents </dev/null | grep '^{'
kill -CONT $pid && systemctl stop backups
"""


def test_the_etcd_that_verifies_a_backup_is_not_taken_for_another_cluster(nodes, project):
    project.stack(inventory(nodes, 1, etcd_backup=True)).up()
    script = yaml_reader.EXPORT + yaml_reader.packed() + LOOK_DURING_A_VERIFICATION
    printed = shell(nodes, FIRST, "timeout 120 sh", stdin=script)
    inspected, of_others = map(json.loads, printed.splitlines())
    assert [each["name"] for each in inspected["running"]] == ["etcd-1"]
    assert of_others["stores"] == []


def test_backup_before_an_upgrade_outlasts_the_first_two_voters(nodes, project, connect):
    stack = project.running(inventory(nodes, 3, etcd_backup=True, etcd_version=PREVIOUS))
    connect(stack)("put", "/before", "1")
    shell(nodes, FIRST + 1, BREAK_DIRECTORY)
    stack.edit(etcd_version=DEFAULT)
    text = stack.up().text
    assert "etcd-2: the update goes on without a backup on this machine" in text
    name = re.search(r"etcd-3: (\S+) is stored", text)[1]
    assert stack.up().changed == {}

    nodes.kill(FIRST)
    nodes.kill(FIRST + 1)
    shell(
        nodes, FIRST + 2, "systemctl stop etcd_backup.timer; rm /var/lib/etcd-node/*/backups.json"
    )
    text = stack.status().text
    assert "newest backup in local: unknown" in text
    assert "backups of etcd-1, etcd-2: unknown" in text

    hosts = {1: {"etcd_lost": True}, 2: {"etcd_lost": True}, 3: {}}
    restore = {"from": name, "number": 1}
    write_hosts(stack, nodes, hosts, etcd_backup=True, etcd_version=DEFAULT, etcd_restore=restore)
    assert "disks of etcd-1 and etcd-2 are no longer" in " ".join(stack.preview().text.split())
    stack.up()
    assert keys(connect(stack)) == ["/before"]


def test_backup_before_an_edit_is_first_taken_for_the_first_edit(nodes, project):
    stack = project.stack(inventory(nodes, 1, etcd_backup=True, etcd_version=PREVIOUS))
    assert "backup-first done" not in stack.up().text
    assert stack.up().changed == {}

    stack.edit(etcd_version=DEFAULT)
    # An update that leaves the step out neither fails nor uses up the backup.
    stack.pulumi("up", "--yes", "--skip-preview", "--target", "**::etcd-1-guard")
    assert "a backup is taken first" in stack.save_plan().text
    assert re.search("is stored in local .*backup-first done", stack.up().text)
    assert stack.up().changed == {}


@pytest.mark.default_election_timeout
def test_next_voter_takes_over_backups_when_the_first_is_down(
    nodes: Lab, project: Project, connect: Connect, tmp_path: Path
) -> None:
    """The backups go over SFTP to a node outside the cluster."""
    key, server = tmp_path / "key", FIRST + 3
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    public = key.with_suffix(".pub").read_text().strip()
    counting = 'command="echo $SSH_CLIENT >>/srv/logins; exec /usr/lib/openssh/sftp-server"'
    line = f"{counting} {public}"
    shell(nodes, server, f"echo '{line}' >>/root/.ssh/authorized_keys; mkdir -p /srv/backups")
    target = {
        "kind": "sftp",
        "host": nodes.address(3),
        "user": "root",
        "directory": "/srv/backups",
        "host_key": shell(nodes, server, "sed 's/^/keeper /' /etc/ssh/ssh_host_*_key.pub"),
    }
    backup = {"verify_every": 0, "passphrase": False, "targets": {"keeper": target}}
    stack = project.stack(inventory(nodes, 3, etcd_backup=backup))
    secret = "inventory.etcd.vars.etcd_backup.targets.keeper.private_key"
    stack.set_secret(secret, key.read_text(), nested=True)
    stack.up()

    def back_up(number: int) -> list[str]:
        """Run the service of the backup timer, an hour after the last backup.

        Returns the members that have taken backups so far.
        """
        shell(
            nodes,
            server,
            "cd /srv/backups; for file in *Z-*; do"
            " mv $file $(echo $file | sed -E 's/-[0-9]{8}T/-20260101T/'); done 2>/dev/null || :",
        )
        shell(nodes, number, "touch -d '2 hours ago' /etc/etcd/etcd/backup.json")
        start = "systemctl start etcd_backup.service || ! journalctl -u etcd_backup -n 9 >&2"
        shell(nodes, number, start)
        printed = shell(nodes, server, "cd /srv/backups; grep -h '\"member\"' *.json")
        return sorted(re.findall(r"etcd-\d", printed))

    assert back_up(FIRST) == ["etcd-1"]
    # One for the trial and one for each run; `ufw limit ssh` blocks the sixth.
    assert 2 <= shell(nodes, server, "cat /srv/logins").split().count(nodes.address(0)) <= 5
    # Its timer may have seen that backup, whose age the test changes only in the target.
    forget = "rm -f /var/lib/etcd-node/etcd/backups.json"
    shell(nodes, FIRST + 1, f"systemctl stop etcd_backup.timer etcd_backup.service; {forget}")
    # The leader dies, so the next backup begins during an election.
    client = connect(stack)
    client("move-leader", f"{client.members()['etcd-1']['ID']:x}")
    nodes.kill(FIRST)
    assert back_up(FIRST + 1) == ["etcd-1", "etcd-2"]


def test_backups_can_be_disabled_after_a_voter_was_lost(
    nodes: Lab, backed_up: Stack, connect: Connect
) -> None:
    stack = backed_up
    nodes.kill(FIRST + 2)
    hosts: dict[int, dict[str, object]] = {1: {}, 2: {}, 3: {"etcd_lost": True}, 4: {}}
    write_hosts(stack, nodes, hosts, etcd_backup=True)
    stack.up()
    del hosts[3]
    write_hosts(stack, nodes, hosts)
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 4))
    assert "no backups" in stack.action("backup", check=False)
    assert shell(nodes, FIRST, "systemctl list-timers --all | grep -c etcd_backup || :") == "0"


def test_unusable_directories_are_refused_and_backups_in_them_are_kept(nodes, project):
    def into(directory):
        return {"targets": {"disk": {"kind": "directory", "directory": directory}}}

    def refusal(directory):
        stack.edit(etcd_backup=into(directory))
        outcome = stack.up(check=False)
        assert outcome.status != 0, outcome.text
        return outcome.text

    stack = project.stack(inventory(nodes, 1, etcd_backup=into("/data/etcd/backups")))
    with_release(stack, "0.2").up()
    name = re.search(r"(\S+) is stored", shell(nodes, FIRST, "etcd-node backup"))[1]
    drop_in = "/etc/systemd/system/etcd_backup.service.d/hide.conf"
    shell(
        nodes,
        FIRST,
        f"ln -s /data/etcd /srv/link; install -Dm644 /dev/stdin {drop_in}; systemctl daemon-reload",
        stdin="[Service]\nTemporaryFileSystem=/mnt\n",
    )

    assert "the data directory of etcd-1" in refusal("/srv/link/backups")
    assert "the sandbox of the backup service hides" in refusal("/mnt/backups")
    shell(nodes, FIRST, f"rm -r $(dirname {drop_in}) /srv/link; systemctl daemon-reload")
    stack.up()

    assert "The backups in /data/etcd/backups were kept" in stack.destroy().text
    assert shell(nodes, FIRST, "ls -A /data/etcd") == "backups"
    assert f"{name}.db" in shell(nodes, FIRST, "ls /data/etcd/backups")


def test_backup_of_the_future_is_reported_passed_over_and_removed(nodes, project, connect):
    stack = project.stack(inventory(nodes, 1, etcd_backup=True))
    stack.up()
    connect(stack)("put", "/before", "1")
    name, directory = re.search(
        r"(\S+) is stored in .*directory (\S+)\)", stack.action("backup")
    ).groups()
    ahead = re.sub(r"-\d{8}T", "-20990101T", name)
    shell(nodes, FIRST, f"cd {directory}; for end in db json; do cp {name}.$end {ahead}.$end; done")

    assert "d in the future" in stack.action("backups")
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    assert f"brings back {name}" in stack.preview().text
    (report,) = json.loads(stack.status("--json").text)["clusters"]
    (finding,) = report["findings"]
    assert finding["key"] == "backup-future"
    for command in re.findall("`(.*?)`", finding["message"]):
        shell(nodes, FIRST, command)
    assert stack.status().status == 0
    assert ahead not in shell(nodes, FIRST, f"ls {directory}")
