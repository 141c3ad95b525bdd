"""Node metrics: what the exporter and the textfiles contain, and how the exporter is protected."""

from __future__ import annotations

import contextlib
import datetime as dt
import http.client
import re
import socket
import time
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import NameOID

from dev.authority import pem_of
from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.installation import LISTEN, find_traces
from tests.node.members import Members

pytestmark = pytest.mark.slow

PORT = 2381
END = "certificate_not_after_timestamp_seconds"
SAMPLE = re.compile(r"etcd_node_(\w+)\{(.*)\} (\S+)")
LABEL = re.compile(r'(\w+)="([^"]*)"')

Samples = dict[tuple[str, frozenset[tuple[str, str]]], float]


def samples(text: str, members: Members, seq: int = 1) -> Samples:
    """Values by metric name and labels, without the labels that all of them have."""
    instance = members.instance(seq)
    common = {("cls", members.name), ("ins", instance.name), ("ip", instance.node.address)}
    result: Samples = {}
    explained: list[str] = []
    for line in text.splitlines():
        if line.startswith("#"):
            explained.append(line.split()[2])
            continue
        sample = SAMPLE.fullmatch(line)
        assert sample, line
        assert explained[-2:] == [f"etcd_node_{sample[1]}"] * 2, "its HELP and its TYPE come first"
        labels = set(LABEL.findall(sample[2]))
        assert labels >= common, line
        result[sample[1], frozenset(labels - common)] = float(sample[3])
    return result


def node_metrics(members: Members, seq: int = 1) -> Samples:
    """What `etcd-node metrics` prints."""
    return samples(members.run(seq, "metrics").stdout, members, seq)


def value(metrics: Samples, name: str, **labels: str) -> float | None:
    return metrics.get((name, frozenset(labels.items())))


def membership(metrics: Samples) -> str:
    (state,) = (dict(labels)["state"] for name, labels in metrics if name == "membership")
    return state


def scrape(members: Members, seq: int = 1) -> str:
    """The response of the exporter to a scraper."""
    connection = http.client.HTTPConnection(members.lab_address(seq), PORT, timeout=10)
    with contextlib.closing(connection):
        connection.request("GET", "/metrics")
        answer = connection.getresponse()
        text = answer.read().decode()
        assert answer.status == 200, text
        return text


def is_available(members: Members) -> bool:
    try:
        return "etcd_node_info" in scrape(members)
    except (OSError, http.client.HTTPException):
        return False


def test_node_metrics_are_served_and_follow_the_member(cluster: Cluster) -> None:
    three = cluster(3, exporter_port=PORT)
    three.bootstrap(access=True)
    for seq in three.seqs:
        three.put_exporter(seq)
    for seq in three.seqs:
        result = samples(scrape(three, seq), three, seq)
        assert value(result, "info", version=three.version) == 1
        assert membership(result) == "joined"
        assert value(result, "unit_active") == 1
        assert value(result, "unit_restarts") == 0
        assert value(result, "restart_pending") == 0
        assert value(result, "files_changed_by_hand") == 0
        assert value(result, "members") == 3
        assert 0 < (value(result, "data_free_bytes") or 0) < (value(result, "data_size_bytes") or 0)
        assert value(result, "clock_synchronized") in {0, 1}
        assert abs((value(result, "time_seconds") or 0) - time.time()) < 60
        own = x509.load_pem_x509_certificate(
            three.shell(seq, "cat /etc/etcd/etcd/pki/server.crt").encode()
        )
        assert value(result, END, certificate="server") == own.not_valid_after_utc.timestamp()
        ca = three.authority.certificate.not_valid_after_utc.timestamp()
        assert value(result, END, certificate="ca", number="1") == ca
    _metrics_show_pending_restarts_drift_and_lost_membership(three)


def _metrics_show_pending_restarts_drift_and_lost_membership(three: Members) -> None:
    three.change(snapshot_count=9998)
    result = node_metrics(three)
    assert (value(result, "restart_pending"), value(result, "files_changed_by_hand")) == (1, 0)
    for file in ("etcd.yaml", "settings.yaml", "pki/server.crt", "pki/revoked.crl"):
        path = f"/etc/etcd/etcd/{file}"
        original = three.shell(1, f"base64 {path} && echo '#' >>{path}")
        assert value(node_metrics(three), "files_changed_by_hand") == 1, file
        three.shell(1, f"base64 -d >{path}", stdin=original)
        assert value(node_metrics(three), "files_changed_by_hand") == 0, file

    first = three.member_id(1)
    three.stop(1)
    three.shell(1, "mv /data/etcd/member /data/moved")
    result = node_metrics(three)
    assert (value(result, "unit_active"), membership(result)) == (0, "lost")
    assert value(result, "members") is None
    three.shell(1, "mv /data/moved /data/etcd/member")
    assert membership(node_metrics(three)) == "joined"
    three.call(2, "cluster/member/remove", {"ID": first}, three.token(2))
    assert membership(node_metrics(three)) == "removed"
    assert value(node_metrics(three, 2), "members") == 2


