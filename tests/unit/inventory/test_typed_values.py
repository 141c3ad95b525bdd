"""What people type and paste is understood where it has one meaning, or its fault is named."""

import codecs

import pytest

from etcd_component import inventory
from etcd_component.inventory import stack_config
from etcd_component.inventory.building import monitor, options
from etcd_component.inventory.schema import backup_fields
from etcd_component.inventory.schema.declarations import readers
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.values import age_keys
from etcd_component.model.errors import InvalidInventory, InvalidValue
from etcd_component.ssh.credentials.keys import parse_key, read_key
from etcd_component.text.input_text import decode
from tests.unit.conftest import PRIVATE_KEY

READERS = {
    **stack_config.KEYS,
    **monitor.FIELDS,
    **readers([*PARAMETERS.values(), *backup_fields.BACKUP_FIELDS]),
}
HEX = "a1" * 32
PEM = "-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n"
ALERTS = "http://10.10.10.30:9093"


@pytest.mark.parametrize(
    ("name", "meant", "spellings"),
    [
        ("every", 86400, ["1d", "daily", "@daily", "Daily", "24h", "1 day", "24\xa0hours", "1D"]),
        ("every", 5400, ["90m", "1.5h", "1h 30m", "90 min", "5400s", "\u200b1h30m"]),
        ("every", 604800, ["1w", "weekly", "7 days"]),
        ("verify_every", 0, [0, "0", "0s", "never", "off", False]),
        ("etcd_compaction_retention", "24h", [24, "24", "24h", "1d", "1 day", "24H"]),
        ("etcd_compaction_retention", "60m", ["60m"]),
        ("etcd_election_timeout", 1000, [1000, "1000", "1000ms", "1000 ms", "1s", "1.0s"]),
        ("etcd_cert_days", 730, ["730d", "730 days", "2y", "17520h"]),
        ("etcd_quota", 3 * 2**29, ["1536MiB", "1.5GiB", "1.5 gib", "1536Mi", "1610612736 bytes"]),
        ("etcd_log_level", "warn", ["WARN", "warning", " Warn "]),
        ("etcd_arch", "amd64", ["x86_64", "AMD64"]),
        ("etcd_safeguard", False, ["no", "N", "Off", "\ufefffalse"]),
        ("etcd_version", "3.6.14", ["v3.6.14", "V3.6.14", "3.6.14\u200b"]),
        (
            "etcd_archive_sha256",
            {"amd64": HEX, "arm64": HEX},
            [f"sha256:{HEX}", f"{HEX.upper()}\r\n", f"{HEX}  etcd-v3.6.14-linux-amd64.tar.gz"],
        ),
        (
            "etcd_ca_cert",
            PEM,
            [
                "\ufeff" + PEM.replace("\n", "\r\n"),
                PEM.encode("utf-16").decode(errors="replace"),
                f"subject=CN = a\n  {PEM}",
            ],
        ),
        ("etcd_root_password", " no ", [" no ", "\ufeff no "]),
        ("retention", "90d", ["90d", "90 days", "2160h", "90D"]),
        ("alertmanager", (ALERTS,), [[f"{ALERTS}/#/alerts"], [f"{ALERTS}/api/v2/alerts"]]),
    ],
)
def test_spellings_with_one_meaning_are_understood(name, meant, spellings):
    assert [READERS[name](spelling) for spelling in spellings] == [meant] * len(spellings)


