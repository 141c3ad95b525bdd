"""Before an update ends Patroni's tokens, it tries its login, mends it, or refuses."""

from contextlib import nullcontext
from copy import deepcopy
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest

from etcd_component.model import Restore, User
from etcd_component.observe.clients import stored_logins as observer
from etcd_component.plan.checks import CheckStage, checked
from etcd_component.plan.delivery import stored_logins
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.pki.types import ExpiredCa
from etcd_component.plan.types import MemberAction, MovePlan
from etcd_component.preview.changes.deliveries import mending
from etcd_component.resources.engine import run
from etcd_component.resources.messages import display
from etcd_component.resources.review import observation
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.protocol.delivery import LOOK, StoredLogin
from etcd_component.state.last_update import parse
from etcd_component.state.records.credential_rotation import CredentialRotations
from etcd_component.state.records.pki import CertificateRecord
from etcd_component.state.records.stack import ResourceRecord
from tests.unit.helpers.clients.simulated_servers import (
    MAIN,
    PASSWORD,
    PREFIX,
    PRIMARY,
    REPLICA,
    Killed,
    World,
)
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.exported import with_client_certificates
from tests.unit.helpers.state.half_done import exported

CLIENT = replace(MAIN, password="old")
RIGHT, WRONG = ("main", "old"), ("main", "outdated")
REFUSED = [Code("stored-login-unsafe")]
LEFT, UNCHECKED = [Code("stored-login-left")], [Code("stored-login-unchecked")]
RESTART, QUOTA = {"election_timeout": 2000}, {"quota_bytes": 2**34}


def model(size=3, last=None, **settings):
    made = cluster(size, **{"clients": (CLIENT,), **settings})
    *others, changed = made.instances
    return replace(made, instances=(*others, replace(changed, **last or {})))


@cache
def state(**settings):
    return parse(with_client_certificates(deepcopy(exported(model(**settings)))))


@cache
def learner_state():
    return parse(with_client_certificates(deepcopy(exported(model(last={"learner": True})))))


def edit(**changes):
    return stack_plan_of(state(), model(**changes))


def with_plan(stack, **fields):
    return replace(stack, clusters=(replace(*stack.clusters, **fields),))


def with_previous(stack, **fields):
    return with_plan(stack, previous=replace(stack.clusters[0].previous, **fields))


def half_done(stack):
    return with_previous(stack, under_way=frozenset({Operation.RESTART}))


def deferral(stack):
    return observation.mended_logins(observation.patroni_logins(stack)).clusters[0].deferral


class Servers(World):
    """The primary has loaded an outdated password, and lives on its token."""

    def __init__(self):
        super().__init__()
        self.primary = self.machines[PRIMARY]
        self.primary.stored = self.primary.loaded = WRONG
        self.keys, self.down = PatroniView(self.read()), set()
        self.program, self.login, self.limits = {}, {}, []

    def visit(self, login, requests, seconds=None):
        self.limits.append(seconds)
        return super().visit(login, requests)

    def _serve(self, address, request):
        report, machine = super()._serve(address, request), self.machines[address]
        key, is_wrong = f"{PREFIX}members/{address}", machine.stored not in self.users.items()
        if not report.has_answered or key not in request.members:
            return report
        is_loaded = machine.stored == machine.loaded and not is_wrong
        login = StoredLogin(key, is_loaded, "wrong password" * is_wrong, is_wrong)
        if address == PRIMARY:
            login = replace(login, **self.login)
            report = replace(report, programs=(replace(*report.programs, **self.program),))
        return replace(report, stored_logins=(login,))

    def reader(self, asked, _):
        return nullcontext(
            SimpleNamespace(
                can_log_in=lambda: asked.members[0].name not in self.down,
                accepts=lambda *login: login in self.users.items(),
            )
        )


@pytest.fixture
def world(monkeypatch):
    # These are shared, so they must not see the patches.
    state(), state(auth_token="jwt"), learner_state()
    made = Servers()
    monkeypatch.setattr(observer, "visit", made.visit)
    # The mocks export no private keys.
    monkeypatch.setattr(CertificateRecord, "identity", property(lambda own: (own.pem, own.pem)))
    monkeypatch.setattr(observer.scopes, "view", lambda *_, **__: made.keys)
    monkeypatch.setattr(observer, "ScopeReader", made.reader)
    for name in ("progress", "summary"):
        monkeypatch.setattr(display, name, print)
    return made


def review(stack):
    """Return the refusals, or else the warnings."""
    stack = checked(observation.patroni_logins(stack), CheckStage.STORED_LOGINS)
    if not stack.refusals:
        stack = checked(observation.mended_logins(stack), CheckStage.MENDED)
    return [*stack.refusals] or [*stored_logins.warnings(stack)]


