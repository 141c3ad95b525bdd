"""The stack remembers what a client without `hosts` may still have, until the user says so."""

import copy
import json
import time
from dataclasses import replace
from datetime import UTC, datetime
from functools import cache
from pathlib import Path

import pytest

from dev import released
from etcd_component.advice.message import Rank
from etcd_component.cli.commands import client as command
from etcd_component.model import Delivery, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.plan.access import former_files
from etcd_component.render.client_files import ClientBundle
from etcd_component.shared.values.times import DAY
from etcd_component.state import backend
from etcd_component.state.last_update import parse
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.findings.clients.copies import copy_findings
from tests.unit.helpers.codes import Code
from tests.unit.helpers.pki.client_certificates import declared, resource, up
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import node
from tests.unit.helpers.state.exported import record_of

END = datetime(2120, 1, 1, tzinfo=UTC).timestamp()
HOSTS = Delivery((node("10.10.20.10"),))


def members(*numbers, **fields):
    model = declared(max(numbers), **fields)
    return replace(model, instances=tuple(each for each in model.instances if each.seq in numbers))


@cache
def after(*memberships):
    *earlier, last = memberships
    return up(members(*last), after(*earlier)) if earlier else up(members(*last))


@cache
def renewed():
    return up(members(1, 2, cert_generation=2), after((1, 2)))


def outputs(state):
    return resource(state, resource_types.PKI, "etcd")["outputs"]


def warnings(state, model, now=None):
    return [*former_files.warn_of_failing_files(stack_plan_of(parse(state), model, now=now))]


def notes(state, now=None):
    outdated = former_files.find_outdated(record_of(parse(state)))
    cluster = DesiredCluster("etcd", (), "", "", "", (), outdated_files=outdated)
    return {each.key: each.message for each in copy_findings(cluster, "prod", now or time.time())}


def test_an_update_without_an_edit_records_nothing():
    assert outputs(after((1, 2), (1, 2)))["former_files"] == {}
    assert not notes(after((1, 2)))
    assert outputs(after((1, 2), (2, 3), (2, 3))) == outputs(after((1, 2), (2, 3)))


def test_the_update_that_removes_the_last_endpoint_warns():
    assert not warnings(after((1, 2)), members(2, 3))
    assert "reaches only 10.10.10.11:2379" in notes(after((1, 2), (2, 3)))["copy-outdated"]
    (warning,) = warnings(after((1, 2), (2, 3)), members(3, 4))
    assert warning.text == (
        "the client tool may still have files with the endpoints 10.10.10.10:2379 and"
        " 10.10.10.11:2379, and this update removes the last of them. A program cannot start with"
        " those files, even if it goes on running"
    )
    assert (warning.is_refusal, warning.rank) == (False, Rank.URGENT)
    stranded = after((1, 2), (2, 3), (3, 4))
    assert "`etcd-cluster client-replaced prod tool`" in notes(stranded)["copy-stranded"]
    assert [each.rank for each in warnings(stranded, members(3, 4))] == [Rank.MINOR]


def test_newer_files_may_lose_their_endpoints_before_the_oldest():
    (warning,) = warnings(after((1, 2), (2, 3), (1, 2)), members(1))
    assert warning == Code(
        "former-endpoints-gone", endpoints="10.10.10.11:2379 and 10.10.10.12:2379"
    )


def test_a_renewal_does_not_end_the_warning():
    model = members(1, 2, cert_generation=2)
    for state in (after((1, 2)), renewed()):
        assert not warnings(state, model, END - 30 * DAY - 1)
        (warning,) = warnings(state, model, END - 30 * DAY)
        assert warning == Code("former-certificate-expiring", ends="expires on 2120-01-01")
    assert [*notes(renewed(), END - 31 * DAY)] == ["copy-outdated"]
    assert "expired on 2120-01-01" in notes(renewed(), END + 1)["copy-expiring"]


def test_the_end_of_a_revoked_certificate_is_no_danger():
    model = members(1, 2, cert_generation=2, revoked=(1,))
    assert not warnings(renewed(), model, END)
    assert "no longer accepts" in notes(up(model, renewed()), END)["copy-outdated"]


def test_the_end_of_a_certificate_from_a_removed_ca_is_no_danger():
    state = copy.deepcopy(renewed())
    outputs(state)["former_files"]["tool"]["certificates"][0]["issuer"] = "of a removed CA"
    assert not warnings(state, members(1, 2, cert_generation=2), END)
    assert "2120" not in notes(state, END)["copy-outdated"]


def test_an_update_that_ends_after_its_record_has_outdated_nothing():
    state = copy.deepcopy(after((1, 2)))
    model = members(2, 3, cert_generation=2)
    outputs(state).update(outputs(up(model, state)))
    assert not notes(state)
    assert not plan_of(parse(state), model).pki.former_files.changes


def test_hosts_end_the_record_and_their_removal_begins_it():
    state = after((1, 2), (2, 3))
    assert not warnings(state, members(4, delivery=HOSTS))
    delivered = up(members(2, 3, delivery=HOSTS), state)
    assert not notes(delivered)
    assert warnings(delivered, members(4))


def test_a_new_client_has_no_former_files():
    assert not warnings(after((1, 2)), members(3, name="other"))


@pytest.mark.parametrize("release", [*released.COMMITS][1:])
def test_the_first_update_of_a_released_state_records_what_it_replaces(release):
    file = Path(__file__).parents[3] / "released" / release / "state.json"
    previous = record_of(parse(json.loads(file.read_text())))
    name, *_ = previous.pki.clients
    files = plan_of(previous, members(9, name=name, cert_generation=9)).pki.former_files.by_client[
        name
    ]
    assert files.endpoints == (tuple(sorted(previous.endpoints)),)
    (certificate,) = files.certificates
    assert certificate.serial == previous.pki.issued_to(name).current
    assert certificate.issuer


def test_one_command_ends_note_and_warning(monkeypatch):
    state, imported = json.loads(json.dumps(after((1, 2), (2, 3), (3, 4)))), []
    bundle = ClientBundle("etcd", "tool", "generic", "", (), "", "", "", "")
    monkeypatch.setattr(command, "find_client", lambda *_: bundle)
    monkeypatch.setattr(command, "recover", lambda _: None)
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: state)
    monkeypatch.setattr(backend, "import_state", lambda _, edited: imported.append(edited))
    state["deployment"]["pending_operations"] = [{}]
    with pytest.raises(ReportedError, match="an update is running"):
        command.replaced("prod", "tool", None)
    del state["deployment"]["pending_operations"]
    for _ in range(2):
        command.replaced("prod", "tool", None)
    (edited,) = imported
    assert not notes(edited)
    assert not warnings(edited, members(3, 4))
    assert outputs(up(members(3, 4), edited)) == outputs(edited)
