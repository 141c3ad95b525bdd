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
from etcd_component.preview.changes.deliveries import mending
from etcd_component.resources.delivery import before_steps
from etcd_component.resources.engine import run
from etcd_component.resources.messages import display
from etcd_component.resources.review import observation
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


def edit(**changes):
    return stack_plan_of(state(), model(**changes))


def with_plan(stack, **fields):
    return replace(stack, clusters=(replace(*stack.clusters, **fields),))


class Servers(World):
    """The primary has loaded an outdated password, and lives on its token."""

    def __init__(self):
        super().__init__()
        self.primary = self.machines[PRIMARY]
        self.primary.stored = self.primary.loaded = WRONG
        self.keys, self.down = PatroniView(self.read()), set()
        self.program, self.login = {}, {}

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
    state(), state(auth_token="jwt")  # These are shared, so they must not see the patches.
    made = Servers()
    for module in (observer, before_steps.visit):
        monkeypatch.setattr(module, "visit", made.visit)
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


def test_a_reverted_rollout_restarts_too(world):
    members = (stack := edit()).clusters[0].members
    again = {name: replace(each, repeats_rollout=True) for name, each in members.items()}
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

    monkeypatch.setattr(before_steps.visit, "visit", failing)
    assert review(edit(**RESTART)) == REFUSED


@pytest.mark.parametrize(
    ("program", "run", "way"),
    [
        ({"is_foreign": True}, {}, "back into its `etcd3` section"),
        ({"problem": "set its `config`"}, {}, "set its `config`"),
        ({}, {"is_limited": True, "targets": ("**-rollout",)}, "without --target"),
        ({}, {"is_limited": True, "targets": ("**::etcd-1-rollout",)}, "without --target"),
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
    assert (review(edit(**RESTART)), world.changes) == (LEFT, [])


def test_a_timeout_and_a_silent_server_only_warn(world):
    world.login = {"error": "no answer in time", "is_rejected": False}
    world.machines[REPLICA].is_down = True
    assert (found := review(edit(**RESTART))) == UNCHECKED
    assert f"{PRIMARY} has no result (no answer in time)" in str(*found)
    assert f"{REPLICA}: it could not be inspected" in str(*found)


@pytest.mark.parametrize(
    ("changes", "alarms", "is_at_risk"),
    [(RESTART, (), True), (QUOTA, {"NOSPACE"}, True), ({"last": {"lost": True}}, (), False)],
)
def test_a_restart_without_the_check_warns_of_the_demotion(world, changes, alarms, is_at_risk):
    world.primary.is_down, world.keys = True, replace(world.keys, alarms=alarms)
    assert (found := review(edit(**changes))) == UNCHECKED
    assert ("demotes its primary" in str(*found)) is is_at_risk


def test_a_patroni_that_no_longer_renews_its_key_holds_nothing_up(world):
    (scope,) = world.keys.reading.scopes
    silent = replace(scope, servers=(replace(scope.servers[0], lease_age=25), scope.servers[1]))
    world.keys = PatroniView(replace(world.keys.reading, scopes=(silent,)))
    assert (review(edit(**RESTART)), world.changes) == ([], [])


def test_neither_does_one_that_was_started_with_another_etcd(world):
    world.program, world.login = {"is_foreign": True}, {"is_loaded": True}
    assert (review(edit(**RESTART)), world.changes) == ([], [])


@pytest.mark.parametrize(
    "changes",
    [
        {"restore": Restore(1, "latest")},
        {"last": {"lost": True}},
        {"last": {"rejoin": 1}},
        {"last": {"repair": 1}},
        {"size": 2},
    ],
)
def test_a_recovery_waits_for_no_server_and_says_so(world, changes):
    world.down = {"etcd-3"}
    assert (review(edit(**changes)), world.visits) == (UNCHECKED, [])


def test_neither_does_an_expired_ca(world):
    stack = edit(**RESTART)
    pki = replace(stack.clusters[0].pki, expired_ca=ExpiredCa(is_postdated=False, is_replaced=True))
    assert (review(with_plan(stack, pki=pki)), world.visits) == (UNCHECKED, [])


@pytest.mark.parametrize(
    ("alarms", "reading"),
    [({"NOSPACE"}, {}), (None, {}), ((), {"is_stale": True}), ((), {"error": "timed out"})],
)
def test_a_higher_quota_is_a_recovery_unless_etcd_is_seen_to_take_writes(world, alarms, reading):
    world.program = {"is_foreign": True}
    assert review(edit(**QUOTA)) == REFUSED
    world.keys, world.visits = PatroniView(replace(world.read(), **reading), alarms=alarms), []
    assert (review(edit(**QUOTA)), world.visits) == (UNCHECKED, [])


def test_a_restart_that_may_bring_back_a_member_is_not_refused(world):
    world.program, world.down = {"is_foreign": True}, {"etcd-1"}
    assert review(edit(**RESTART)) == LEFT


@pytest.mark.parametrize(("target", "result"), [("etcd-1-rollout", REFUSED), ("etcd-*", [])])
def test_a_limited_run_is_a_recovery_only_if_it_reaches_that_member(world, target, result):
    world.down = {"etcd-3"}
    assert review(in_run(edit(**RESTART), is_limited=True, targets=(f"**::{target}",))) == result


@pytest.mark.parametrize(("down", "loaded"), [(set(), WRONG), ({"etcd-3"}, RIGHT)])
def test_a_recovery_reloads_the_primary_although_a_replica_fails(world, down, loaded):
    world.down, world.machines[REPLICA] = down, replace(world.primary, ignores_reload=True)
    assert (review(edit(**RESTART)), world.primary.loaded) == (LEFT if down else REFUSED, loaded)


@pytest.mark.parametrize("change", ["is_renamed", "may_lead_elsewhere"])
def test_a_file_with_another_scope_name_or_etcd_is_not_reloaded(world, change):
    world.login = {change: True}
    assert (review(edit(**RESTART)), world.changes) == (REFUSED, [])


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
