"""A walk with Patroni fails for a lost row, and for each change of the primary without excuse."""

from contextlib import contextmanager
from dataclasses import replace
from random import Random
from types import SimpleNamespace
from unittest import mock

import pytest

from dev.clients.rows import Rows
from dev.driver.run import Outcome
from dev.lab.naming import Naming
from dev.nodes import network_faults
from dev.walk import faults
from dev.walk.faults import Fault
from dev.walk.invariants import ADVICE, NO_ROW_LOST, SAME_PRIMARY, Violation, keeps_postgres
from dev.walk.operations import BY_NAME
from dev.walk.postgres import acts
from dev.walk.postgres.database import Database
from dev.walk.postgres.firewall import Firewall
from dev.walk.postgres.history import History, Primary
from dev.walk.postgres.messages import UNCHECKED_LOGIN
from dev.walk.postgres.on_call import OnCall
from dev.walk.postgres.voters import DISCOVERY_SECONDS, Voter, Voters
from dev.walk.site import Site
from dev.walk.steps import Walk
from etcd_component.plan.delivery.reachability_problems import (
    advise_on_failures,
    advise_on_pause,
    describe_all,
)
from etcd_component.plan.delivery.reachability_types import Obstacle, Unchecked
from etcd_component.shared.patroni.scope import Scope
from etcd_component.shared.protocol.delivery import ProbeFailure
from etcd_component.status.output.primaries import describe_failure
from tests.unit.dev.walk.drawing import ADDRESSES, walked

FIRST, SECOND = Primary("node21", 1, "10:00"), Primary("node22", 2, "10:01")
AGAIN = replace(FIRST, timeline=2, started="10:05")
WARNING = "    warning: cluster etcd: Patroni demotes its primary in scope main"
RECOVERY = "    warning: this update goes on, although Patroni demotes its primary in main"
NAMING = Naming("walk", "10.10.9")
*VOTERS, SPARE = map(NAMING.address, (10, 11, 12, 13))
FOUNDERS = [Voter(address, member_id, 0) for member_id, address in enumerate(VOTERS)]
CAUSE = "the primary of main on 10.10.9.21 reaches only etcd-1"


class DatabaseInMemory(Database):
    def __init__(self):
        self.present, self.table = [FIRST], []
        self.pair = mock.Mock(numbers=(21, 22), leader="node21", sql_on=self.sql_on)
        self.is_paused, self.is_overwritten, self.silent = False, False, set()
        self.pair.lab.naming = NAMING
        self.pair.lab.nodes.return_value = [SimpleNamespace(number=e) for e in (10, 11, 12, 13, 21)]
        self.firewall, self.voters = Firewall(self.pair.lab), Voters()
        self.voters.note(FOUNDERS)
        self.files = [["old"] * 2, ["new"] * 2]
        self.history, self.rows = History(self.primaries, print), Rows(self.pair)
        self.rows.stop()

    def sql_on(self, number, statement):
        if "pg_is_in_recovery" in statement:
            own = (each for each in self.present if each.server == f"node{number}")
            return "".join(f"{each.timeline:08X}|{each.started}" for each in own)
        if statement.startswith("insert"):
            if number != 21:
                return "ERROR:  cannot execute INSERT in a read-only transaction"
            self.table.append(statement.split("'")[1])
            return self.table[-1]
        return "\n".join(self.table)

    def patronictl(self, command, *_):
        if command == "switchover":
            self.present = [SECOND]
        return "Success"


@pytest.fixture
def rules(monkeypatch):
    """Return the firewall's rules in force, each as a server's number and a member's address."""
    in_force = set()

    @contextmanager
    def add(_lab, number, line):
        in_force.add(rule := (number, line.split()[2]))
        yield
        in_force.remove(rule)

    monkeypatch.setattr(network_faults, "rules", add)
    return in_force


@pytest.fixture
def on_call(rules):
    return OnCall(DatabaseInMemory(), mock.Mock(), lambda: Outcome(0, ""))