@pytest.mark.parametrize(
    "changes",
    [
        RESTART,
        QUOTA,
        {"size": 2},
        {"last": {"repair": 1}},
        {"last": {"rejoin": 1}},
        {"auth_token": "jwt"},
        {"ca_trusted": (1, 2), "ca_signing": 1},
        RESTART | {"accept_demotion": ("main",)},
        RESTART | {"clients": (replace(CLIENT, password="new"),)},
        RESTART | {"clients": (replace(CLIENT, name="next"),)},
        RESTART | {"last": {"lost": True}},
    ],
)
def test_only_the_wrong_login_is_mended_and_no_user_changes(world, changes):
    assert review(edit(**changes)) == []
    assert (world.logins, world.changes) == ({RIGHT}, ["write", f"reload {PRIMARY}"])


@pytest.mark.parametrize(
    "fields",
    [
        {"repeats_rollout": True},
        {"starts_early": True},
        {"move": MovePlan(begins=False, is_pending=True, expects_data_from="")},
    ],
)
def test_a_reverted_rollout_and_a_move_restart_too(world, fields):
    members = (stack := edit()).clusters[0].members
    again = {name: replace(each, **fields) for name, each in members.items()}
    assert (review(with_plan(stack, members=again)), world.logins) == ([], {RIGHT})


@pytest.mark.parametrize(("step", "login"), [("member", RIGHT), ("config", WRONG)])
def test_a_member_that_pulumi_replaces_stops_too(world, step, login):
    stack = in_run(edit(), replaced=(f"**::etcd-2-{step}",))
    member = ResourceRecord("urn::etcd-2-member", "Command", membership_of="etcd-2")
    stack = replace(stack, previous=replace(stack.previous, resources=(member,)))
    assert (review(stack), world.primary.loaded) == ([], login)


@pytest.mark.parametrize("kind", ["simple", "jwt"])
def test_a_new_user_ends_only_signed_tokens(world, kind):
    before = state(auth_token=kind) if kind == "jwt" else state()
    review(stack_plan_of(before, model(auth_token=kind, users=(User("app", ()),))))
    assert bool(world.visits) is (kind == "jwt")


@pytest.mark.parametrize(
    ("changes", "run"),
    [
        ({}, {}),
        ({"size": 4}, {}),
        (RESTART, {"is_update": False}),
        (RESTART, {"is_limited": True, "targets": ("**::dns-*", "**::etcd-b-1-rollout")}),
    ],
)
def test_a_run_that_ends_no_token_asks_nobody(world, changes, run):
    assert (review(in_run(edit(**changes), **run)), world.visits) == ([], [])


def test_a_preview_announces_it_and_changes_nothing(world):
    stack = in_run(edit(**RESTART), is_preview=True)
    assert (review(stack), world.changes) == ([], [])
    (text,) = mending(observation.patroni_logins(stack))
    assert f"Patroni on {PRIMARY} fails (wrong password). Before any member changes," in text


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
    assert 'set etcd_accept_demotion: ["main"]' in str(*found)
    assert review(in_run(edit(**RESTART, accept_demotion=("main",)), **run)) == LEFT
    assert world.changes == []


def test_without_a_recorded_login_a_corrected_file_is_the_way_out(world):
    world.users["main"] = "set by hand"
    assert review(edit(**RESTART)) == REFUSED
    for each in world.machines.values():
        each.stored = ("main", "set by hand")
    assert (review(edit(**RESTART)), world.changes) == (UNCHECKED, [])


def test_a_timeout_and_a_silent_server_only_warn(world):
    world.login = {"error": "no answer in time", "is_rejected": False, "is_loaded": True}
    world.machines[REPLICA].is_down = True
    assert (found := review(edit(**RESTART))) == UNCHECKED
    assert f"{PRIMARY}, the primary of main, has no result (no answer in time)" in str(*found)
    assert f"{REPLICA}: it could not be inspected" in str(*found)


def test_a_timeout_excuses_no_file_that_was_not_loaded(world):
    world.login = {"error": "no answer in time", "is_rejected": False}
    assert (review(edit(**RESTART)), world.logins) == (UNCHECKED, {RIGHT})
    world.primary.loaded, world.primary.ignores_reload = WRONG, True
    assert review(edit(**RESTART)) == REFUSED


def test_a_timeout_after_the_mend_does_not_take_back_a_rejection(world):
    stack = observation.patroni_logins(edit(**RESTART))
    world.login = {"error": "no answer in time", "is_rejected": False}
    assert [*stored_logins.refusals(observation.mended_logins(stack))] == REFUSED


