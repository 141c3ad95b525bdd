"""No step of a delivery leaves a Patroni without a login, neither in memory nor in its files."""

import re
from dataclasses import replace
from unittest import mock

import pytest

from etcd_component.model import Delivery
from etcd_component.resources.delivery import closing_lines
from etcd_component.resources.delivery.procedure import Procedure
from etcd_component.resources.steps.held_access import PartlyReleasedError
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import LOOK, DeliveryReport
from etcd_component.ssh.diagnosis.failures import Kind, failure
from etcd_component.ssh.errors import InspectionError
from tests.unit.helpers.clients.simulated_servers import (
    HOSTS,
    MAIN,
    PASSWORD,
    PREFIX,
    PRIMARY,
    RENAME,
    REPLICA,
    REVOCATION,
    Killed,
    World,
)

SWITCH = ["write", "write", f"reload {REPLICA}", f"reload {PRIMARY}"]
STEPS = ["interim", *SWITCH, "password", *SWITCH, "release"]
RENAMED = {"client": replace(MAIN, name="next"), "password": "new", "certificate": "b1"}
RESUMED = replace(PASSWORD, passwords=("old", "new"))
EDITS = {
    "password": (PASSWORD, {"password": "new"}),
    "rename": (RENAME, RENAMED),
    "revocation": (REVOCATION, {"certificate": "a2"}),
}
each_edit = pytest.mark.parametrize(("rotation", "edit"), EDITS.values(), ids=EDITS)
each_step = pytest.mark.parametrize("step", range(1, len(STEPS) + 1))


def warned(done):
    return "\n".join(map(str, closing_lines.warnings(done)))


def next_steps(done, known, program_fields, error="", members=()):
    """`members` have a key, and the first leads. Without `program_fields`, no Patroni is found."""
    scope = Scope(PREFIX, servers=members, leader=members[0].name if members else "")
    done.site = replace(done.site, read_scopes=lambda: ScopesReading((scope,)))
    for place, report in done.deployer.reports.items():
        found = () if program_fields is None else report.programs
        programs = tuple(replace(each, **program_fields) for each in found)
        done.deployer.reports[place] = replace(report, programs=programs, error=error)
    return [*map(str, closing_lines.next_steps(done, mock.Mock(**{"previous.deliveries": known})))]


def killed(step, rotation, **edit):
    world = World(kill_after=step)
    with pytest.raises(Killed):
        world.update(rotation, **edit)
    world.kill_after = None
    return world


def assert_finished(world, done, user, password):
    assert (world.gaps, done.left.unfinished, warned(done)) == ([], (), "")
    assert world.logins == world.users.items() == {(user, password)}


def test_an_update_without_a_change_logs_in_once_and_says_nothing():
    world = World()
    done = world.update()
    assert (sorted(world.visits), world.changes) == ([PRIMARY, REPLICA], [])
    assert ([*closing_lines.describe_changes(done)], warned(done)) == ([], "")


def test_each_server_with_the_same_problem_is_named():
    done = World().update()
    for place, report in done.deployer.reports.items():
        programs = tuple(replace(each, problem="it has a sample") for each in report.programs)
        done.deployer.reports[place] = replace(report, programs=programs)
    assert f"{PRIMARY}: it has a sample (likewise on {REPLICA})" in warned(done)


def test_a_password_changes_by_way_of_an_interim_user():
    world = World()
    done = world.update(PASSWORD, password="new")
    assert world.changes == STEPS
    assert_finished(world, done, "main", "new")
    (line,) = closing_lines.describe_changes(done)
    assert line.endswith(f"{REPLICA}; reloaded Patroni there; the old password no longer works.")


def test_a_revocation_follows_the_files_without_a_reload():
    world = World()
    world.update(REVOCATION, certificate="a2")
    assert (world.changes, world.gaps) == (["write", "write", "release"], [])


@each_step
@pytest.mark.parametrize("password", ["new", "old", "third"])
def test_after_a_kill_the_edit_is_repeated_reverted_or_raised(step, password):
    world = killed(step, PASSWORD, password="new")
    assert_finished(world, world.update(RESUMED, password=password), "main", password)


@each_step
def test_after_a_kill_the_client_is_renamed(step):
    world = killed(step, PASSWORD, password="new")
    assert_finished(world, world.update(RENAME, **RENAMED), "next", "new")


@each_step
@pytest.mark.parametrize("down", [PRIMARY, REPLICA])
def test_after_a_kill_a_server_is_down(step, down):
    world = killed(step, PASSWORD, password="new")
    world.machines[down].is_down = True
    (left,) = world.update(RESUMED, password="new").left.unfinished
    assert left.passwords == (world.users["main"],)
    world.machines[down].is_down = False
    assert_finished(world, world.update(left, password="new"), "main", "new")


