"""A reader of certificates and CRLs in DER, because a node may not have openssl."""

from __future__ import annotations

import calendar
import ipaddress
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.shared.io import files
from etcd_component.shared.values.parsing import first_group, from_base64

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

CLOCK_SECONDS = 30
"""How long a node waits for a new certificate to become valid by its own clock."""
LOGIN_UNIT = "etcd certificate logins"
"""The organizational unit that marks a CA as made for logins by certificate.

Such a CA puts a common name only into the certificates of clients that log in by that name. The
mark is in the CA's own certificate, so it survives a lost state and cannot be added to an existing
CA.
"""
_BEGIN, _END = "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----"
_LONG = 0x80
"""From this value on, the first byte of a length is the number of length bytes that follow."""
_INTEGER, _SEQUENCE, _UTC_TIME, _GENERALIZED_TIME = 0x02, 0x30, 0x17, 0x18
_EXTENSIONS, _ID_OF_KEY, _DNS_NAME, _IP_ADDRESS = 0xA3, 0x80, 0x82, 0x87
_FIRST_OF_1900 = 50
"""Two-digit years below this are in the 2000s (RFC 5280)."""
_KEY_ID, _ISSUER_KEY_ID = bytes.fromhex("551d0e"), bytes.fromhex("551d23")
_NAMES, _USAGES = bytes.fromhex("551d11"), bytes.fromhex("551d25")
"""The object identifiers of extensions (RFC 5280, 4.2.1)."""
_CLIENT_USAGES = {bytes.fromhex("2b06010505070302"), bytes.fromhex("551d2500")}
"""The object identifiers of clientAuth and of any usage (RFC 5280)."""


@dataclass(frozen=True)
class Certificate:
    """The parsed fields of a certificate. Issuer, subject and key are in DER."""

    issuer: bytes
    subject: bytes
    key: bytes
    begin: int
    end: int
    """The end of the validity. `begin` and `end` are in seconds since 1970."""
    key_id: bytes
    """The subject key identifier. It and `issuer_key_id` are empty without their extensions."""
    issuer_key_id: bytes
    names: tuple[str, ...]
    """Its DNS names and IP addresses."""
    is_for_clients: bool
    serial: int

    def may_have_signed(self, other: Certificate) -> bool:
        """Return whether this CA's name and key ID match the issuer of `other`.

        The name alone is not enough: after a stack's state is lost, its newly generated CA has the
        same name as the previous one.
        """
        key_ids = {self.key_id, other.issuer_key_id} - {b""}
        return self.subject == other.issuer and len(key_ids) <= 1

    def is_same_ca(self, other: Certificate) -> bool:
        """Return whether both have the same subject and key, as after a renewal.

        Each then verifies what the other has signed.
        """
        return (self.subject, self.key) == (other.subject, other.key)


def parse(pem: str) -> list[Certificate]:
    """Parse the certificates of a PEM text, and skip those that cannot be read."""
    return [certificate for certificate in map(from_body, bodies(pem)) if certificate]


def first(pem: str) -> Certificate | None:
    """Return the first certificate of a PEM text, or None if it has none."""
    return next(iter(parse(pem)), None)


def are_for_logins(pem: str) -> bool:
    """Return whether a PEM text has certificates, and each has `LOGIN_UNIT` in its subject."""
    cas = [from_body(body) for body in bodies(pem)]
    return bool(cas) and all(ca and LOGIN_UNIT.encode() in ca.subject for ca in cas)


def has_expired(pem: str, now: float) -> bool:
    """Return whether the first certificate of a PEM text has expired."""
    certificate = first(pem)
    return certificate is not None and certificate.end < now


def is_postdated(pem: str, now: float) -> bool:
    """Return whether a PEM text's first certificate begins more than `CLOCK_SECONDS` after `now`.

    Such a certificate was issued by a machine whose clock was ahead, unless `now` is wrong.
    """
    certificate = first(pem)
    return certificate is not None and certificate.begin > now + CLOCK_SECONDS


