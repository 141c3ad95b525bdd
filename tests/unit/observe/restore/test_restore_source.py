"""Which backup or kept data a restore takes, among those of all nodes and targets."""

import json
import time
from dataclasses import asdict, replace

import pulumi
import pytest

from etcd_component.model import AgeKey, Backup, BackupTarget, Restore
from etcd_component.model.errors import InvalidInventory
from etcd_component.observe.restore.restore_source import FoundBackup, locate
from etcd_component.preview.changes.restore import describe_replacement
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.resources.review import phases, planning
from etcd_component.shared.backups.backup_names import BackupName, stack_of
from etcd_component.shared.restore.sources import Entry
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import cluster, record, recorded
from tests.unit.helpers.state.exported import state_after

NOW, HOUR, DAY = 1_797_600_000, 3600, 86400
LATEST = Restore(1, "latest", backup="latest")
UNDO = Restore(2, "member.before-restore-1", kept="member.before-restore-1")
NEW = LastUpdate()


def formed():
    return state_after(recorded(cluster(3, backup=Backup()), owner="ours"))


def backup(age, revision=50, owner="ours", **more):
    name = BackupName(NOW - age, revision, "etcd", stack_of(owner))
    more.setdefault("is_empty", revision <= 1)
    return Entry(str(name), "target local", revision, name.taken, **more)


def kept(second, revision, number=1, **more):
    name = f"member.before-restore-{number}-20261218-14050{second}"
    return Entry(name, "/data/etcd", revision, **more)


@pytest.fixture
def find(monkeypatch, tmp_path):
    """Each node answers with entries, with errors by target, or not at all (a text)."""
    monkeypatch.setattr(client, "prepare", lambda login, directory: directory)
    monkeypatch.setattr(time, "time", lambda: NOW)

    def search(*answers, wanted=LATEST, previous=None, **settings):
        def run_agent(directory, *_, **__):
            answer = [*answers, [], []][int(directory.name[-1]) - 1]
            if isinstance(answer, str):
                raise InspectionError(answer)
            entries, errors = ([], answer) if isinstance(answer, dict) else (answer, {})
            return "a banner\n" + json.dumps(
                {"entries": [*map(asdict, entries)], "errors": errors, "now": NOW}
            )

        answer_calls(monkeypatch, run_agent)
        model = cluster(3, restore=wanted, **{"backup": Backup(), **settings})
        located = locate(plan_of(previous or formed(), model), tmp_path)
        return located and located[0].settings.restore

    return search


@pytest.mark.parametrize(
    ("newest", "others"),
    [
        (backup(9), [backup(HOUR)]),
        (backup(9), [backup(-DAY), backup(-HOUR, 3)]),
        (backup(-DAY), [backup(-HOUR)]),
        (backup(9, 0), [backup(HOUR, 0)]),
        (backup(HOUR), [backup(9, owner="neighbour")]),
        (backup(9), [backup(DAY), backup(2 * DAY, 900, "earlier")]),
        (backup(9, 6 * 10**12), [backup(HOUR, 900, "earlier")]),
    ],
    ids=[
        "one stack",
        "others in the future",
        "all in the future",
        "never used",
        "shared target",
        "established",
        "restored",
    ],
)
def test_latest_is_the_newest_of_this_stack_on_any_node(find, newest, others):
    assert find(others, [newest], [newest]) == replace(LATEST, backup=newest.name, seed="etcd-2")