def test_the_last_primary_is_known_if_it_vanishes_during_the_start(monkeypatch):
    fake, orders = DatabaseInMemory(), []

    def await_recovery(database):
        for present in ([], [SECOND], []):
            fake.present = present
            orders.append(database.servers())

    monkeypatch.setattr(Database, "await_recovery", await_recovery)
    Database(fake.pair).rows.stop()
    assert orders == [[21, 22], [22, 21], [22, 21]]


def violated(on_call, *primaries):
    """End a step with these primaries. Return the invariant that fails, if any."""
    on_call.database.present = primaries
    try:
        keeps_postgres(on_call)
    except Violation as violation:
        return violation.invariant
    return None


def preview(on_call, *texts, status=0):
    outcomes = [Outcome(status, text) for text in texts]
    on_call.before_update(SimpleNamespace(pulumi=mock.Mock(side_effect=outcomes)))


def test_the_same_primary_with_all_rows_passes(on_call):
    assert keeps_postgres(on_call) == len(on_call.database.table) > 0


@pytest.mark.parametrize(
    "primaries",
    [[SECOND], [], [FIRST, SECOND], [replace(FIRST, timeline=2)], [replace(FIRST, started="11")]],
    ids=["another", "none", "two", "timeline", "restart"],
)
def test_any_change_needs_an_excuse(on_call, primaries):
    assert violated(on_call, *primaries) == SAME_PRIMARY


def test_nothing_excuses_a_lost_row(on_call):
    on_call.act("kill primary")
    on_call.database.table.pop()
    assert violated(on_call, SECOND) == NO_ROW_LOST


@pytest.mark.parametrize("kind", acts.KINDS)
def test_of_the_acts_only_a_fault_of_the_primary_excuses_a_later_change(on_call, kind):
    on_call.act(kind)
    is_excused = kind in {"kill primary", "cut primary from all"}
    assert violated(on_call, AGAIN) == (None if is_excused else SAME_PRIMARY)


@pytest.mark.parametrize(("kind", "expected"), [("kill node", None), ("kill pulumi", SAME_PRIMARY)])
def test_a_fault_of_a_machine_excuses_and_an_interruption_does_not(on_call, kind, expected):
    site = Site.__new__(Site)
    site.on_call, site.election, site.stack = on_call, None, mock.Mock()
    site._cause(Fault(kind, 0, 0, 0), mock.Mock())
    assert violated(on_call, SECOND) == expected


def test_a_switchover_excuses_its_own_change(on_call):
    on_call.act("switchover")
    assert violated(on_call, SECOND) is None


def test_the_warning_of_a_recovery_excuses_one_step(on_call):
    preview(on_call, f"{RECOVERY} if it cannot log in again")
    assert violated(on_call, SECOND) is None
    assert violated(on_call, AGAIN) == SAME_PRIMARY


@pytest.mark.parametrize(
    ("act", "reason", "edit", "expected"),
    [
        ("first file", "a recovery waits for no database server", "", None),
        ("pause", "a recovery waits for no database server", "", SAME_PRIMARY),
        ("first file", "a server could not be inspected", "quota-backend-bytes: 2147483648", None),
        ("first file", "a server could not be inspected", "snapshot-count: 500", SAME_PRIMARY),
    ],
)
def test_an_unchecked_login_excuses_only_a_recovery_after_a_playbook(
    on_call, act, reason, edit, expected
):
    on_call.act(act)
    harm = "A Patroni whose login fails demotes its primary"
    preview(on_call, f"{edit}\n    warning: {UNCHECKED_LOGIN}: {reason}. {harm}")
    assert violated(on_call, AGAIN) == expected


def test_a_warning_excuses_no_earlier_change(on_call):
    on_call.database.present = []
    preview(on_call, RECOVERY)
    assert violated(on_call, AGAIN) == SAME_PRIMARY


def test_the_output_of_the_update_itself_comes_too_late(on_call):
    on_call.after_update(mock.Mock(), Outcome(0, RECOVERY))
    assert violated(on_call, AGAIN) == SAME_PRIMARY


