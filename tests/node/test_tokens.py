"""Signed tokens (JWT), which all members sign and verify with the same keys."""

from __future__ import annotations

import pytest

from dev.authority import token_keys
from dev.lab.releases import VERSIONS
from tests.node.authentication import (
    assert_restarts_and_accepts_signed_tokens,
    token_error,
)
from tests.node.conftest import Cluster
from tests.node.members import Members, in_parallel

pytestmark = pytest.mark.slow


def put_files(members: Members) -> None:
    in_parallel(members.put_certificate, members.seqs)
    in_parallel(members.put_config, members.seqs)


@pytest.mark.parametrize("version", VERSIONS)
def test_every_release_restarts_beside_the_owner_file_and_accepts_signed_tokens(
    cluster: Cluster, version: str
) -> None:
    assert_restarts_and_accepts_signed_tokens(cluster, version)


def test_rollout_changes_the_token_type_and_the_signing_keys(cluster: Cluster) -> None:
    two = cluster(2).bootstrap(access=True)
    simple, before = two.token(1), two.pids()
    two.token_keys = token_keys()
    put_files(two)
    assert two.pids() == before
    assert "changed by hand" not in "".join(two.rollout(seq).stdout for seq in two.seqs)
    assert all(new != old for new, old in zip(two.pids(), before, strict=True))
    signed, before = two.token(1), two.pids()
    assert simple
    assert signed
    assert token_error(two, 2, signed) == ""
    assert token_error(two, 2, simple) == "etcdserver: invalid auth token"
    assert two.shell(1, "stat -L -c '%a %U' /etc/etcd/etcd/pki/token.key") == "600 etcd"

    # etcd reads new signing keys only when it starts, but new certificates at once.
    two.put_certificate(1)
    assert "no restart" in two.rollout(1).stdout
    two.token_keys = token_keys()
    in_parallel(two.put_certificate, two.seqs)
    assert token_error(two, 2, signed) == ""
    for seq in two.seqs:
        assert "restarted" in two.rollout(seq).stdout
    assert token_error(two, 2, signed) == "etcdserver: invalid auth token"

    two.token_keys = None
    put_files(two)
    for seq in two.seqs:
        assert "restarted" in two.rollout(seq).stdout
    assert two.shell(1, "ls /etc/etcd/etcd/pki/ | grep token", check=False) == ""
    assert "." in (two.token(1) or "")
