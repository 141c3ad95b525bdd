"""The certificate revocation list (CRL) that members check for each connection.

The same CA and serials give the same bytes, so an unchanged list changes no file. All versions of
etcd read DER (3.5 also PEM). etcd only checks the serials: not signature, issuer or dates.
"""

from collections.abc import Iterable


def sign(ca_cert: str, ca_key: str, serials: Iterable[int]) -> bytes:
    """Return a CRL in DER with these serials, signed by the CA (PEM) and valid as long as it."""
    # Import here, because the import takes 0.1 s, and the preview of a new cluster does not need
    # it.
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec, rsa

    issuer = x509.load_pem_x509_certificates(ca_cert.encode())[0]
    key = serialization.load_pem_private_key(ca_key.encode(), password=None)
    issued = issuer.not_valid_before_utc
    builder = (
        x509.CertificateRevocationListBuilder()
        .issuer_name(issuer.subject)
        .last_update(issued)
        .next_update(issuer.not_valid_after_utc)
    )
    for serial in sorted(set(serials)):
        # The actual date of the revocation is not recorded. Use the start of the CA's validity,
        # which keeps the CRL's bytes the same in every run.
        revoked = x509.RevokedCertificateBuilder().serial_number(serial).revocation_date(issued)
        builder = builder.add_revoked_certificate(revoked.build())
    needs_hash = isinstance(key, ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey)
    crl = builder.sign(
        key,  # type: ignore[arg-type]
        hashes.SHA256() if needs_hash else None,
        ecdsa_deterministic=True if isinstance(key, ec.EllipticCurvePrivateKey) else None,
    )
    return crl.public_bytes(serialization.Encoding.DER)