@pytest.mark.parametrize(
    ("text", "status"),
    [
        (RECOVERY, 1),
        (f"{WARNING}; this update fails after a repair. It cannot be paused while it is full", 0),
        (f"{WARNING} if a restart takes longer than its `retry_timeout`", 0),
        (f"{WARNING}, because none of the endpoints stays", 0),
        (f"{WARNING} if the pause ends too early, because none of the endpoints stays", 0),
        ("    warning: the removal waits 300 s, because without one it loses its primary", 0),
        ("    warning: a server does not answer\n    Patroni demotes its primary at times", 0),
    ],
    ids=["refused", "deferred", "possible", "certain", "paused", "waiting", "no warning"],
)
def test_other_words_about_the_primary_excuse_nothing(on_call, text, status):
    preview(on_call, text, status=status)
    assert violated(on_call, AGAIN) == SAME_PRIMARY


def test_a_warning_that_an_advised_pause_has_ended_excuses_nothing(on_call):
    preview(on_call, f"{RECOVERY}.\n      Run `patronictl pause --wait` before the update", "")
    assert on_call.database.is_paused
    assert violated(on_call, AGAIN) == SAME_PRIMARY
    assert not on_call.database.is_paused


def test_postgres_must_recover_even_with_an_excuse(on_call):
    on_call.act("kill primary")
    on_call.database.pair.eventually.side_effect = AssertionError("no primary")
    assert violated(on_call) == ADVICE


def test_walks_with_patroni_draw_every_act_and_fault_and_all_operations_but_the_destroy():
    steps = [
        e for seed in range(40) for _, e, _ in walked(seed, 100, Random(-seed - 1), patroni=True)
    ]
    during = {step.fault.kind for step in steps if step.fault}
    assert {step.operation for step in steps} == BY_NAME.keys() - {"destroy"}
    assert during == {*faults.KINDS, *acts.DURING}
    assert {kind for step in steps for kind in step.acts} | during >= acts.KINDS.keys()


def test_the_file_of_a_walk_keeps_its_set_up_and_its_acts(tmp_path):
    steps = tuple(step for _, step, _ in walked(5, 30, patroni=True))
    walk = replace(Walk.begin(5, Random(5), watchable=False).with_patroni(), steps=steps)
    walk.write(tmp_path / "walk.json")
    assert Walk.read(tmp_path / "walk.json") == walk
    config = walk.cluster.config(ADDRESSES)
    assert (config["sshTransport"], config["sshUser"]) == ("openssh", "admin")
    client = config["inventory"]["etcd"]["vars"]["etcd_clients"]["pg-main"]
    assert client["hosts"] == ["10.10.9.21", "10.10.9.22"]


@pytest.mark.parametrize(
    ("text", "statuses"),
    [
        ("this update fails after a repair. Put them back into its `etcd3` section", [1, 0]),
        ("this update fails after a new certificate. Run `pulumi up` again", [1, 0]),
        ("this update fails after a repair. Run `pulumi up` again", [1, 1]),
        ("this update fails after a repair", [1]),
        ("a step has failed. Run `pulumi up` again", [1]),
    ],
)
def test_a_deferred_update_is_repeated_once_if_its_advice_can_be_followed(on_call, text, statuses):
    on_call.database.write_file = mock.Mock()
    site = mock.Mock(on_call=on_call)
    site._up_once.side_effect = [Outcome(each, text) for each in statuses]
    assert Site.up(site).status == statuses[-1]
    assert site._up_once.call_count == len(statuses)
    assert on_call.database.write_file.called is ("etcd3" in text)


@pytest.mark.parametrize("scopes", [(["main"], []), ([], ["main"])], ids=["lost", "doubtful"])
@pytest.mark.parametrize(("excuse", "statuses"), [("a fault", [1, 0]), ("", [1])])
def test_an_update_that_fails_for_the_primary_is_repeated_only_with_an_excuse(
    on_call, excuse, statuses, scopes
):
    if excuse:
        on_call.database.history.excuse(excuse)
    site = mock.Mock(on_call=on_call)
    site._up_once.side_effect = [Outcome(1, describe_failure(*scopes)), Outcome(0, "")]
    assert Site.up(site).status == statuses[-1]
    assert site._up_once.call_count == len(statuses)


