"""A self-signed certificate with which a restore logs in as root.

A restore starts a temporary etcd on the restored data, and only that etcd trusts the certificate.
"""

import datetime as dt
import hashlib
import ipaddress

_DAY = dt.timedelta(days=1)
"""How long the certificate is valid before and after its issue.

A whole day allows for clocks that differ, and for a restore that has to wait for an upload.
"""


def issue(secret: str, seconds: int) -> dict[str, str]:
    """Return a self-signed certificate for root and its key, as PEM under `certificate` and `key`.

    The one certificate serves both ends of the connection: the temporary etcd presents it on
    127.0.0.1, and the restore logs in with it as root.

    The result depends only on the arguments, so `secret` must not be guessable. `seconds` is the
    time of issue, in seconds since 1970.
    """
    # Import here, because the import takes 0.1 s, and the preview of a new cluster does not need
    # it.
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    digest = hashlib.sha256(f"root {seconds} {secret}".encode()).digest()
    # A private key must be above 0 and below the order of the curve. So take only 31 bytes of the
    # digest, and add 1.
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
