"""Checks of the external CA in `etcd_ca_cert`."""

from __future__ import annotations

import base64
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from ipaddress import ip_network
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID

from dev.authority import Authority, named, pem_of, unlocked
from etcd_component.inventory.checks import external_ca
from etcd_component.model.errors import ConfigurationError
from tests.unit.inventory.samples import group

Errors = Callable[..., tuple[ConfigurationError, ...]]

SUBJECT = (["etcd", "etcd-1", "localhost"], ["10.10.10.10", "127.0.0.1", "::1"])
NOW = datetime.now(UTC)


def key_usage(**uses: bool) -> x509.KeyUsage:
    names = (
        "digital_signature",
        "content_commitment",
        "key_encipherment",
        "data_encipherment",
        "key_agreement",
        "key_cert_sign",
        "crl_sign",
        "encipher_only",
        "decipher_only",
    )
    return x509.KeyUsage(**{name: uses.get(name, False) for name in names})


class Ca:
    """A CA for tests; without an `issuer` it is a root."""

    def __init__(
        self,
        name: str = "the CA",
        *extensions: x509.ExtensionType,
        issuer: Ca | None = None,
        ca: bool | None = True,
        path_length: int | None = None,
        begin: timedelta = timedelta(days=-1),
        end: timedelta = timedelta(days=30),
        key: Any = None,
    ) -> None:
        self.name, self.key = named(name), key or ec.generate_private_key(ec.SECP256R1())
        parent = issuer or self
        builder = (
            x509.CertificateBuilder()
            .subject_name(self.name)
            .issuer_name(parent.name)
            .public_key(self.key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(NOW + begin)
            .not_valid_after(NOW + end)
        )
        if ca is not None:
            constraints = x509.BasicConstraints(ca=ca, path_length=path_length)
            builder = builder.add_extension(constraints, critical=True)
        for extension in extensions:
            builder = builder.add_extension(extension, critical=False)
        algorithm = None if isinstance(parent.key, ed25519.Ed25519PrivateKey) else hashes.SHA256()
        self.pem = pem_of(builder.sign(parent.key, algorithm))

    @property
    def key_pem(self) -> str:
        return unlocked(self.key)


def examine(ca: Ca, cert: str | None = None, *, signs: bool = True) -> external_ca.CaCheckResult:
    return external_ca.examine(cert or ca.pem, ca.key_pem if signs else None, *SUBJECT)


def problem(ca: Ca, cert: str | None = None) -> str:
    (result,) = examine(ca, cert).problems
    assert result.fix
    return f"{result.parameter}: {result.problem}"


@pytest.mark.parametrize(
    "ca",
    [
        Ca(),
        Ca("with a usage", key_usage(key_cert_sign=True)),
        Ca("of length 0", path_length=0),
        Ca("Ed25519", key=ed25519.Ed25519PrivateKey.generate()),
        Ca(
            "with both uses",
            x509.ExtendedKeyUsage(
                [ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]
            ),
        ),
        Ca(
            "constrained to what is needed",
            x509.NameConstraints(
                [
                    *(x509.DNSName(name) for name in ("etcd", "etcd-1", "localhost")),
                    *(
                        x509.IPAddress(ip_network(network))
                        for network in ("10.0.0.0/8", "127.0.0.0/8", "::1/128")
                    ),
                ],
                None,
            ),
        ),
        Ca("elsewhere", x509.NameConstraints(None, [x509.DNSName("example.com")])),
    ],
    ids=lambda ca: str(ca.name.rfc4514_string()),
)
def test_a_valid_ca_is_accepted_unchanged(ca: Ca) -> None:
    assert examine(ca) == external_ca.CaCheckResult(ca.pem)


# An RSA key takes long to generate, and every process would do so while it collects the tests.
@pytest.mark.parametrize(("bits", "is_supported"), [(1024, False), (2048, True)])
def test_an_rsa_key_needs_2048_bits(bits: int, is_supported: bool) -> None:
    ca = Ca("RSA", key=rsa.generate_private_key(public_exponent=65537, key_size=bits))
    if is_supported:
        assert examine(ca) == external_ca.CaCheckResult(ca.pem)
    else:
        assert "a key type or size that etcd does not support" in problem(ca)


@pytest.mark.parametrize(
    ("ca", "message"),
    [
        (Ca(ca=False), "etcd_ca_cert: 'CN=the CA' is not a CA"),
        (Ca(ca=None), "etcd_ca_cert: 'CN=the CA' is not a CA"),
        (Ca("x", key_usage(digital_signature=True)), "its keyUsage has no keyCertSign"),
        (Ca(end=timedelta(hours=-1)), "'CN=the CA' expired on 20"),
        (Ca(begin=timedelta(days=1)), "is not valid before 20"),
        (
            Ca("x", x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])),
            "its extendedKeyUsage has no clientAuth",
        ),
        (
            Ca("x", x509.NameConstraints([x509.DNSName("example.com")], None)),
            "do not allow etcd, etcd-1, localhost",
        ),
        (
            Ca("x", x509.NameConstraints([x509.DNSName(".etcd")], None)),
            "do not allow etcd, etcd-1, localhost",
        ),
        (
            Ca("x", x509.NameConstraints(None, [x509.IPAddress(ip_network("10.0.0.0/8"))])),
            "do not allow 10.10.10.10,",
        ),
        (
            Ca(key=ec.generate_private_key(ec.SECP224R1())),
            "a key type or size that etcd does not support",
        ),
    ],
)
def test_an_unsuitable_ca_is_refused_with_the_reason(ca: Ca, message: str) -> None:
    assert message in problem(ca)


