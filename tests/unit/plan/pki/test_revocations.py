"""A removal or a change of the login ends a client's certificates, whatever comes after it."""

import copy

import pytest

from etcd_component.advice import clients as table
from etcd_component.model import Restore, resource_types
from etcd_component.plan.engine import replace_option
from etcd_component.preview.changes import certificates
from etcd_component.preview.changes.clients import notices
from etcd_component.render import sample_ca
from etcd_component.state.last_update import LastUpdate, Resource, parse
from tests.unit.helpers.codes import Code
from tests.unit.helpers.pki.client_certificates import (
    current,
    declared,
    resource,
    revoked_serials,
    up,
)
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, record, serial
from tests.unit.helpers.state.exported import export, with_client_certificates
from tests.unit.helpers.state.half_done import EMPTY, begun, exported, interrupted_exports

CA, KEY = sample_ca.generate()


def says(state, model):
    return [*certificates.revocations(plan_of(parse(state), model).pki.revocations)]


def rows(state, model):
    return [each.need for each in notices(plan_of(parse(state), model), is_preview=True)]


def of_release_0_4(state):
    state = copy.deepcopy(state)
    del resource(state, resource_types.PKI, "etcd")["outputs"]["revocations"]
    return state


@pytest.mark.parametrize("login", ["certificate", "password"])
def test_a_removal_ends_all_generations_and_renewals_for_good(login):
    state, issued = EMPTY, set()
    for edit in (
        {},
        {"settings": {"cert_days": 900}},
        {"cert_generation": 3},
        {"cert_generation": 2, "revoked": (1,)},
    ):
        state = up(declared(login=login, **edit), state)
        issued.add(current(state))
    assert len(issued) == 4
    assert says(state, cluster(2)) == ["the former certificates of tool are revoked for good"]
    state = up(cluster(2), of_release_0_4(state))
    for model in (
        cluster(3),
        cluster(3, restore=Restore(1, "etcd-1", survivor="etcd-1")),
        declared(3, cert_generation=2, revoked=(1,)),
    ):
        assert says(state, model) == []
        state = up(model, state)
        assert revoked_serials(state) == issued
    assert says(state, cluster(3))
    assert revoked_serials(up(cluster(3), state)) == {*issued, current(state)}


@pytest.mark.parametrize("edit", [cluster(2), declared(login="password")])
def test_an_interrupted_end_holds_whether_it_is_continued_or_undone(edit):
    before = up(declared())
    after = up(edit, before)
    is_installed = False
    for point, state in [("begun", begun(before, after)), *interrupted_exports(before, after)]:
        is_installed |= point == "after etcd-2-tls"
        assert bool(says(state, edit)) != is_installed, point
        assert revoked_serials(up(edit, state)) == {current(before)}, point
        undone = up(declared(), state)
        assert current(before) in revoked_serials(undone), point
        assert current(undone) not in revoked_serials(undone), point
    assert plan_of(parse(begun(before, after)), declared()).pki.revocations.locked_out == ("tool",)


def test_the_update_after_a_change_of_the_login_changes_nothing():
    state = up(declared())
    for login in ("password", "certificate"):
        state = up(declared(login=login), state)
        again = up(declared(login=login), state)
        assert (current(again), revoked_serials(again)) == (current(state), revoked_serials(state))
        assert current(state) not in revoked_serials(state)


def test_a_login_that_release_0_4_has_replaced_does_not_return():
    state = of_release_0_4(up(declared(login="password")))
    serials = resource(state, resource_types.LOCAL_COMMAND, "etcd:tool:serials-1")
    serials["outputs"]["stdout"] += " 1f"
    assert revoked_serials(up(declared(), state)) == {0x1F}


def test_a_certificate_ends_although_an_interrupted_update_has_not_noted_it():
    state = export(record(declared()), without=lambda each: "serials" in each.name, revealed=True)
    assert revoked_serials(up(cluster(2), with_client_certificates(state))) == {serial("etcd:tool")}


def test_a_login_that_returns_closes_the_open_connections():
    removed = up(cluster(2), up(declared()))
    assert rows(removed, declared()) == [table.NEW_CLIENT, table.LOST_ACCESS]


def test_forgotten_certificates_are_mentioned_until_their_ca_is_gone():
    new = up(cluster(2))
    assert table.UNKNOWN_CERTIFICATES not in rows(new, declared())
    upgraded = up(cluster(2), of_release_0_4(new))
    assert table.UNKNOWN_CERTIFICATES in rows(upgraded, declared())
    state = up(declared(), upgraded)
    assert rows(state, declared()) == []
    for edit in (cluster(2), declared(cert_generation=2, revoked=(1,))):
        assert table.UNKNOWN_CERTIFICATES in rows(state, edit)
    assert table.UNKNOWN_CERTIFICATES not in rows(state, cluster(2, ca_trusted=(2,)))


def test_a_targeted_destroy_of_a_client_counts_as_forgetting():
    state = export(record(declared()), without=lambda each: "etcd:tool" in each.name)
    assert table.UNKNOWN_CERTIFICATES in rows(state, cluster(2))


def test_a_revocation_of_nothing_gets_a_warning(monkeypatch):
    warnings = []
    monkeypatch.setattr("pulumi.warn", warnings.append)
    model = declared(login="password", cert_generation=2, revoked=(1,))
    record(model, before=parse(of_release_0_4(up(cluster(2)))), review=True)
    assert any("that entry revokes nothing" in each for each in warnings)


def test_the_serial_numbers_outlast_the_certificate_in_a_destroy():
    recording = record(declared(), waits=False)
    assert not recording.resources[resource_types.LOCAL_COMMAND, "etcd:tool:serials-1"].needs


def test_the_serial_numbers_cannot_be_replaced():
    kind = resource_types.LOCAL_COMMAND
    urn = f"urn:pulumi:s::p::{resource_types.CLIENT}${kind}::etcd:tool:serials-1"
    previous = LastUpdate(resources=(Resource(urn, kind, tainted=False),))
    (error,) = replace_option.refuse_unsafe(in_run(stack_plan_of(previous), replaced=[urn]))
    assert error == Code("replacement-forgets-certificates")
    assert (
        error.text
        == "the stack would forget certificates of this client, and could not revoke them"
    )


@pytest.mark.parametrize("is_other", [True, False])
def test_another_ca_replaces_certificates_whatever_the_layout_of_the_former(is_other):
    previous = parse(exported(cluster(1, ca_cert=f"subject=ca\n{CA}", ca_key=KEY)))
    pem, key = sample_ca.generate() if is_other else (CA, KEY)
    recording = record(cluster(1, ca_cert=pem, ca_key=key), before=previous)
    forced = recording.resources[resource_types.CERTIFICATE, "etcd-1"].replace_on_changes
    assert forced == (("caCertPem",) if is_other else ())
