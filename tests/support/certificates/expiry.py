"""Certificates with another period of validity."""

from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes

from dev.authority import pem_of


def redated(pem, issuer_key, key_id=None, *, age=100, **left):
    """The same certificate, `age` days old and with this much time left, as in timedelta."""
    former, now = x509.load_pem_x509_certificate(pem.encode()), datetime.now(UTC)
    builder = x509.CertificateBuilder(
        former.issuer, former.subject, former.public_key(), x509.random_serial_number()
    )
    builder = builder.not_valid_before(now - timedelta(days=age))
    builder = builder.not_valid_after(now + timedelta(**left))
    for extension in former.extensions:
        builder = builder.add_extension(extension.value, extension.critical)
    if key_id:
        builder = builder.add_extension(x509.SubjectKeyIdentifier(key_id), critical=False)
    return pem_of(builder.sign(issuer_key, hashes.SHA256()))
