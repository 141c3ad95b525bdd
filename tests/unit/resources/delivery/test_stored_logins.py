"""Before an update ends Patroni's tokens, it tries its login, mends it, or refuses."""

from dataclasses import replace

import pytest

from etcd_component.model import User
from etcd_component.observe.clients import stored_logins as observer
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import rule
from etcd_component.preview.changes.deliveries import login_corrections
from etcd_component.resources.engine import run
from etcd_component.resources.review import observation
from etcd_component.resources.review.login_correction import correct_logins
from etcd_component.shared.patroni.scope import Server
from etcd_component.shared.protocol.delivery import LOOK
from etcd_component.state.records.credential_rotation import CredentialRotations
from tests.unit.helpers.clients.simulated_servers import (
    MAIN,
    PASSWORD,
    PREFIX,
    PRIMARY,
    REPLICA,
    Killed,
)
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.resources.delivery.logins import (
    CLIENT,
    LEFT,
    QUOTA,
    REFUSED,
    RESTART,
    RIGHT,
    SILENT,
    UNCHECKED,
    UNREAD,
    WRONG,
    edit,
    half_done,
    model,
    review,
    state,
    with_plan,
    world,
)

__all__ = ["world"]


def test_a_preview_announces_it_and_changes_nothing(world):
    stack = in_run(edit(**RESTART), is_preview=True)
    assert (review(stack), world.changes) == ([], [])
    (text,) = login_corrections(observation.try_patroni_logins(stack))
    assert f"Patroni on {PRIMARY} fails (wrong password). Before the cluster changes," in text


def test_a_right_file_is_reloaded_after_an_interruption(world):
    world.kill_after = 1
    with pytest.raises(Killed):
        review(edit(**RESTART))
    world.kill_after = None
    assert (world.primary.stored, world.primary.loaded) == (RIGHT, WRONG)
    assert (review(edit(**RESTART)), world.logins) == ([], {RIGHT})


@pytest.mark.parametrize("in_etcd", ["older", "old"])
def test_an_open_change_of_password_gives_the_one_that_etcd_accepts(world, in_etcd):
    previous = (stack := edit(**RESTART)).clusters[0].previous
    rotations = CredentialRotations((replace(PASSWORD, passwords=("older",)),))
    previous = replace(previous, access=replace(previous.access, rotations=rotations))
    world.users = {"main": in_etcd, "main+interim-1": "old"}
    replica = world.machines[REPLICA]
    replica.stored = replica.loaded = ("main+interim-1", "old")
    assert review(with_plan(stack, previous=previous)) == []
    assert world.logins == {("main", in_etcd), ("main+interim-1", "old")}


@pytest.mark.parametrize("fault", ["ignores_reload", "is_full"])
def test_a_mend_that_fails_refuses(world, fault):
    setattr(world.primary, fault, True)
    assert review(edit(**RESTART)) == REFUSED


def test_a_server_that_falls_silent_in_the_mend_refuses(world, monkeypatch):
    def failing(login, requests):
        world.primary.is_down |= requests[0].mode != LOOK
        return world.visit(login, requests)

    monkeypatch.setattr(observer, "visit", failing)
    assert review(edit(**RESTART)) == REFUSED


@pytest.mark.parametrize(
    ("program", "run", "way"),
    [
        ({"is_foreign": True}, {}, "back into its `etcd3` section"),
        ({"problem": "set its `config`"}, {}, "set its `config`"),
        ({"is_running": False}, {"is_limited": True, "targets": ("**-rollout",)}, "Correct its"),
    ],
)
def test_only_an_accepted_demotion_waives_the_refusal(world, program, run, way):
    world.program, world.is_paused = program, True
    world.keys = PatroniView(world.read())
    assert (found := review(in_run(edit(**RESTART), **run))) == REFUSED
    assert way in str(*found)
    assert "new certificate" not in str(*found)
    assert "To deal with" not in str(*found)
    assert 'set etcd_accept_demotion: ["main"]' in str(*found)
    assert review(in_run(edit(**RESTART, accept_demotion=("main",)), **run)) == LEFT
    assert world.changes == []


