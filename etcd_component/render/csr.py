"""Certificate signing requests, made here and not by a Pulumi resource.

A resource for each request would store its key in the state, and add a step for which the engine
writes the state twice. Nothing in a request is configurable: it follows from the instance.
"""

import ipaddress
from collections.abc import Sequence


def request(
    key: str,
    *,
    common_name: str,
    organisation: str,
    dns_names: Sequence[str] = (),
    ip_addresses: Sequence[str] = (),
    unit: str = "",
) -> str:
    """Return a signing request as PEM, signed by the EC private key `key` (PEM).

    The same arguments give the same text, so an update that changes nothing issues no certificate.
    The subject omits a `common_name` or an organizational `unit` that is empty.
    """
    # Import here, because the import takes 0.1 s, and the preview of a new cluster does not need
    # it.
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    private = serialization.load_pem_private_key(key.encode(), password=None)
    if not isinstance(private, ec.EllipticCurvePrivateKey):
        raise TypeError("the key of a certificate is no EC key")
    parts = {
        x509.NameOID.ORGANIZATION_NAME: organisation,
        x509.NameOID.ORGANIZATIONAL_UNIT_NAME: unit,
        x509.NameOID.COMMON_NAME: common_name,
    }
    subject = [x509.NameAttribute(kind, text) for kind, text in parts.items() if text]
    builder = x509.CertificateSigningRequestBuilder().subject_name(x509.Name(subject))
    names: list[x509.GeneralName] = [
        *(x509.DNSName(name) for name in dns_names),
        *(x509.IPAddress(ipaddress.ip_address(address)) for address in ip_addresses),
    ]
    if names:
        builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
    signed = builder.sign(private, hashes.SHA256(), ecdsa_deterministic=True)
    return signed.public_bytes(serialization.Encoding.PEM).decode()
