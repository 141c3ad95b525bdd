"""What each release of etcd allows a user who is limited to a prefix."""

from __future__ import annotations

import grpc
import pytest

from dev.lab.releases import OLDEST, PINNED, VERSIONS
from etcd_component.etcd_api import versions
from tests.node.conftest import Cluster
from tests.node.defragmentation import encoded
from tests.node.members import Members

pytestmark = pytest.mark.slow

OWN_KEY = b"\x0a\x06/a/key"
"""Field 1 of a request, in Protocol Buffers."""
EMPTY_RANGE_END = b"\x12\x00"
"""Field 2. etcd's client and its gateway omit an empty field, so the request is written here."""


def limited_login(single: Members) -> str:
    """The token of a new user who may read and write below /a/."""
    login = {"name": "app", "password": "of-app"}
    permission = {"permType": "READWRITE", "key": encoded("/a/"), "range_end": encoded("/a0")}
    for path, body in {
        "role/add": {"name": "app"},
        "role/grant": {"name": "app", "perm": permission},
        "user/add": login,
        "user/grant": {"user": "app", "role": "app"},
    }.items():
        assert "header" in single.call(1, f"auth/{path}", body, single.token())
    return single.call(1, "auth/authenticate", login)["token"]


def by_grpc(single: Members, method: str, request: bytes, token: str) -> bytes:
    certificate, key = single.authority.issue_client()
    tls = grpc.ssl_channel_credentials(
        *map(str.encode, (single.authority.bundle, key, certificate))
    )
    address = f"{single.lab_address(1)}:{single.client_port}"
    with grpc.secure_channel(address, tls, [("grpc.enable_http_proxy", 0)]) as channel:
        call = channel.unary_unary(f"/etcdserverpb.KV/{method}")
        return call(request, timeout=30, metadata=[("token", token)])


@pytest.mark.parametrize("version", [OLDEST, *VERSIONS, PINNED])
def test_the_project_knows_what_a_release_allows(lab, cluster: Cluster, version: str) -> None:
    lab.add_release(version)
    single = cluster(1, version=version).bootstrap(access=True)
    single.put(1, "/a/key", "own value")
    single.put(1, "/b/key", "other value")
    token = limited_login(single)

    def is_denied(path: str, **body: str) -> bool:
        return "permission denied" in single.call(1, path, body, token).get("message", "")

    assert is_denied("kv/range", key=encoded("/b/key"))
    assert is_denied("cluster/member/list") == versions.lists_members_for_root_only(version)
    assert is_denied("maintenance/status") == versions.reports_status_to_root_only(version)

    answer = by_grpc(single, "Range", OWN_KEY + EMPTY_RANGE_END, token)
    assert b"own value" in answer
    assert (b"other value" in answer) == versions.reads_beyond_permission(version)
    by_grpc(single, "DeleteRange", OWN_KEY + EMPTY_RANGE_END, token)
    assert single.get(1, "/b/key") == "other value"
