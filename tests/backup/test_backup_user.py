"""The user of backups gets its role on a real etcd, whenever that commits its database."""

import itertools
from types import SimpleNamespace

import pytest

from etcd_component.agent.rbac import access
from tests.backup.local_etcd import LOGIN, programs, serving

__all__ = ["programs"]

FLAGS = ("--backend-batch-interval=1h", "--bcrypt-cost=4")


@pytest.mark.parametrize("programs", ["3.5.35"], indirect=True)
@pytest.mark.parametrize("commit_before", range(5))
def test_root_may_grant_a_role_right_after_its_own_creation(programs, tmp_path, commit_before):
    steps = itertools.count()
    with serving(programs, tmp_path / "data", *FLAGS) as call:

        def call_with_retries(method, body, done_before=None):
            if next(steps) == commit_before:
                call("maintenance/hash", {})
            return call(method, body)

        root = SimpleNamespace(desired=LOGIN)
        access._make_root(SimpleNamespace(call_with_retries=call_with_retries, credentials=root))
        token = call("auth/authenticate", LOGIN)["token"]
        call("auth/user/add", {"name": "etcd-backup", "password": "secret"}, token)
        granted = call("auth/user/grant", {"user": "etcd-backup", "role": "root"}, token)
    assert "error" not in granted
