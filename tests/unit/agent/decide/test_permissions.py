"""Permissions on keys, prefixes and ranges, as etcd stores them."""

from __future__ import annotations

import base64
import os

import pytest

from etcd_component.agent.rbac.options import _grant
from etcd_component.etcd_api.errors import UnexpectedAnswer
from etcd_component.shared.access.permissions import (
    RangePermission,
    merge_grants,
    parse_permissions,
    prefix_end,
)


@pytest.mark.parametrize(
    ("prefix", "end"),
    [
        (b"/app/", b"/app0"),
        (b"a", b"b"),
        ("ü".encode(), b"\xc3\xbd"),
        ("密".encode(), b"\xe5\xaf\x87"),
        (b"a\xfe", b"a\xff"),
        # The byte 255 cannot be raised, so the byte before it is.
        (b"a\xff", b"b"),
        (b"a\xff\xff", b"b"),
        (b"\xff", b"\0"),
        (b"\xff\xff", b"\0"),
        (b"", b"\0"),
        (b"\0", b"\1"),
    ],
)
def test_prefix_end_is_first_key_after_the_prefix(prefix: bytes, end: bytes) -> None:
    assert prefix_end(prefix) == end


def granted(access: str, scope: str, keys: tuple[str, ...]) -> RangePermission:
    return _grant("app", access, scope, *keys)[1]


@pytest.mark.parametrize(
    ("grant", "permission"),
    [
        (
            granted("read", "key", ("/a b/ü",)),
            RangePermission.from_bytes("read", "/a b/ü".encode()),
        ),
        (
            granted("write", "range", ("/c", "/f")),
            RangePermission.from_bytes("write", b"/c", b"/f"),
        ),
        (
            granted("readwrite", "prefix", ("/app/",)),
            RangePermission.from_bytes("readwrite", b"/app/", b"/app0"),
        ),
        (granted("read", "prefix", ("",)), RangePermission.from_bytes("read", b"\0", b"\0")),
        # A command-line argument that is not UTF-8.
        (
            granted("read", "prefix", (os.fsdecode(b"/\xff"),)),
            RangePermission.from_bytes("read", b"/\xff", b"0"),
        ),
    ],
)
def test_grant_becomes_one_permission(grant: RangePermission, permission: RangePermission) -> None:
    assert merge_grants([grant]) == [permission]


@pytest.mark.parametrize(
    ("first", "second", "access"),
    [
        ("read", "read", "read"),
        ("write", "write", "write"),
        ("read", "write", "readwrite"),
        ("write", "read", "readwrite"),
        ("readwrite", "read", "readwrite"),
    ],
)
def test_grants_on_the_same_keys_are_merged(first: str, second: str, access: str) -> None:
    grants = [granted(first, "key", ("/k",)), granted(second, "key", ("/k",))]
    other = granted("read", "prefix", ("/k",))
    assert merge_grants([*grants, other]) == [
        RangePermission.from_bytes(access, b"/k"),
        RangePermission.from_bytes("read", b"/k", b"/l"),
    ]


def b64(key: bytes) -> str:
    return base64.b64encode(key).decode()


def test_permissions_are_parsed_from_role() -> None:
    answer = {
        "perm": [
            {"key": b64(b"/a"), "range_end": b64(b"/b")},
            {"permType": "WRITE", "key": b64(b"/c")},
            {"permType": "READWRITE", "key": b64(b"\0"), "range_end": b64(b"\0")},
        ]
    }
    assert parse_permissions(answer) == [
        RangePermission.from_bytes("read", b"/a", b"/b"),
        RangePermission.from_bytes("write", b"/c"),
        RangePermission.from_bytes("readwrite", b"\0", b"\0"),
    ]
    assert parse_permissions({}) == []


@pytest.mark.parametrize("records", [["x"], [{"key": 1}], [{"key": "*"}], 7])
def test_unreadable_role_raises_an_error(records: object) -> None:
    with pytest.raises(UnexpectedAnswer, match="cannot be read"):
        parse_permissions({"perm": records})


@pytest.mark.parametrize(
    ("span", "text"),
    [
        (("/a b/ü".encode(),), "/a b/ü"),
        ((b"/app/", b"/app0"), "/app/..."),
        (("ü".encode(), b"\xc3\xbd"), "ü..."),
        ((b"/c", b"/f"), "/c to /f"),
        ((b"\0", b"\0"), "every key"),
        ((b"/c", b"\0"), "every key from /c"),
        ((b"/\xff",), "/\\xff"),
    ],
)
def test_permission_is_shown_as_readable_text(span: tuple[bytes, ...], text: str) -> None:
    permission = RangePermission.from_bytes("readwrite", *span)
    assert permission.described_span == text
    assert str(permission) == f"readwrite on {text}"


def test_permission_request_encodes_keys_as_base64() -> None:
    assert RangePermission("read", "/a").span_as_json() == {"key": "L2E="}
    assert RangePermission.from_bytes("read", b"\0", b"\0").as_json() == {
        "permType": "READ",
        "key": "AA==",
        "range_end": "AA==",
    }
