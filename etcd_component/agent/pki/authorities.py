"""Which CA a certificate is, and until when a CA vouches for a certificate. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from etcd_component.agent.pki.certificates import bodies, element, not_after

_VERSION = 0xA0
_FIELDS = ("serial", "algorithm", "issuer", "validity", "subject", "key")
"""The first fields of a certificate after its optional version (RFC 5280, 4.1)."""


@dataclass(frozen=True)
class Certificate:
    """Names and public key, in DER."""

    issuer: bytes
    subject: bytes
    key: bytes
    end: int
    """Seconds since 1970."""

    def is_same_ca(self, other: Certificate) -> bool:
        """Whether each verifies what the other has signed, as after a renewal with the same key."""
        return (self.subject, self.key) == (other.subject, other.key)


def parse(pem: str) -> list[Certificate]:
    """The certificates of a PEM text that can be read."""
    return [certificate for certificate in map(_parse, bodies(pem)) if certificate]


def first(pem: str) -> Certificate | None:
    """The first certificate of a PEM text; None if it has none."""
    return next(iter(parse(pem)), None)


def has_expired(pem: str, now: float) -> bool:
    """Whether the first certificate of a PEM text has expired."""
    certificate = first(pem)
    return certificate is not None and certificate.end < now


def issuer_end(pem: str, bundle: str) -> int | None:
    """When the CA that signed a certificate expires; None if it is not in the bundle.

    CAs above it do not count, because etcd takes each certificate of its bundle as a root.
    """
    signed = first(pem)
    ends = (ca.end for ca in parse(bundle) if signed and ca.subject == signed.issuer)
    return max(ends, default=None)


def _parse(der: bytes) -> Certificate | None:
    end, fields = not_after(der), {}
    if end is None:
        return None
    try:
        at = element(der, element(der, 0)[1])[1]
        if der[at] == _VERSION:
            at = element(der, at)[2]
        for name in _FIELDS:
            _, begin, at = element(der, at)
            fields[name] = der[begin:at]
    except (IndexError, ValueError):
        return None
    return Certificate(fields["issuer"], fields["subject"], fields["key"], end)
