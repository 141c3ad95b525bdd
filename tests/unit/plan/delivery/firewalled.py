"""A review of a cluster whose primary is behind a firewall."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from etcd_component.observe.clients import known_members, scopes, voters
from etcd_component.observe.clients import stored_logins as observer
from etcd_component.plan.observations import PatroniView
from etcd_component.resources.messages import display
from etcd_component.resources.review import observation
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.state.records.pki import CertificateRecord
from etcd_component.status.collect import nodes
from tests.unit.helpers.clients.firewalls import FirewalledWorld
from tests.unit.helpers.clients.simulated_servers import PRIMARY
from tests.unit.helpers.plan.checking import in_run


@pytest.fixture
def world(monkeypatch):
    made = FirewalledWorld()
    made.closed[PRIMARY], made.down, made.alarms = {1, 2}, set(), ()
    made.endpoints = {}

    def ask_agents(agents):
        return {name: each for name, each in made.endpoints.items() if name in agents}

    def status(name):
        if name in made.down:
            return ObservedMember(error="its port is closed")
        return ObservedMember(error="", reached=True, healthy=True)

    def reader(asked, _):
        found = {each.name: status(each.name) for each in asked.members}
        return nullcontext(
            SimpleNamespace(query_voters=lambda: (found, ()), accepts=lambda *_: True)
        )

    def read_view(*_, **__):
        return PatroniView(made.read(), alarms=made.alarms, down=frozenset(made.down))

    monkeypatch.setattr(observer, "visit", lambda login, asked, *_: made.visit(login, asked))
    # The mocks export no private keys.
    monkeypatch.setattr(CertificateRecord, "identity", property(lambda own: (own.pem, own.pem)))
    for module in (observer, voters):
        monkeypatch.setattr(module, "ScopeReader", reader)
    monkeypatch.setattr(scopes, "read_view", read_view)
    monkeypatch.setattr(known_members, "ask_agents", ask_agents)
    monkeypatch.setattr(nodes, "inspect", lambda *_, **__: "no answer")
    for name in ("progress", "summary"):
        monkeypatch.setattr(display, name, print)
    return made


def observe(stack, **run):
    return observation.try_patroni_logins(in_run(stack, **{"is_preview": True, **run}))
