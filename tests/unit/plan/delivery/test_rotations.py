"""What an edit retires is held, and recorded until a release. Mocks release nothing."""

import copy
import json
from dataclasses import replace
from functools import cache

import pytest

from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import Permission, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.plan.delivery.lasting_access import access_to_end
from etcd_component.plan.delivery.rotations import recorded_access_to_end
from etcd_component.preview.changes import deliveries
from etcd_component.shared.access.hold import Hold
from etcd_component.state import formats
from etcd_component.state.last_update import parse
from etcd_component.state.values import replace_secrets
from etcd_component.status.collect import desired, passwords
from etcd_component.status.collect.scopes import ScopeReader
from etcd_component.status.output import update_summary
from tests.unit.helpers.clients.simulated_servers import MAIN
from tests.unit.helpers.pki.client_certificates import current, resource, up
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export, record_of

OLD, NEW = "the-old-password", "the-new-password"
TOOL = replace(MAIN, name="tool", password=OLD)


def model(**fields):
    return cluster(1, clients=(replace(TOOL, **fields),))


@cache
def first(**fields):
    return up(model(**fields))


@cache
def held(**fields):
    return up(model(**fields), first())


def rotations(state, declared):
    return plan_of(parse(state), declared).delivery.rotations.unfinished


def serial(state):
    return (f"{current(state):x}",)


@pytest.mark.parametrize(
    "edit",
    [
        {},
        {"cert_generation": 2},
        {"delivery": None},
        {"delivery": None, "password": NEW},
        {"name": "next", "delivery": None},
        {"name": "next", "kind": "generic"},
        {"name": "next", "permission": Permission("readwrite", "prefix", "/pg/other/")},
    ],
)
def test_nothing_is_held_without_a_loss_or_a_successor(edit):
    assert rotations(first(), model(**edit)) == ()


def test_the_plan_names_only_the_held_users_that_stay():
    assert plan_of(parse(first()), model(password=NEW)).delivery.users == {"tool"}
    assert not plan_of(parse(first()), model(name="next")).delivery.users


@pytest.mark.parametrize("before", [{}, {"delivery": None}])
@pytest.mark.parametrize("password", [NEW, None])
def test_a_password_is_held(before, password):
    (found,) = rotations(first(**before), model(password=password))
    assert (found.hold, found.successors, found.passwords) == (Hold(("tool",)), ("tool",), (OLD,))


@pytest.mark.parametrize("generation", [1, 2])
def test_a_generated_password_changes_with_its_generation(generation):
    declared = model(password=None, password_generation=generation)
    assert len(rotations(first(password=None), declared)) == generation - 1


@pytest.mark.parametrize("before", [{}, {"delivery": None}])
@pytest.mark.parametrize("prefix", ["/pg/main/", "/pg/", "/pg/main/0/"])
def test_a_rename_holds_user_role_and_certificate(before, prefix):
    state, keys = first(**before), Permission("readwrite", "prefix", prefix)
    (found,) = rotations(state, model(name="next", permission=keys))
    assert (found.hold, found.successors) == (Hold(("tool",), ("tool",), serial(state)), ("next",))


def test_a_certificate_is_held_whether_revoked_by_generation_or_by_serial():
    by_serial = cluster(1, clients=(replace(TOOL, cert_generation=2),), revoked=serial(first()))
    for declared in (model(cert_generation=2, revoked=(1,)), by_serial):
        (found,) = rotations(first(), declared)
        assert found.hold == Hold(serials=serial(first()))


@pytest.mark.parametrize(("kind", "count"), [("patroni", 1), ("generic", 0)])
def test_an_established_client_succeeds_only_one_of_its_scope(kind, count):
    both = (replace(TOOL, kind=kind), replace(TOOL, kind=kind, name="other"))
    state = export(recorded(cluster(1, clients=both)), revealed=True)
    assert len(rotations(state, cluster(1, clients=both[1:]))) == count


@pytest.mark.parametrize("established", [(), ("a",), ("a", "b")])
def test_a_namespace_is_handed_to_the_clients_of_its_scopes_whenever_they_were_added(established):
    def with_prefix(name, prefix):
        return replace(TOOL, name=name, permission=Permission("readwrite", "prefix", prefix))

    parts = {name: with_prefix(name, f"/pg/{name}/") for name in "ab"}
    before = (with_prefix("all", "/pg/"), *map(parts.get, established))
    state = export(recorded(cluster(1, clients=before)), revealed=True)
    (found,) = rotations(state, cluster(1, clients=(*parts.values(),)))
    assert (found.hold.users, found.successors) == (("all",), ("a", "b"))


def test_a_change_of_login_holds_the_former_user():
    fields = {"kind": "generic", "login": "certificate", "password": None}
    (found,) = rotations(first(kind="generic"), model(**fields))
    assert found.hold == Hold(("tool",))
    (found,) = rotations(first(**fields), model(kind="generic"))
    assert found.hold == Hold(("tool" + CERT_SUFFIX,), (), serial(first(**fields)))


