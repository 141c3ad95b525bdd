"""A command loads, reads and derives only what it uses, and Pulumi works during its imports."""

import hashlib
import json
import os
import signal
import subprocess
import sys
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from unittest.mock import Mock

import pytest

from etcd_component import inventory
from etcd_component.cli.commands import backups, recover
from etcd_component.debug_log import children
from etcd_component.inventory import stack_file
from etcd_component.model import Client, Permission
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.state.backend import StackQuery
from etcd_component.text import yaml_nodes
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.program.recording import cluster, recorded

ROOT = Path(__file__).parents[3]
PULUMI = """#!/bin/sh
echo "$1" >>calls
[ -e hang ] && exec tail -f /dev/null
exec cat "$1.json"
"""
WATCHED_RUN = """
import json, sys
loaded_at_start = []
def watch(event, _):
    if event == "subprocess.Popen":
        loaded_at_start.append([*sys.modules])
sys.addaudithook(watch)
from etcd_component.cli.main import main
status = main()
json.dump([[*sys.modules], *loaded_at_start], open("modules.json", "w"))
sys.exit(status)
"""
PLANNER = ("plan", "inventory", "observe", "preview", "resources", "ssh.client")
INVENTORY = {
    "etcd": {
        "hosts": {"node.invalid": {"etcd_seq": 1}},
        "vars": {"etcd_cluster": "etcd", "etcd_backup": {"passphrase": "long enough for a test"}},
    }
}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    """A project whose `pulumi` prints a file, for an empty state and an inventory."""
    (tmp_path / "Pulumi.yaml").write_text("name: etcd\n")
    (tmp_path / "stack.json").write_text('{"deployment": {}}')
    setting = {"etcd:inventory": {"value": json.dumps(INVENTORY)}}
    (tmp_path / "config.json").write_text(json.dumps(setting))
    (tmp_path / "pulumi").write_text(PULUMI)
    (tmp_path / "pulumi").chmod(0o755)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("PULUMI_BACKEND_URL", "mem://")
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    monkeypatch.setenv("PYTHONPATH", str(ROOT), prepend=":")
    monkeypatch.delenv("ETCD_SITE", raising=False)


@pytest.fixture(scope="module")
def state():
    client = Client("pg", "patroni", Permission("readwrite", "prefix", "/pg/"))
    return json.dumps(state_of(recorded(cluster(1, clients=(client,)))))


def calls():
    return sorted(Path("calls").read_text().split())


def watched(line):
    """Run a command. Return its modules at the end, and at the start of each process."""
    subprocess.run([sys.executable, "-c", WATCHED_RUN, *line.split()], check=True)
    return json.loads(Path("modules.json").read_text())


def among(modules, *packages):
    prefixes = tuple(f"etcd_component.{each}." for each in packages)
    return [each for each in modules if f"{each}.".startswith(prefixes)]


@pytest.mark.parametrize(
    "line", ["outputs prod", "etcdctl prod", "client prod pg ./out", "monitoring prod ./out"]
)
def test_stored_values_need_one_early_export_and_no_planner(line, state):
    Path("stack.json").write_text(state)
    at_end, at_export = watched(line)
    assert not among(at_end, *PLANNER)
    assert among(at_end, "cli.commands", "state.decoding")
    assert not among(at_export, "cli.commands", "state.decoding", "state.local.locks")
    assert calls() == ["stack"]


def test_the_key_of_backups_needs_two_early_queries_and_no_login():
    _, *at_starts = watched("backup-key prod")
    assert [among(each, "cli.commands") for each in at_starts] == [[], []]
    assert calls() == ["config", "stack"]


def test_the_status_does_not_load_the_readers_of_the_inventory():
    code = "import sys, etcd_component.cli.commands.status; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert among(modules, "status.survey")
    assert not among(modules, "inventory")


@pytest.mark.parametrize("command", ["preview", "up --yes --skip-preview"])
def test_an_update_needs_one_early_export_and_no_status(command, local_state):
    Path("preview.json").touch()
    Path("up.json").touch()
    Path("Pulumi.prod.yaml").write_text("encryptionsalt: v1\n")
    at_end, at_export, _ = watched(f"{command} prod")
    assert not among(at_export, "cli.commands", "inventory")
    assert not among(at_end, "status.collect", "plan.types")
    assert calls() == sorted(["stack", command.split()[0]])


