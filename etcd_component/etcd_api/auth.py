"""The ranges of keys that permissions cover, and the names of special users."""

from __future__ import annotations

ROOT = "root"
"""The built-in superuser and its role."""

NO_END = b"\0"
"""The end of a range without an upper limit."""

CERT_SUFFIX = "+cert"
"""The suffix of the etcd user, and of the common name, of a login by certificate.

Names in the configuration cannot contain a `+`, so no user with a password has such a name. An old
certificate therefore cannot log in as a user with a password, even if the client has switched to a
password, or a new client has reused the name.
"""


def declared_name(user: str) -> str:
    """Return the name under which an etcd user is declared, without `CERT_SUFFIX`."""
    return user.removesuffix(CERT_SUFFIX)


def prefix_end(prefix: bytes) -> bytes:
    """Return the first key after all keys with this prefix."""
    stem = prefix.rstrip(b"\xff")
    return stem[:-1] + bytes([stem[-1] + 1]) if stem else NO_END


def key_range(scope: str, first: bytes, end: bytes = b"") -> tuple[bytes, bytes]:
    """Return etcd's `key` and `range_end` for the scope `key`, `prefix` or `range`."""
    if scope == "prefix":
        # etcd represents all keys as the range from the byte 0 without an upper limit.
        return first or b"\0", prefix_end(first)
    return first, end if scope == "range" else b""