def authority(end: dt.datetime, name: x509.Name, key: Any) -> x509.Certificate:
    """A CA certificate with these properties, as other tools may create it."""
    builder = x509.CertificateBuilder(
        issuer_name=name,
        subject_name=name,
        public_key=key.public_key(),
        serial_number=2**158 + 1,
        not_valid_before=dt.datetime(1999, 12, 31, tzinfo=dt.UTC),
        not_valid_after=end,
    )
    return builder.sign(key, hashes.SHA256())


def test_expiry_of_any_ca_certificate_is_exported(cluster: Cluster) -> None:
    single = cluster(1)
    single.prepare_all()
    short = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "CA")])
    long = x509.Name(
        [
            x509.NameAttribute(NameOID.ORGANIZATIONAL_UNIT_NAME, f"{number:60}")
            for number in range(20)
        ]
    )
    keys = [ec.generate_private_key(ec.SECP256R1()), rsa.generate_private_key(65537, 2048)]
    ends = [
        (2000, 2, 29, 23, 59, 59),
        (2026, 3, 1, 0, 0, 0),
        (2049, 12, 31, 23, 59, 59),
        (2050, 1, 1, 0, 0, 0),
        (2096, 2, 29, 12, 34, 56),
        (2100, 2, 28, 1, 2, 3),
        (9999, 12, 31, 23, 59, 59),
    ]
    certificates = [
        authority(dt.datetime(*end, tzinfo=dt.UTC), name, key)
        for end in ends
        for name, key in zip((short, long), keys, strict=True)
    ]
    pems = [pem_of(certificate) for certificate in certificates]
    broken = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"
    windows = pems[1].replace("\n", "\r\n")
    bundle = "".join(["# of the company\n", pems[0], windows, broken, "text\n", *pems[2:]])
    single.shell(1, "cat >/etc/etcd/etcd/pki/ca.crt", stdin=bundle)
    result = {
        int(dict(labels)["number"]): expiry
        for (name, labels), expiry in node_metrics(single).items()
        if name == END and ("certificate", "ca") in labels
    }
    expected = [certificate.not_valid_after_utc.timestamp() for certificate in certificates]
    assert result == dict(enumerate(expected[:2], 1)) | dict(enumerate(expected[2:], 4))


def test_exporter_survives_idle_oversized_and_flooding_connections(cluster: Cluster) -> None:
    single = cluster(1, exporter_port=PORT).bootstrap()
    single.put_exporter(1)
    address = (single.lab_address(1), PORT)

    # More idle connections than the exporter accepts.
    idle = [socket.create_connection(address, timeout=10) for _ in range(40)]
    eventually("idle connections are closed", lambda: is_available(single))
    for connection in idle:
        connection.close()

    # Too many bytes or lines, from a client that does not read the response.
    for text in (b"x" * 4096, b"GET /../../etc/shadow HTTP/1.1\r\n" * 128):
        with (
            contextlib.suppress(OSError),
            socket.create_connection(address, timeout=10) as connection,
        ):
            for _ in range(1024):
                connection.sendall(text)
    eventually("it answers after megabytes", lambda: is_available(single))

    for _ in range(200):
        with contextlib.suppress(OSError):
            socket.create_connection(address, timeout=10).close()
    eventually("it answers after two hundred at once", lambda: is_available(single))

    # A flood of connections closes the socket. The next run of the timer opens it again.
    for _ in range(400):
        with contextlib.suppress(OSError):
            socket.create_connection(address, timeout=10).close()
    state = "systemctl is-active etcd_exporter.socket"
    eventually(
        "the flood closes the socket", lambda: single.shell(1, state, check=False) != "active"
    )
    eventually("it answers after a flood", lambda: is_available(single), 90)
    assert single.is_healthy()
    assert single.shell(1, "systemctl list-units --failed --plain --no-legend 'etcd*'") == ""
    # The journal has no entry per connection, because people search it for messages of etcd.
    assert "Started etcd_exporter@" not in single.shell(1, "journalctl -q -o cat --no-pager")


