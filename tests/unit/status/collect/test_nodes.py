"""The status logs in to nodes, and parses their facts."""

from __future__ import annotations

import dataclasses
import json
import stat
import subprocess
from pathlib import Path
from typing import Any

import pytest

from etcd_component import model
from etcd_component.etcd_api.members import Member as ListedMember
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.status.collect import nodes
from tests.unit.helpers.agent_calls import answer_calls, facts_in
from tests.unit.status.observations import (
    BASTION,
    plain_certificates,
)

__all__ = ["plain_certificates"]


def login(**more: Any) -> model.Login:
    own = model.Login("10.0.0.1", 2200, "admin", True, "THE KEY", None, False, "ssh-ed25519 AAAA")
    return dataclasses.replace(own, **more)


def test_the_facts_of_a_node_may_follow_a_login_banner(monkeypatch) -> None:
    member = {"ID": "255", "name": "n", "peerURLs": ["p"], "clientURLs": ["c"], "isLearner": True}
    printed = document(drop_ins=["/x", "/y"], members=[member], rejoin=3, is_loaded=False)
    answer_calls(monkeypatch, lambda *_: f"Welcome!\n{json.dumps(printed)}\n")
    parsed = nodes.inspect("etcd", "/data", login())
    assert (parsed.owner, parsed.stage, parsed.rejoin, parsed.is_loaded) == (
        "a",
        "joined",
        3,
        False,
    )
    assert parsed.drop_ins == ("/x", "/y")
    assert parsed.members == (ListedMember(255, "n", ("p",), ("c",), is_learner=True),)
    bare = facts_in('{"schema": 1, "owner": "", "program": "", "stage": "none"}')
    assert (bare.stage, bare.members) == ("none", ())


def test_private_keys_are_in_files_that_only_the_owner_can_read(tmp_path: Path) -> None:
    directory = tmp_path / "private"
    client.prepare(login(private_key_passphrase="open sesame", bastion=BASTION), directory)
    assert stat.S_IMODE(directory.stat().st_mode) == 0o700
    for file in directory.iterdir():
        assert stat.S_IMODE(file.stat().st_mode) & 0o077 == 0, file
    shown = subprocess.run(
        ["ssh", "-G", "-F", directory / "config", "node"],
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    for line in (
        "hostname 10.0.0.1",
        "port 2200",
        "user admin",
        "proxyjump bastion",
        "stricthostkeychecking true",
        "identitiesonly yes",
    ):
        assert f"\n{line}\n" in f"\n{shown}", line
    assert (directory / "node.known").read_text() == "node ssh-ed25519 AAAA\n"


def test_a_login_without_a_key_needs_an_ssh_agent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    with pytest.raises(InspectionError, match="no agent runs here"):
        client.prepare(login(private_key=None, agent=True), tmp_path / "x")


def document(**more: Any) -> dict[str, Any]:
    """The facts that a node prints about an instance without drift."""
    fields = dataclasses.asdict(Facts(owner="a", program="00", stage="joined", data="whole"))
    return {"schema": 1, **fields, **more}


def test_output_without_facts_is_refused(monkeypatch) -> None:
    for text in (
        "Welcome to this machine\n",
        "",
        "[]",
        '{"owner": "a"}',
        "owner=a\nmembership=joined\n",
    ):
        answer_calls(monkeypatch, lambda *_, text=text: text)
        assert "did not run the command" in nodes.inspect("etcd", "/data", login())


@pytest.mark.parametrize(
    "more",
    [
        {"schema": 2},
        {"owner": None},
        {"rejoin": "3"},
        {"rejoin": True},
        {"is_loaded": "yes"},
        {"drop_ins": [1]},
        {"members": [{"ID": "x"}]},
        {"members": "none"},
    ],
)
def test_facts_of_another_version_are_refused(more: dict[str, Any]) -> None:
    with pytest.raises(InspectionError, match="has another version; run `pulumi up`"):
        facts_in(json.dumps(document(**more)))


def test_facts_may_quote_a_command() -> None:
    refusal = "the alarm stays raised. Fix: raise etcd_quota, and run `pulumi up`"
    assert facts_in(json.dumps(document(refusal=refusal))).refusal == refusal


def test_incomplete_facts_are_refused() -> None:
    printed = document()
    del printed["unit"]
    with pytest.raises(InspectionError, match="has another version"):
        facts_in(json.dumps(printed))