def advice_to_open(*members):
    """Return the product's own words, so that the walk notices when they change."""
    failures = [ProbeFailure(f"{each}:2379", "connection refused") for each in members]
    return advise_on_failures("10.10.9.21", failures)


@pytest.mark.parametrize(
    ("kind", "server", "closed"),
    [
        ("primary reaches only the oldest voter", 21, VOTERS[1:]),
        ("primary reaches only the newest voter", 21, VOTERS[:2]),
        ("primary reaches all voters but the oldest", 21, VOTERS[:1]),
        ("standby reaches only the oldest voter", 22, VOTERS[1:]),
    ],
)
def test_a_firewall_also_closes_future_members_for_one_step(on_call, rules, kind, server, closed):
    on_call.act(kind)
    assert rules == {(server, each) for each in (*closed, SPARE)}
    assert violated(on_call, FIRST) is None
    assert not rules


def test_a_firewall_never_closes_the_only_voter(on_call, rules):
    on_call.database.voters.note(FOUNDERS[:1])
    on_call.act("primary reaches all voters but the oldest")
    assert not rules
    assert not on_call.acts


@pytest.mark.parametrize(
    ("newest", "seconds"),
    [
        pytest.param(Voter(SPARE, 9, 20), DISCOVERY_SECONDS - 20, id="joined"),
        pytest.param(Voter(SPARE, 9, DISCOVERY_SECONDS), 0, id="joined long ago"),
        pytest.param(Voter(VOTERS[2], 9, 20), DISCOVERY_SECONDS - 20, id="rejoined"),
        pytest.param(Voter(VOTERS[2], 2, 20), 0, id="restarted"),
    ],
)
def test_a_firewall_waits_until_patroni_knows_a_voter_that_it_admits(
    on_call, rules, monkeypatch, newest, seconds
):
    waits = []
    clock = SimpleNamespace(monotonic=lambda: 0, sleep=lambda each: waits.append((each, {*rules})))
    monkeypatch.setattr("dev.walk.postgres.voters.time", clock)
    on_call.database.voters.note([*FOUNDERS[:2], newest])
    on_call.act("primary reaches only the newest voter")
    assert waits == [(seconds, set())]
    assert rules


def test_a_firewall_stays_until_a_primary_that_is_cut_off_has_been_demoted(on_call, rules):
    database = on_call.database
    database.pair.members.return_value = [SimpleNamespace(name="node21", last_etcd_contact=0)]

    def wait(what, observe, *_):
        if "contact" in what and rules and not observe():
            database.present = [SECOND]

    database.pair.eventually = wait
    on_call.act("primary reaches only the oldest voter")
    assert violated(on_call, FIRST) == SAME_PRIMARY


def test_a_refusal_for_a_firewall_opens_the_named_ports_and_excuses_nothing(on_call, rules):
    on_call.act("primary reaches only the oldest voter")
    pause = next(advise_on_pause("", is_brief=True))
    preview(on_call, f"error: {CAUSE}; first {advice_to_open(*VOTERS[1:])}. {pause}", "", status=1)
    assert (rules, on_call.database.is_paused) == ({(21, SPARE)}, False)
    assert violated(on_call, AGAIN) == SAME_PRIMARY


def test_the_walk_lets_the_update_refuse_a_removal_that_the_preview_warns_of(on_call, rules):
    on_call.act("primary reaches only the oldest voter")
    warning = f"the update will fail before it removes etcd-1, because {CAUSE}"
    preview(on_call, f"    warning: {warning};\n      {advice_to_open(*VOTERS[1:])}")
    assert rules == {(21, each) for each in (*VOTERS[1:], SPARE)}