def is_out_of_date(pem: str, now: float) -> bool:
    """Return whether the first certificate of a PEM text has expired, or is postdated."""
    return has_expired(pem, now) or is_postdated(pem, now)


def has_postdated_issuer(pem: str, bundle: str, now: float) -> bool:
    """Return whether the bundle has a certificate's CA, but only in postdated copies."""
    begins = [ca.begin for ca in _issuers(pem, bundle)]
    return bool(begins) and min(begins) > now + CLOCK_SECONDS


def issuer_end(pem: str, bundle: str) -> int | None:
    """Return when the CA that signed a certificate expires, or None if the bundle lacks it.

    The CAs further up the chain do not count, because etcd takes each certificate of its bundle as
    a root.
    """
    return max((ca.end for ca in _issuers(pem, bundle)), default=None)


def _issuers(pem: str, bundle: str) -> list[Certificate]:
    signed = first(pem)
    return [ca for ca in parse(bundle) if signed and ca.may_have_signed(signed)]


def read_expiry_dates(path: Path) -> list[tuple[int, int]]:
    """Return the position (from 1) and the expiry date of each certificate in a PEM file.

    Dates are in seconds since 1970. Blocks that cannot be parsed are counted but left out.
    """
    numbered = enumerate(map(from_body, bodies(files.read_text(path))), 1)
    return [(number, certificate.end) for number, certificate in numbered if certificate]


def from_body(body: str) -> Certificate | None:
    """Parse one of the `bodies` of a PEM text, or return None if it is invalid."""
    try:
        return _certificate(_signed_part(from_base64(f"{body}==")))
    except (IndexError, ValueError):
        return None


def _certificate(fields: list[tuple[int, bytes]]) -> Certificate:
    """Build a certificate from the fields of RFC 5280, 4.1. Raises IndexError or ValueError."""
    _algorithm, issuer, validity, subject, key = _sequences(fields)
    begin, end = (_seconds(kind, text.decode("ascii")) for kind, text in _elements(validity))
    extensions = {}
    for _, extension in _elements(_content(dict(fields).get(_EXTENSIONS, b""))):
        (_, identifier), *_critical, (_, value) = _elements(extension)
        extensions[identifier] = value

    def listed(identifier: bytes) -> list[tuple[int, bytes]]:
        return _elements(_content(extensions.get(identifier, b"")))

    names = (
        name.decode().lower() if tag == _DNS_NAME else str(ipaddress.ip_address(name))
        for tag, name in listed(_NAMES)
        if tag in {_DNS_NAME, _IP_ADDRESS}
    )
    usages = {usage for _, usage in listed(_USAGES)}
    return Certificate(
        issuer,
        subject,
        key,
        begin,
        end,
        key_id=_content(extensions.get(_KEY_ID, b"")),
        issuer_key_id=dict(listed(_ISSUER_KEY_ID)).get(_ID_OF_KEY, b""),
        names=tuple(dict.fromkeys(names)),
        is_for_clients=_USAGES not in extensions or bool(usages & _CLIENT_USAGES),
        serial=int.from_bytes(dict(fields).get(_INTEGER, b""), "big"),
    )


def bodies(text: str) -> list[str]:
    """Return the base64 of each certificate in a PEM text, without line breaks and padding."""
    parts = (part.partition(_END) for part in text.split(_BEGIN)[1:])
    return [re.sub(r"[^A-Za-z0-9+/]", "", body) for body, end, _ in parts if end]


def _seconds(kind: int, text: str) -> int:
    """Convert a certificate's time to seconds since 1970. Raises ValueError."""
    digits = {_UTC_TIME: 2, _GENERALIZED_TIME: 4}.get(kind)
    match = digits and re.match(rf"(\d{{{digits}}})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)", text)
    if not match:
        raise ValueError("this is not a time")
    year, *others = map(int, match.groups())
    if kind == _UTC_TIME:
        year += 2000 if year < _FIRST_OF_1900 else 1900
    return calendar.timegm((year, *others))