@pytest.mark.parametrize(
    ("first", "second", "reason"),
    [
        ([backup(9, owner="b"), backup(DAY, owner="a")], [backup(DAY, owner="a")], "several"),
        ([backup(9, owner="b")], [backup(DAY, owner="a")], "several stacks"),
        ([], [backup(DAY, owner="a")], "of another stack or an earlier cluster"),
        ([backup(9, 0)], [backup(HOUR, owner="a")], "has no keys"),
        ([backup(9, 51, is_empty=True)], [backup(HOUR)], "has no keys"),
        ([backup(DAY - 1, 99)], [backup(2 * DAY, owner="a")], "less than a day ago"),
        ([backup(9, 3)], [backup(HOUR)], "an older backup has a higher revision"),
        ([backup(-DAY, 51)], [backup(HOUR)], "dated in the future has a higher revision"),
        ("timed out", [backup(HOUR)], "timed out"),
        ({"local": "I/O error"}, [backup(HOUR)], "etcd-1, target local: I/O error"),
    ],
)
def test_in_doubt_the_backups_are_listed_and_one_can_be_named(find, first, second, reason):
    name = second[0].name
    with pytest.raises(InvalidInventory, match=f"ambiguous: .*{reason}.*one of these: .*{name}"):
        find(first, second)
    assert find(first, second, wanted=Restore(1, name, backup=name)).backup == name


def test_a_new_cluster_gets_the_backup_of_the_only_stack(find):
    assert find([backup(9, owner="a")], previous=NEW).seed == "etcd-1"
    with pytest.raises(InvalidInventory, match="several stacks"):
        find([backup(9, owner="a")], [backup(DAY, owner="b")], previous=NEW)


def test_one_node_is_enough_to_search_a_bucket(find):
    bucket = Backup(targets=(BackupTarget("far", "s3", {}),))
    assert find({"far": "no route"}, [backup(9)], backup=bucket).seed == "etcd-2"
    with pytest.raises(InvalidInventory, match=r"no node can restore latest \(.*no route"):
        find(*[{"far": "no route"}] * 3, backup=bucket)


@pytest.mark.parametrize(
    ("flaw", "message"),
    [
        ({"fault": "it has another schema"}, "another schema"),
        ({"recipients": ["age1then"]}, "is encrypted for age1then, and the inventory has no key"),
        ({"version": "3.7.0"}, "cannot read it"),
        ({"size": 40 << 20}, "would refuse writes; set etcd_quota: 52MiB"),
    ],
)
def test_a_restore_never_falls_back_to_an_older_backup(find, flaw, message):
    with pytest.raises(InvalidInventory, match=message):
        find([backup(HOUR)], [backup(9, **flaw)], quota_bytes=32 << 20)


def test_a_node_gets_only_the_key_that_it_needs(find):
    now, then = (AgeKey(f"age1{when}", f"AGE-SECRET-KEY-{when}") for when in ("now", "then"))
    found = [backup(9, recipients=["age1then"])]
    assert find(found, wanted=replace(LATEST, keys=(now, then))).keys == (then,)
    with pytest.raises(InvalidInventory, match="has the key of age1now"):
        find(found, wanted=replace(LATEST, keys=(now,)))


def test_a_corrected_source_is_searched_anew_and_stays_on_its_node(find):
    old, new = backup(HOUR), backup(9)
    named = Restore(1, old.name, backup=old.name)
    model = cluster(3, backup=Backup(), restore=replace(named, seed="etcd-2"))
    begun = state_after(recorded(model, before=formed(), owner="ours"), without="etcd-restored")
    assert find([new], [old], wanted=named, previous=begun) is None
    assert find([new], [new], previous=begun) == replace(LATEST, backup=new.name, seed="etcd-2")
    with pytest.raises(InvalidInventory, match="set number: 2"):
        find([new], [old], previous=begun)


def test_a_restore_is_undone_with_the_copy_that_has_most_writes(find):
    copies = [kept(1, 7), kept(1, 99, number=10)], [kept(2, 8)]
    assert find(*copies, wanted=UNDO) == replace(UNDO, kept=kept(2, 8).name, seed="etcd-2")
    assert find(*copies, wanted=replace(UNDO, kept=kept(1, 7).name)).seed == "etcd-1"
    with pytest.raises(InvalidInventory, match=r"no voter has kept it.*before-restore-10-"):
        find(copies[0][1:], wanted=UNDO)
    for doubtful in ([kept(2, 8, cluster_id="b")], [kept(2, 0, fault="damaged")], "timed out"):
        with pytest.raises(InvalidInventory, match="is ambiguous"):
            find([kept(1, 7, cluster_id="a")], doubtful, wanted=UNDO)


