"""The ranges of keys that permissions cover, and the names of users without a password."""

from __future__ import annotations

NO_END = b"\0"
"""The end of a range without an upper limit."""

CERT_SUFFIX = "+cert"
"""Ends the name of each user that logs in by certificate, and so that certificate's common name.

No declared name has a `+`. So a certificate never becomes the login of a user with a password,
even if its client changes to a password, or is removed and its name is used again.
"""


def declared_name(user: str) -> str:
    """The name under which a user of etcd is declared: without the suffix of a certificate."""
    return user.removesuffix(CERT_SUFFIX)


def prefix_end(prefix: bytes) -> bytes:
    """The first key after all keys with this prefix."""
    stem = prefix.rstrip(b"\xff")
    return stem[:-1] + bytes([stem[-1] + 1]) if stem else NO_END


def key_range(scope: str, first: bytes, end: bytes = b"") -> tuple[bytes, bytes]:
    """`key` and `range_end` of etcd's API for a `key`, a `prefix` or a `range`."""
    if scope == "prefix":
        # etcd represents all keys as the range from the byte 0 without an upper limit.
        return first or b"\0", prefix_end(first)
    return first, end if scope == "range" else b""