def revoked_serials(crl: bytes) -> tuple[str, ...]:
    """Return the serial numbers of a CRL in DER or PEM, in hex; none if it is invalid."""
    if b"-----BEGIN" in crl:
        body = first_group("-----BEGIN [A-Z0-9 ]+-----([^-]+)", crl.decode(errors="replace"))
        crl = from_base64(re.sub(r"\s", "", body))
    try:
        _algorithm, _issuer, entries = _sequences(_signed_part(crl))
        serials = {int.from_bytes(_content(entry), "big") for _, entry in _elements(entries)}
    except (IndexError, ValueError):
        return ()
    return tuple(f"{serial:x}" for serial in sorted(serials))


def without_serials(crl: bytes, serials: Collection[str], present: bytes) -> bytes:
    """Return a CRL in DER that does not newly revoke any of `serials`.

    `present` is the CRL that is installed. A serial that it has revoked already stays revoked.

    The change invalidates the CRL's signature, and a node has no key to sign it again. That is
    harmless, because etcd does not check the signature.
    """
    if not serials:
        return crl
    new = {int(serial, 16) for serial in {*revoked_serials(crl)} - {*revoked_serials(present)}}
    spared = new & {int(serial, 16) for serial in serials}
    if not spared:
        return crl
    fields = _signed_part(crl)
    at = max(index for index, (tag, _) in enumerate(fields) if tag == _SEQUENCE)
    entries = _elements(fields[at][1])
    kept = [each for each in entries if int.from_bytes(_content(each[1]), "big") not in spared]
    # Drop the list of revoked certificates if it has become empty, as RFC 5280, 5.1.2.6 requires.
    fields[at : at + 1] = [(_SEQUENCE, _encode(*kept))] if kept else []
    _, *signature = _elements(_content(crl))
    return _encode((_SEQUENCE, _encode((_SEQUENCE, _encode(*fields)), *signature)))


# ---- DER


def is_whole_der(content: bytes) -> bool:
    """Return whether the content is a complete DER sequence without trailing bytes (X.690)."""
    try:
        tag, _, end = _element(content, 0)
    except (IndexError, ValueError):
        return False
    return (tag, end) == (_SEQUENCE, len(content))


def _signed_part(der: bytes) -> list[tuple[int, bytes]]:
    return _elements(_content(_content(der)))


def _sequences(fields: list[tuple[int, bytes]]) -> list[bytes]:
    return [content for tag, content in fields if tag == _SEQUENCE]


def _content(der: bytes) -> bytes:
    """Return the content of the first element, or no bytes if there is none."""
    _, begin, end = _element(der, 0) if der else (0, 0, 0)
    return der[begin:end]


def _elements(der: bytes) -> list[tuple[int, bytes]]:
    """Return the tag and the content of each consecutive element."""
    found, at = [], 0
    while at < len(der):
        tag, begin, at = _element(der, at)
        found.append((tag, der[begin:at]))
    return found


def _encode(*elements: tuple[int, bytes]) -> bytes:
    """Encode pairs of tag and content as consecutive DER elements."""
    parts = []
    for tag, content in elements:
        size = len(content)
        digits = size.to_bytes((size.bit_length() + 7) // 8, "big")
        length = [size] if size < _LONG else [_LONG + len(digits), *digits]
        parts.append(bytes([tag, *length]) + content)
    return b"".join(parts)


def _element(der: bytes, at: int) -> tuple[int, int, int]:
    """Return the tag of the DER element at offset `at`, and where its content starts and ends.

    See X.690. Raises IndexError or ValueError if the element is incomplete.
    """
    tag, length = der[at], der[at + 1]
    at += 2
    if length == _LONG:
        raise ValueError("DER does not allow indefinite lengths")
    if length > _LONG:
        count = length - _LONG
        length = int.from_bytes(der[at : at + count], "big")
        at += count
    if at + length > len(der):
        raise ValueError("an element is longer than the one that contains it")
    return tag, at, at + length
