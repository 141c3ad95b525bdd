"""A program reads the state from the engine, and the options of resources where it can."""

import copy
import json
from pathlib import Path

import pytest

from etcd_component.model import resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.shared.operations.operations import Operation
from etcd_component.state import backend, reading
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.steps import REMOTE_COMMAND
from etcd_component.state.values import as_secret
from tests.unit.helpers.program.recording import cluster, recorded

STATE = json.loads((Path(__file__).parents[2] / "released/0.2/state.json").read_text())


def of_type(state, kind):
    return [each for each in state["deployment"]["resources"] if each["type"] == kind]


def read(state=STATE, *, may_export=True):
    record, *_ = read_all(state, may_export=may_export)
    return record


def read_all(state, *, may_export):
    answer = {
        each["urn"]: {"type": each["type"], "outputs": each.get("outputs")}
        for each in state["deployment"]["resources"]
    }
    return reading.read("organization/etcd/prod", lambda _: answer, may_export=may_export)


def test_new_stack_is_available_and_empty():
    previous = read({"deployment": {"resources": []}}, may_export=False)
    assert previous.available
    assert not previous.instances


@pytest.mark.parametrize("kinds", [(), ("pulumi:pulumi:Stack",), (resource_types.CLUSTER,)])
def test_an_answer_without_our_outputs_is_not_believed_against_the_export(monkeypatch, kinds):
    answer = {each["urn"]: {"type": kind} for kind in kinds for each in of_type(STATE, kind)}
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: STATE)
    with pytest.raises(reading.IncompleteAnswerError):
        reading.read("organization/etcd/prod", lambda _: answer, may_export=True, verify=True)


def test_engine_and_export_give_the_same_members(monkeypatch):
    calls = []
    monkeypatch.setenv("PULUMI_CONFIG", "secrets")
    monkeypatch.setattr(backend, "export_state", lambda _, **how: calls.append(how) or STATE)
    previous = read()
    assert previous.instances == from_export(STATE).instances
    assert previous.cluster("etcd").protected
    assert not calls[0]["secrets"]
    assert "PULUMI_CONFIG" not in calls[0]["environment"]


def test_options_of_a_namesake_in_another_backend_are_not_taken(monkeypatch):
    other = copy.deepcopy(STATE)
    of_type(other, resource_types.PRIVATE_KEY)[0]["outputs"]["publicKeyPem"] = "another"
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: other)
    assert not read().cluster("etcd").protected


@pytest.mark.parametrize("error", [ReportedError("no login"), PermissionError()])
def test_without_an_export_the_options_come_from_the_component(monkeypatch, error):
    def fail(*_, **__):
        raise error

    monkeypatch.setattr(backend, "export_state", fail)
    state = copy.deepcopy(STATE)
    component = recorded(cluster(3, safeguard=True)).resources[resource_types.CLUSTER, "etcd"]
    of_type(state, resource_types.CLUSTER)[0]["outputs"] = component.outputs
    previous = read(state)
    assert previous.instances == from_export(STATE).instances
    assert previous.cluster("etcd").protected


def test_certificates_depend_on_their_keys():
    state = copy.deepcopy(STATE)
    for each in of_type(state, resource_types.PRIVATE_KEY):
        each["outputs"]["privateKeyPem"] = each["urn"]
    certificates = read(state, may_export=False).cluster("etcd").pki.certificates
    exported = of_type(state, resource_types.CERTIFICATE)
    assert len(certificates) == len(exported) > 0
    for each in exported:
        assert certificates[each["urn"].rpartition("::")[2]].private_key in each["dependencies"]


def test_secrets_stay_secret_and_whole_numbers_whole():
    state = copy.deepcopy(STATE)
    stash = of_type(state, resource_types.STASH)[0]
    signature = {key: value for key, value in as_secret("").items() if key != "plaintext"}
    stash["outputs"] = {"output": signature | {"value": [1.0]}}
    _, inputs, _ = read_all(state, may_export=False)
    name = stash["urn"].rpartition("::")[2]
    assert inputs.stashes[name] == as_secret([1])


def test_output_that_a_transform_has_made_secret_still_shows_the_members():
    state = copy.deepcopy(STATE)
    for each in of_type(state, REMOTE_COMMAND):
        each["outputs"]["stdout"] = as_secret(each["outputs"].get("stdout"))
    assert from_export(state).instances == from_export(STATE).instances


def test_members_of_a_retained_cluster_are_not_lost():
    state = copy.deepcopy(STATE)
    for each in state["deployment"]["resources"]:
        each["retainOnDelete"] = True
    of_type(state, resource_types.CLUSTER)[0]["outputs"]["options"] = {"retainOnDelete": ["etcd-2"]}
    instances = from_export(state).instances.values()
    assert [each.name for each in instances if each.lost] == ["etcd-2"]


def test_a_program_sees_a_half_done_removal_in_the_order_of_the_export(monkeypatch):
    resources = copy.deepcopy(STATE)["deployment"]["resources"]
    for each in resources:
        each.get("outputs", {}).pop("connection", None)  # The file has them encrypted.
    others = [each for each in resources if "::etcd-3" not in each["urn"]]
    left = [each for each in resources if each["urn"].endswith(("Instance::etcd-3", "etcd-3-node"))]
    state = {"deployment": {"resources": others + left}}
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: state)
    assert read(state).cluster("etcd").under_way == {Operation.SHRINK}
    assert read(state, may_export=False).cluster("etcd").under_way == {Operation.GROW}
