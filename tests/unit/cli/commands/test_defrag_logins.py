"""`etcd-cluster defrag` restarts no voter under a Patroni that could not log in again."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.model import Client, Delivery
from etcd_component.model.rbac import Permission
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import LOOK, DeliveryReport, StoredLogin
from etcd_component.status.collect import desired, scopes, servers
from tests.unit.cli.fake_nodes import fake
from tests.unit.cli.stacks import run, state_of
from tests.unit.helpers.program.recording import cluster, node, recorded

__all__ = ["fake"]

ADDRESS, PREFIX, KEY = "10.10.20.10", "/pg/main/", "/pg/main/members/db-1"
LATE = Server("db-1", hosts=(ADDRESS,), lease_age=25)
READING = ScopesReading((Scope(PREFIX, name="main", leader="db-1", servers=(LATE,)),))
REJECTED = StoredLogin(KEY, is_loaded=False, error="wrong password", is_rejected=True)
NAMED = "etcd rejects the login of the primary db-1 of main (wrong password)"


@pytest.fixture
def defrag(fake, monkeypatch, capsys):
    state, delivery = state_of(recorded(cluster(3))), Delivery((node(ADDRESS),))
    (formed,) = desired.read(state["deployment"], "test")
    client = Client("pg", "patroni", Permission("readwrite", "prefix", PREFIX), delivery=delivery)
    bundle = ClientBundle("etcd", "pg", "patroni", PREFIX, ("a:1",), "", "", "", "")
    hosted = servers.HostedClient(client, request(bundle, delivery, LOOK))
    formed = replace(formed, hosted=(hosted,), patroni_clients={"pg": PREFIX})
    fake.has_alarm = False

    def sweep(
        *flags,
        logins=(REJECTED,),
        version="3.6.4",
        reading=READING,
        alarms=set,
        rolled_out=True,
        **fields,
    ):
        visits = []

        def visit(login, requests):
            (sent,) = requests
            assert (sent.mode, sent.members, sent.local_members) == (LOOK, (KEY,), (KEY,))
            visits.append(login.user)
            return [DeliveryReport("pg", stored_logins=logins)]

        members = [
            replace(each, version=version, files=replace(each.files, rolled_out=rolled_out))
            for each in formed.members
        ]
        monkeypatch.setattr(
            desired, "read", lambda *_: [replace(formed, members=members, **fields)]
        )
        monkeypatch.setattr(servers, "visit", visit)
        monkeypatch.setattr(scopes.ScopeReader, "read", lambda *_, **__: reading)
        monkeypatch.setattr(scopes.ScopeReader, "alarms", lambda _: alarms())
        status = run("defrag", "test", *flags, state=state)[0]
        text = " ".join("".join(capsys.readouterr()).split())
        return SimpleNamespace(ends=(status, len(fake.defragmented)), text=text, visits=visits)

    return sweep


@pytest.mark.parametrize(
    "cause",
    [
        {"version": "3.6.4"},
        {"clients": {"k8s": "kubernetes"}},
        {"reading": replace(READING, skipped=("/registry/",))},
        {"rolled_out": False},
    ],
)
def test_a_rejected_login_refuses_a_restart(defrag, cause):
    result = defrag(**{"version": "3.6.5"} | cause)
    assert result.ends == (1, 0)
    assert NAMED in result.text
    assert "Fix: run `etcd-cluster up test`" in result.text
    assert "by hand, also reload Patroni" in result.text


@pytest.mark.parametrize(("version", "learners"), [("3.6.5", ()), ("3.6.4", (2, 3))])
def test_no_server_is_asked_unless_a_voter_restarts(defrag, fake, version, learners):
    for seq in learners:
        fake.change(f"etcd-{seq}", is_voter=False)
    result = defrag(version=version)
    assert (result.ends, result.visits) == ((0, 3), [])


def test_a_loaded_login_is_tried_once_with_the_given_user(defrag):
    result = defrag("--ssh-user", "other", logins=(StoredLogin(KEY, is_loaded=True),))
    assert (result.ends, result.visits) == ((0, 3), ["other"])
    assert "Patroni" not in result.text


@pytest.mark.parametrize(
    ("situation", "words"),
    [
        ({"alarms": lambda: {"NOSPACE"}}, NAMED),
        ({"alarms": lambda: None}, NAMED),
        ({"reading": replace(READING, is_stale=True)}, NAMED),
        ({"reading": ScopesReading(error="timed out")}, "cannot be read (timed out)"),
        ({"logins": ()}, "confirmed the login of the primary db-1"),
        ({"hosted": ()}, "confirmed the login of the primary db-1"),
        ({"logins": (replace(REJECTED, is_rejected=False),)}, "confirmed the login"),
        ({"logins": (StoredLogin(KEY, is_loaded=False),)}, "not seen to load"),
    ],
)
def test_anything_else_gives_one_warning(defrag, situation, words):
    result = defrag(**situation)
    assert (result.ends, result.text.count(words)) == ((0, 3), 1)


@pytest.mark.parametrize(("cure", "restarts"), [("disarm", 0), ("defrag", 1)])
def test_the_restarts_end_as_soon_as_writes_are_back(defrag, fake, cure, restarts):
    fake.has_alarm = True
    result = defrag(alarms=lambda: set() if cure in dict(fake.calls) else {"NOSPACE"})
    assert result.ends == (1, restarts)
