"""Observations of a healthy cluster, and functions that change them."""

from __future__ import annotations

import dataclasses
import hashlib
import json
import ssl
from dataclasses import replace
from typing import Any

import pytest

from etcd_component import model
from etcd_component.etcd_api.members import Alarm
from etcd_component.etcd_api.members import Member as ListedMember
from etcd_component.model.resource_types import CLUSTER, STASH
from etcd_component.remote_agent import mock_run
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Situation
from etcd_component.shared.protocol.facts import Facts
from etcd_component.state.steps import REMOTE_COMMAND
from etcd_component.status.collect import desired
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.results import Observation
from tests.unit.helpers.etcd.observed import answering
from tests.unit.helpers.program.recording import SECRET, Registered, cluster, recorded

BASTION = model.Login("gate", 2222, "ops", False, "GATE KEY", None, False, "ssh-ed25519 GATE")
NOW = 1_800_000_000.0
DAY = 86400
NO_LEADER = {"healthy": False, "reason": "RAFT NO LEADER", "has_leader": False, "is_leader": False}
DOWN = {"error": "no answer", "reached": False}


def exported(*models: model.Cluster) -> dict[str, Any]:
    """The state that an update with these clusters leaves, as Pulumi exports it."""
    pem_outputs = {
        "LocallySignedCert": "certPem",
        "SelfSignedCert": "certPem",
        "PrivateKey": "privateKeyPem",
    }

    def above(parent: str) -> str:
        return (
            "etcd-component:index:Instance$"
            if ("etcd-component:index:Instance", parent) in registered
            else ""
        )

    def outputs(kind: str, resource: Registered) -> dict[str, Any]:
        if kind == REMOTE_COMMAND:
            return {"stdout": mock_run.output(resource.inputs)}
        return {"output": resource.inputs["input"]} if kind == STASH else resource.outputs

    registered = recorded(*models).resources
    resources = [
        {
            "urn": f"urn:pulumi:test::etcd::{CLUSTER}${above(resource.parent)}{kind}::{name}",
            "type": kind,
            "parent": f"urn:pulumi:test::etcd::parent::{resource.parent}",
            "inputs": hidden(resource.inputs),
            "dependencies": [
                f"urn:pulumi:test::etcd::{kind}::{name}" for kind, name in resource.needs
            ],
            "outputs": {
                (pem_output := pem_outputs[kind.rpartition(":")[2]]): f"{pem_output} of {name}\n"
            }
            if kind.rpartition(":")[2] in pem_outputs
            else hidden(outputs(kind, resource)),
        }
        for (kind, name), resource in registered.items()
    ]
    return {"resources": [{"type": "pulumi:pulumi:Stack", "urn": "a::b"}, *resources]}


def hidden(value: Any) -> Any:
    """A value as the state has it: a secret is wrapped, as JSON."""
    if isinstance(value, dict):
        if SECRET in value and "value" in value:
            return {SECRET: value[SECRET], "plaintext": json.dumps(hidden(value["value"]))}
        return {key: hidden(each) for key, each in value.items()}
    return [hidden(each) for each in value] if isinstance(value, list) else value


@pytest.fixture(autouse=True)
def plain_certificates(monkeypatch: pytest.MonkeyPatch) -> None:
    """Certificates in these tests are plain text, not PEM."""
    monkeypatch.setattr(ssl, "PEM_cert_to_DER_cert", str.encode)


def member_status(member: DesiredMember, **more: Any) -> ObservedMember:
    assert member.files is not None
    fields: dict[str, Any] = {
        "certificate": member.files.certificate.encode(),
        "expires": NOW + 400 * DAY,
        "healthy": True,
        "id": int(member.name[-1]),
        "version": "3.6.14",
        "cluster_version": "3.6.0",
        "is_leader": member.name == "etcd-1",
        "has_leader": True,
        "index": 5000,
        "applied": 5000,
        "size": 2 * 1024**2,
        "in_use": 1024**2,
        "quota": 8 * 1024**3,
    }
    return answering(**fields | more)


def listed_member(member: DesiredMember, **more: Any) -> ListedMember:
    own = ListedMember(int(member.name[-1]), member.name, (member.peer_url,), (member.client_url,))
    return dataclasses.replace(own, **more)


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def facts(member: DesiredMember, **more: Any) -> Facts:
    files = member.files
    assert files is not None
    healthy_facts = Facts(
        owner=files.owner,
        program=files.program,
        stage="joined",
        data="whole",
        unit="active",
        version="3.6.14",
        reported="3.6.14",
        configuration=files.settings,
        settings=files.settings,
        unit_file=files.unit,
        ca=digest(files.ca),
        certificate=digest(files.certificate),
        revoked=files.revoked,
    )
    return dataclasses.replace(healthy_facts, **more)


def healthy(desired_cluster: DesiredCluster) -> Observation:
    """An observation without findings."""
    return Observation(
        desired_cluster,
        {member.client_url: member_status(member) for member in desired_cluster.members},
        ClusterStatus(tuple(listed_member(member) for member in desired_cluster.members)),
        {member.name: facts(member) for member in desired_cluster.members},
        NOW,
    )


def with_status(observation: Observation, seq: int, **more: Any) -> Observation:
    member = observation.cluster.members[seq - 1]
    changed = (
        ObservedMember(**{"reached": True} | more)
        if "error" in more
        else member_status(member, **more)
    )
    return dataclasses.replace(
        observation, members={**observation.members, member.client_url: changed}
    )


def with_facts(observation: Observation, seq: int, **more: Any) -> Observation:
    member = observation.cluster.members[seq - 1]
    return dataclasses.replace(
        observation, facts={**observation.facts, member.name: facts(member, **more)}
    )


def with_members(observation: Observation, *members: ListedMember, **more: Any) -> Observation:
    return dataclasses.replace(observation, status=ClusterStatus(members, **more))


def members(count):
    (desired_cluster,) = desired.read(exported(cluster(count)), "test")
    return healthy(desired_cluster)


def three(**second: Any) -> Observation:
    """Three healthy members, the second declared with these fields."""
    declared = cluster(3)
    hosts = [*declared.instances]
    hosts[1] = dataclasses.replace(hosts[1], **second)
    (desired_cluster,) = desired.read(
        exported(dataclasses.replace(declared, instances=tuple(hosts))), "test"
    )
    return healthy(desired_cluster)


def silent(seen, seq):
    return with_status(seen, seq, error="no answer", reached=False)


def off(seen, *seqs):
    for seq in seqs:
        seen = replace(silent(seen, seq), facts={**seen.facts, f"etcd-{seq}": "timed out"})
    return seen


def booted(seen, seq, **facts):
    """Its etcd has started without a quorum, so its client port does not answer."""
    return replace(
        with_facts(silent(seen, seq), seq, unit="activating", **facts),
        status=ClusterStatus(error="no voter with a leader is reachable"),
    )


def with_nospace(seen):
    return replace(seen, status=replace(seen.status, alarms=(Alarm(1, "NOSPACE"),)))


def during(seen, operation, *pending, **changes):
    """The update has not reached the rollout of the `pending` members, which have `changes`."""
    members = tuple(
        replace(member, files=replace(member.files, rolled_out=False), **changes)
        if seq in pending
        else member
        for seq, member in enumerate(seen.cluster.members, 1)
    )
    situation = Situation(frozenset({operation}))
    return replace(seen, cluster=replace(seen.cluster, members=members, situation=situation))


def with_members_down(observation: Observation, *seqs: int) -> Observation:
    for seq in seqs:
        observation = with_status(observation, seq, **DOWN)
    return observation
