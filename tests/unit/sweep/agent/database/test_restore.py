"""The steps of a restore, on its seed and on another member, and the way back."""

import json

import pytest

from etcd_component.agent.member.data import data_directory
from tests.unit.agent.fake_cluster import FOUNDERS, VERSION
from tests.unit.sweep.agent.database import programs
from tests.unit.sweep.agent.database.targets import PAST, add_backup, keys_of, targets
from tests.unit.sweep.harness import Failed, Permitted

OURS = "--owner ours --name etcd-1"
STOP, RESET, RECEIVE, CLEAN = (
    f"restore-{step} {OURS} --number 1" for step in ("stop", "reset", "receive", "clean")
)
SWITCH = f"restore-switch {OURS} --number 1 --others 2"
JOIN = f"join {OURS} --restored 1 --peers {FOUNDERS} --version {VERSION}"
"""After the switch it ends the restore, and before that it gives it up."""
RUNS, DONE = "etcd.service runs with unit", "etc/etcd/etcd/restored"


@pytest.fixture
def node(node, etcd):
    """After every run the former data exists, and Patroni has never seen its past."""
    former = etcd.database.read_bytes()

    def check():
        assert former in [file.read_bytes() for file in etcd.data.glob("member*/snap/db")]
        for each in etcd.served:
            assert "past" not in {each.keys.get(f"/pg/{name}") for name in ("leader", "config")}
            assert each.auth.passwords == {"root": "desired", "pg": "current"}

    data_directory.prepare(etcd.instance)
    node.checks.append(check)
    node.add_foreign("data/restore-1/notes", "data/member.before-restore-1-20200101-000000/notes")
    return node


def known(node):
    root = {"certificate": "certificate", "key": "key", "password": "desired"}
    return json.dumps({"root": root, "identities": [programs.IDENTITY], "targets": targets(node)})


def prepare(node, source, number=1):
    line = f"restore-prepare {OURS} --number {number} --request r --peers {FOUNDERS} {source}"
    return node.command(line, known(node))


def readings(node):
    """Return what the other members send, whose data is like that of this one."""
    printed = node.run(f"restore-read {OURS} --number 1").splitlines()
    own = json.loads(next(line for line in printed if '"reading"' in line))["reading"]
    return json.dumps([{**own, "name": f"etcd-{number}", "member": number} for number in (2, 3)])


def upload(node):
    (node.system.home / "upload").write_bytes(PAST.snapshot())
    return "--file upload"


def backup(node):
    stored = add_backup(node, 1, is_encrypted=True)
    node.foreign |= keys_of(stored)
    return f"--source {stored.name}"


def kept_data(node):
    node.add_foreign("data/member.left-1/snap/db")
    (node.etcd.data / "member.left-1/snap/db").write_bytes(PAST.database())
    return "--source member.left-1"


def survivor(node):
    node.etcd.down, node.etcd.leader = {2, 3}, 0
    return "--source own"


def earlier_attempt(node):
    prepare(node, source := upload(node)).run()
    return source


@pytest.fixture
def before_switch(node):
    """Takes the steps that each update repeats before the switch, and returns them."""
    source, received = upload(node), readings(node)

    def steps():
        prepare(node, source).run()
        node.etcd.down = {2, 3}
        node.run(RECEIVE, received)

    steps()
    return steps


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node restore-prepare")
@pytest.mark.parametrize("source", [backup, kept_data, survivor, earlier_attempt])
def test_a_source_is_restored_beside_the_data(node, sweep, source):
    end = sweep(node, prepare(node, source(node)))
    assert "data/restore-1_/member/snap/db" in end
    assert (RUNS in end) == (source is not survivor)


@pytest.mark.sweeps("etcd-node restore-stop")
def test_another_member_stops(node, sweep):
    assert not {RUNS, "etcd.service enabled"} & {*sweep(node, node.command(STOP))}


@pytest.mark.sweeps("etcd-node restore-read")
def test_its_keys_are_read(node, changes_nothing):
    node.run(STOP)
    changes_nothing(node, node.command(f"restore-read {OURS} --number 1"))


@pytest.mark.sweeps("etcd-node restore-receive")
def test_the_seed_replaces_the_readings(node, before_switch, sweep):
    assert (
        sweep(node, node.command(RECEIVE, "[]"))["data/restore-1_/readings.json"].content == b"[]"
    )


@pytest.mark.sweeps("etcd-node restore-switch")
def test_the_seed_switches(node, before_switch, sweep):
    def update():
        before_switch()
        node.run(SWITCH)

    node.etcd.alarms.append((7, "NOSPACE"))
    rewritten = Permitted(
        "data/member/snap/db",
        "Patroni's keys are written again, at a higher revision; keys and users are compared",
    )
    end = sweep(node, node.command(SWITCH), rewritten, again=update, then=node.command(JOIN).run)
    assert (end["etcd keys"]["/app/key"], end["etcd keys"]["/pg/config"]) == ("past", "current")
    assert (end[DONE].content, end["etcd alarms"]) == (b"1\n", [])


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node restore-switch")
def test_a_broken_switch_can_be_given_up(node, before_switch, sweep):
    def give_up():
        is_finished = node.etcd.state.restore_done
        node.run(JOIN)
        assert node.etcd.served[-1].keys["/app/key"] == ("past" if is_finished else "current")

    former = Permitted(
        r"data/member[./].*|etc/etcd/etcd/(identity|own-data|peers)|etcd (keys|leader|member \d)",
        "the former data serves in place of the restored data, as `give_up` asserts",
    )
    assert {RUNS, DONE} <= {
        *sweep(node, node.command(SWITCH), former, again=give_up, then=node.command(JOIN).run)
    }


@pytest.mark.sweeps("etcd-node restore-reset")
def test_another_member_sets_its_data_aside(node, sweep):
    def check():
        assert not node.etcd.running, "it serves beside the restored cluster"

    node.run(STOP)
    node.checks.append(check)
    end = sweep(node, node.command(RESET))
    assert (end[DONE].content, end.get("data/member")) == (b"1\n", None)


@pytest.mark.sweeps("etcd-node restore-clean")
def test_the_former_data_is_deleted(node, before_switch, sweep):
    node.run(SWITCH)
    node.checks.clear()
    end = sweep(node, node.command(CLEAN))
    assert [key for key in end if key.endswith("snap/db")] == ["data/member/snap/db"]


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node join")
def test_a_stopped_member_gives_the_restore_up(node, sweep):
    node.run(STOP)
    assert {RUNS, DONE} <= {*sweep(node, node.command(JOIN))}


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node join")
def test_a_seed_that_has_begun_to_serve_gives_the_restore_up(node, before_switch, sweep):
    node.etcd.fail("maintenance/alarm")
    with pytest.raises(Failed):
        node.run(SWITCH)
    assert node.etcd.served[-1].keys["/app/key"] == "past"
    end = sweep(node, node.command(JOIN))
    assert (end["etcd keys"]["/app/key"], RUNS in end) == ("current", True)


@pytest.mark.parametrize(
    "word",
    [
        pytest.param("restore-source", marks=pytest.mark.sweeps("etcd-node restore-source")),
        pytest.param("restore-scopes", marks=pytest.mark.sweeps("etcd-node restore-scopes")),
    ],
)
def test_a_preview_leaves_nothing_of_the_backup_that_it_has_read(node, sweep, word):
    line = f"{word} --data {node.etcd.data} {backup(node)}"
    assert sweep(node, node.command(line, known(node))) == node.state()
