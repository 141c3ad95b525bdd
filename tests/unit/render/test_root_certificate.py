"""The certificate with which the agent is root of a single etcd."""

import datetime as dt

from cryptography import x509
from cryptography.hazmat.primitives import serialization

from etcd_component.render import root_certificate


def test_the_certificate_is_for_root_on_loopback_and_valid_for_a_day() -> None:
    now = int(dt.datetime.now(dt.UTC).timestamp())
    made = root_certificate.issue("secret", now)
    certificate = x509.load_pem_x509_certificate(made["certificate"].encode())
    assert certificate.subject.rfc4514_string() == "CN=root"
    names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert [str(name.value) for name in names] == ["127.0.0.1"]
    left = certificate.not_valid_after_utc - dt.datetime.now(dt.UTC)
    assert dt.timedelta() < left <= dt.timedelta(days=1)
    key = serialization.load_pem_private_key(made["key"].encode(), None)
    assert key.public_key() == certificate.public_key()
    assert root_certificate.issue("secret", now) == made
    assert root_certificate.issue("secret", now + 1)["key"] != made["key"]
    assert root_certificate.issue("another", now)["key"] != made["key"]
