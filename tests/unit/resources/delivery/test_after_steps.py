"""Which runs deliver, what their outputs say, and what waits for a server."""

import asyncio
import threading
from contextlib import nullcontext
from dataclasses import replace

import pulumi
import pytest

from etcd_component.model import Delivery
from etcd_component.resources.delivery import after_steps
from etcd_component.resources.engine.update_end import UpdateEnd
from etcd_component.resources.steps.servers import Servers
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state.last_update import parse
from tests.unit.helpers.clients.simulated_servers import (
    HOSTS,
    MAIN,
    REPLICA,
    Machine,
    World,
)
from tests.unit.helpers.program.real_run import as_in_a_real_run, as_under_mocks
from tests.unit.helpers.program.recording import cluster, node, record, recorded
from tests.unit.helpers.state.exported import export, record_of


def model(size=1, **fields):
    return cluster(size, clients=(replace(MAIN, **{"password": "old"} | fields),))


def update(declared, former=None, **options):
    before = parse(export(recorded(former or model()), revealed=True))
    state = {name: {"stdout": each.stdout} for name, each in before.commands.items()}
    return record(declared, before=before, state=state, **options)


def password_in(made):
    outputs = made.outputs["etcd"]
    assert outputs["clients"]["main"]["user"] == "main"
    assert outputs["clients"]["main"]["password"] == outputs["user_passwords"]["main"]
    return outputs["user_passwords"]["main"]


def left_open(made):
    return record_of(parse(export(made, revealed=True))).access.rotations.unfinished


@pytest.fixture
def world(monkeypatch):
    # These are shared, so they must not see the patches.
    for size in (1, 2):
        recorded(model(size))
    world = World()
    world.warnings = []
    as_in_a_real_run(monkeypatch, after_steps)
    monkeypatch.setattr(after_steps, "Site", lambda *_: world.site)
    monkeypatch.setattr("pulumi.warn", world.warnings.append)
    return world


@pytest.mark.parametrize(
    ("option", "delivers"),
    [("YES", True), ("PLAN", True), ("TARGET", False), ("EXPECT_NO_CHANGES", False)],
)
def test_which_updates_deliver(world, monkeypatch, option, delivers):
    monkeypatch.setenv(f"PULUMI_OPTION_{option}", "true")
    made = update(model(password="new"))
    assert (bool(world.visits), bool(left_open(made))) == (delivers, not delivers)
    assert password_in(made) == world.users["main"] == ("new" if delivers else "old")
    assert ("stay valid" in str(world.warnings)) is not delivers


def test_a_preview_visits_nobody(world):
    update(model(password="new"), preview=True)
    assert world.visits == []


def test_mocks_visit_nobody(world, monkeypatch):
    as_under_mocks(monkeypatch)
    update(model(password="new"))
    assert world.visits == []


def test_nothing_is_delivered_after_a_failed_step(world):
    def fail():
        after_steps.run.current().failed.append("etcd-1-rollout")

    made = update(model(password="new"), program=fail)
    assert (world.visits, password_in(made)) == ([], "old")


def test_outputs_keep_the_old_password_while_a_server_is_down(world):
    world.machines[REPLICA].is_down = True
    made = update(model(password="new"))
    assert (password_in(made), left_open(made)[0].passwords) == ("old", ("old",))
    assert f"{REPLICA} does not answer" in str(world.warnings)


@pytest.mark.parametrize(
    ("edit", "fails"),
    [
        ({"password": "new"}, False),
        ({"cert_generation": 2, "revoked": (1,)}, True),
        ({"name": "next"}, True),
    ],
)
def test_only_access_that_was_to_end_fails_the_update(world, monkeypatch, edit, fails):
    end, world.machines[REPLICA].is_down = UpdateEnd(), True
    monkeypatch.setattr(after_steps.interceptor, "update_end", lambda: end)
    update(model(**edit))
    with pytest.raises(pulumi.RunError, match="was to end") if fails else nullcontext():
        end.run(lambda: None)


def test_an_unexpected_error_fails_no_update(world):
    world.visit = lambda *_: {}["a secret"]
    assert password_in(update(model(password="new"))) == "old"
    assert "KeyError in etcd_component.resources.delivery.deployer, line " in str(world.warnings)
    assert "a secret" not in str(world.warnings)


@pytest.mark.parametrize("part", ["Procedure._release", "closing_lines.describe_changes"])
def test_a_crash_keeps_the_other_warnings(world, monkeypatch, part):
    world.machines[REPLICA].is_down = True
    monkeypatch.setattr(f"{after_steps.__name__}.{part}", lambda _: 1 / 0)
    update(model(password="new"))
    assert "ZeroDivisionError in " in str(world.warnings)
    assert f"{REPLICA} does not answer" in str(world.warnings)


def test_a_member_leaves_while_the_servers_get_the_new_endpoints(world, monkeypatch):
    deleting, end, endpoints, visit = threading.Event(), UpdateEnd(), set(), world.visit

    def hanging(login, requests):
        assert deleting.wait(60)
        endpoints.update(each.endpoints for each in requests)
        return visit(login, requests)

    world.visit = hanging
    monkeypatch.setattr(after_steps.interceptor, "update_end", lambda: end)
    update(model(1), model(2))
    end.run(deleting.set)
    assert endpoints == {model(1).endpoints}


@pytest.fixture
def resolve_late(monkeypatch):
    """Let `hosts` resolve to the deliveries in this dict, once the passwords are known."""
    deliveries, passwords, accepted = {}, [], after_steps.Deliveries.accepted_password

    def noting(*arguments):
        passwords.append(accepted(*arguments))
        return passwords[-1]

    async def resolved(_):
        while not passwords:
            await asyncio.sleep(0)
        await pulumi.Output.all(*passwords).future()
        return deliveries

    def install(**by_client):
        deliveries.update(by_client)
        monkeypatch.setattr(after_steps, "_OUTPUTS_SECONDS", 0)
        monkeypatch.setattr(after_steps.Deliveries, "accepted_password", noting)
        monkeypatch.setattr(Servers, "await_deliveries", resolved)

    return install


def test_a_server_may_wait_for_the_password_that_changes(world, resolve_late):
    late, read = "10.10.20.12", world.read()
    world.machines[late], world.read = Machine(), lambda: read
    resolve_late(main=Delivery((*HOSTS.servers, node(late))))
    made = update(model(password="new", delivery=replace(HOSTS, is_complete=False)))
    assert (password_in(made), world.logins, world.warnings) == ("new", {("main", "new")}, [])
    assert late in world.visits


def test_without_a_new_password_late_servers_are_awaited_and_visited_once(world, monkeypatch):
    async def resolved(_):
        await asyncio.sleep(0.2)
        return {"main": HOSTS}

    recorded(model())
    world.visits.clear()
    monkeypatch.setattr(after_steps, "_OUTPUTS_SECONDS", 0)
    monkeypatch.setattr(Servers, "await_deliveries", resolved)
    update(model(delivery=Delivery(HOSTS.servers[:1], is_complete=False)))
    assert (sorted(world.visits), world.warnings) == ([each.address for each in HOSTS.servers], [])


def test_a_password_waits_for_outputs_that_no_update_has_resolved(world, resolve_late, monkeypatch):
    by_hand = model(delivery=None)
    with monkeypatch.context() as mocked:
        as_under_mocks(mocked)
        recorded(by_hand)
    world.read = ScopesReading
    resolve_late(main=HOSTS)
    partial = Delivery(HOSTS.servers[:1], is_complete=False)
    made = update(model(password="new", delivery=partial), by_hand)
    assert (password_in(made), world.gaps) == ("old", [])