def test_without_a_recorded_login_a_corrected_file_is_the_way_out(world):
    world.users["main"] = "set by hand"
    assert (found := review(edit(**RESTART))) == REFUSED
    assert "The state has no login of main" in str(*found)
    for each in world.machines.values():
        each.stored = ("main", "set by hand")
    assert (found := review(edit(**RESTART)), world.changes) == (UNCHECKED, [])
    assert "the state has none that work" in str(*found)


def test_a_timeout_only_warns(world):
    world.login = {"error": "no answer in time", "is_rejected": False, "is_loaded": True}
    assert (found := review(edit(**RESTART))) == UNCHECKED
    assert f"{PRIMARY}, the primary of main, has no result (no answer in time)" in str(*found)


@pytest.mark.parametrize("address", [PRIMARY, REPLICA])
@pytest.mark.parametrize("changes", [RESTART, {"size": 2}, {"users": (User("app", ()),)}])
def test_a_silent_server_stops_the_update_while_its_member_has_a_key(world, address, changes):
    world.machines[address].is_down = True
    assert (found := review(edit(**changes))) == SILENT
    assert f"{address} does not answer" in str(*found)
    assert "for its key to expire" in str(*found)
    assert world.changes == []
    assert Code("stored-login-silent", members=address) in review(
        edit(**changes, accept_demotion=("main",))
    )


def with_members(world, *members):
    (scope,) = world.keys.reading.scopes
    reading = replace(world.keys.reading, scopes=(replace(scope, servers=members),))
    world.keys = replace(world.keys, reading=reading)


def test_a_silent_server_without_a_key_stops_nothing(world):
    world.machines[REPLICA].is_down = True
    with_members(world, world.keys.reading.scopes[0].leading)
    assert review(edit(**RESTART)) == []


@pytest.mark.parametrize(("host", "result"), [("db-2.example", SILENT), (PRIMARY, UNCHECKED)])
def test_a_member_may_run_on_a_silent_server_unless_it_advertises_another(world, host, result):
    world.machines[REPLICA].is_down = True
    with_members(world, world.keys.reading.scopes[0].leading, Server("other", hosts=(host,)))
    assert review(edit(**RESTART)) == result


def test_a_timeout_excuses_no_file_that_was_not_loaded(world):
    world.login = {"error": "no answer in time", "is_rejected": False}
    assert (review(edit(**RESTART)), world.logins) == (UNCHECKED, {RIGHT})
    world.primary.loaded, world.primary.ignores_reload = WRONG, True
    assert review(edit(**RESTART)) == REFUSED


def test_a_timeout_after_the_mend_does_not_take_back_a_rejection(world):
    stack = observation.try_patroni_logins(edit(**RESTART))
    world.login = {"error": "no answer in time", "is_rejected": False}
    assert [*rule.refusals(correct_logins(stack))] == REFUSED


def test_a_cure_goes_on_beside_a_silent_primary_and_names_it(world):
    world.primary.is_down, world.keys = True, replace(world.keys, alarms={"NOSPACE"})
    assert (found := review(edit(**QUOTA))) == UNCHECKED
    assert f"{PRIMARY}, the primary of main" in str(*found)
    assert "demotes its primary" in str(*found)


def test_the_servers_of_a_client_that_gives_up_hosts_are_named_and_not_contacted(world):
    found = review(edit(**RESTART, clients=(replace(CLIENT, delivery=None),)))
    assert found == UNCHECKED
    assert f"{PRIMARY}, the primary of main" in str(*found)
    assert PRIMARY not in world.visits


WITHOUT_PRIMARY = replace(
    CLIENT, delivery=replace(MAIN.delivery, servers=MAIN.delivery.servers[1:])
)


def test_a_primary_that_leaves_hosts_counts_as_a_silent_server(world):
    assert (found := review(edit(**RESTART, clients=(WITHOUT_PRIMARY,)))) == SILENT
    ways = f"add {PRIMARY} to the client's `hosts`", "patronictl switchover", '["main"]'
    assert all(way in str(*found) for way in ways)
    assert PRIMARY not in world.visits


def test_outputs_in_hosts_may_list_the_primary_of_an_update_that_cannot_be_taken_back(world):
    pending = replace(
        WITHOUT_PRIMARY, delivery=replace(WITHOUT_PRIMARY.delivery, is_complete=False)
    )
    stack = edit(**RESTART, clients=(pending,))
    assert (review(stack), review(half_done(stack))) == (SILENT, UNCHECKED)
    assert review(half_done(edit(**RESTART, clients=(WITHOUT_PRIMARY,)))) == SILENT


