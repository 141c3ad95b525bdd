"""Backups into a directory, which has also those of another stack, and their timer."""

import json
import re
import tempfile
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.agent.backup.directory_store import DirectoryStore
from etcd_component.shared.backups import backup_directory
from etcd_component.shared.backups.storing import Target
from tests.unit.agent.fake_cluster import FOUNDERS
from tests.unit.agent.fake_etcd import ROOT
from tests.unit.sweep.agent.database.targets import (
    DAY,
    DIRECTORY,
    PAST,
    STACK,
    add_backup,
    keys_of,
    settings,
)
from tests.unit.sweep.effects import Fault
from tests.unit.sweep.harness import Permitted

OURS = "--owner ours --name etcd-1"
CONFIGURE, TIMER = f"backup-config {OURS}", "etcd_backup.timer runs with unit"
NEWEST, RECORD = f"{DIRECTORY}/NEWEST", "snapshots/etcd/backups.json"
OF_THIS_DATA = rf"{DIRECTORY}/etcd-\w+-r50-{STACK}"

COUNTED = Permitted(
    RECORD,
    "the record also counts the backup of the first run",
    when=lambda *both: len({re.sub(rb'"count": \d', b"", each.content) for each in both}) == 1,
)
TEST_FILE = Permitted(
    rf"{DIRECTORY}/etcd-.*\.tested\.json(\.part)?",
    "a trial's file is named like the rest of a backup, so it is pruned after a day",
)


def target(node):
    return Target("disk", "etcd", DirectoryStore(node.root / DIRECTORY), STACK)


@pytest.fixture
def node(node, monkeypatch):
    """After every run there is a backup, and each listed one is whole."""

    def check():
        disk = target(node)
        backups = disk.listing().backups
        assert backups
        with tempfile.TemporaryDirectory() as work:
            for each in backups:
                disk.fetch(each, disk.fetch_manifest(each, Path(work)), Path(work))

    def trial():
        node.run("backup-trial")
        return {}

    # The whole fake machine is below /tmp.
    monkeypatch.setattr(backup_directory, "UNUSABLE", {})
    node.systemd.on_start["etcd_backup_trial.service"] = trial
    node.foreign |= keys_of(add_backup(node, 9, stack="ffffffff"))
    node.add_foreign(f"{DIRECTORY}/mine.db", f"{DIRECTORY}/mine.db.part")
    node.checks.append(check)
    return node


@pytest.fixture
def earlier(node):
    return add_backup(node, 2)


@pytest.fixture
def sweep_backup(node, sweep, monkeypatch):
    """Sweeps with a second run after two days, when unfinished uploads count as abandoned.

    The newest backup is compared without its time.
    """
    read = node.state

    def state():
        name = target(node).listing().newest.name
        found = {key.replace(str(name), "NEWEST"): value for key, value in read().items()}
        for key in filter(re.compile(r".*\.json").fullmatch, found.keys() - node.foreign):
            content = found[key].content.replace(b"%d" % name.taken, b"1")
            found[key] = replace(found[key], content=content)
        return found

    def run(command, *permitted, meanwhile=lambda: None, **options):
        def again():
            meanwhile()
            node.etcd.clock += 2 * DAY
            command.run()

        return sweep(node, command, *permitted, again=again, **options)

    monkeypatch.setattr(node, "state", state)
    return run


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node backup")
def test_the_timer_stores_verifies_and_prunes(node, earlier, sweep_backup):
    node.run(CONFIGURE, settings(node))
    timer, begun = node.command("backup --scheduled"), node.etcd.clock

    def next_tick():
        node.etcd.clock += 300
        timer.run()
        assert target(node).listing().newest.name.taken >= begun
        assert not node.paths.backup_work.exists()

    def nothing_is_incomplete():
        assert not target(node).listing().incomplete

    kept = Permitted(rf"{OF_THIS_DATA}\.(db|json|verified\.json)", "two verified backups are kept")
    end = sweep_backup(timer, kept, COUNTED, meanwhile=next_tick, then=nothing_is_incomplete)
    assert f"{NEWEST}.verified.json" in end
    assert not keys_of(earlier) & {*end}


