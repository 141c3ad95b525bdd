"""The voters of the leader's zone apply only for the stack that has named them."""

from types import SimpleNamespace

import pytest

from etcd_component.agent.runtime import claim_file, preferred_leaders


@pytest.mark.usefixtures("machine")
def test_an_adopting_stack_does_not_inherit_them(tmp_path, monkeypatch):
    paths, claim = SimpleNamespace(preferred_leaders=tmp_path / "file"), SimpleNamespace(owner="a")
    monkeypatch.setattr(claim_file, "read_holder", lambda _: claim)
    assert preferred_leaders.read(paths) == ()
    preferred_leaders.write(paths, ["etcd-2", "etcd-3"])
    assert preferred_leaders.read(paths) == ("etcd-2", "etcd-3")
    claim.owner = "b"
    assert preferred_leaders.read(paths) == ()