def test_textfile_metrics_move_to_the_configured_directory(cluster: Cluster) -> None:
    single = cluster(1, textfile_dir="/srv/other/textfiles").bootstrap()
    refused = single.put_exporter(1, check=False)
    assert refused.returncode == 1
    assert "the directory /srv/other/textfiles for node_exporter's" in refused.stderr
    single.shell(1, "mkdir -p /srv/other/textfiles /srv/other/more")
    single.put_exporter(1)
    text = single.shell(1, "cat /srv/other/textfiles/etcd-etcd.prom")
    assert membership(samples(text, single)) == "joined"
    assert single.shell(1, "stat -c %a /srv/other/textfiles/*") == "644"
    # Without an exporter port there is no listener.
    assert single.shell(1, f"ss -Hltn sport = :{PORT}") == ""

    single.textfile_dir = "/srv/other/more"
    single.put_exporter(1)
    assert single.shell(1, "cd /srv/other; ls textfiles more").split() == [
        *("more:", "etcd-etcd.prom", "textfiles:")
    ]
    single.run(1, "exporter", "--remove")
    assert single.shell(1, "ls /srv/other/more") == ""


def test_exporter_port_is_checked_changed_and_released(cluster: Cluster) -> None:
    single = cluster(1)
    before = find_traces(single)
    single.prepare(1)  # By the real commands, and not from saved files.
    single.bootstrap()
    single.shell(1, LISTEN.replace("2380", str(PORT)))
    single.exporter_port = PORT
    refused = single.put_exporter(1, check=False)
    assert refused.returncode == 1
    assert f"the port {PORT} for node metrics" in refused.stderr
    assert "is in use by `perl` (process " in refused.stderr
    assert single.shell(1, "ls /etc/systemd/system | grep _exporter || :") == ""
    single.shell(1, "systemctl stop foreign-listener")

    for _ in range(2):
        single.put_exporter(1)
    single.exporter_port = PORT + 1
    single.put_exporter(1)
    assert single.shell(1, f"ss -Hltn sport = :{PORT}") == ""
    assert f":{PORT + 1}" in single.shell(1, f"ss -Hltn sport = :{PORT + 1}")
    single.uninstall(1, "--remove-data", "--remove-software", "--no-final-snapshot")
    assert find_traces(single) - before == set()


# Each process that systemd starts has the exporter's listening socket for a moment. This one keeps
# it until a second after the socket unit has stopped for the first time.
SLOW_TO_CLOSE = """
[Service]
Type=exec
Sockets=etcd_exporter.socket
ExecStart=sh -c 'while systemctl show -P ActiveExitTimestampMonotonic etcd_exporter.socket \\
    | grep -qx 0; do sleep 0.1; done; sleep 1'
"""


def test_exporter_restarts_while_a_new_process_still_has_its_socket(cluster: Cluster) -> None:
    single = cluster(1, exporter_port=PORT).bootstrap()
    single.put_exporter(1)
    single.shell(1, "cat >/etc/systemd/system/slow-to-close.service", stdin=SLOW_TO_CLOSE)
    single.shell(1, "systemctl start slow-to-close")
    assert '"sh"' in single.shell(1, f"ss -Hltnp sport = :{PORT}")

    single.put_exporter(1)

    assert "etcd_node_info" in scrape(single)


def assert_exporter_has_no_privileges_and_no_network(single: Members) -> None:
    with socket.create_connection((single.lab_address(1), PORT), timeout=10):
        find = "pgrep -o -f '[e]tcd-node serve-metrics'"
        process = eventually(
            "the exporter process runs", lambda: single.shell(1, find, check=False)
        )
        status = single.shell(1, f"cat /proc/{process}/status").splitlines()
        fields = {name: rest.split() for name, _, rest in (line.partition(":") for line in status)}
        network = single.shell(1, f"readlink /proc/{process}/ns/net /proc/1/ns/net").split()
    assert "0" not in fields["Uid"]
    assert fields["CapEff"] == fields["CapBnd"] == ["0" * 16]
    assert fields["NoNewPrivs"] == ["1"]
    assert fields["Seccomp"] == ["2"]
    assert network[0] != network[1]


def test_two_clusters_on_a_node_have_separate_exporters_without_privileges(
    cluster: Cluster,
) -> None:
    single = cluster(1, exporter_port=PORT).bootstrap()
    other = cluster_beside(single)
    other.prepare_all()
    other.join(1, founders=[1])
    for members in (single, other):
        members.put_exporter(1)
    assert_exporter_has_no_privileges_and_no_network(single)
    connection = f"curl -sS http://{single.lab_address(1)}"
    for members in (single, other):
        text = single.shell(1, f"{connection}:{members.exporter_port}/metrics")
        assert membership(samples(text, members)) == "joined"
    single.run(1, "exporter", "--remove")
    assert "etcd_node_info" in single.shell(1, f"{connection}:{other.exporter_port}")
    assert single.shell(1, f"ss -Hltn sport = :{PORT}") == ""


def cluster_beside(members: Members) -> Members:
    """Another cluster on the same nodes."""
    return Members(
        members.lab,
        1,
        name="other",
        client_port=2400,
        peer_port=2401,
        data_dir="/srv/other/data",
        exporter_port=2402,
    )