@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [
        ("every", 3600, "it has no unit"),
        ("every", "1M", "minutes or months"),
        ("every", "monthly", "months differ in length"),
        ("every", "0 3 * * *", "schedules are not supported"),
        ("every", "1,5h", "a comma may mark decimals or thousands"),
        ("every", "-1h", "it is negative"),
        ("every", "never", '"never" is not a duration'),
        ("sshBootTimeout", "never", "is not a duration"),
        ("etcd_compaction_retention", "9" * 18 + "h", "is not a duration"),
        ("etcd_heartbeat_interval", "500us", "is not a whole number of ms"),
        ("etcd_election_timeout", "1m", "60000 ms is not between 10 and 50000"),
        ("etcd_cert_days", "36h", "is not a whole number of days"),
        ("etcd_quota", "8GB", 'write "8GiB", or 8000000000 for 1000s'),
        ("etcd_quota", "8g", "1000s or in 1024s"),
        ("etcd_quota", 8, "8 bytes is not between"),
        ("etcd_cluster", "et\u200bcd", "zero width space"),
        ("etcd_ca_cert", PEM.replace("\n", " "), "it has lost its line breaks"),
        ("etcd_ca_cert", PEM[:34], "the certificate is incomplete"),
        ("etcd_ca_cert", "files/pki/ca.crt", "it is the name of a file"),
        ("etcd_root_password", "2024-01-02 00:00:00 +0000 UTC", "Pulumi has read it as a date"),
        ("host", "fd00::1%eth0", "has a zone"),
        ("etcd_listen_address", "::%a\nUser=root", "has a zone"),
        ("etcd_archive_url", "https://a/\u200b.tgz", "zero width space"),
        ("etcd_archive_url", "https://a:port/b", "its port is invalid"),
        ("etcd_runbook_url", "https://a/\x01", "write %01"),
        ("alertmanager", [f'{ALERTS}/a"b'], "write %22"),
        ("alertmanager", [f"{ALERTS}/a\\"], "write %5C"),
        ("alertmanager", [f"{ALERTS}/%{{HOME}}"], "is not the URL of an Alertmanager"),
    ],
)
def test_the_error_for_another_spelling_names_its_cause(name, value, cause):
    with pytest.raises(InvalidValue) as refusal:
        READERS[name](value)
    assert cause in str(refusal.value.at(name))


# --- etcd_options


@pytest.mark.parametrize(
    ("key", "value", "meant"),
    [
        ("corrupt-check-time", "1d", 86400 * 10**9),
        ("max-request-bytes", "3MiB", 3 * 2**20),
        ("auth-token-ttl", "5m", 300),
        ("tls-min-version", "TLSv1.3", "TLS1.3"),
        ("socket-options", {"reuse-address": "yes"}, {"reuse-address": True}),
    ],
)
def test_options_are_understood_too(key, value, meant):
    assert options.read(key, value, "3.6") == {key: meant}


@pytest.mark.parametrize(
    ("key", "value"), [("max-wals", -1), ("tls-min-version", "TLS1.0"), ("logger", "capnslog")]
)
def test_an_option_with_which_etcd_does_not_start_is_refused(key, value):
    with pytest.raises(InvalidValue):
        options.read(key, value, "3.6")


@pytest.mark.parametrize("version", ["3.5.33", "3.6.14"])
@pytest.mark.parametrize(
    ("key", "risky", "harmless", "warning"),
    [
        ("unsafe-no-fsync", "yes", False, "loses acknowledged writes"),
        ("pre-vote", False, True, "deposes the leader"),
        ("feature-gates", "InitialCorruptCheck=false", "InitialCorruptCheck=true", "corrupt data"),
        ("experimental-compact-hash-check-enabled", False, True, "corrupt data"),
        ("max-wals", 0, 10, "until the disk is full"),
        ("max-request-bytes", 1024, "10MiB", "refuses ordinary writes"),
        ("bcrypt-cost", 4, 12, "easier to guess"),
        ("enable-pprof", True, False, "without a login"),
        ("listen-metrics-urls", "http://0.0.0.0:2381", "http://127.0.0.1:2381", "without TLS"),
        ("log-outputs", ["/data/etcd/log"], ["stderr", "/data/etcd/log"], "without stderr"),
        ("socket-options", {"reuse-port": True}, {"reuse-address": True}, "a second etcd"),
    ],
)
def test_a_risky_option_gets_a_warning(read, version, key, risky, harmless, warning):
    def warned(value):
        vars_ = {"etcd_version": version, "etcd_options": {key: value}}
        _, warnings = read({"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": vars_}})
        return [each for each in warnings if "etcd_options." in each]

    (message,) = warned(risky)
    assert warning in message
    assert not warned(harmless)