@pytest.mark.sweeps("etcd-node backup")
def test_an_encrypted_backup_is_taken_on_request(node, earlier, sweep_backup):
    node.run(CONFIGURE, settings(node, recipients=["age1"], verify_every=0))
    assert f"{NEWEST}.db.age" in sweep_backup(node.command("backup"))


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node backup-first")
def test_a_backup_is_taken_before_an_edit(node, earlier, sweep_backup):
    node.run(CONFIGURE, settings(node, verify_every=0))
    end = sweep_backup(node.command(f"backup-first {OURS}"))
    assert end[f"{NEWEST}.db"].content == node.etcd.served[-1].snapshot()


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node backup-replaced")
def test_data_without_a_quorum_is_backed_up_before_a_restore(node, earlier, sweep_backup):
    node.etcd.down, node.etcd.leader = {2, 3}, 0
    line = f"backup-replaced {OURS} --number 1 --seed etcd-1 --peers {FOUNDERS}"
    known = json.dumps({"settings": settings(node, verify_every=0), "logins": ROOT})
    unpruned = Permitted(
        f"{OF_THIS_DATA}.*", "the first run's files stay: a restore prunes nothing"
    )
    end = sweep_backup(node.command(line, known), unpruned, COUNTED)
    assert end[f"{NEWEST}.db"].content == node.etcd.served[-1].snapshot()
    assert keys_of(earlier) <= {*end}


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node backup-verify")
def test_a_verification_leaves_no_copy(node, earlier, sweep):
    line = f"backup-verify --revision {PAST.revision} --size {len(PAST.snapshot())}"
    assert sweep(node, node.command(line, PAST.snapshot())).keys() == node.state().keys()


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node backup-config")
def test_backups_are_turned_on(node, earlier, sweep):
    assert TIMER in sweep(node, node.command(CONFIGURE, settings(node)), TEST_FILE)


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node backup-config")
def test_the_timer_gets_another_interval(node, earlier, sweep):
    node.run(CONFIGURE, settings(node))
    assert "=60s" in sweep(node, node.command(CONFIGURE, settings(node, tick=60)), TEST_FILE)[TIMER]


@pytest.mark.sweeps("etcd-node backup-config")
def test_a_lower_retention_prunes(node, earlier, sweep):
    node.foreign |= keys_of(add_backup(node, 1))
    node.run(CONFIGURE, settings(node, last=5))
    unpruned = Permitted(
        rf"{DIRECTORY}/{earlier.name}\..*|run/etcd-prune-.*",
        "a target that cannot be pruned must not refuse the edit; the next backup prunes it",
        (Fault.FAILURE,),
        at=f"etcd-prune-|delete {DIRECTORY}",
    )
    assert not keys_of(earlier) & {*sweep(node, node.command(CONFIGURE, settings(node)), unpruned)}


@pytest.mark.sweeps("etcd-node backup-config")
def test_backups_are_turned_off(node, earlier, sweep):
    node.run(CONFIGURE, settings(node, last=5))
    node.run("backup")
    end = sweep(node, node.command(f"{CONFIGURE} --remove"))
    assert {TIMER, RECORD, *keys_of(earlier)} & {*end} == keys_of(earlier)


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node backup-trial")
def test_a_target_is_tried(node, earlier, sweep):
    request = {**json.loads(settings(node)), "witness": "mine.db"}
    node.system.write(node.paths.backup_trial / "request", json.dumps(request))

    def configure():
        """It writes the request, and deletes the directory of the trial."""
        node.run(CONFIGURE, settings(node))

    assert TIMER in sweep(
        node, node.command("backup-trial"), TEST_FILE, again=configure, then=configure
    )


@pytest.mark.sweeps("etcd-node backups")
def test_the_backups_are_listed(node, earlier, changes_nothing):
    node.run(CONFIGURE, settings(node))
    changes_nothing(node, node.command("backups"))


@pytest.mark.sweeps("etcd-node backup-files")
def test_the_files_are_listed(node, earlier, changes_nothing):
    changes_nothing(node, node.command(f"backup-files --directory {node.root / DIRECTORY}"))