@each_step
def test_without_hosts_a_killed_rotation_ends_only_if_that_is_accepted(step):
    world = killed(step, PASSWORD, password="new")
    world.visits.clear()
    orphan, client = replace(RESUMED, successors=()), replace(MAIN, delivery=None)
    assert "scope main may still use" in warned(world.update(orphan, client=client, password="new"))
    assert world.gaps == []
    world.is_paused = True
    assert not world.update(orphan, client=client, password="new").finished
    done = world.update(orphan, client=client, password="new", accepted=["main"])
    assert "before its resume" in warned(done)
    assert (world.users, world.visits) == ({"main": "new"}, [])


@pytest.mark.parametrize("step", range(1, 6))
def test_a_killed_rename_is_finished(step):
    world = killed(step, RENAME, **RENAMED)
    assert_finished(world, world.update(RENAME, **RENAMED), "next", "new")
    assert world.revoked == {"a1"}


@each_edit
@pytest.mark.parametrize("fault", ["is_down", "is_full"])
@pytest.mark.parametrize("is_paused", [False, True])
def test_a_server_that_is_behind_keeps_what_it_has(rotation, edit, fault, is_paused):
    world = World()
    world.is_paused = is_paused
    setattr(world.machines[REPLICA], fault, True)
    done = world.update(rotation, **edit)
    assert (world.gaps, done.left.unfinished) == ([], (rotation,))
    (warning,) = map(str, closing_lines.warnings(done))
    assert "valid for now" in warning
    assert REPLICA in warning
    assert "pause" not in warning
    assert re.search(r'etcd_accept_demotion: \["(main|/pg/main/)"\]', warning)


@each_edit
def test_a_live_member_that_hosts_lacks_keeps_what_it_has(rotation, edit):
    world = World()
    client = replace(edit.get("client", MAIN), delivery=Delivery(HOSTS.servers[:1]))
    assert REPLICA in warned(world.update(rotation, **edit | {"client": client}))
    assert world.gaps == []


def test_a_server_that_is_down_is_tried_once_and_no_login_changes():
    world = World()
    world.machines[REPLICA].is_down = True
    world.update(PASSWORD, password="new")
    assert (world.changes, world.visits.count(REPLICA)) == ([], 1)


def test_an_overwritten_server_gets_the_old_password_while_that_is_held():
    world = World()
    world.machines[REPLICA].is_down = True
    world.machines[PRIMARY].stored = ("main", "of a playbook")
    world.update(PASSWORD, password="new")
    assert world.logins == {("main", "old")}


@each_edit
def test_an_accepted_scope_waits_for_no_server(rotation, edit):
    world = World()
    world.machines[REPLICA].is_down = True
    done = world.update(rotation, accepted=["main"], **edit)
    assert done.finished == [rotation]
    assert world.machines[PRIMARY].loaded in world.users.items()
    assert f"is locked out.\n  {REPLICA} does not answer" in warned(done)


@pytest.mark.parametrize("accepted", [(), ("main",)])
def test_a_failed_reload_spares_the_primary_unless_its_login_ends_anyway(accepted):
    world = World()
    world.machines[REPLICA].ignores_reload = world.is_paused = True
    done = world.update(PASSWORD, password="new", accepted=accepted)
    assert (f"reload {PRIMARY}" in world.changes) is bool(accepted)
    assert (f"the primary on {PRIMARY} was not reloaded" in warned(done)) is not bool(accepted)
    assert world.machines[PRIMARY].loaded in world.users.items()


def test_a_reverted_revocation_waits_for_no_server():
    world = World()
    world.machines[REPLICA].is_down = True
    assert world.update(REVOCATION).finished == [REVOCATION]


@pytest.mark.parametrize("failing", ["outdated", "interim", "release"])
def test_a_member_that_fails_keeps_the_rotation_open(failing):
    world = World()
    world.failing = {failing}
    done = world.update(PASSWORD, password="new")
    assert "etcd-1: no answer" in warned(done)
    assert done.left.for_client("main").passwords == (world.users["main"],)
    world.failing = set()
    assert_finished(world, world.update(*done.left.unfinished, password="new"), "main", "new")


def test_a_password_that_was_set_without_an_answer_is_delivered():
    world = World()
    world.failing = {"password"}
    assert_finished(world, world.update(PASSWORD, password="new"), "main", "new")