@pytest.mark.parametrize("is_killed", [False, True])
@pytest.mark.parametrize(
    ("declared", "successors"),
    [
        (model(password=NEW), ("tool",)),
        (model(), ("tool",)),
        (model(name="next"), ("next",)),
        (model(delivery=None), ()),
        (cluster(1), ()),
    ],
)
def test_no_edit_drops_a_rotation(declared, successors, is_killed):
    state = copy.deepcopy(held(password=NEW))
    if is_killed:
        former = resource(first(), resource_types.CLUSTER, "etcd")
        resource(state, resource_types.CLUSTER, "etcd").update(former)
    (found,) = rotations(state, declared)
    assert (found.hold.users, found.passwords) == (("tool",), (OLD, NEW))
    assert found.successors == successors


def test_the_summary_does_not_call_a_held_client_removed():
    def summary(declared):
        return update_summary.build(plan_of(parse(first()), declared), {}, is_over=True)

    assert "client tool was removed" in summary(cluster(1))
    assert summary(model(name="next")) == ""


def test_a_reverted_rename_holds_both_names():
    found = rotations(held(name="next"), model())
    assert {each.hold.users: each.successors for each in found} == {
        ("next",): ("tool",),
        ("tool",): ("tool",),
    }


@pytest.mark.parametrize(
    "edit", [{"password": NEW}, {"name": "next"}, {"cert_generation": 2, "revoked": (1,)}]
)
def test_a_finished_rotation_does_not_begin_again(edit):
    state = copy.deepcopy(held(**edit))
    assert rotations(state, model(**edit))
    ended = {"handovers": {"number": 1, "unfinished": []}}
    resource(state, resource_types.CLUSTER, "etcd")["outputs"] |= ended
    assert rotations(state, model(**edit)) == ()


def test_the_old_password_is_recorded_as_a_secret():
    assert OLD not in json.dumps(replace_secrets(held(password=NEW), lambda _: ""))


def test_a_release_that_knows_no_rotation_refuses_a_state_with_one(monkeypatch):
    states = [each["deployment"] for each in (first(), held(password=NEW))]
    formats.require_known(states[1])
    monkeypatch.setattr(formats, "_KNOWN", ("0.2", "0.3"))
    formats.require_known(states[0])
    with pytest.raises(formats.UnknownFormat):
        formats.require_known(states[1])


@pytest.mark.parametrize(("kind", "end"), [("patroni", "are stopped"), ("generic", "stop working")])
def test_the_preview_announces_the_end_of_a_rotation_that_has_lost_its_hosts(kind, end):
    state = up(model(kind=kind, password=NEW), first(kind=kind))
    plan = plan_of(parse(state), model(kind=kind, password=NEW, delivery=None))
    (sentence,) = (each for each in deliveries.changes(plan) if "Client tool: its former" in each)
    assert end in sentence


def test_a_stack_without_hosts_records_nothing():
    assert "handovers" not in json.dumps(first(delivery=None))


@pytest.mark.parametrize(("in_etcd", "shown"), [(OLD, OLD), (NEW, NEW), (None, OLD)])
def test_the_command_line_gives_the_password_that_etcd_accepts(monkeypatch, in_etcd, shown):
    def accepts(_, user, password):
        if in_etcd is None:
            raise ReportedError("no member answers")
        return (user, password) == ("tool", in_etcd)

    monkeypatch.setattr(desired, "build_if_formed", lambda record: record)
    monkeypatch.setattr(ScopeReader, "accepts", accepts)
    assert passwords.find_accepted(record_of(parse(held(password=NEW)))) == {"tool": shown}


@pytest.mark.parametrize(
    ("edit", "users", "has_serial"),
    [
        ({"password": NEW}, (), False),
        ({"cert_generation": 2, "revoked": (1,)}, (), True),
        ({"name": "next"}, ("tool",), True),
    ],
)
def test_the_update_and_the_status_agree_on_access_that_was_to_end(edit, users, has_serial):
    expected = Hold(users, serials=serial(first()) if has_serial else ())
    for state in (first(), held(**edit)):
        plan = plan_of(parse(state), model(**edit)).delivery
        assert access_to_end(*plan.rotations.unfinished, plan.users, plan.revoked) == expected
    assert recorded_access_to_end(record_of(parse(held(**edit)))) == {"tool": expected}


BY_CERTIFICATE = {"login": "certificate", "password": None}


@pytest.mark.parametrize(
    ("before", "edit"),
    [
        ({}, {"password": NEW}),
        ({}, {"cert_generation": 2, "revoked": (1,)}),
        ({}, {"name": "next"}),
        ({}, BY_CERTIFICATE),
        (BY_CERTIFICATE, {}),
    ],
)
def test_the_status_counts_access_that_a_killed_update_was_to_end(before, edit):
    start, wanted = first(kind="generic", **before), model(kind="generic", **edit)
    state = up(wanted, start)
    former = resource(start, resource_types.CLUSTER, "etcd")
    resource(state, resource_types.CLUSTER, "etcd").update(former)
    ending = recorded_access_to_end(record_of(parse(state)))
    assert bool(ending["tool"]) is (edit != {"password": NEW})
