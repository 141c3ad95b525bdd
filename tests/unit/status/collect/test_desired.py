"""The desired clusters are read from the stack's state."""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Iterable
from typing import Any

import pytest

from etcd_component import model
from etcd_component.cli import main as command_line
from etcd_component.model.errors import ReportedError
from etcd_component.remote_agent import agent_file
from etcd_component.state import backend
from etcd_component.status import survey
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.results import ExitStatus
from tests.unit.helpers.program.recording import PASSWORD, PRIVATE_KEY, cluster
from tests.unit.status.observations import (
    BASTION,
    exported,
    healthy,
    plain_certificates,
)

__all__ = ["plain_certificates"]


def test_the_desired_files_of_each_node_are_read_from_the_state(three: DesiredCluster) -> None:
    assert [member.name for member in three.members] == ["etcd-1", "etcd-2", "etcd-3"]
    second = three.members[1]
    assert second.client_url == "https://10.10.10.11:2379"
    assert (second.version, second.learner) == ("3.6.14", False)
    files = second.files
    assert files is not None
    assert files.settings.startswith("name: etcd-2\n")
    assert files.unit.startswith("# Written by etcd-node.")
    assert files.ca == "certPem of etcd-ca\n"
    assert files.certificate == "certPem of etcd-2\n"
    assert files.program == agent_file.sha256()
    assert files.data_dir == "/data/etcd"
    assert len(files.owner) == 16
    assert files.rolled_out
    assert files.repair == 0
    login = files.login
    assert (login.host, login.port, login.user, login.sudo) == ("10.10.10.11", 22, "admin", True)
    assert login.private_key == PRIVATE_KEY
    assert login.host_key == "ssh-ed25519 AAAA"
    assert three.root_passwords == (PASSWORD,)


@pytest.mark.parametrize(
    ("step", "field", "text"), [("rollout", "create", "3.6.14"), ("node", "update", "claim")]
)
def test_a_member_skipped_by_a_failed_update_is_not_rolled_out(
    step: str, field: str, text: str
) -> None:
    state = exported(cluster(3))
    (command,) = (
        resource for resource in state["resources"] if resource["urn"].endswith(f"::etcd-2-{step}")
    )
    assert text in command["inputs"][field]
    command["inputs"][field] = "from the update before"
    command["outputs"] = {}
    (desired_cluster,) = desired.read(state, "test")
    done = [member.files.rolled_out for member in desired_cluster.members if member.files]
    assert done == [True, False, True]


def test_a_state_of_another_version_or_an_interrupted_update_is_refused() -> None:
    for change, message in (
        ({"schema": 2}, "another version of this program"),
        (None, "interrupted"),
    ):
        state = exported(cluster(1))
        (instance,) = (
            resource
            for resource in state["resources"]
            if resource["type"] == "etcd-component:index:Instance"
        )
        if change:
            instance["outputs"]["desired"].update(change)
        else:
            instance["outputs"] = {}
        with pytest.raises(ReportedError, match=f"{message}.*run `pulumi up`"):
            desired.read(state, "test")


def test_jwt_tokens_are_part_of_the_desired_settings() -> None:
    (desired_cluster,) = desired.read(exported(cluster(1, auth_token="jwt")), "test")
    files = desired_cluster.members[0].files
    assert files is not None
    assert "auth-token: jwt" in files.settings
    assert files.rolled_out


def test_login_and_repair_number_are_read_per_host() -> None:
    declared = cluster(1)
    host = declared.instances[0]
    login = dataclasses.replace(
        host.node.login, user="root", sudo=False, private_key=None, agent=True, bastion=BASTION
    )
    node = dataclasses.replace(host.node, login=login)
    host = dataclasses.replace(host, node=node, repair=7, learner=True)
    (desired_cluster,) = desired.read(
        exported(dataclasses.replace(declared, instances=(host, *cluster(2).instances[1:]))), "test"
    )
    member = desired_cluster.members[0]
    assert member.learner
    assert member.files is not None
    assert member.files.repair == 7
    assert member.files.login == login


def test_the_clusters_of_a_stack_are_separate() -> None:
    clusters = desired.read(exported(cluster(1), cluster(1, name="other")), "test")
    assert [desired_cluster.name for desired_cluster in clusters] == ["etcd", "other"]
    assert [
        [member.name for member in desired_cluster.members] for desired_cluster in clusters
    ] == [["etcd-1"], ["other-1"]]
    other = clusters[1].members[0].files
    assert other is not None
    assert "other" in other.settings


