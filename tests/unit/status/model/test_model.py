"""The status is true and its Fixes are safe, in random and in known histories of a scope."""

import os

import pytest

from etcd_component.advice.remedy import Command
from tests.unit.status.model import events, trial
from tests.unit.status.model.drawing import draw_disaster, draw_good_day
from tests.unit.status.model.observer import Observer
from tests.unit.status.model.world import Setup
from tests.unit.status.observations import plain_certificates

__all__ = ["plain_certificates"]

BATCH = 500
FAILOVER = "off:1 wait commit tick"
AND_BACK = "switchover:2 wait switchover:1 wait commit"
KNOWN = {
    "a replica has the timeline of a successor that is off": (
        Setup(size=3),
        "pause off:1 wait switchover:2 tick commit blackout boot:1 boot:3 wait",
    ),
    "the former primary was restarted beside such a replica": (
        Setup(size=3),
        f"{FAILOVER} pause blackout boot:1 boot:3 wait restart:1 wait",
    ),
    "the last primary returns on an older timeline": (
        Setup(),
        f"{AND_BACK} backup {AND_BACK} pause blackout roll-back:1 boot:1 boot:2 wait",
    ),
    "the primary cannot start, and the replica's Patroni is stopped": (
        Setup(),
        "stop:2 commit fill:1 crash:1 wait",
    ),
    "a blocked election, and a silent server with another scope": (
        Setup(),
        "lag:2 commit other-scope:1 unreachable:1 restore wait",
    ),
    "a blocked election, and a server that shows only another scope": (
        Setup(),
        "lag:2 commit other-scope:1 restore wait",
    ),
    "a primary outlives its killed Patroni": (Setup(), "kill:1 wait commit wait"),
    "strict synchronous mode without a standby": (Setup(synchronous="strict"), "stop:2 wait"),
    "the leader's disk is full": (Setup(), "fill:1 wait"),
    "each server has a database of its own": (
        Setup(),
        "own-database:1 own-database:2 boot:1 boot:2 wait",
    ),
    "a required watchdog is missing": (Setup(), "no-watchdog:1 no-watchdog:2 wait"),
    "check_timeline bars the only replica": (
        Setup(checks_timeline=True),
        f"{FAILOVER} off:2 boot:1 wait",
    ),
    "an empty server waits beside a blocked election": (
        Setup(size=3),
        "lag:2 commit blackout restore wipe:3 boot:1 boot:2 boot:3 wait",
    ),
    "a replica is off, and the Patroni of an unknown last primary is stopped": (
        Setup(),
        "off:2 commit stop:1 wait",
    ),
    "the last primary runs and is not elected, and a stale one is off": (
        Setup(),
        f"{FAILOVER} no-watchdog:2 wait",
    ),
    "the key of the leader outlives its machine, and another Patroni is stopped": (
        Setup(starts_at_boot=False),
        f"{FAILOVER} blackout boot:1",
    ),
    "the leader's PostgreSQL has just crashed for good, and a stale server is off": (
        Setup(),
        f"{FAILOVER} fill:2 crash:2",
    ),
    "the leftover key of the leader hides that its disk is older": (
        Setup(size=3, starts_at_boot=False),
        f"{FAILOVER} roll-back:2",
    ),
    "the last primary is one of two silent servers, and a third is stopped": (
        Setup(size=3),
        f"{FAILOVER} stop:3 lose:2 wait",
    ),
    "the only server in sync has lost its disk": (Setup(synchronous="on"), "stop:2 wait wipe:1"),
    "a replica's disk is full": (Setup(), "fill:2 wait"),
    "after a restore, only the last primary remembers the pause": (
        Setup(),
        f"{FAILOVER} pause crash:2 restore",
    ),
}


@pytest.fixture(scope="module")
def observer(well):
    return Observer(well)


def require_properties(observer, seeds):
    for seed in seeds:
        result = trial.run(observer, *draw_disaster(seed))
        assert not result.violations, f"seed {seed}\n{result}"


@pytest.mark.parametrize("name", KNOWN)
def test_the_properties_hold_in_a_known_history(observer, name):
    result = trial.run(observer, *KNOWN[name])
    assert not result.violations, str(result)


@pytest.mark.parametrize("first", range(0, 4 * BATCH, BATCH))
def test_the_properties_hold_in_random_histories(observer, first):
    require_properties(observer, range(first, first + BATCH))


@pytest.mark.slow
def test_the_properties_hold_in_many_more_histories(observer):
    first = int(os.environ.get("SEED") or 4 * BATCH)
    require_properties(observer, range(first, first + 40 * BATCH))


def test_a_good_day_raises_no_lasting_alarm(observer):
    for seed in range(BATCH):
        setup, history = draw_good_day(seed)
        report = observer.status(events.play(setup, history))
        assert not report.postgres.findings, f"seed {seed}\n{setup}\n{history}"
        assert not report.exit_status(fail_on_postgres=True)


def test_after_all_disks_were_emptied_a_new_database_is_offered_but_is_not_the_fix(observer):
    world = events.play(Setup(), "wipe:1 wipe:2 boot:1 boot:2 wait")
    report = observer.status(world).postgres
    offered = [step for each in report.findings for step in each.alternative.steps]
    deletions = [e for e in offered if isinstance(e, Command) and e.line.endswith("/initialize")]
    assert deletions
    assert not set(deletions) & set(report.fix)