def test_the_key_of_another_ca_is_refused() -> None:
    result = problem(Ca("another"), Ca("the one").pem)
    assert result.startswith("etcd_ca_key: this key does not belong to the CA in etcd_ca_cert")
    assert "CN=the one" in result


@pytest.mark.parametrize("kind", ["PRIVATE KEY", "EC PRIVATE KEY"])
def test_an_unreadable_key_is_refused_and_not_printed(kind: str) -> None:
    key = f"-----BEGIN {kind}-----\nc2VjcmV0\n-----END {kind}-----\n"
    (result,) = external_ca.examine(Ca().pem, key, *SUBJECT).problems
    assert (result.parameter, result.problem) == ("etcd_ca_key", "the key cannot be read")
    assert "c2VjcmV0" not in result.fix


def test_an_unreadable_certificate_is_refused() -> None:
    broken = "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n"
    assert "cannot be read" in problem(Ca(), broken)
    assert "cannot be read" in problem(Ca(), Ca().pem + broken)


def replaced(pem: str, old: str, new: str) -> str:
    """PEM text with one object identifier replaced by another of the same length (DER in hex)."""
    begin, *lines, end = pem.strip().splitlines()
    der = base64.b64decode("".join(lines))
    assert bytes.fromhex(old) in der
    der = der.replace(bytes.fromhex(old), bytes.fromhex(new))
    return f"{begin}\n{base64.encodebytes(der).decode()}{end}\n"


P256, SM2 = "06082a8648ce3d030107", "06082a811ccf5501822d"
ECDSA_SHA256, SM2_SM3 = "06082a8648ce3d040302", "06082a811ccf55018375"


def test_a_key_on_an_unknown_curve_is_refused() -> None:
    ca = Ca()
    unknown = replaced(ca.pem, P256, SM2)
    assert "a certificate in it has a key type" in problem(ca, unknown)
    assert "a certificate in it has a key type" in problem(ca, ca.pem + unknown)
    key = replaced(ca.key_pem, P256, SM2)
    (result,) = external_ca.examine(ca.pem, key, *SUBJECT).problems
    assert (result.parameter, result.fix) == ("etcd_ca_key", external_ca._SUPPORTED_KEYS)


