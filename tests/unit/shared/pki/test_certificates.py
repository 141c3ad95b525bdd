"""Reading the expiry dates of certificates."""

from __future__ import annotations

import base64
import datetime as dt
from typing import TYPE_CHECKING, Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from etcd_component.shared.pki import certificates

if TYPE_CHECKING:
    from pathlib import Path

KEY = ec.generate_private_key(ec.SECP256R1())
LONG = x509.Name(
    [x509.NameAttribute(NameOID.ORGANIZATIONAL_UNIT_NAME, f"{number:60}") for number in range(20)]
)
SHORT = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "CA")])


def certificate(end: dt.datetime, name: x509.Name = SHORT, key: Any = KEY) -> x509.Certificate:
    builder = x509.CertificateBuilder(
        issuer_name=name,
        subject_name=name,
        public_key=key.public_key(),
        serial_number=2**158 + 1,
        not_valid_before=dt.datetime(1950, 1, 1, tzinfo=dt.UTC),
        not_valid_after=end,
    )
    return builder.sign(key, hashes.SHA256())


def not_after(der: bytes) -> int | None:
    certificate = certificates.from_body(base64.b64encode(der).decode().rstrip("="))
    return certificate.end if certificate else None


def utc(*parts: int) -> dt.datetime:
    return dt.datetime(*parts, tzinfo=dt.UTC)  # type: ignore[arg-type, misc]


def pem(certificate: x509.Certificate) -> str:
    return certificate.public_bytes(Encoding.PEM).decode()


@pytest.mark.parametrize("name", [SHORT, LONG])
@pytest.mark.parametrize(
    "end",
    [
        utc(1950, 1, 1),
        utc(1969, 7, 20, 20, 17, 40),
        utc(2000, 2, 29, 23, 59, 59),
        utc(2026, 3, 1),
        utc(2049, 12, 31, 23, 59, 59),
        utc(2050, 1, 1),
        utc(2100, 2, 28, 1, 2, 3),
        utc(9999, 12, 31, 23, 59, 59),
    ],
)
def test_expiry_date_is_read_from_the_certificate(end: dt.datetime, name: x509.Name) -> None:
    der = certificate(end, name).public_bytes(Encoding.DER)
    assert not_after(der) == end.timestamp()


def test_expiry_date_is_read_with_an_rsa_key() -> None:
    key = rsa.generate_private_key(65537, 2048)
    der = certificate(utc(2030, 1, 1), LONG, key).public_bytes(Encoding.DER)
    assert not_after(der) == utc(2030, 1, 1).timestamp()


def test_expiry_dates_are_numbered_by_position_in_the_file(tmp_path: Path) -> None:
    file = tmp_path / "ca.crt"
    first, second = (certificate(utc(year, 1, 1)) for year in (2030, 2060))
    broken = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"
    unfinished = "-----BEGIN CERTIFICATE-----\nMIIB\n"
    with_crlf = pem(second).replace("\n", "\r\n")
    file.write_text(f"# of the company\n{pem(first)}text\n{broken}{unfinished}{with_crlf}")
    ends = [(1, utc(2030, 1, 1).timestamp()), (3, utc(2060, 1, 1).timestamp())]
    assert certificates.read_expiry_dates(file) == ends
    assert certificates.read_expiry_dates(tmp_path / "missing") == []


def test_damaged_certificates_raise_no_error() -> None:
    der = certificate(utc(2030, 1, 1)).public_bytes(Encoding.DER)
    assert not_after(b"") is None
    for end in range(len(der)):
        assert not_after(der[:end]) is None
    for position in range(120):
        not_after(der[:position] + b"\xff" + der[position + 1 :])


def test_indefinite_length_is_not_read_as_128_bytes():
    with pytest.raises(ValueError, match="indefinite lengths"):
        certificates._element(b"\x30\x80" + bytes(200), 0)
