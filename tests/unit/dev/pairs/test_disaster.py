"""In a disaster, the person on call follows the Fix for etcd, and then that for PostgreSQL."""

import json
from types import SimpleNamespace

import pytest

from dev.driver.run import Outcome
from dev.pairs import on_call
from dev.pairs.operations import FIRST
from dev.pairs.scene import Scene, Story
from dev.walk.invariants import Violation
from tests.support.running.waiting import NEVER

SERVER, OFF_SERVER = "10.0.0.5", "10.0.0.6"
REPLACE = """Fix: start the machine of etcd-3.
Only if a machine is gone for good, follow `etcd-cluster help`: add its
successor, set this for that machine in the inventory, and run `pulumi up`:
    10.0.0.2: { etcd_seq: 3, etcd_lost: true }
"""
RESTORE = """Fix: start the machine of etcd-3.
Only if too few machines can come back, follow `etcd-cluster help`: make sure
that the silent ones are off. Then set this in the inventory, and run `pulumi up`:
    10.0.0.2: { etcd_seq: 3, etcd_lost: true }
    etcd_restore: { from: etcd-1, number: 1 }
"""


def command(line, instance="", server=""):
    return {"kind": "command", "line": line, "instance": instance, "server": server}


def start(instance="", server=""):
    fields = {"kind": "manual", "action": "start-machine", "words": "start it"}
    return fields | {"instance": instance, "server": server}


def status(etcd=(), postgres=(), alternative=(), exit_status=1):
    section = {"findings": [], "fix": postgres, "alternative": alternative}
    cluster = {"findings": [], "fix": etcd, "postgres": section}
    return Outcome(exit_status, json.dumps({"clusters": [cluster]}))


HEALTHY = status(exit_status=0)


class Scripted(Scene):
    """Its status has the given outcomes in turn, and then keeps the last. etcd-3 is off."""

    def __init__(self, *statuses, gone=(), text=""):
        self.story, self.log = Story([FIRST], gone=frozenset(gone)), []
        self.statuses, self.text, self.done = [*statuses], text, []
        self.machines = SimpleNamespace(
            all=range(7), running=[0, 1, 5], address="10.0.0.{}".format, start=self.done.extend
        )
        self.machines.move = lambda _: None

    def settle(self, **_):
        return {}

    def status(self):
        return self.statuses.pop(0) if self.statuses[1:] else self.statuses[0]

    def command(self, *_):
        return Outcome(1, self.text)

    def up(self):
        self.done.append("up")
        return Outcome(0, "")

    def shell_on(self, position, script):
        self.done.append((position, script))
        return Outcome(int(script == "false"), "")


@pytest.fixture(autouse=True)
def _no_patience(monkeypatch):
    monkeypatch.setattr(on_call, "RECOVERY", -1)


def follow(scene, require_end=lambda: None):
    person = on_call.OnCallInDisaster(scene, require_end)
    person.follow()
    return person.rounds


def test_fix_for_etcd_comes_before_that_for_postgres():
    postgres = [start(server=OFF_SERVER), command("resume", server=SERVER)]
    scene = Scripted(status([command("start", "etcd-2")], postgres), status([], postgres), HEALTHY)
    assert follow(scene) == 2
    assert scene.done == [(1, "start"), 6, (5, "resume")]


def test_waiting_is_no_fix(monkeypatch):
    monkeypatch.setattr(on_call, "RECOVERY", NEVER)
    resume = status([], [command("resume", server=SERVER)])
    assert follow(Scripted(resume, resume, HEALTHY)) == 1


def test_a_full_disk_is_freed_only_where_the_fix_says_to_look():
    looks = [start(server=each) | {"action": "look"} for each in ("", OFF_SERVER, SERVER)]
    scene = Scripted(status([], looks), HEALTHY)
    assert follow(scene) == 1
    assert scene.done == [(5, f"ls {on_call.BALLAST}"), (5, f"rm {on_call.BALLAST}")]


def test_four_fixes_are_the_limit():
    fixes = [status([], [command(str(number), server=SERVER)]) for number in range(5)]
    assert follow(Scripted(*fixes[:4], HEALTHY)) == 4
    with pytest.raises(Violation, match="leads nowhere"):
        follow(Scripted(*fixes, HEALTHY))


@pytest.mark.parametrize(
    ("advice", "reason"),
    [
        (status(), "no step is advised"),
        (status([], [command("true", server=SERVER)]), "leads nowhere"),
        (status([], [command("false", server=SERVER)]), "was advised, and has failed"),
        (status([], [command("true", server=OFF_SERVER)]), "cures nothing"),
        (status([], [start(server=SERVER)]), "cures nothing"),
        (status([command("etcd-cluster destroy")]), "cures nothing"),
    ],
)
def test_advice_that_does_not_work_fails_the_drill(advice, reason):
    with pytest.raises(Violation, match=reason):
        follow(Scripted(advice))


def test_exit_status_0_is_not_the_end_while_postgres_is_unwell():
    def require_end():
        raise Violation("no pause", "it is paused")

    with pytest.raises(Violation, match="it is paused"):
        follow(Scripted(HEALTHY), require_end)


def test_machine_that_can_return_is_started_and_not_replaced():
    scene = Scripted(status([start("etcd-3")]), HEALTHY, text=REPLACE)
    follow(scene)
    assert (scene.done, scene.cluster) == ([2], FIRST)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (REPLACE, FIRST.adding(3)),
        (RESTORE, FIRST.using(etcd_restore={"from": "etcd-1", "number": 1})),
    ],
)
def test_machine_that_cannot_return_leads_to_the_printed_alternative(text, expected):
    scene = Scripted(status([start("etcd-3")]), HEALTHY, gone=[2], text=text)
    assert follow(scene) == 1
    assert (scene.done[-1], scene.cluster) == ("up", expected.changing(3, lost=True))


@pytest.mark.parametrize(("gone", "done"), [([], [6]), ([6], [(5, "failover")])])
def test_failover_is_taken_only_if_the_server_cannot_return(gone, done):
    advice = status([], [start(server=OFF_SERVER)], [command("failover", server=SERVER)])
    scene = Scripted(advice, HEALTHY, gone=gone)
    follow(scene)
    assert scene.done == done


def test_steps_before_an_impossible_start_come_before_the_alternative():
    fix = [command("start", "etcd-2"), start("etcd-3"), command("pulumi up")]
    scene = Scripted(status(fix), HEALTHY, gone=[2], text=RESTORE)
    follow(scene)
    assert scene.done == [(1, "start")]
