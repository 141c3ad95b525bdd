"""Keys of age, with which backups are encrypted."""

import hashlib
import unicodedata
from dataclasses import astuple
from functools import cached_property
from typing import Any, Literal

from bech32 import bech32_decode, bech32_encode, convertbits
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey

from etcd_component.inventory.values import boolean, fix_for_text, is_switch
from etcd_component.inventory.values.characters import require_printable
from etcd_component.model import AgeKey
from etcd_component.model.errors import InvalidValue
from etcd_component.text.input_text import repair_pasted_file

_PUBLIC, _PRIVATE = "age", "age-secret-key-"
"""Prefixes of Bech32, see https://age-encryption.org/v1."""
MIN_PASSPHRASE = 16
"""The minimum length of a passphrase, in characters."""
_MIN_DIFFERENT = 8
_KEY_BYTES = 32
_SALT = b"etcd-component backup"
"""A fixed salt, so that the passphrase alone recovers the key when everything else is lost."""
_COST = 2**17
"""scrypt's cost parameter: one guess takes 128 MiB and about 0.3 s."""


def from_passphrase(value: Any) -> AgeKey:
    """Validate a passphrase and derive its key pair, which is always the same.

    Raises InvalidValue, which does not contain the passphrase.
    """
    return derive(read_passphrase(value))


def read_passphrase(value: Any) -> str:
    """Read and normalise a passphrase. Raises InvalidValue, which does not contain it."""
    if not isinstance(value, str):
        raise InvalidValue("it is not text", fix_for_text(value, "write the passphrase in quotes"))
    passphrase = unicodedata.normalize("NFC", value.removeprefix("\ufeff").strip())
    if len(passphrase) < MIN_PASSPHRASE or len({*passphrase}) < _MIN_DIFFERENT:
        fix = "`openssl rand -base64 24` prints a strong one"
        raise InvalidValue(f"it has less than {MIN_PASSPHRASE} characters, or few different", fix)
    require_printable(passphrase)
    return passphrase


def is_declined(value: Any) -> bool:
    """Return whether the value is `false` or a word for it, which is too short for a passphrase."""
    return is_switch(value) and not boolean(value)


def read_passphrase_or_false(value: Any) -> str | Literal[False]:
    """Read a passphrase, or `false` for none. Raises InvalidValue, which does not contain it."""
    if is_declined(value):
        return False
    if is_switch(value):
        raise InvalidValue(
            "no passphrase is generated, because it would be lost with the state",
            "set your own; `openssl rand -base64 24` prints a strong one",
        )
    return read_passphrase(value)


def derive(passphrase: str) -> AgeKey:
    """Return the key pair of a passphrase from `read_passphrase`; its first use derives it."""
    return _LazyKey(passphrase)


class _LazyKey(AgeKey):
    """A key pair that is derived on first use, because most commands never use it."""

    _passphrase: str

    def __init__(self, passphrase: str) -> None:
        object.__setattr__(self, "_passphrase", passphrase)  # The class is frozen.

    @cached_property
    def _derived(self) -> AgeKey:
        cost = {"n": _COST, "r": 8, "p": 1, "maxmem": 2 * 128 * 8 * _COST}
        secret = hashlib.scrypt(self._passphrase.encode(), salt=_SALT, dklen=_KEY_BYTES, **cost)
        return _pair(secret)

    @cached_property
    def recipient(self) -> str:
        return self._derived.recipient

    @cached_property
    def identity(self) -> str:
        return self._derived.identity

    def __eq__(self, other: object) -> bool:
        return isinstance(other, AgeKey) and astuple(self) == astuple(other)

    __hash__ = AgeKey.__hash__


def from_identity(value: Any) -> AgeKey:
    """Return the key pair of a private key. Raises InvalidValue, which omits the key."""
    # Accept the whole file that age-keygen writes, by skipping its comments.
    lines = repair_pasted_file(str(value)).splitlines()
    prefix, data = bech32_decode("".join(line.strip() for line in lines if line[:1] != "#"))
    secret = convertbits(data, 5, 8, False) if prefix == _PRIVATE and data else None
    if secret is None or len(secret) != _KEY_BYTES:
        raise InvalidValue(
            "it is not a private key of age",
            "copy the line that begins with AGE-SECRET-KEY-1 from the file of age-keygen",
        )
    return _pair(bytes(secret))


def _pair(secret: bytes) -> AgeKey:
    public = X25519PrivateKey.from_private_bytes(secret).public_key().public_bytes_raw()
    return AgeKey(_encode(_PUBLIC, public), _encode(_PRIVATE, secret).upper())


def _encode(prefix: str, content: bytes) -> str:
    data = convertbits(content, 8, 5)
    assert data is not None
    return bech32_encode(prefix, data)