@pytest.mark.parametrize("user", ["root", "another"])
@pytest.mark.parametrize("failing", [set(), {"outdated"}])
def test_each_visit_names_all_clients_of_the_server(user, failing):
    world, asked = World(), []
    goal = World().update(PASSWORD, password="new").goal
    servers = HOSTS.with_each_server(lambda it: replace(it, login=replace(it.login, user=user)))
    clients = MAIN, replace(MAIN, name="other", delivery=servers)
    bundles = dict.fromkeys(("main", "other"), goal.bundles["main"])

    def visit(_, requests):
        asked.append(sorted(each.client for each in requests))
        return [DeliveryReport(each.client) for each in requests]

    world.failing, world.visit = failing, visit
    goal = replace(goal, plan=replace(goal.plan, clients=clients), bundles=bundles)
    Procedure(goal, world.site).run()
    assert {*map(tuple, asked)} == {("main", "other")}


@pytest.mark.parametrize(
    ("failing", "words"),
    [
        ("outdated", "the old password may still work."),
        ("interim", "the old password stays valid for now."),
        ("release", "the old password no longer works, and the temporary user for the change of"),
    ],
)
def test_a_failed_request_says_whether_the_old_password_works(failing, words):
    world = World()
    world.failing = {failing}
    assert words in warned(world.update(PASSWORD, password="new"))


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("password", "client main: the new password works, and the old password no longer works."),
        (
            "rename",
            "client next: user main no longer works, and the old certificate may still work.",
        ),
    ],
)
def test_a_member_that_is_down_keeps_no_old_login(name, words):
    def release(*_):
        raise PartlyReleasedError("etcd-3: no answer")

    world, (rotation, edit) = World(), EDITS[name]
    world.release = release
    assert warned(world.update(rotation, **edit)).split("\n  ") == [
        words,
        "The change is not finished on all members (etcd-3: no answer).",
        "Run `pulumi up` again when all members answer.",
    ]


def test_a_lockout_comes_first_because_a_reminder_has_only_the_first_line():
    world = World()
    world.machines[REPLICA].is_down = True
    done = world.update(PASSWORD, accepted=["main"], password="new")
    reports = done.deployer.reports
    reports |= {type(place)("other", place.address): each for place, each in reports.items()}
    plan = replace(done.goal.plan, clients=(replace(MAIN, name="other"), MAIN))
    done.goal = replace(done.goal, plan=plan)
    first, second, *_ = warned(done).split("\n  ")
    assert first.endswith("is locked out.")
    assert second.startswith("client other: ")


def test_a_failure_of_two_servers_with_two_clients_is_said_once():
    world, goal = World(), World().update().goal
    plan = replace(goal.plan, clients=(MAIN, replace(MAIN, name="other")))
    bundles = dict.fromkeys(("main", "other"), goal.bundles["main"])
    denied = failure("Permission denied", kind=Kind.DENIED)
    world.visit = lambda _, asked: [DeliveryReport("", denied, has_answered=False) for _ in asked]
    done = Procedure(replace(goal, plan=plan, bundles=bundles), world.site)
    done.run()
    assert warned(done).split("\n  ") == [
        "clients main and other: not every server is up to date; each keeps the files that it has.",
        f"{PRIMARY}: Permission denied (likewise on {REPLICA}).",
        "Then run `pulumi up` again.",
    ]


def test_the_end_of_a_rotation_is_reported_only_for_its_successor():
    done = World().update(PASSWORD, password="new")
    plan = replace(done.goal.plan, clients=(replace(MAIN, name="other"),))
    done.goal = replace(done.goal, plan=plan)
    assert not [*closing_lines.describe_changes(done)]


@pytest.mark.parametrize(("rotations", "certificate"), [((), "a2"), ((REVOCATION,), "a1")])
def test_a_member_that_hosts_lacks_is_named_after_any_change(rotations, certificate):
    client = replace(MAIN, delivery=Delivery(HOSTS.servers[:1]))
    assert REPLICA in warned(World().update(*rotations, client=client, certificate=certificate))


def test_a_reverted_revocation_without_a_successor_needs_no_warning():
    assert not warned(World().update(replace(REVOCATION, successors=())))


def test_the_notes_of_a_server_are_passed_on():
    world = World()
    world.visit = lambda *_: [DeliveryReport("main", notes=("no owner",))]
    assert f"client main on {PRIMARY}: no owner" in closing_lines.notes(world.update())


def test_a_lockout_is_named_although_another_rotation_of_the_client_stays_open():
    world = World()
    world.machines[REPLICA].is_down = True
    wide = replace(RENAME, client="all", keys="/pg/", successors=("main",))
    world.read = lambda: ScopesReading(skipped=("/pg/crowd/",))
    done = world.update(REVOCATION, wide, certificate="a2", accepted=["main"])
    assert done.finished == [REVOCATION]
    assert "is locked out" in warned(done)


def test_a_demotion_is_offered_only_for_a_client_of_patroni():
    world = World()
    world.machines[REPLICA].is_down = True
    done = world.update(replace(PASSWORD, kind="vip-manager"), password="new")
    assert "etcd_accept_demotion" not in warned(done)