def test_a_chain_with_an_unknown_signature_algorithm_counts_as_incomplete() -> None:
    root = Ca("root")
    middle = Ca("middle", issuer=root)
    result = examine(middle, replaced(middle.pem, ECDSA_SHA256, SM2_SM3) + root.pem)
    assert "append the certificate of 'CN=root'" in (result.warning or "")


def test_a_ca_that_is_only_trusted_does_not_need_to_sign() -> None:
    ca = Ca("x", key_usage(digital_signature=True), end=timedelta(hours=-1))
    assert not examine(ca, signs=False).problems
    assert examine(Ca(ca=False), signs=False).problems


# ---- chains


def test_a_chain_is_ordered_from_the_signer_to_the_root() -> None:
    root = Ca("root")
    middle = Ca("middle", issuer=root, path_length=1)
    lowest = Ca("lowest", issuer=middle, path_length=0)
    in_order = lowest.pem + middle.pem + root.pem
    assert examine(lowest, in_order) == external_ca.CaCheckResult(in_order)
    assert examine(lowest, root.pem + middle.pem + lowest.pem) == external_ca.CaCheckResult(
        in_order
    )


def test_constraints_of_all_cas_in_a_chain_apply() -> None:
    root = Ca("root", path_length=0)
    middle = Ca("middle", issuer=root)
    lowest = Ca("lowest", issuer=middle)
    result = problem(lowest, lowest.pem + middle.pem + root.pem)
    assert "'CN=root' allows 0 CAs below it (pathlen), but has 2" in result
    expired = Ca("root", end=timedelta(hours=-1))
    middle = Ca("middle", issuer=expired)
    assert "'CN=root' expired on" in problem(middle, middle.pem + expired.pem)


def test_an_intermediate_without_its_root_gets_a_warning() -> None:
    middle = Ca("middle", issuer=Ca("root"))
    result = examine(middle)
    assert not result.problems
    assert "append the certificate of 'CN=root'" in (result.warning or "")


def test_a_root_with_the_same_name_and_another_key_does_not_complete_a_chain() -> None:
    middle = Ca("middle", issuer=Ca("root"))
    assert examine(middle, middle.pem + Ca("root").pem).warning


# ---- from an inventory


def test_all_problems_of_a_ca_are_reported_at_etcd_ca_cert(errors: Errors) -> None:
    ca = Ca("x", key_usage(digital_signature=True), end=timedelta(hours=-1))
    result = errors(group(etcd_ca_cert=ca.pem, etcd_ca_key=ca.key_pem))
    assert [error.location for error in result] == ["etcd.vars.etcd_ca_cert"] * 2


def test_name_constraints_are_checked_against_the_inventory(errors: Errors) -> None:
    ca = Ca("x", x509.NameConstraints(None, [x509.IPAddress(ip_network("10.10.10.0/24"))]))
    (result,) = errors(group(etcd_ca_cert=ca.pem, etcd_ca_key=ca.key_pem))
    assert "do not allow 10.10.10.10," in result.problem


def openssl_ecparam(key: ec.EllipticCurvePrivateKey) -> str:
    """As `openssl ecparam -name prime256v1 -genkey` prints it."""
    text = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.TraditionalOpenSSL,
        serialization.NoEncryption(),
    ).decode()
    return f"-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n{text}"


def test_pem_files_with_text_and_windows_line_ends_are_read(cluster: Any) -> None:
    authority = Authority()
    key = openssl_ecparam(authority.key)
    text = f"Certificate:\n    Data: as openssl x509 -text prints it\n{authority.pem}"
    for end in ("\n", "\r\n"):
        settings = cluster(
            etcd_ca_cert=text.replace("\n", end), etcd_ca_key=key.replace("\n", end)
        ).settings
        assert settings.ca_cert == authority.pem
        assert settings.ca_key == key[key.index("-----BEGIN EC PRIVATE") :]