@pytest.mark.parametrize(("changes", "alarms"), [(RESTART, ()), (QUOTA, {"NOSPACE"})])
def test_a_silent_primary_is_named_as_such(world, changes, alarms):
    world.primary.is_down, world.keys = True, replace(world.keys, alarms=alarms)
    assert (found := review(edit(**changes))) == UNCHECKED
    assert f"{PRIMARY}, the primary of main" in str(*found)
    assert "demotes its primary" in str(*found)


@pytest.mark.parametrize("hosts", [None, replace(MAIN.delivery, servers=MAIN.delivery.servers[1:])])
def test_a_server_that_leaves_hosts_is_named_and_not_contacted(world, hosts):
    assert (
        found := review(edit(**RESTART, clients=(replace(CLIENT, delivery=hosts),)))
    ) == UNCHECKED
    assert f"{PRIMARY}, the primary of main" in str(*found)
    assert PRIMARY not in world.visits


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


REPAIRS = [{"last": {"lost": True}}, {"last": {"rejoin": 1}}, {"last": {"repair": 1}}, {"size": 2}]


@pytest.mark.parametrize("changes", REPAIRS)
def test_the_repair_of_a_member_that_is_down_waits_for_no_server(world, changes):
    world.down = {"etcd-3"}
    assert (review(edit(**changes)), world.visits) == ([], [])


def with_learner(**changes):
    return stack_plan_of(learner_state(), model(**changes))


@pytest.mark.parametrize("changes", [{"size": 2}, {"last": {"learner": True, "repair": 1}}])
def test_the_removal_or_repair_of_a_learner_is_never_held(world, changes):
    world.program = {"is_foreign": True}
    assert (review(with_learner(**changes)), world.visits) == ([], [])
    assert deferral(half_done(with_learner(**changes, **RESTART))).serving == {"etcd-1", "etcd-2"}


def test_the_restart_of_a_learner_is_no_repair(world):
    world.program = {"is_foreign": True}
    assert review(half_done(with_learner(last={"learner": True}, **RESTART))) == REFUSED


def test_a_restore_waits_for_no_server_and_says_so(world):
    found = review(edit(restore=Restore(1, "latest"), **RESTART))
    assert (found, world.visits) == (UNCHECKED, [])
    assert "demotes its primary" not in str(*found)


def test_neither_does_an_expired_ca(world):
    stack = edit(**RESTART)
    pki = replace(stack.clusters[0].pki, expired_ca=ExpiredCa(is_postdated=False, is_replaced=True))
    assert (review(with_plan(stack, pki=pki)), world.visits) == (UNCHECKED, [])


@pytest.mark.parametrize("reading", [{"is_stale": True}, {"error": "timed out"}])
def test_nobody_is_asked_while_etcd_takes_no_login(world, reading):
    world.keys = PatroniView(replace(world.read(), **reading))
    assert (review(edit(**QUOTA)), world.visits) == (UNCHECKED, [])


@pytest.mark.parametrize("alarms", [{"NOSPACE"}, None])
def test_a_higher_quota_mends_the_login_first_but_in_limited_time(world, alarms):
    world.keys = replace(world.keys, alarms=alarms)
    assert (review(edit(**QUOTA)), world.logins, {*world.limits}) == ([], {RIGHT}, {20})


def test_a_cure_goes_on_when_its_time_is_over(world, monkeypatch):
    world.keys = replace(world.keys, alarms={"NOSPACE"})
    clock = SimpleNamespace(monotonic=lambda: 100 * len(world.changes))
    monkeypatch.setattr(observer, "time", clock)
    assert (review(edit(**QUOTA)), world.changes) == (LEFT, ["write"])


@pytest.mark.parametrize(
    ("changes", "alarms", "result"),
    [
        (QUOTA, {"NOSPACE"}, LEFT),
        (QUOTA, None, LEFT),
        ({"last": {"rejoin": 1}}, {"CORRUPT"}, LEFT),
        (QUOTA, (), REFUSED),
        (QUOTA, {"CORRUPT"}, REFUSED),
        (RESTART, {"NOSPACE"}, REFUSED),
        (RESTART, None, REFUSED),
        ({"size": 2}, {"NOSPACE"}, REFUSED),
    ],
)
def test_an_alarm_waives_the_refusal_only_for_its_cure(world, changes, alarms, result):
    world.program, world.keys = {"is_foreign": True}, replace(world.keys, alarms=alarms)
    assert review(edit(**changes)) == result


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({}, "raise etcd_repair on the host of etcd-3"),
        ({"size": 2}, "keep the removal of etcd-3"),
        ({"last": {"lost": True}}, "keep the removal of etcd-3"),
        ({"last": {"rejoin": 1}}, "keep your edit of the host of etcd-3"),
        ({"last": {"repair": 1}}, "keep your edit of the host of etcd-3"),
    ],
)
def test_a_repair_with_a_restart_is_refused_for_the_repair_alone(world, changes, named):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    assert (found := review(edit(**RESTART, **changes))) == REFUSED
    assert f"{named}, undo all other changes" in str(*found)