def test_no_server_is_blamed_if_etcd_has_not_said_which_password_it_has():
    world = World()
    world.failing = {"outdated"}
    assert REPLICA not in warned(world.update(PASSWORD, password="new"))


def test_hosts_that_are_all_unknown_are_named():
    client = replace(MAIN, delivery=Delivery(is_complete=False))
    assert "some `hosts` of main are unknown" in warned(World().update(client=client))


def observed(*rotations, **edit):
    """Run an update. Return its site, which has recorded all calls, and the servers' requests."""
    site = mock.Mock(wraps=World().site)
    Procedure(World().update(*rotations, **edit).goal, site).run()
    return site, [each for call in site.visit.call_args_list for each in call.args[1]]


def test_an_update_without_a_change_asks_etcd_nothing():
    site, requests = observed()
    assert {name for name, *_ in site.mock_calls} == {"visit"}
    assert not any(each.tries_login for each in requests)


def test_a_new_password_is_announced_and_tried_only_when_it_is_delivered():
    site, requests = observed(PASSWORD, password="new")
    site.announce.assert_any_call("Delivering the files of main")
    assert all(each.tries_login == (each.mode != LOOK) for each in requests)
    assert not any(each.former_names for each in requests)


def test_a_reverted_password_needs_no_interim_user():
    world = World()
    world.update(RESUMED, password="old")
    assert world.changes == ["release"]


def test_a_password_that_was_changed_by_hand_is_replaced_although_a_server_is_down():
    world = World()
    world.users["main"], world.machines[REPLICA].is_down = "by hand", True
    world.update(PASSWORD, password="new")
    assert world.machines[PRIMARY].loaded in world.users.items()


def test_a_server_keeps_its_interim_user_while_another_is_down():
    world = killed(STEPS.index("password"), PASSWORD, password="new")
    world.machines[REPLICA].is_down, before = True, world.logins
    world.update(RESUMED, password="new")
    assert world.logins == before


@each_edit
def test_etcd_is_asked_to_end_nothing_while_a_server_is_behind(rotation, edit):
    world = World()
    world.machines[REPLICA].is_full = True
    world.update(rotation, **edit)
    assert not {"password", "release"} & {*world.changes}


def test_the_servers_keep_the_interim_user_if_etcd_has_not_set_the_password():
    world = World()
    world.set_passwords = mock.Mock(side_effect=InspectionError("etcd-1: no answer"))
    world.update(PASSWORD, password="new")
    assert world.changes == ["interim", *SWITCH]


@pytest.mark.parametrize(
    ("fields", "known", "is_asked"),
    [
        ({"is_running": False}, {}, True),
        ({"is_running": False}, {"main": MAIN.delivery}, False),
        ({"is_running": False, "problem": "it has another DCS"}, {}, False),
        ({}, {}, False),
    ],
)
def test_only_a_first_delivery_to_a_stopped_patroni_asks_for_its_start(fields, known, is_asked):
    tasks = next_steps(World().update(certificate="a2"), known, fields)
    assert [f"start Patroni on {PRIMARY} and {REPLICA}" in each for each in tasks] == [
        True
    ] * is_asked


@pytest.mark.parametrize(
    "fields", [None, {"is_running": False}], ids=["not found", "started since"]
)
@pytest.mark.parametrize(
    ("advertised", "tasks"),
    [(PRIMARY, [f"Client main: now start Patroni on {REPLICA}."]), ("container", [])],
)
def test_no_start_is_asked_where_patroni_may_already_lead(fields, advertised, tasks):
    done, leader = World().update(certificate="a2"), Server(PRIMARY, hosts=(advertised,))
    assert next_steps(done, {}, fields, members=(leader,)) == tasks


@pytest.mark.parametrize(("kind", "error"), [("vip-manager", ""), ("patroni", "the disk is full")])
def test_no_start_is_asked_for_another_program_or_after_an_error(kind, error):
    done = World().update(client=replace(MAIN, kind=kind), certificate="a2")
    assert done.deployer.written
    assert next_steps(done, {}, {"is_running": False}, error) == []


def test_an_error_that_holds_a_rotation_back_is_not_repeated():
    world = World()
    world.machines[REPLICA].is_full = True
    done = world.update(PASSWORD, password="new")
    (error,) = {each.error for each in done.deployer.reports.values()} - {""}
    assert warned(done).count(error) == 1


def test_a_lockout_is_more_urgent_than_a_server_that_is_only_behind():
    def rank(**edit):
        world = World()
        world.machines[REPLICA].is_full = True
        (warning,) = closing_lines.warnings(world.update(PASSWORD, password="new", **edit))
        return warning.rank

    assert rank(accepted=("main",)) > rank()