@pytest.mark.parametrize(
    ("named", "statuses"), [([*VOTERS[1:], SPARE], [1, 0]), ([SPARE], [1, 1]), (VOTERS[:1], [1])]
)
def test_a_refused_removal_is_repeated_once_if_it_names_a_closed_port(
    on_call, rules, named, statuses
):
    on_call.act("primary reaches only the oldest voter")
    text = f"etcd-1 was not removed, and nothing was deleted; {advice_to_open(*named)}"
    site = mock.Mock(on_call=on_call)
    site._up_once.side_effect = [Outcome(each, text) for each in statuses]
    assert Site.up(site).status == statuses[-1]
    assert site._up_once.call_count == len(statuses)
    assert {member for _, member in rules} == {*VOTERS[1:], SPARE} - {*named}


NOT_ASKED = describe_all([Unchecked(Scope("/pg/main/"), "db", Obstacle.SERVER_FAILS, "a", "late")])


@pytest.mark.parametrize("cause", [NOT_ASKED, "the login of node21 could not be tried"])
def test_a_refusal_for_a_silent_server_brings_it_back(on_call, cause):
    on_call.act("silent primary")
    preview(on_call, "warning: 10.10.9.21 does not answer")
    assert on_call.database.silent
    preview(on_call, f"error: {cause}", "", status=1)
    assert not on_call.database.silent


@pytest.mark.parametrize(("head", "is_repeated"), [("1 configuration error", True), ("", False)])
def test_a_refusal_for_patroni_is_followed_before_one_of_the_nodes(on_call, head, is_repeated):
    on_call.act("silent primary")
    refused = Outcome(1, f"{head}: the login of node22 could not be tried")
    assert (on_call.reach_nodes(mock.Mock(), refused) is not refused) is is_repeated
    assert bool(on_call.database.silent) is not is_repeated


def test_a_removal_that_a_silent_server_has_stopped_is_repeated(on_call):
    on_call.act("silent standby")
    kept = Outcome(1, f"etcd-1 was not removed, and nothing was deleted, because {NOT_ASKED}")
    assert on_call.resolve_kept_voter(kept)
    assert not on_call.resolve_kept_voter(kept)


def test_a_revocation_that_waits_is_finished_once_the_silent_server_is_back(on_call, rules):
    failed = Outcome(1, "error: cluster etcd: access that was to end still works: ...")
    on_call.act("silent standby")
    assert not on_call.resolve_kept_access(Outcome(1, "another error"))
    assert on_call.resolve_kept_access(failed)
    assert not on_call.resolve_kept_access(failed)


def test_a_refused_defragmentation_is_repeated_after_each_advised_step(on_call, rules):
    database, on_call._update = on_call.database, mock.Mock(return_value=Outcome(0, ""))
    for kind in ("primary reaches only the oldest voter", "silent standby"):
        on_call.act(kind)
    database.is_overwritten = True
    on_call._update.side_effect = lambda: (
        vars(database).update(is_overwritten=False) or Outcome(0, "")
    )
    refusals = [
        NOT_ASKED,
        advice_to_open(*VOTERS[1:]),
        "run `etcd-cluster up`, which delivers the login and reloads Patroni",
        "the primary was not seen to load its current files",
    ]
    run = mock.Mock(side_effect=[*(Outcome(1, each) for each in refusals), Outcome(0, "")])
    assert on_call.defragment(run).status == 0
    assert (database.silent, rules, database.is_paused) == (set(), {(21, SPARE)}, True)
    assert (on_call._update.call_count, database.pair.restart_patroni.call_count) == (1, 2)


def test_a_defragmentation_whose_advice_does_not_help_fails(on_call):
    run = mock.Mock(return_value=Outcome(1, next(advise_on_pause("", is_brief=True))))
    assert (on_call.defragment(run).status, run.call_count) == (1, 2)
    assert on_call.database.is_paused


def test_a_firewall_meets_removals_and_silent_servers_but_no_destroy():
    steps = [e for seed in range(20) for _, e, _ in walked(seed, 100, patroni=True)]
    steps = [step for step in steps if acts.FIREWALLS.keys() & step.acts]
    operations = {step.operation for step in steps}
    assert operations >= {"shrink", "replace", "change-ports", "lose"}
    assert "destroy-target" not in operations
    kinds = {kind for step in steps for kind in (*step.acts, step.fault and step.fault.kind)}
    assert kinds >= {"silent primary", "silent standby"}