@pytest.mark.parametrize("changes", [{}, *REPAIRS])
def test_a_half_done_rollout_does_the_repair_and_defers_the_restarts(world, changes):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    stack = half_done(edit(**RESTART, **changes))
    assert review(in_run(stack, is_preview=True)) == [Code("stored-login-defers")]
    assert review(stack) == []
    assert deferral(stack).serving == {"etcd-1", "etcd-2"}
    assert deferral(stack).leaving == (("etcd-3",) if "size" in changes else ())
    assert deferral(in_run(stack, is_limited=True)).leaving == ()


def test_a_serving_voter_does_not_leave_in_a_deferral(world):
    world.program, world.down = {"is_foreign": True}, {"etcd-1"}
    assert deferral(half_done(edit(**RESTART, size=2))).leaving == ()


@pytest.mark.parametrize("kind", ["simple", "jwt"])
@pytest.mark.parametrize(
    "fields", [{"rotations": CredentialRotations((PASSWORD,))}, {"applied_passwords": {"new": "x"}}]
)
def test_a_half_done_change_of_users_defers_only_with_signed_tokens(world, kind, fields):
    world.program, world.down = {"is_foreign": True}, {"etcd-3"}
    stack = edit(**RESTART, auth_token=kind)
    stack = with_previous(stack, access=replace(stack.clusters[0].previous.access, **fields))
    assert bool(deferral(stack)) is (kind == "jwt")


def test_a_half_done_rollout_can_replace_a_rejected_certificate(world):
    world.login = {"is_rejected": True, "error": "certificate expired"}
    assert "first run an update without this edit" in str(*review(edit(**RESTART)))
    assert (found := review(half_done(edit(**RESTART)))) == REFUSED
    assert "raise its `cert_generation`" in str(*found)
    raised = half_done(edit(**RESTART, clients=(replace(CLIENT, cert_generation=2),)))
    assert "again, which first delivers the new certificate" in str(deferral(raised).problem)
    world.login = {"is_loaded": False}
    assert review(raised) == REFUSED


def adopting(stopped=()):
    stack = edit()
    members = stack.clusters[0].members
    members = {name: replace(each, action=MemberAction.ADOPT) for name, each in members.items()}
    stack = replace(stack, observed=replace(stack.observed, stopped_in_adoption=stopped))
    adoption = SimpleNamespace(found=object(), is_pending=True)
    return with_plan(stack, adoption=adoption, members=members)


def test_an_adoption_ends_tokens_also_after_its_last_member(world):
    stack = with_plan(adopting(), members=edit().clusters[0].members)
    assert (review(stack), world.logins) == ([], {RIGHT})


def test_an_interrupted_adoption_starts_the_member_that_it_has_stopped(world):
    world.program = {"is_foreign": True}
    assert review(half_done(adopting())) == REFUSED
    assert deferral(half_done(adopting(["etcd-2"]))).serving == {"etcd-1", "etcd-3"}


@pytest.mark.parametrize(("target", "loaded"), [("etcd-1-rollout", RIGHT), ("etcd-3-*", WRONG)])
def test_a_limited_run_mends_if_it_reaches_a_serving_voter(world, target, loaded):
    world.down = {"etcd-3"}
    found = review(in_run(edit(**RESTART), is_limited=True, targets=(f"**::{target}",)))
    assert (found, world.primary.loaded) == ([], loaded)


@pytest.mark.parametrize(("alarms", "loaded"), [((), WRONG), ({"NOSPACE"}, RIGHT)])
def test_only_a_cure_reloads_the_primary_although_a_replica_fails(world, alarms, loaded):
    world.keys = replace(world.keys, alarms=alarms)
    world.machines[REPLICA] = replace(world.primary, ignores_reload=True)
    assert (review(edit(**QUOTA)), world.primary.loaded) == (LEFT if alarms else REFUSED, loaded)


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
    assert (review(stack), world.visits) == (UNCHECKED, [])


@pytest.mark.parametrize("login", [RIGHT, WRONG])
def test_only_a_mend_counts_for_the_closing_wait(world, monkeypatch, login):
    current = run.EngineRun()
    monkeypatch.setattr(run, "current", lambda: current)
    world.primary.stored = world.primary.loaded = login
    assert not review(edit(**RESTART))
    assert current.has_acted == (login == WRONG)
