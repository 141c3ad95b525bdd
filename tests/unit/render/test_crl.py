"""The CRL, verified with OpenSSL. `tests/node` tests it with etcd."""

import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from dev.authority import dated, named, pem_of
from etcd_component.render import crl

KEYS: dict[str, Callable[[], Any]] = {
    "P-256": lambda: ec.generate_private_key(ec.SECP256R1()),
    "P-384": lambda: ec.generate_private_key(ec.SECP384R1()),
    "RSA": lambda: rsa.generate_private_key(65537, 2048),
    "Ed25519": ed25519.Ed25519PrivateKey.generate,
}
SERIALS = (2**127 + 1, 5, 0x0A1B2C)


def test_a_crl_may_be_empty() -> None:
    key, name = KEYS["P-256"](), named("CA")
    authority = dated(name, name, key).sign(key, hashes.SHA256())
    private = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.TraditionalOpenSSL,
        serialization.NoEncryption(),
    ).decode()
    assert not list(x509.load_der_x509_crl(crl.sign(pem_of(authority), private, ())))


@pytest.mark.parametrize("kind", KEYS)
def test_the_same_ca_and_serials_give_the_same_bytes(kind: str, tmp_path: Path) -> None:
    key, name = KEYS[kind](), named("CA")
    digest = None if kind == "Ed25519" else hashes.SHA256()
    authority = dated(name, name, key).sign(key, digest)
    private = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    ).decode()

    listed = crl.sign(pem_of(authority), private, SERIALS)
    assert crl.sign(pem_of(authority), private, reversed(SERIALS * 2)) == listed
    assert crl.sign(pem_of(authority), private, SERIALS[1:]) != listed

    parsed = x509.load_der_x509_crl(listed)
    assert {entry.serial_number for entry in parsed} == set(SERIALS)
    assert parsed.is_signature_valid(key.public_key())
    assert parsed.issuer == authority.subject
    assert parsed.next_update_utc == authority.not_valid_after_utc
    (tmp_path / "crl").write_bytes(listed)
    (tmp_path / "ca").write_text(pem_of(authority))
    result = subprocess.run(
        ["openssl", "crl", "-inform", "DER", "-in", "crl", "-CAfile", "ca", "-noout", "-text"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=True,
    )
    assert "verify OK" in result.stderr
    assert "Serial Number: 0A1B2C" in result.stdout