# --- files

SAVED = {
    "mark": lambda text: text.encode("utf-8-sig"),
    "crlf": lambda text: text.replace("\n", "\r\n").encode(),
    "cr": lambda text: text.replace("\n", "\r").encode(),
    "powershell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "big-endian": lambda text: codecs.BOM_UTF16_BE + text.encode("utf-16-be"),
}
saved = pytest.mark.parametrize("save", SAVED.values(), ids=SAVED)


@saved
def test_a_file_is_the_same_text_however_it_was_saved(save):
    assert decode(save("name: é🔑\nb: 1\n")) == "name: é🔑\nb: 1\n"


@saved
def test_a_private_key_is_the_same_however_it_was_saved(tmp_path, save):
    (tmp_path / "key").write_bytes(save(PRIVATE_KEY))
    assert read_key(tmp_path / "key", None).text == PRIVATE_KEY
    assert parse_key(save(PRIVATE_KEY).decode(errors="replace"), None, "it").text == PRIVATE_KEY


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
def test_a_key_that_pulumi_has_stored_from_another_encoding_still_works(encoding):
    stored = PRIVATE_KEY.encode(encoding).decode(errors="replace")
    assert parse_key(stored, None, "it").text == PRIVATE_KEY


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32", "cp1252"])
def test_no_other_encoding_is_guessed(tmp_path, encoding):
    with pytest.raises(InvalidInventory, match=r"SUMS, line 1: it is not UTF-8 .* as UTF-8"):
        with_checksums(tmp_path, "# grün\n".encode(encoding))


def test_the_whole_file_of_age_keygen_is_a_private_key():
    key = age_keys._pair(bytes(range(32)))
    text = f"\ufeff# created: today\r\n# public key: {key.recipient}\r\n{key.identity}\r\n"
    assert age_keys.from_identity(text) == key


def with_checksums(directory, content):
    (directory / "SUMS").write_bytes(content)
    stack = {
        "checksumsFile": str(directory / "SUMS"),
        "inventory": {
            "etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": {"etcd_version": "3.7.90"}}
        },
    }
    return inventory.load(stack.get, {}, offline=True)


@saved
@pytest.mark.parametrize(
    "line",
    ["{sum}  {name}", "{sum}\t*.\\{name}", "SHA256 ({name}) = {sum}", "SHA256 {sum} C:\\{name}"],
)
def test_checksums_are_read_from_any_tool_and_encoding(tmp_path, save, line):
    sums = {"amd64": HEX, "arm64": "b2" * 32}
    lines = [
        line.format(sum=digest, name=f"etcd-v3.7.90-linux-{arch}.tar.gz") + "\n"
        for arch, digest in sums.items()
    ]
    plan = with_checksums(tmp_path, save("".join(lines)))
    assert (plan.clusters[0].settings.archive_sha256, plan.warnings) == (sums, ())


def test_damaged_and_contradicting_checksums_get_a_warning(tmp_path):
    name = "etcd-v3.7.90-linux-amd64.tar.gz"
    content = f"{'0' * 64}  {name}\n{HEX[1:]}  {name}\n{HEX}  {name}\n# {'1' * 64}  {name}\n"
    plan = with_checksums(tmp_path, content.encode())
    assert plan.clusters[0].settings.archive_sha256 == {"amd64": HEX}
    damaged, contradicting = plan.warnings
    assert f"line 2: {name} has no SHA-256" in damaged
    assert f"line 3: {name} has another checksum" in contradicting


def test_an_archive_instead_of_the_checksums_is_refused(tmp_path):
    with pytest.raises(InvalidInventory, match="is larger than 4 MiB"):
        with_checksums(tmp_path, bytes(stack_config.MAX_CHECKSUMS_BYTES + 1))
