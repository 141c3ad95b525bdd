"""Checks of the external CA in `etcd_ca_cert`.

etcd is a Go program, so the rules are those of Go's `crypto/x509`: name constraints, key usage and
path length apply to all certificates of a chain, its root included.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from ipaddress import IPv4Network, IPv6Network, ip_address
from typing import TypeVar

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID

from etcd_component.advice.text import Text

_Extension = TypeVar("_Extension", bound=x509.ExtensionType)

_CERT, _KEY = "etcd_ca_cert", "etcd_ca_key"
_WHOLE_FILE = "use the complete text of the CA's file"
_RSA_BITS = 2048
_UNSUPPORTED = "has a key type or size that etcd does not support"
_SUPPORTED_KEYS = (
    f"use a CA with an RSA key of {_RSA_BITS} bits or more, an ECDSA key on P-256, P-384 or P-521,"
    " or an Ed25519 key"
)
_CURVES = ("secp256r1", "secp384r1", "secp521r1")
_USES = {
    ExtendedKeyUsageOID.SERVER_AUTH: "serverAuth",
    ExtendedKeyUsageOID.CLIENT_AUTH: "clientAuth",
}


@dataclass(frozen=True, slots=True)
class CaProblem:
    """A reason why a CA cannot be used. No field contains the private key."""

    problem: str
    fix: str
    parameter: str = _CERT
    """The parameter to correct: `etcd_ca_cert` or `etcd_ca_key`."""
    is_expiry: bool = False


@dataclass(frozen=True, slots=True)
class CaCheckResult:
    """The result of the checks."""

    cert: str
    """The CA's certificates as PEM. If the private key matched a certificate, that comes first."""
    problems: tuple[CaProblem, ...] = ()
    warning: str | None = None


def examine(
    cert: str, key: str | None, dns_names: Sequence[str], ip_addresses: Sequence[str]
) -> CaCheckResult:
    """Check whether a CA can sign the members' certificates.

    Without `key`, check only that each certificate is a readable CA certificate. `cert` and `key`
    are PEM. `cert` may be a chain, in any order. The names and addresses are those in the
    certificates of the cluster's members.
    """
    try:
        bundle = x509.load_pem_x509_certificates(cert.encode())
        # The library `cryptography` parses a certificate only when its fields are read, so read
        # them here to catch the errors.
        for certificate in bundle:
            _ = certificate.subject, certificate.extensions, certificate.public_key()
    except (ValueError, TypeError, x509.DuplicateExtension, x509.UnsupportedGeneralNameType):
        return CaCheckResult(cert, (CaProblem("a certificate in it cannot be read", _WHOLE_FILE),))
    except UnsupportedAlgorithm:
        return CaCheckResult(
            cert, (CaProblem(f"a certificate in it {_UNSUPPORTED}", _SUPPORTED_KEYS),)
        )
    problems = [problem for certificate in bundle for problem in _check_is_ca(certificate)]
    if problems or key is None:
        return CaCheckResult(cert, tuple(problems))
    # A file may have an expired certificate beside its renewal, with the same key. Prefer the
    # renewal.
    now = datetime.now(UTC)
    valid_first = sorted(bundle, key=lambda certificate: certificate.not_valid_after_utc < now)
    signer = _signer(valid_first, key)
    if isinstance(signer, CaProblem):
        return CaCheckResult(cert, (signer,))
    chain = _chain(signer, valid_first)
    problems += _check_key(signer)
    names = [*map(x509.DNSName, dns_names), *map(x509.IPAddress, map(ip_address, ip_addresses))]
    for cas_below, certificate in enumerate(chain):
        problems += [
            *_check_validity(certificate),
            *_check_usage(certificate, cas_below),
            *_check_name_constraints(certificate, names),
        ]
    ordered = [*chain, *(certificate for certificate in bundle if certificate not in chain)]
    pem = "".join(
        certificate.public_bytes(serialization.Encoding.PEM).decode() for certificate in ordered
    )
    return CaCheckResult(pem, tuple(problems), _missing_root_warning(chain[-1]))


def _signer(bundle: Sequence[x509.Certificate], key: str) -> x509.Certificate | CaProblem:
    """Return the certificate that the private key belongs to, or the problem with the key."""
    try:
        public = serialization.load_pem_private_key(key.encode(), password=None).public_key()
    except (ValueError, TypeError, AttributeError):
        # An encrypted key or an unknown key type raises these too, so the fix mentions the
        # passphrase.
        fix = "use PEM without a passphrase, as printed by `openssl pkey -in FILE`"
        return CaProblem("the key cannot be read", fix, _KEY)
    except UnsupportedAlgorithm:
        return CaProblem("etcd does not support this type of key", _SUPPORTED_KEYS, _KEY)
    for certificate in bundle:
        if certificate.public_key() == public:
            return certificate
    names = ", ".join(_name(certificate) for certificate in bundle)
    return CaProblem(
        f"this key does not belong to the CA in {_CERT} ({names})",
        "set the key and the certificate of the same CA",
        _KEY,
    )


def _chain(signer: x509.Certificate, bundle: Sequence[x509.Certificate]) -> list[x509.Certificate]:
    """Return the signer and its issuers, up to the root or to the last issuer in the bundle."""
    chain = [signer]
    while not _is_root(chain[-1]):
        issuers = (each for each in bundle if each not in chain and _is_issued_by(chain[-1], each))
        if (issuer := next(issuers, None)) is None:
            break
        chain.append(issuer)
    return chain


