"""The agent's parsers answer damaged input with a result or their own error, and terminate.

Each test damages valid samples with a seeded generator, so every run tries the same inputs.
"""

import base64
import json
import random
import struct
from collections import Counter
from dataclasses import asdict
from datetime import UTC, datetime

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding

from dev.authority import named
from etcd_component.agent.adopt import config_file
from etcd_component.agent.etcd import accounts, wal
from etcd_component.shared.backups.manifest import Manifest
from etcd_component.shared.pki import certificates
from etcd_component.shared.protocol.sections import join_sections, split_sections
from etcd_component.shared.restore import database_file, protobuf
from tests.unit.agent.wal_files import STATE, entry, metadata
from tests.unit.helpers.etcd.databases import PAGE, database, leaf

EXTREMES = (b"\0", b"\xff", b"\x80", b"\x7f", b"\0" * 8, b"\xff" * 8, b"\xff" * 40, b"\x01")
SYNTAX = tuple(text.encode() for text in (*"[]{}:,#\"'\\\n\t -&*|é", "- ", ": ", "--- a\n", "null"))


def damaged(sample, count, pieces=EXTREMES, *, keeps_length=False):
    """Copies of a sample with up to four changes each, near bytes that are not zero."""
    generator = random.Random(len(sample))
    places = [at for at, byte in enumerate(sample) if byte]
    for _ in range(count):
        content = bytearray(sample)
        for _ in range(generator.randint(1, 4)):
            at = max(generator.choice(places) + generator.randint(-8, 8), 0)
            piece = generator.choice([*pieces, bytes([generator.randrange(256)])])
            lengths = [len(piece)] if keeps_length else [len(piece)] * 5 + [0, 9, len(content)]
            content[at : at + generator.choice(lengths)] = piece
        yield bytes(content)


def texts(sample, count):
    return (each.decode(errors="replace") for each in damaged(sample.encode(), count, SYNTAX))


def outcomes(parse, inputs, error):
    """Asserts that some inputs are read, and the others refused with `error`."""
    seen = Counter()
    for each in inputs:
        try:
            parse(each)
            seen["read"] += 1
        except error:
            seen["refused"] += 1
    assert seen.keys() == {"read", "refused"}


# --- protobuf and the WAL


def test_protobuf_returns_what_was_encoded():
    generator = random.Random(1)
    for _ in range(300):
        fields = {
            generator.randint(1, 300): generator.choice(
                [generator.getrandbits(generator.randint(1, 64)), generator.randbytes(200), b""]
            )
            for _ in range(generator.randint(0, 5))
        }
        assert protobuf.decode(protobuf.encode(fields)) == fields


def test_damaged_protobuf_is_read_or_refused():
    sample = protobuf.encode({1: 2**64 - 1, 2: b"text", 3: 0, 300: b"x" * 20})
    endless = b"\x08" + b"\xff" * 100_000 + b"\x01"
    outcomes(protobuf.decode, [*damaged(sample, 2000), endless], ValueError)


def test_a_damaged_wal_is_read_as_far_as_it_is_whole(tmp_path):
    file = tmp_path / "member" / "wal" / "0-0000000000000000.wal"
    file.parent.mkdir(parents=True)
    sample = metadata() + b"".join(entry(index, b"x") for index in range(1, 6)) + STATE
    lasts = set()
    for content in damaged(sample, 250):
        file.write_bytes(content)
        assert wal.cluster_id(tmp_path) >= 0
        assert len(wal.identity_in(tmp_path / "member").split()) in {0, 2}
        log = wal.read_outline(tmp_path)
        assert wal.highest_entry(tmp_path) == log.last
        lasts.add(log.last)
    assert lasts >= {0, 1, 2, 3, 4, 5}


# --- the database


def with_buckets(buckets):
    root = leaf({b"key": bytes(16) + leaf({}), b"meta": bytes(16) + leaf({}), **buckets})
    return (database()[: 2 * PAGE] + root).ljust(4 * PAGE, b"\0")


@pytest.mark.parametrize("keeps_length", [True, False])
def test_a_damaged_database_is_read_or_refused(tmp_path, keeps_length):
    def check(content):
        (tmp_path / "db").write_bytes(content)
        database_file.check(tmp_path / "db")

    outcomes(check, damaged(database(), 250, keeps_length=keeps_length), database_file.Damaged)