@pytest.fixture
def local_state(tmp_path, monkeypatch):
    monkeypatch.setenv("PULUMI_BACKEND_URL", f"file://{tmp_path}")
    file = tmp_path / ".pulumi/stacks/etcd/prod.json"
    file.parent.mkdir(parents=True)
    file.write_text('{"version": 3, "checkpoint": {}}')


@pytest.mark.parametrize(
    ("early", "is_repaired"),
    [
        ('{"deployment": {"pending_operations": [{"resource": {}}]}}', False),
        ("cut off", False),
        ('{"deployment": {}}', True),
    ],
)
def test_recover_reads_again_what_it_would_write_back_or_has_repaired(
    early, is_repaired, local_state, no_read_ahead, monkeypatch
):
    def repair(_):
        Path("stack.json").write_text('{"deployment": {"newer": true}}')
        return Mock(**{"copy.saved": datetime.now(UTC)}) if is_repaired else None

    Path("stack.json").write_text(early)
    monkeypatch.setattr(recover.repair, "repair", repair)
    with no_read_ahead("prod", [StackQuery.ENCRYPTED_STATE]):
        assert recover.recover("prod") == {"deployment": {"newer": True}}


def test_an_answer_that_was_read_ahead_is_used_once_and_for_its_own_query(no_read_ahead):
    with no_read_ahead("prod", [StackQuery.STATE]):
        backend.export_state("prod")
        assert len(calls()) == 1
        Path("stack.json").write_text('{"deployment": {"newer": true}}')
        assert backend.export_state("prod")["deployment"] == {"newer": True}
    with no_read_ahead("prod", [StackQuery.STATE]):
        backend.export_state("other")
        backend.export_state("prod", secrets=False)
        backend.export_state("prod")
    assert len(calls()) == 5


def test_a_failure_of_a_query_is_reported_where_its_answer_is_needed(no_read_ahead, monkeypatch):
    Path("stack.json").unlink()
    with (
        no_read_ahead("prod", [StackQuery.STATE]),
        pytest.raises(backend.PulumiError, match="cat: "),
    ):
        backend.export_state("prod")
    monkeypatch.setenv("PATH", "/nonexistent")
    with (
        no_read_ahead("prod", [StackQuery.STATE]),
        pytest.raises(ReportedError, match="not on PATH"),
    ):
        backend.export_state("prod")


def test_queries_that_hang_time_out_and_are_killed(no_read_ahead, monkeypatch):
    Path("hang").touch()
    started, start = [], children.start

    def recording(*words, **options):
        started.append(start(*words, **options))
        return started[-1]

    monkeypatch.setattr(children, "start", recording)
    with (
        no_read_ahead("prod", [StackQuery.STATE, StackQuery.CONFIGURATION]),
        pytest.raises(backend.PulumiError, match="timed out"),
    ):
        backend.export_state("prod", seconds=0)
    assert [each.returncode for each in started] == [-signal.SIGKILL] * 2


@pytest.mark.parametrize(
    ("command", "derivations"),
    [(backups.show, 0), (backups.take, 0), (partial(backups.print_keys, passphrase_file=None), 1)],
)
def test_only_a_command_that_uses_the_key_derives_it(command, derivations, monkeypatch):
    derived = []
    monkeypatch.setattr(hashlib, "scrypt", lambda *words, **_: derived.append(words) or bytes(32))
    monkeypatch.setattr(inventory, "look_up_logins", lambda *_: None)
    for name in ("_read", "_take"):
        monkeypatch.setattr(backups, name, lambda *_: "")
    assert not command("prod", None)
    assert len(derived) == derivations


def test_the_stack_file_is_parsed_again_only_after_an_edit(tmp_path, monkeypatch):
    parsed, compose = [], yaml_nodes.compose
    monkeypatch.setattr(yaml_nodes, "compose", lambda text: parsed.append(text) or compose(text))
    file = tmp_path / "Pulumi.prod.yaml"
    for user in ("first-dba", "second-dba"):
        file.write_text(text := f"config: {{ etcd:sshUser: {user} }}\n")
        assert not stack_file.warnings("prod", tmp_path)
        assert stack_file.settings("prod", tmp_path) == {"sshUser": user}
        assert parsed.count(text) == 1
