"""Reads from an SSH key's text what needs no passphrase: fingerprint, type and encryption."""

import base64
import binascii
import hashlib
import re

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.login import AUTHORITY

_MAGIC = b"openssh-key-v1\0"


def fingerprint(public_key: str) -> str:
    """Return the fingerprint of a public key or a pinned CA, as `ssh-keygen -l` prints it."""
    return _digest(base64.b64decode(public_key.removeprefix(AUTHORITY).split()[1]))


def is_public_key(text: str) -> bool:
    """Return whether a text is a type and a key in base64, so that it has a fingerprint."""
    return bool(
        re.fullmatch(r"\S+ (?=.)([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}[A-Za-z0-9+/=]=)?", text)
    )


def is_on_hardware(text: str) -> bool:
    """Return whether a private key is only the handle of a FIDO security key."""
    header = _header(text)
    return header is not None and _field(header[1])[0].startswith(b"sk-")


def fingerprint_of_private(text: str) -> str | None:
    """Return the fingerprint of a private key in OpenSSH's format.

    Return None for PEM, which has no readable public part.
    """
    header = _header(text)
    return _digest(header[1]) if header else None


def identify(text: str) -> str:
    """Return a value that is equal for two texts of one private key, however they are wrapped."""
    return fingerprint_of_private(text) or _digest("".join(text.split()).encode())


def is_encrypted(text: str) -> bool:
    """Return whether a private key has a passphrase.

    Such a key names a cipher in OpenSSH's format, and has the word ENCRYPTED in PEM.
    """
    header = _header(text)
    return header[0] != b"none" if header else "ENCRYPTED" in text


def _header(text: str) -> tuple[bytes, bytes] | None:
    """Return the cipher and the public key of a private key in OpenSSH's format."""
    body = re.search(r"BEGIN OPENSSH PRIVATE KEY-----(.+?)-----END", text, re.DOTALL)
    try:
        raw = base64.b64decode("".join(body[1].split())) if body else b""
    except binascii.Error:
        log_ignored()
        return None
    if not raw.startswith(_MAGIC):
        return None
    cipher, rest = _field(raw.removeprefix(_MAGIC))
    _kdf, rest = _field(rest)
    _kdf_options, rest = _field(rest)
    return cipher, _field(rest[4:])[0]  # Skip the 4 bytes that hold the number of keys.


def _field(data: bytes) -> tuple[bytes, bytes]:
    end = 4 + int.from_bytes(data[:4], "big")
    return data[4:end], data[end:]


def _digest(blob: bytes) -> str:
    return "SHA256:" + base64.b64encode(hashlib.sha256(blob).digest()).decode().rstrip("=")