def _is_issued_by(certificate: x509.Certificate, issuer: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(issuer)
    except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
        return False
    return True


def _is_root(certificate: x509.Certificate) -> bool:
    return certificate.issuer == certificate.subject


# ---- checks of one certificate


def _check_is_ca(certificate: x509.Certificate) -> Iterator[CaProblem]:
    constraints = _extension(certificate, x509.BasicConstraints)
    if constraints is None or not constraints.ca:
        yield CaProblem(
            f"{_name(certificate)} is not a CA: its basicConstraints have no CA:TRUE",
            "use the certificate of a CA, not of a server or client",
        )


def _check_key(certificate: x509.Certificate) -> Iterator[CaProblem]:
    key = certificate.public_key()
    if not (
        isinstance(key, ed25519.Ed25519PublicKey)
        or (isinstance(key, rsa.RSAPublicKey) and key.key_size >= _RSA_BITS)
        or (isinstance(key, ec.EllipticCurvePublicKey) and key.curve.name in _CURVES)
    ):
        yield CaProblem(f"{_name(certificate)} {_UNSUPPORTED}", _SUPPORTED_KEYS)


def _check_validity(certificate: x509.Certificate) -> Iterator[CaProblem]:
    begin, end = certificate.not_valid_before_utc, certificate.not_valid_after_utc
    now = datetime.now(UTC)
    if now < begin:
        yield CaProblem(
            f"{_name(certificate)} is not valid before {begin:%Y-%m-%d %H:%M} UTC, and the clock of"
            f" this machine says {now:%Y-%m-%d %H:%M}",
            "correct the clock, or use a CA that is valid now",
        )
    elif now > end:
        yield CaProblem(
            f"{_name(certificate)} expired on {end:%Y-%m-%d}",
            "use a CA that is valid now",
            is_expiry=True,
        )


def _check_usage(certificate: x509.Certificate, cas_below: int) -> Iterator[CaProblem]:
    """Yield the problems with a CA's key usage, path length and extended key usage.

    `cas_below` is the number of CAs between this CA and the members' certificates.
    """
    usage = _extension(certificate, x509.KeyUsage)
    if usage is not None and not usage.key_cert_sign:
        yield CaProblem(
            f"{_name(certificate)} cannot sign certificates: its keyUsage has no keyCertSign",
            "use a CA with keyUsage keyCertSign",
        )
    constraints = _extension(certificate, x509.BasicConstraints)
    path_length = constraints.path_length if constraints else None
    if path_length is not None and path_length < cas_below:
        yield CaProblem(
            f"{_name(certificate)} allows {path_length} CAs below it (pathlen), but has"
            f" {cas_below}",
            "use the key and certificate of a CA further up in the chain",
        )
    uses = _extension(certificate, x509.ExtendedKeyUsage)
    if uses is None or ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE in uses:
        return
    if missing := [name for oid, name in _USES.items() if oid not in uses]:
        yield CaProblem(
            f"{_name(certificate)} cannot sign for members: its extendedKeyUsage has no"
            f" {' and no '.join(missing)}",
            "use a CA without extendedKeyUsage, or with both",
        )


def _check_name_constraints(
    certificate: x509.Certificate, names: Sequence[x509.GeneralName]
) -> Iterator[CaProblem]:
    constraints = _extension(certificate, x509.NameConstraints)
    if constraints is None:
        return
    if refused := [str(name.value) for name in names if not _is_allowed(name, constraints)]:
        more = f" and {len(refused) - 3} more" if refused[3:] else ""
        yield CaProblem(
            f"the nameConstraints of {_name(certificate)} do not allow {', '.join(refused[:3])}"
            f"{more}, which the members' certificates need",
            "use a CA without nameConstraints, or with ones that allow these names",
        )


def _is_allowed(name: x509.GeneralName, constraints: x509.NameConstraints) -> bool:
    permitted = constraints.permitted_subtrees or ()
    same_type = [constraint for constraint in permitted if isinstance(constraint, type(name))]
    if any(_matches(name, constraint) for constraint in constraints.excluded_subtrees or ()):
        return False
    return not same_type or any(_matches(name, constraint) for constraint in same_type)


def _matches(name: x509.GeneralName, constraint: x509.GeneralName) -> bool:
    """Return whether a name matches a name constraint (RFC 5280, 4.2.1.10).

    As in Go, a leading dot matches subdomains only.
    """
    if isinstance(name, x509.IPAddress) and isinstance(constraint, x509.IPAddress):
        network = constraint.value
        return isinstance(network, IPv4Network | IPv6Network) and name.value in network
    if isinstance(name, x509.DNSName) and isinstance(constraint, x509.DNSName):
        host, domain = name.value.lower(), constraint.value.lower()
        return not domain or host == domain or host.endswith(f".{domain.lstrip('.')}")
    return False


def _missing_root_warning(top: x509.Certificate) -> str | None:
    if _is_root(top):
        return None
    return Text(
        "{etcd_ca_cert} ends with {name}, an intermediate CA. Members and etcdctl accept that, but"
        " programs with OpenSSL, such as Patroni and curl, need the root: append the certificate"
        " of {issuer}",
        name=_name(top),
        issuer=_quote(top.issuer),
    )


def _extension(certificate: x509.Certificate, kind: type[_Extension]) -> _Extension | None:
    try:
        return certificate.extensions.get_extension_for_class(kind).value
    except x509.ExtensionNotFound:
        return None


def _name(certificate: x509.Certificate) -> str:
    return _quote(certificate.subject)


def _quote(name: x509.Name) -> str:
    return repr(name.rfc4514_string())
