"""`etcd-cluster arrived` succeeds only if it has seen every member in the new cluster alone."""

import itertools
import sys
from types import SimpleNamespace

import pytest

from etcd_component.cli.commands import arrived
from etcd_component.cli.commands.arrived.report import Question, report
from etcd_component.cli.main import main
from etcd_component.model.errors import ReportedError
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.collect.desired import DesiredCluster
from tests.unit.helpers.clients.moving import MAIN, keys, machine, store

BOTH, OTHER = "db-1 db-2", "/service/other/"
ACCESS = UsersAndRoles(
    {"pg": frozenset({"pg"})},
    {"pg": frozenset({RangePermission("readwrite", MAIN, "/service/main0")})},
)
STANDBY = {"pause": True, "standby_cluster": {"host": "far"}}
LOCKED = store({}, cluster_id=2, error="it requires a login", needs_login=True)
SILENT = store({}, error="it does not answer")


def checked(old, new, expected=(), only=()):
    """Each side is its keys, or a list of machines."""
    sides = (side if isinstance(side, list) else [machine(store(side))] for side in (old, new))
    lines, has_arrived = report(*sides, Question(dict(expected), only, ACCESS))
    text = "\n".join(lines)
    assert ("Do not resume" in text) != has_arrived
    assert has_arrived or "patronictl resume" not in text
    return text, has_arrived


@pytest.mark.parametrize("expected", [{}, {MAIN: 2}])
def test_of_all_places_of_two_members_only_one_passes(expected):
    places = itertools.product(["", "db-1", "db-2", BOTH], repeat=2)
    passing = [each for each in places if checked(*map(keys, each), expected)[1]]
    assert passing == [("", BOTH)]


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        (keys("db-2"), keys("db-1"), "only in the old etcd: db-2"),
        (keys("db-2"), keys(BOTH), "in both etcds: db-2. Fix: check again in 40 seconds"),
        (keys(leader="db-1"), keys(BOTH), "in both etcds: db-1"),
        (keys(), keys("db-1", status=None), "in neither etcd: db_2"),
        (keys(sync={"sync_standby": "db-3"}), keys(BOTH), "in neither etcd: db_3"),
        (keys(status=None), keys(BOTH), "no list of its members"),
        (keys(), {}, "no member in either etcd"),
        (keys(), keys(BOTH, leader=None), "no leader"),
        (keys(), keys(BOTH, leader="gone"), "no leader"),
        (keys(), keys(BOTH, config=None), "has not yet written its configuration"),
        (keys(config=STANDBY), keys(BOTH, primary="none", config=None), "standby cluster"),
        (keys(), keys(BOTH, initialize="7400000000000000002"), "another PostgreSQL"),
        (keys(), keys(BOTH, prefix=OTHER), f"appears under {OTHER}"),
        (keys(BOTH, pause=False), {}, "not paused in the old etcd"),
        (keys("db-2"), keys("db-1", pause=False), "the pause has not carried over"),
        (keys(BOTH), keys(pause=False), "configuration without the pause"),
        (keys("db-2", primary="db-2"), keys("db-1"), "SEVERAL PRIMARIES"),
        (keys() | keys(BOTH, prefix=OTHER), keys(BOTH), "has no client"),
        (keys(), keys(BOTH, leader="db-2"), "no leader"),
        (
            [
                machine(
                    store(keys(BOTH)),
                    store(keys("x", primary="x", initialize="7" * 19), cluster_id=2),
                )
            ],
            {},
            "different PostgreSQL clusters",
        ),
        ({}, keys(BOTH), "no keys of Patroni"),
        ([machine()], keys(BOTH), "the old etcd was not found"),
        ([machine(error="timeout")], keys(BOTH), "10.0.0.1: timeout"),
        ([machine(SILENT)], keys(BOTH), "the old etcd was not read"),
        ([machine(store(keys()), LOCKED)], keys(BOTH), "--ask-root-password"),
        ([machine(store(keys()), store(keys("db-2"), "v2"))], keys(BOTH), "in both etcds"),
        (keys(), [machine(SILENT)], "the new cluster was not read"),
        (keys(), [machine()], "the new cluster was not read"),
    ],
)
def test_what_forbids_the_resume(old, new, problem):
    text, has_arrived = checked(old, new)
    assert (problem in text, has_arrived) == (True, False), text
    assert ("has no client" in text) == (problem == "has no client")


@pytest.mark.parametrize(
    ("old", "new", "expected", "said", "passes"),
    [
        (keys(status=None), keys(BOTH), {MAIN: 2}, "db-1, db-2 arrived", True),
        (keys(), keys("db-1"), {MAIN: 1}, "no longer members: db_2", True),
        (keys() | keys(prefix=OTHER), keys(BOTH), {OTHER: 0}, "out of use", True),
        (keys(), keys(BOTH, pause=False), {}, "None is paused", True),
        (keys(config=STANDBY), keys(BOTH, primary="none"), {}, "arrived, and", True),
        ([machine(SILENT), machine(store(keys()))], keys(BOTH), {}, "db-1 leads", True),
        (keys(), keys(BOTH), {MAIN: 3}, "1 of 3 members", False),
        (keys(BOTH), {}, {MAIN: 0}, "it has 2 members, not 0", False),
        (keys(), {}, {MAIN: 0}, "No member has arrived", False),
        (keys(), keys(BOTH), {"/main/": 3}, f"no scope /main/. Fix: write one of {MAIN}", False),
    ],
)
def test_the_verdict(old, new, expected, said, passes):
    text, has_arrived = checked(old, new, expected)
    assert (said in text, has_arrived) == (True, passes), text


def test_one_scope_is_checked_without_the_others():
    old = [machine(store(keys() | keys(BOTH, prefix=OTHER)), LOCKED)]
    text, has_arrived = checked(old, keys(BOTH), only=(MAIN,))
    assert has_arrived
    assert "Other scopes were not checked" in text
    assert not checked(keys(), keys(BOTH), only=(OTHER,))[1]


def test_citus_arrives_with_its_last_group():
    def groups(first, second):
        return keys(first, prefix=f"{MAIN}0/") | keys(second, prefix=f"{MAIN}1/")

    for only in ((), (MAIN,), (f"{MAIN}0/",)):
        assert not checked(groups("", "db-2"), groups(BOTH, "db-1"), only=only)[1]
    assert checked(groups("", ""), groups(BOTH, BOTH), only=(MAIN,))[1]


@pytest.mark.parametrize(
    ("flags", "error"),
    [
        ("--members 2", "is not PREFIX=NUMBER"),
        ("--wait -1", "is negative"),
        ("--root-password-file hunter2", "cannot be read"),
    ],
)
def test_a_wrong_command_line_is_refused_first(monkeypatch, capsys, flags, error):
    monkeypatch.setattr(sys, "argv", ["etcd-cluster", "arrived", "prod", *flags.split()])
    assert main() == 3
    assert error in capsys.readouterr().err


@pytest.mark.parametrize("half_done", [{"restoring": 1}, {"missing": (("dcs-1", "not joined"),)}])
def test_a_half_created_or_half_restored_cluster_is_refused(monkeypatch, half_done):
    cluster = DesiredCluster("dcs", (), "", "", "", (), **half_done)
    monkeypatch.setattr(arrived.desired, "read", lambda *_: (cluster,))
    with pytest.raises(ReportedError, match="dcs is half done"):
        arrived._select_cluster(SimpleNamespace(name="prod", exported={"deployment": {}}), None)
