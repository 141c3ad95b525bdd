"""Records are built from any state, hold nothing raw, and show no secret."""

import dataclasses
import json
from collections.abc import Mapping
from pathlib import Path

import pytest

from etcd_component.state import former_inputs, last_update, results
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.steps import REMOTE_COMMAND
from etcd_component.state.values import as_secret, is_secret, replace_secrets
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import ENCRYPTED, export

RELEASED = Path(__file__).parents[2] / "released/0.4/state.json"
PASSWORD = "the-password-of-root"


@pytest.fixture
def revealed():
    return export(recorded(cluster(1, root_password=PASSWORD)), revealed=True)


def parts(value):
    yield value
    if dataclasses.is_dataclass(value):
        value = [getattr(value, each.name) for each in dataclasses.fields(value)]
    if isinstance(value, Mapping | list | tuple | frozenset):
        for each in value.values() if isinstance(value, Mapping) else value:
            yield from parts(each)


def test_a_record_holds_nothing_of_the_raw_state():
    found = [*parts(from_export(json.loads(RELEASED.read_text())))]
    assert "etcd-1" in found
    assert last_update.__name__ not in {type(each).__module__ for each in found}
    assert not any(map(is_secret, found))
    assert not any(map(callable, found))


def test_no_secret_is_in_a_repr(revealed):
    record, inputs = from_export(revealed), former_inputs.read(last_update.parse(revealed))
    instance = record.instances["etcd-1"]
    assert instance.root_passwords == (PASSWORD,)
    for secret in (PASSWORD, instance.pki["server.key"].strip(), instance.login.private_key):
        assert repr(secret)[1:-1] not in repr((record, inputs))


def test_a_state_that_lacks_any_one_resource_or_its_outputs_is_read(revealed):
    resources = revealed["deployment"]["resources"]
    for resource in resources:
        others = [each for each in resources if each is not resource]
        for left in (others, [*others, {**resource, "outputs": None}]):
            assert [*from_export({"deployment": {"resources": left}}).clusters] == ["etcd"]


@pytest.mark.parametrize("mark", [as_secret, lambda _: ENCRYPTED])
def test_a_state_whose_outputs_are_all_secret_is_read(revealed, mark):
    for each in revealed["deployment"]["resources"]:
        each["outputs"] = {key: mark(value) for key, value in each.get("outputs", {}).items()}
    assert from_export(revealed).instances["etcd-1"].is_claimed
    assert former_inputs.read(last_update.parse(revealed)).commands


def test_encrypted_passwords_are_empty(revealed):
    record = from_export(replace_secrets(revealed, lambda _: ENCRYPTED)).cluster("etcd")
    assert record.members == {"etcd-1"}
    assert record.access.root_passwords == {1: ""}


@pytest.mark.parametrize("name", ["etcd-user-list", "monitor-of-app-node", "app-member"])
def test_a_command_of_the_program_itself_is_not_decoded(revealed, name):
    before = from_export(revealed)
    inputs = {"create": "echo \\\n 'open", "stdin": "no JSON", "connection": as_secret({})}
    kind = REMOTE_COMMAND
    own = {"urn": f"urn:pulumi:test::etcd::{kind}::{name}", "type": kind, "inputs": inputs}
    revealed["deployment"]["resources"].append(own)
    after = from_export(revealed)
    assert (after.clusters, after.monitor) == (before.clusters, before.monitor)


def test_each_result_is_decoded_once(revealed, monkeypatch):
    decoded, read = [], results.read
    monkeypatch.setattr(results, "read", lambda *args: decoded.append(id(args[0])) or read(*args))
    from_export(revealed)
    assert len(decoded) == len({*decoded}) > 0
