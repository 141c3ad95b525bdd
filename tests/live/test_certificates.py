"""Replacement of keys and rotation of CAs: each step is one edit and one `pulumi up`."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from cryptography.hazmat.primitives import serialization

from dev.authority import Authority, unlocked
from dev.clients.etcdctl import served_certificate
from dev.clients.writer import LIGHT, Writer
from dev.nodes.inspection import processes
from tests.live.certificates import signers, with_copied_files
from tests.live.conftest import inventory
from tests.live.hosts import NAMES
from tests.live.runs import rejection

pytestmark = pytest.mark.slow

if TYPE_CHECKING:
    from dev.clients.etcdctl import EtcdctlClient
    from dev.driver.run import Outcome
    from dev.driver.stack import Project, Stack
    from dev.lab import Lab
    from tests.live.conftest import Connect


def serials(lab: Lab, count: int) -> set[int]:
    """Serial numbers of the served certificates, which are the same on both ports of a member."""
    numbers = set()
    for position in range(count):
        address = lab.address(position)
        clients, peers = (served_certificate(address, port) for port in (2379, 2380))
        assert clients == peers
        numbers.add(clients.serial_number)
    assert len(numbers) == count
    return numbers


def keys(lab: Lab, count: int) -> set[bytes]:
    """Public keys of the served certificates."""
    form = serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    served = (served_certificate(lab.address(position)) for position in range(count))
    return {certificate.public_key().public_bytes(*form) for certificate in served}


def up_while_writing(stack: Stack, client: EtcdctlClient) -> Outcome:
    """`pulumi up` while this client writes. No acknowledged write may be lost."""
    with Writer(client.access(), LIGHT) as writer:
        outcome = stack.up()
    assert not writer.lost()
    print(f"longest gap {writer.longest_gap() * 1000:.0f} ms, {writer.failed} attempts failed")
    return outcome


def test_raising_cert_generation_replaces_keys_without_restart(
    three: Stack, lab: Lab, connect: Connect
) -> None:
    before, running = serials(lab, 3) | keys(lab, 3), processes(lab, 3)
    client_key = Path(connect(three).environment["ETCDCTL_KEY"]).read_text()

    three.edit(etcd_cert_generation=2)
    # Keys get new resource names; certificates are replaced under the same names.
    assert three.save_plan().changed == {"create": 5, "update": 3, "delete": 5, "replace": 5}
    three.up()

    assert not (serials(lab, 3) | keys(lab, 3)) & before
    assert processes(lab, 3) == running
    connect(three).assert_one_healthy_cluster(*NAMES)
    assert Path(connect(three).environment["ETCDCTL_KEY"]).read_text() != client_key
    assert three.up().changed == {}


def test_ca_rotation_loses_no_acknowledged_write(
    nodes: Lab, project: Project, connect: Connect, tmp_path: Path
) -> None:
    stack = project.running(inventory(nodes, 3))
    stack.edit(etcd_safeguard=True)
    stack.up()
    cluster_id = connect(stack).assert_one_healthy_cluster(*NAMES)
    ca_1_client = with_copied_files(connect(stack), tmp_path / "first")
    before = processes(nodes, 3)
    assert "only CA 2 would be trusted" in rejection(stack, etcd_ca_trusted=[2])
    assert "CA 2 cannot sign yet" in rejection(stack, etcd_ca_trusted=[1, 2], etcd_ca_signing=2)

    # CA 2 becomes trusted, in two attempts. It may sign only when all members run with it.
    stack.edit(etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
    assert stack.preview().changed == {"create": 3, "update": 6}
    stack.kill_up_when(" etcd-1-rollout updated ")
    assert "CA 2 cannot sign yet" in rejection(stack, etcd_ca_signing=2)
    up_while_writing(stack, ca_1_client)
    assert all(new != old for new, old in zip(processes(nodes, 3), before, strict=True))
    assert signers(nodes, 3) == {"etcd-ca"}
    assert stack.up().changed == {}

    # CA 2 signs. No member restarts, and clients of both CAs are accepted.
    overlap_client = with_copied_files(connect(stack), tmp_path / "both")
    before = processes(nodes, 3)
    assert "only CA 2 would be trusted" in rejection(stack, etcd_ca_trusted=[2], etcd_ca_signing=2)
    stack.edit(etcd_ca_signing=2)
    stack.save_plan()
    outcome = up_while_writing(stack, overlap_client)
    assert outcome.changed == {"created": 1, "updated": 3, "deleted": 1, "replaced": 5}
    assert processes(nodes, 3) == before
    assert signers(nodes, 3) == {"etcd-ca-2"}
    connect(stack).assert_one_healthy_cluster(*NAMES)
    overlap_client("get", "probe")

    # CA 1 is removed, and clients with its certificates are rejected.
    ca_2_client = with_copied_files(connect(stack), tmp_path / "second")
    assert "only CA 1 would be trusted" in rejection(stack, etcd_ca_trusted=[1], etcd_ca_signing=1)
    stack.edit(etcd_ca_trusted=[2])
    removal = up_while_writing(stack, ca_2_client)
    assert removal.changed == {"updated": 6, "deleted": 3}
    assert len(re.findall(r"^ -  tls:\S+ etcd-ca deleted", removal.text, re.MULTILINE)) == 2
    assert connect(stack).assert_one_healthy_cluster(*NAMES) == cluster_id
    ca_2_client("get", "probe")
    assert overlap_client.run("get", "probe").returncode != 0
    assert stack.up().changed == {}


def test_rotation_from_external_to_generated_ca_and_back(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    external = Authority(name="external CA")
    stack = project.stack(inventory(nodes, 1))
    stack.set_secret("etcd_ca_key", unlocked(external.key))
    stack.write(stack.config | {"etcd_ca_cert": external.pem})
    stack.up()
    assert signers(nodes, 1) == {"external CA"}

    # An update without a preview rejects the edit too, before it creates anything.
    stack.edit(etcd_ca_trusted=[1])
    rejected = stack.up(check=False)
    assert "only CA 1 would be trusted (etcd_ca_trusted)" in rejected.text
    assert rejected.changed == {}
    connect(stack).assert_one_healthy_cluster("etcd-1")

    steps: list[tuple[list[object], object, str]] = [
        (["external", 1], "external", "external CA"),
        (["external", 1], 1, "etcd-ca"),
        ([1], 1, "etcd-ca"),
        ([1, "external"], 1, "etcd-ca"),
        ([1, "external"], "external", "external CA"),
    ]
    for trusted, signing, signer in steps:
        stack.edit(etcd_ca_trusted=trusted, etcd_ca_signing=signing)
        output = stack.up().text
        # The external CA is valid for 30 days, so a warning appears as long as it is trusted.
        assert ("the CA in etcd_ca_cert expires on" in output) == ("external" in trusted), output
        assert signers(nodes, 1) == {signer}
        connect(stack).assert_one_healthy_cluster("etcd-1")
    other = Authority(name="another CA")
    stack.set_secret("etcd_ca_key", unlocked(other.key))
    stack.write(stack.config | {"etcd_ca_cert": other.pem})
    assert "not exchanged for another in place" in stack.preview(check=False).text


def test_up_and_preview_warn_of_expiring_certificates_until_renewal(
    nodes: Lab, project: Project
) -> None:
    short_lived = {"etcd_cert_days": 20, "etcd_cert_renew_days": 1, "etcd_ca_days": 20}
    stack = project.stack(inventory(nodes, 1, **short_lived))
    updated, previewed = stack.up().text, stack.preview().text
    for subject in ("the certificate of etcd-1", "the certificate of etcd-client", "CA 1 of"):
        assert subject in updated, updated
        assert subject in previewed, previewed
    stack.edit(etcd_cert_days=300, etcd_cert_renew_days=60, etcd_ca_days=400)
    renewed = stack.preview().text
    assert "the certificate of" not in renewed
    assert "CA 1 of cluster etcd expires on" in renewed
