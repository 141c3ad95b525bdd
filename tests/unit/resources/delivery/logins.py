"""Plans and simulated servers for the review of Patroni's logins."""

from contextlib import nullcontext
from copy import deepcopy
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest

from etcd_component.model import User
from etcd_component.observe.clients import scopes, voters
from etcd_component.observe.clients import stored_logins as observer
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import rule
from etcd_component.plan.types import MemberAction
from etcd_component.resources.messages import display
from etcd_component.resources.review import observation
from etcd_component.resources.review.login_correction import correct_logins
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.protocol.delivery import StoredLogin
from etcd_component.state.last_update import parse
from etcd_component.state.records.pki import CertificateRecord
from etcd_component.status.collect import nodes, stored_scopes
from tests.unit.helpers.clients.simulated_servers import (
    MAIN,
    PREFIX,
    PRIMARY,
    World,
)
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.exported import with_client_certificates
from tests.unit.helpers.state.half_done import exported

CLIENT = replace(MAIN, password="old")
RIGHT, WRONG = ("main", "old"), ("main", "outdated")
REFUSED = [Code("stored-login-unsafe")]
SILENT, UNREAD = [Code("stored-login-silent")], [Code("patroni-keys-unread")]
LEFT, UNCHECKED = [Code("stored-login-left")], [Code("stored-login-unchecked")]
RESTART, QUOTA = {"election_timeout": 2000}, {"quota_bytes": 2**34}
SIGNED = {"auth_token": "jwt", "users": (User("app", ()), User("tool", (), password="given"))}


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


# Build the shared states before any patch. A test of `dev/guards` would also have no time for that.
state(), state(**SIGNED), learner_state()


def edit(**changes):
    return stack_plan_of(state(), model(**changes))


def with_plan(stack, **fields):
    return replace(stack, clusters=(replace(*stack.clusters, **fields),))


def with_previous(stack, **fields):
    return with_plan(stack, previous=replace(stack.clusters[0].previous, **fields))


def half_done(stack):
    return with_previous(stack, under_way=frozenset({Operation.RESTART}))


def deferral(stack):
    return correct_logins(observation.try_patroni_logins(stack)).clusters[0].deferral


class Servers(World):
    """The primary has loaded an outdated password, and lives on its token."""

    def __init__(self):
        super().__init__()
        self.primary = self.machines[PRIMARY]
        self.primary.stored = self.primary.loaded = WRONG
        self.keys, self.down = PatroniView(self.read()), set()
        self.program, self.login, self.report, self.limits = {}, {}, {}, []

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
            report = replace(report, **self.report)
        return replace(report, stored_logins=(login,))

    def view(self):
        """Return the keys with the failsafe mode on, so that only a login can stop an update."""
        found = tuple(replace(each, is_failsafe=True) for each in self.keys.reading.scopes)
        reading = replace(self.keys.reading, scopes=found)
        return replace(self.keys, reading=reading, down=frozenset(self.down))

    def _status(self, name):
        if name in self.down:
            return ObservedMember(error="its port is closed")
        return ObservedMember(error="", reached=True, healthy=len(self.down) < 2)

    def reader(self, asked, _):
        return nullcontext(
            SimpleNamespace(
                query_voters=lambda: ({e.name: self._status(e.name) for e in asked.members}, ()),
                accepts=lambda *login: login in self.users.items(),
            )
        )


@pytest.fixture
def world(monkeypatch):
    made = Servers()
    monkeypatch.setattr(observer, "visit", made.visit)
    # The mocks export no private keys.
    monkeypatch.setattr(CertificateRecord, "identity", property(lambda own: (own.pem, own.pem)))
    monkeypatch.setattr(scopes, "read_view", lambda *_, **__: made.view())
    for module in (observer, voters):
        monkeypatch.setattr(module, "ScopeReader", made.reader)
    monkeypatch.setattr(stored_scopes, "read_from", lambda *_: None)
    monkeypatch.setattr(nodes, "inspect", lambda *_, **__: "no answer")
    for name in ("progress", "summary"):
        monkeypatch.setattr(display, name, print)
    return made


def review(stack):
    """Return the refusals, or else the warnings."""
    stack = run_stages(observation.try_patroni_logins(stack), CheckStage.STORED_LOGINS)
    if not stack.refusals:
        stack = run_stages(correct_logins(stack), CheckStage.CORRECTED_LOGINS)
    return [*stack.refusals] or [*rule.warnings(stack)]


def adopting(stopped=()):
    stack = edit()
    members = stack.clusters[0].members
    members = {name: replace(each, action=MemberAction.ADOPT) for name, each in members.items()}
    stack = having_seen(stack, stopped_in_adoption=stopped, to_adopt={"etcd": {}})
    adoption = SimpleNamespace(found=object(), is_pending=True)
    return with_plan(stack, adoption=adoption, members=members)


def with_access(stack, **fields):
    return with_previous(stack, access=replace(stack.clusters[0].previous.access, **fields))


def signed(**changes):
    return stack_plan_of(state(**SIGNED), model(**SIGNED | changes))
