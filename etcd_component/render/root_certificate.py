"""A self-signed certificate with which a restore logs in as root.

A restore starts a temporary etcd on the restored data, and only that etcd trusts the certificate.
"""

import datetime as dt
import hashlib
import ipaddress

_DAY = dt.timedelta(days=1)
"""How long the certificate is valid before and after its issue.

Clocks may differ, and a restore may have to wait for an upload.
"""


def issue(secret: str, seconds: int) -> dict[str, str]:
    """Return a `certificate` and its `key` as PEM, for a server on the loopback and its client.

    Both derive from `secret`, which must not be guessable, and from the time in seconds since 1970.
    """
    # This import takes 0.1 s, which the preview of a new cluster can do without.
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    digest = hashlib.sha256(f"root {seconds} {secret}".encode()).digest()
    # Any number of 31 bytes is below the order of the curve.
    key = ec.derive_private_key(int.from_bytes(digest[:31], "big") + 1, ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "root")])
    now = dt.datetime.fromtimestamp(seconds, dt.UTC)
    loopback = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(1)
        .not_valid_before(now - _DAY)
        .not_valid_after(now + _DAY)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(x509.SubjectAlternativeName([loopback]), critical=False)
        .sign(key, hashes.SHA256(), ecdsa_deterministic=True)
    )
    pem = serialization.Encoding.PEM
    private = key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return {"certificate": certificate.public_bytes(pem).decode(), "key": private.decode()}