def test_the_component_decides_alike_without_a_review(find, monkeypatch):
    expected, previous = find([backup(HOUR)], [backup(9)]), formed()
    as_in_a_real_run(monkeypatch, phases, planning)
    monkeypatch.setattr("etcd_component.resources.review.observation.silent_ports", lambda _: [])
    monkeypatch.setattr("etcd_component.observe.connections.uploads.observe", lambda _: {})
    monkeypatch.setattr(
        "etcd_component.observe.restore.restore_progress.with_progress",
        lambda plan, _: (plan.cluster, ()),
    )
    monkeypatch.setattr("etcd_component.resources.steps.restore_readings.transfer", lambda *_: [])
    model = cluster(3, backup=Backup(), restore=LATEST)
    recording = record(model, before=previous, review=True, now=NOW)
    assert expected.backup in recording.command(f"{expected.seed}-restore-prepare").script
    with pytest.raises(InvalidInventory):
        find([backup(HOUR)], [backup(9, 0)])
    with pytest.raises(pulumi.RunError, match="ambiguous"):
        record(model, before=previous, review=True, now=NOW)


def test_the_preview_of_an_interrupted_restore_describes_the_backup_that_it_began_with():
    chosen = replace(LATEST, backup=backup(DAY, 77).name, seed="etcd-2")
    model = cluster(3, backup=Backup(), restore=chosen)
    begun = state_after(recorded(model, before=formed(), owner="ours"), without="etcd-restored")
    model = cluster(3, backup=Backup(), restore=LATEST)
    plan = plan_of(begun, model)
    assert "at revision 77" in describe_replacement(plan, plan.restore, ())


@pytest.mark.parametrize("revision", [50, 51])
def test_latest_does_not_follow_a_workstation_whose_clock_is_behind(find, monkeypatch, revision):
    previous, newest = formed(), backup(9, revision)
    monkeypatch.setattr(time, "time", lambda: NOW - 9 * HOUR)
    assert find([backup(DAY), newest], previous=previous).backup == newest.name


def test_only_kept_data_is_described_by_its_revision_which_its_name_lacks():
    entries = backup(9), kept(1, 50, taken=NOW - 9)
    of_backup, of_kept = (str(FoundBackup("etcd-1", each, NOW)) for each in entries)
    assert of_backup.endswith("found by etcd-1: 9 s old")
    assert "found by etcd-1: revision 50 of 2026-12-18" in of_kept


def test_a_node_whose_search_fails_is_not_called_lost(find, monkeypatch):
    def fail(agent, *_, **__):
        raise CallError(agent, "No space left on device", 1)

    monkeypatch.setattr(Agent, "call", fail)
    with pytest.raises(InvalidInventory, match="etcd-1: No space left") as refused:
        find()
    assert "etcd_lost" not in str(refused.value)


def test_only_the_directory_with_the_backup_may_be_a_share(monkeypatch, tmp_path):
    monkeypatch.setattr(client, "prepare", lambda login, directory: directory)
    answer = {"entries": [asdict(backup(HOUR, target="old"))], "errors": {}, "now": time.time()}
    answer_calls(monkeypatch, lambda *_, **__: json.dumps(answer))
    targets = tuple(BackupTarget(e, "directory", {"directory": f"/{e}"}) for e in ("new", "old"))
    model = cluster(3, restore=LATEST, backup=Backup(targets=targets, local_only=("/new", "/old")))
    located, _ = locate(plan_of(formed(), model), tmp_path)
    assert located.settings.backup.local_only == ("/new",)
