"""What `__main__.py` declares for the stacks `one`, `three` and `five`, under mocks.

The dependencies and options of each resource are tested in `steps/test_cluster.py`.
"""

import json
from pathlib import Path
from typing import NamedTuple

import pulumi
import pytest
import yaml
from cryptography import x509

from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program.main_file import run_main_file

STACKS = Path(__file__).parents[3] / "stacks"
ONE = {"etcd-1": "10.10.10.10"}
THREE = {**ONE, "etcd-2": "10.10.10.11", "etcd-3": "10.10.10.12"}
FIVE = {**THREE, "etcd-4": "10.10.10.13", "etcd-5": "10.10.10.14"}
MEMBERS = {"one": ONE, "three": THREE, "five": FIVE}


class Stack(NamedTuple):
    name: str
    members: dict[str, str]
    """The expected address of each member."""
    mocks: EtcdMocks
    outputs: dict


def deploy(name, **variables):
    """Run the program on a stack file, with further variables for its cluster."""
    stack_file = yaml.safe_load((STACKS / f"Pulumi.{name}.yaml").read_text())
    inventory = stack_file["config"]["etcd:inventory"]
    inventory["etcd"]["vars"].update(variables)
    pulumi.runtime.set_all_config({"etcd:inventory": json.dumps(inventory)})
    mocks = EtcdMocks()
    try:
        return Stack(name, MEMBERS[name], mocks, mocks.run(run_main_file))
    finally:
        pulumi.runtime.set_all_config({})


@pytest.fixture(scope="module", params=["one", "three", "five"])
def stack(request):
    return deploy(request.param)


def test_each_host_becomes_an_instance(stack):
    instances = {each.name for each in stack.mocks.resources if each.type.endswith(":Instance")}
    assert instances == set(stack.members)


def test_the_stack_exports_an_endpoint_for_each_member(stack):
    endpoints = [f"{address}:2379" for address in stack.members.values()]
    assert stack.outputs["endpoints"] == {"etcd": endpoints}


def test_each_member_gets_the_declared_version_on_its_own_host(stack):
    for name, address in stack.members.items():
        install = stack.mocks.inputs(f"{name}-binary")
        assert install["connection"]["host"] == address
        assert "--version 3.7.5" in install["create"]


def test_all_members_bootstrap_one_cluster(stack):
    peers = ",".join(f"{name}=https://{address}:2380" for name, address in stack.members.items())
    for name in stack.members:
        assert f"--founders {peers} " in stack.mocks.inputs(f"{name}-member")["create"]


def test_members_listen_only_with_tls(stack):
    for name, address in stack.members.items():
        lines = stack.mocks.inputs(f"{name}-config")["stdin"].splitlines()
        assert f"listen-peer-urls: https://{address}:2380" in lines
        assert f"listen-client-urls: https://{address}:2379,https://127.0.0.1:2379" in lines


def test_the_exported_ca_signs_a_certificate_for_the_address_of_each_member(stack):
    ca = x509.load_pem_x509_certificate(stack.outputs["ca_cert"]["etcd"].encode())
    for name, address in stack.members.items():
        files = stack.mocks.inputs(f"{name}-tls")["stdin"]
        trusted, certificate = x509.load_pem_x509_certificates(files.encode())
        assert trusted == ca
        certificate.verify_directly_issued_by(ca)
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
        assert address in [str(each.value) for each in names.value]


def test_systemd_runs_etcd_without_privileges(stack):
    for name in stack.members:
        lines = stack.mocks.inputs(f"{name}-config")["stdin"].splitlines()
        assert {"User=etcd", "NoNewPrivileges=yes", "ProtectSystem=strict"} <= set(lines)


def test_authentication_is_enabled_with_the_exported_root_password(stack):
    login = json.loads(stack.mocks.inputs("etcd-access")["stdin"])
    assert login == {"name": "root", "password": stack.outputs["root_password"]["etcd"]}


def test_no_command_line_contains_the_root_password(stack):
    for resource in stack.mocks.resources:
        for action in ("create", "update", "delete"):
            assert stack.outputs["root_password"]["etcd"] not in resource.inputs.get(action, "")


def test_all_members_join_and_roll_out_before_authentication_is_enabled(stack):
    steps = [each.name.rpartition("-")[2] for each in stack.mocks.resources]
    order = [step for step in steps if step in {"member", "rollout", "access"}]
    size = len(stack.members)
    assert order == ["member"] * size + ["rollout"] * size + ["access"]


def test_all_stacks_defragment_and_take_backups(stack):
    resources = {each.name for each in stack.mocks.resources}
    for name in stack.members:
        assert f"{name}-defrag" in resources
        assert f"{name}-backup" in resources


def test_a_deleted_member_leaves_the_cluster(stack):
    for name in stack.members:
        deletion = stack.mocks.inputs(f"{name}-member")["delete"]
        assert f"etcd-node leave --cluster etcd --name {name} " in deletion


def test_a_setting_reaches_every_member():
    stack = deploy("three", etcd_snapshot_count=20000)
    for name in THREE:
        assert "snapshot-count: 20000\n" in stack.mocks.inputs(f"{name}-config")["stdin"]


def test_an_invalid_setting_is_refused_by_its_name():
    with pytest.raises(pulumi.RunError, match="etcd_snapshot_count"):
        deploy("three", etcd_snapshot_count="many")