def test_a_stack_without_a_cluster_is_an_error() -> None:
    whole = exported(cluster(1))
    states: list[dict[str, Any]] = [{}, {"resources": []}, {"resources": whole["resources"][:1]}]
    for state in states:
        with pytest.raises(
            ReportedError, match="the stack new has no cluster yet; run `pulumi up`"
        ):
            desired.read(state, "new")


def without(state: dict[str, Any], *ends: str) -> dict[str, Any]:
    """The state of an update that was interrupted before it created these resources."""
    return {
        "resources": [
            resource for resource in state["resources"] if not resource["urn"].endswith(ends)
        ]
    }


STEPS = ("node", "tls", "config", "member")


@pytest.mark.parametrize(
    ("ends", "missing"),
    [
        (("other-1-member", "other-2-member"), {"it has not joined yet"}),
        (
            ("other-1-config", "other-2-config", "other-1-member", "other-2-member"),
            {"it has no configuration yet"},
        ),
        (
            [f"other-{seq}-{step}" for seq in (1, 2) for step in STEPS],
            {"its node is not claimed yet"},
        ),
        (("other-client",), {"it has no client certificate yet"}),
    ],
)
def test_a_cluster_that_was_not_created_completely_is_reported(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    three: DesiredCluster,
    ends: Iterable[str],
    missing: set[str],
) -> None:
    state = without(exported(cluster(1), cluster(2, name="other")), *ends)
    formed, other = desired.read(state, "test")
    assert not formed.missing
    assert {reason for _, reason in other.missing} == missing
    inspect_cluster = survey._inspect_cluster
    monkeypatch.setattr(backend, "export_state", lambda _: {"deployment": state})
    monkeypatch.setattr(
        survey,
        "_inspect_cluster",
        lambda desired_cluster, stack, directory, over_ssh: (
            analyze(healthy(three))
            if desired_cluster == formed
            else inspect_cluster(desired_cluster, stack, directory, over_ssh=over_ssh)
        ),
    )
    monkeypatch.setenv("PULUMI_STACK", "test")
    monkeypatch.setattr(survey, "_login_failure", lambda _: "")
    monkeypatch.setattr(survey.nodes, "inspect", lambda *_: "no node")
    monkeypatch.setattr(sys, "argv", ["etcd_component", "status", "test"])
    assert command_line.main() == ExitStatus.NO_QUORUM
    text = capsys.readouterr().out
    assert "\nother: NOT FORMED. " in text
    assert all(reason in text for reason in missing)
    if "other-1-node" in ends:
        assert text.endswith("correct what it reports.\n  2. Run `etcd-cluster up test`.\n")
    else:
        assert text.endswith("\nFix: run `etcd-cluster up test`.\n")


def test_a_machine_that_was_lost_before_its_claim_is_not_inspected() -> None:
    declared = cluster(3)
    lost = dataclasses.replace(declared.instances[2], lost=True)
    state = exported(dataclasses.replace(declared, instances=(*declared.instances[:2], lost)))
    for resource in state["resources"]:
        resource["retainOnDelete"] = "::etcd-3" in resource["urn"]
    (found,) = desired.read(without(state, "::etcd-3-lost"), "test")
    assert {each.name: bool(each.login) for each in found.members} == {
        "etcd-1": True,
        "etcd-2": True,
        "etcd-3": False,
    }


def test_lost_members_and_pending_deletions_are_ignored() -> None:
    declared = cluster(3)
    lost = dataclasses.replace(declared.instances[2], lost=True)
    state = exported(dataclasses.replace(declared, instances=(*declared.instances[:2], lost)))
    # The resources of a lost node stay in the state.
    before = exported(declared)["resources"]
    state["resources"] += [resource for resource in before if "etcd-3-" in resource["urn"]]
    state["resources"] += [
        {**resource, "delete": True} for resource in before if "etcd-1" in resource["urn"]
    ]
    (desired_cluster,) = desired.read(state, "test")
    assert [member.name for member in desired_cluster.members] == ["etcd-1", "etcd-2"]


def test_the_repr_of_a_cluster_shows_no_secret(three: DesiredCluster) -> None:
    for secret in (PASSWORD, PRIVATE_KEY, "privateKeyPem"):
        assert secret not in repr(three)


def test_a_role_may_be_named_like_a_command_of_an_instance() -> None:
    role = model.Role("1-config", ())
    (desired_cluster,) = desired.read(exported(cluster(1, roles=(role,))), "test")
    assert [member.name for member in desired_cluster.members] == ["etcd-1"]
