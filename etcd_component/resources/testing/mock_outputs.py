"""The outputs that the providers would return, for a program that runs under Pulumi's mocks.

The component reads the outputs of its children, which a user's mocks know nothing about. The keys
and certificates are real, and are made in memory.
"""

from collections.abc import Mapping
from contextvars import copy_context
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from typing import Any, Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, PublicFormat
from google.protobuf.json_format import MessageToDict  # type: ignore[import-untyped]
from pulumi.runtime import settings

from etcd_component.model import resource_types
from etcd_component.remote_agent import mock_run
from etcd_component.state import steps
from etcd_component.state.values import replace_secrets

_REQUEST: Final = "tls:index/certRequest:CertRequest"


def install() -> None:
    """Patch the current mocks so that they return outputs for our components' children."""
    monitor: Any = settings.get_monitor()
    if monitor is None or vars(monitor).get(__name__):
        return
    register, is_preview = monitor.RegisterResource, settings.is_dry_run()
    context = copy_context()

    def completed(request: Any) -> Any:
        # Older SDKs call the mocks in a thread without the program's context. There `is_dry_run`
        # answers for the first test of the process, so a preview would be taken for an update. So
        # call the mocks in a copy of the program's context.
        response = context.copy().run(register, request)
        if request.custom and resource_types.PACKAGE in request.parent:
            inputs = MessageToDict(request.object)
            outputs = for_resource(request.type, inputs, is_preview=is_preview)
            response.id = outputs.pop("id", "" if is_preview else request.name)
            response.object.Clear()
            response.object.update(inputs | outputs)
        return response

    vars(monitor).update({__name__: True, "RegisterResource": completed})


def for_resource(kind: str, inputs: Mapping[str, Any], *, is_preview: bool) -> dict[str, Any]:
    """Return the outputs that a new resource has besides its inputs.

    The result is empty for a resource type that the component does not use.
    """
    if kind == resource_types.STASH:
        return {"output": inputs.get("input")}
    if is_preview:
        return {}
    inputs = unwrap_secrets(inputs)
    if steps.kind_of({"type": kind, "inputs": inputs}) is steps.StepKind.COMMAND:
        return {"stdout": mock_run.output(inputs) if inputs.get("create") else "", "stderr": ""}
    if kind == resource_types.LOCAL_COMMAND:
        # Our local Commands print a time or a serial number.
        return {"stdout": "1700000000", "stderr": ""}
    makers = {
        resource_types.PRIVATE_KEY: _key,
        _REQUEST: lambda given: {"certRequestPem": _pem(_request(given))},
        resource_types.CA_CERTIFICATE: _certificate,
        resource_types.CERTIFICATE: _certificate,
    }
    return makers[kind](inputs) if kind in makers else {}


def unwrap_secrets(value: Any) -> Any:
    """Return a value that the mocks received, with its secrets as plain values."""
    return replace_secrets(value, lambda secret: unwrap_secrets(secret.get("value")))


def _key(_: Mapping[str, Any]) -> dict[str, Any]:
    """Return the outputs of a new P-256 key, whichever algorithm was requested."""
    key = ec.generate_private_key(ec.SECP256R1())
    public, plain = key.public_key(), serialization.NoEncryption()
    forms = {
        "privateKeyPem": key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, plain),
        "privateKeyPemPkcs8": key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, plain),
        "privateKeyOpenssh": key.private_bytes(Encoding.PEM, PrivateFormat.OpenSSH, plain),
        "publicKeyPem": public.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo),
        "publicKeyOpenssh": public.public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH) + b"\n",
    }
    return {name: text.decode() for name, text in forms.items()}


def _request(inputs: Mapping[str, Any]) -> Any:
    if "certRequestPem" in inputs:
        return x509.load_pem_x509_csr(inputs["certRequestPem"].encode())
    given = inputs.get("subject", {})
    subject = [x509.NameAttribute(x509.NameOID.COMMON_NAME, given.get("commonName", "mock"))]
    if unit := given.get("organizationalUnit"):
        subject.append(x509.NameAttribute(x509.NameOID.ORGANIZATIONAL_UNIT_NAME, unit))
    builder = x509.CertificateSigningRequestBuilder(x509.Name(subject))
    names = [
        *map(x509.DNSName, inputs.get("dnsNames", ())),
        *(x509.IPAddress(ip_address(address)) for address in inputs.get("ipAddresses", ())),
    ]
    if names:
        builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
    return _sign(builder, inputs["privateKeyPem"])


def _certificate(inputs: Mapping[str, Any]) -> dict[str, Any]:
    issuer = request = _request(inputs)
    if "caCertPem" in inputs:
        issuer = x509.load_pem_x509_certificates(inputs["caCertPem"].encode())[0]
    serial, now = x509.random_serial_number(), datetime.now(UTC)
    end = now + timedelta(hours=inputs["validityPeriodHours"])
    constraints = x509.BasicConstraints(ca=bool(inputs.get("isCaCertificate")), path_length=None)
    builder = x509.CertificateBuilder(
        issuer.subject,
        request.subject,
        request.public_key(),
        serial,
        now,
        end,
        [*request.extensions],
    ).add_extension(constraints, critical=True)
    certificate = _sign(builder, inputs.get("caPrivateKeyPem") or inputs["privateKeyPem"])
    return {"id": str(serial), "certPem": _pem(certificate), "validityEndTime": end.isoformat()}


def _sign(builder: Any, key_pem: str) -> Any:
    key = serialization.load_pem_private_key(key_pem.encode(), password=None)
    return builder.sign(
        key, None if isinstance(key, ed25519.Ed25519PrivateKey) else hashes.SHA256()
    )


def _pem(signed: x509.Certificate | x509.CertificateSigningRequest) -> str:
    return signed.public_bytes(Encoding.PEM).decode()