def test_a_primary_may_leave_hosts_in_an_update_that_ends_no_token(world):
    assert review(edit(clients=(WITHOUT_PRIMARY,))) == []


@pytest.mark.parametrize(
    ("prefix", "delivery"),
    [
        pytest.param("/pg/other/", MAIN.delivery, id="another client lists its machine"),
        pytest.param(PREFIX, None, id="a closer client has copied files"),
    ],
)
def test_an_unlisted_primary_only_warns_if(world, prefix, delivery):
    def covering(client, key):
        return replace(client, permission=replace(client.permission, key=key))

    own = WITHOUT_PRIMARY if delivery else covering(WITHOUT_PRIMARY, "/pg/")
    clients = own, covering(replace(CLIENT, name="other", delivery=delivery), prefix)
    assert review(stack_plan_of(state(clients=clients), model(**RESTART, clients=clients))) == (
        UNCHECKED
    )


@pytest.mark.parametrize(("own_hosts", "expected"), [((PRIMARY,), UNCHECKED), ((), SILENT)])
def test_a_container_may_advertise_another_address_of_a_listed_server(
    world, monkeypatch, own_hosts, expected
):
    def visit(login, requests):
        assert [each.unmatched_hosts for each in requests] == [(PRIMARY,)]
        return [replace(each, own_hosts=own_hosts) for each in world.visit(login, requests)]

    monkeypatch.setattr(observer, "visit", visit)
    assert review(edit(**RESTART, clients=(WITHOUT_PRIMARY,))) == expected


def test_the_deletion_of_a_silent_server_with_a_key_is_not_offered(world):
    world.primary.is_down = True
    (refusal,) = review(edit(**RESTART))
    assert ("bring it back" in str(refusal), "delete it" in str(refusal)) == (True, False)


@pytest.mark.parametrize("age", [14, 29])
def test_a_key_that_is_renewed_late_waives_nothing(world, age):
    (scope,) = world.keys.reading.scopes
    late = replace(scope, servers=tuple(replace(each, lease_age=age) for each in scope.servers))
    world.keys = PatroniView(replace(world.keys.reading, scopes=(late,)))
    world.primary.ignores_reload = True
    assert review(edit(**RESTART)) == REFUSED


def test_a_patroni_that_was_started_with_another_etcd_holds_nothing_up(world):
    world.program, world.login = {"is_foreign": True}, {"is_loaded": True}
    assert (review(edit(**RESTART)), world.changes) == ([], [])


@pytest.mark.parametrize("reading", [{"is_stale": True}, {"error": "timed out"}])
def test_nobody_is_asked_while_etcd_takes_no_login(world, reading):
    world.keys = PatroniView(replace(world.read(), **reading))
    assert (review(edit(**QUOTA)), world.visits) == (UNREAD, [])


def test_a_renamed_patroni_is_mended_unless_its_server_leaves_it_alone(world):
    world.login = {"renamed_to": f"{PREFIX}members/other"}
    world.program = {"name": "other", "is_foreign": True}
    assert (found := review(edit(**RESTART)), world.changes) == (REFUSED, [])
    assert "Put the namespace, scope and name" in str(*found)
    world.program = {"name": "other"}
    assert (review(edit(**RESTART)), world.logins) == ([], {RIGHT})


def test_a_preview_with_unknown_arguments_leaves_it_to_the_update(world):
    stack = edit(**RESTART)
    stack = replace(stack, configuration=replace(stack.configuration, unknown=("proxy",)))
    assert (found := review(stack), world.visits) == (UNCHECKED, [])
    assert "only the update knows" in str(*found)
    assert "demotes its primary" not in str(*found)


@pytest.mark.parametrize("login", [RIGHT, WRONG])
def test_only_a_mend_counts_for_the_closing_wait(world, monkeypatch, login):
    current = run.EngineRun()
    monkeypatch.setattr(run, "current", lambda: current)
    world.primary.stored = world.primary.loaded = login
    assert not review(edit(**RESTART))
    assert current.has_acted == (login == WRONG)