def test_damaged_users_and_roles_are_read_or_refused(tmp_path):
    def read(record):
        bucket = bytes(16) + leaf({b"app": record})
        (tmp_path / "db").write_bytes(with_buckets({b"authRoles": bucket, b"authUsers": bucket}))
        accounts.roles(tmp_path / "db")
        accounts.users(tmp_path / "db")

    sample = protobuf.encode({1: b"app", 2: protobuf.encode({1: 2, 2: b"/a", 3: b"/b"}), 3: b"r"})
    tags = (b"\x08", b"\x10", b"\x18", b"\x0a", b"\x07")
    outcomes(read, damaged(sample, 250, tags), database_file.Damaged)


def test_a_database_whose_branches_share_pages_is_refused(tmp_path):
    """Thirty levels with the same two children each would be a billion visits."""
    branches = b"".join(
        struct.pack("<8xHH4x8xQ8xQ", 1, 2, child, child).ljust(PAGE, b"\0")
        for child in range(3, 33)
    )
    (tmp_path / "db").write_bytes(database()[: 2 * PAGE] + branches + leaf({}).ljust(PAGE, b"\0"))
    with pytest.raises(database_file.Damaged, match="damaged at byte"):
        database_file.read(tmp_path / "db")


# --- DER


def test_a_damaged_certificate_is_read_or_left_out():
    key = Ed25519PrivateKey.from_private_bytes(bytes(32))
    start, end = (datetime(year, 1, 1, tzinfo=UTC) for year in (2020, 2060))
    der = (
        x509.CertificateBuilder(named("a"), named("b"), key.public_key(), 7, start, end)
        .add_extension(x509.SubjectKeyIdentifier(b"key id"), critical=False)
        .add_extension(x509.SubjectAlternativeName([x509.DNSName("a.test")]), critical=False)
        .sign(key, None)
        .public_bytes(Encoding.DER)
    )
    ends, names = set(), set()
    for content in damaged(der, 2000):
        body = base64.b64encode(content).decode()
        assert all(int(serial, 16) >= 0 for serial in certificates.revoked_serials(content))
        certificate = certificates.from_body(body)
        ends.add(certificate and certificate.end)
        names.add(certificate.names if certificate else ())
    assert names >= {(), ("a.test",)}
    assert ends >= {None, end.timestamp()}
    assert [size for size in range(len(der) + 1) if certificates.is_whole_der(der[:size])] == [
        len(der)
    ]


# --- texts


def test_sections_return_what_was_joined():
    parts = {"etcd.yml": "name: a\n\n# --- b\n", "empty": "", "ca.crt": "-----BEGIN X-----\n"}
    assert split_sections(join_sections(parts)) == parts
    for text in texts(join_sections(parts), 2000):
        parsed = split_sections(f"{text}\n")
        assert split_sections(join_sections(parsed)) == parsed


MANIFEST = Manifest("etcd", 2**63, "etcd-1", 9, 7, 5, 9, "aa", "bb", "3.6.14", 1, ("age1x",))


def test_a_damaged_manifest_is_read_or_refused():
    outcomes(Manifest.parse, [*texts(MANIFEST.text, 1500), "[" * 100_000, "[]", "1"], ValueError)


@pytest.mark.parametrize("field", asdict(MANIFEST))
def test_a_manifest_with_a_field_of_another_type_is_refused(field):
    document = json.loads(MANIFEST.text)
    for value in (None, 1.5, -1, 10**30, {}, [1], "\x1b[2J", "7", 7, True):
        if type(value) is not type(document[field]) or value not in ("7", 7, True):
            with pytest.raises(ValueError, match=f"its {field} is invalid"):
                Manifest.parse(json.dumps({**document, field: value}))


CONFIGURATION = """\
name: 'etcd-1'  # a comment
data-dir: "/data/etcd"
log-outputs: [stderr, "a b"]
cipher-suites:
- one
- two
peer-transport-security:
  cert-file: /etc/a.crt
  allowed: { a: [b,
    c] }
"""


def test_a_damaged_configuration_is_read_or_refused(tmp_path):
    def read(text):
        (tmp_path / "etcd.yaml").write_bytes(text.encode(errors="surrogatepass"))
        return config_file.read(tmp_path / "etcd.yaml")

    assert read(CONFIGURATION)["cipher-suites"] == "one,two"
    extremes = [
        "a: " + "[" * 3000 + "]" * 3000,
        "".join(f"{' ' * depth}a:\n" for depth in range(1200)),
        "a: [\n" + "b,\n" * 20_000,
    ]
    outcomes(read, [*texts(CONFIGURATION, 1500), *extremes], ValueError)