def test_a_second_client_without_recorded_files_does_not_hide_the_first(world):
    world.primary.stored = RIGHT
    stack = edit(**RESTART, clients=(CLIENT, replace(CLIENT, name="second")))
    assert (review(stack), world.logins) == ([], {RIGHT})


@pytest.mark.parametrize(
    ("program", "report", "way"),
    [
        ({"name": "other"}, {"error": "no such user"}, "). no such user"),
        ({"name": "other"}, {}, "). wrong password"),
        ({"config": "/etc/p.yml"}, {}, "). Correct /etc/p.yml"),
        ({"needs_restart": True}, {}, "only if `timeout 30 runuser -u postgres -- patronictl"),
        ({"needs_restart": True, "is_running": False}, {}, "). Correct its configuration"),
        ({"needs_restart": True, "problem": "set `config`"}, {"error": "full"}, "). set `config`"),
    ],
)
def test_a_refusal_names_the_obstacle_of_that_patroni(world, program, report, way):
    world.program, world.report, world.login = program, report, {"error": "wrong password"}
    world.login["is_rejected"] = True
    assert way in str(*review(edit(**RESTART)))


def test_a_refusal_advises_no_restart_with_a_file_that_is_known_to_be_wrong(world):
    world.primary.stored = RIGHT
    world.program = {"needs_restart": True, "problem": "add `name`"}
    world.login = {"error": "certificate expired", "is_rejected": True}
    assert "). add `name`" in str(*review(edit(**RESTART)))


def test_a_file_that_cannot_be_edited_but_has_the_login_is_reloaded(world):
    world.primary.stored, world.program = RIGHT, {"problem": "it has anchors"}
    assert (review(edit(**RESTART)), world.logins) == ([], {RIGHT})


def test_a_failed_mend_names_the_error_of_the_delivery_and_claims_nothing(world, capsys):
    world.primary.is_full = world.primary.ignores_reload = True
    assert "). the disk is full" in str(*review(edit(**RESTART)))
    assert "first" not in capsys.readouterr().out


def test_a_mend_reports_what_it_did_and_visits_no_other_server(world, capsys):
    world.primary.stored = RIGHT
    assert (review(edit(**RESTART)), world.visits.count(REPLICA)) == ([], 1)
    assert f"and reloaded Patroni on {PRIMARY}." in capsys.readouterr().out


def test_a_primary_that_was_not_reloaded_needs_no_new_certificate(world):
    world.machines[REPLICA] = replace(world.primary, ignores_reload=True)
    text = str(*review(edit(**RESTART)))
    assert f"{PRIMARY} was not seen to load its files since they changed. It was not rel" in text
    assert "new certificate" not in text


def test_silence_after_the_reload_is_named(world, monkeypatch):
    def failing(login, requests):
        world.primary.is_down = world.primary.loaded == RIGHT
        return world.visit(login, requests)

    monkeypatch.setattr(observer, "visit", failing)
    assert "). timed out" in str(*review(edit(**RESTART)))


def test_a_second_rejection_replaces_the_first(world):
    stack = observation.try_patroni_logins(edit(**RESTART))
    world.login = {"error": "certificate expired", "is_rejected": True}
    assert "certificate expired" in str(*rule.refusals(correct_logins(stack)))


def test_only_problems_that_may_hide_a_patroni_are_listed(world):
    world.login = {"error": "no answer in time", "is_rejected": False, "is_loaded": True}
    world.program = {"name": "", "problem": "unreadable"}
    assert f"{PRIMARY}: " not in str(*review(edit(**RESTART)))
    with_members(world, *world.keys.reading.scopes[0].servers, Server("other"))
    assert f"{PRIMARY}: unreadable" in str(*review(edit(**RESTART)))
    world.program = {"problem": "it has anchors"}
    assert f"{PRIMARY}: " not in str(*review(edit(**RESTART)))


def test_a_mend_only_looks_at_the_other_clients_of_its_server(world, monkeypatch):
    asked = set()

    def noting(login, requests):
        asked.update((each.client, login.host) for each in requests if each.mode != LOOK)
        return world.visit(login, requests)

    monkeypatch.setattr(observer, "visit", noting)
    review(edit(**RESTART, clients=(CLIENT, replace(CLIENT, name="second"))))
    assert asked == {("main", PRIMARY)}
