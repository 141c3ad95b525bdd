"""etcd under our unit: each accepted option has its effect, and each refused one really fails.

The files are written by hand, because nothing else installs a refused option.
"""

import json
import re
import socket
import ssl
from contextlib import closing

import pytest

from dev.waiting import eventually
from etcd_component import render
from etcd_component.etcd_api import minors
from etcd_component.inventory.building import options
from etcd_component.inventory.option_faults.search import find_faults
from etcd_component.inventory.option_faults.tls import SUITES
from etcd_component.render import yaml_text
from etcd_component.shared.machine.paths import Paths
from tests.node.members import PASSWORD

pytestmark = pytest.mark.slow

RSA, ECDSA = (f"TLS_ECDHE_{kind}_WITH_AES_128_GCM_SHA256" for kind in ("RSA", "ECDSA"))
STRONG = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
CIPHERS, METRICS, LOG = "cipher-suites", "listen-metrics-urls", "log-outputs"
ROTATING = {LOG: ["stderr", "/data/etcd/etcd.log"], "enable-log-rotation": True}
LIMITS = "log-rotation-config-json"
QUICK_ELECTION = {"heartbeat-interval": 20, "election-timeout": 100}
PATHS = Paths("etcd")
SETTINGS, PING = 4, 6


class Trials:
    """One member that is started again and again with other options."""

    def __init__(self, members, minor):
        self.members, self.minor = members, minor
        self.shell = lambda script, **more: members.shell(1, script, **more)
        self.joined = self.shell(f"grep ^initial-cluster {PATHS.configuration}")
        self.cursor = ""

    def has(self, key):
        return options.exists(key, self.minor)

    def start(self, written, *, is_refused, log_level="info"):
        """Start etcd with options as a user writes them, and check the verdict of a preview."""
        read = {}
        for key, value in written.items():
            read = options.merge(read, options.read(key, value, self.minor))
        self.members.options = QUICK_ELECTION | {"log-level": log_level} | read
        model, instance = self.members.model, self.members.instance(1)
        config = render.etcd_config(model, instance)
        faults = find_faults(yaml_text.load(config), self.minor, has_ecdsa_keys=True)
        assert bool(faults) == is_refused, (written, faults)
        self.cursor = self.shell(
            f"cat >{PATHS.configuration}; systemctl kill -s KILL {PATHS.unit} 2>/dev/null;"
            f" systemctl stop {PATHS.unit}; journalctl --sync;"
            " journalctl -qn1 --show-cursor -o cat | sed -n 's/^-- cursor: //p';"
            f" systemctl start --no-block {PATHS.unit}",
            stdin=f"{config}{self.joined}\n",
        )

    def serve(self, written, *, is_refused=False, **more):
        self.start(written, is_refused=is_refused, **more)
        eventually(f"etcd serves with {written}", self.members.is_healthy)

    def journal(self):
        return self.shell(f"journalctl -qau {PATHS.unit} -o cat --after-cursor='{self.cursor}'")

    def await_log(self, pattern):
        eventually(f"etcd logs {pattern}", self.journal, accept=re.compile(pattern).search)

    def connect(self, version=ssl.TLSVersion.TLSv1_2, *, port=2379, ciphers="DEFAULT"):
        context = ssl.create_default_context(cafile=self.members._client_files / "ca.pem")
        context.load_cert_chain(self.members._client_files / "client.pem")
        context.minimum_version = context.maximum_version = version
        context.set_ciphers(ciphers)
        context.set_alpn_protocols(["h2"])
        address = self.members.address(1)
        plain = socket.create_connection((address, port), 30)
        return context.wrap_socket(plain, server_hostname=address)

    def get(self, path):
        with closing(self.members.connect(1)) as connection:
            connection.request("GET", path, headers={"Origin": "https://example.com:8443"})
            answer = connection.getresponse()
            answer.read()
            return answer

    def get_on_node(self, url):
        code = f"import urllib.request as r; print(r.urlopen('{url}').read().decode())"
        return self.shell("python3 -", stdin=code, check=False)


@pytest.fixture(params=minors.SUPPORTED)
def trials(request, cluster):
    version = minors.SUPPORTED[request.param].tested_release
    return Trials(cluster(1, version=version).bootstrap(access=True), request.param)


def test_accepted_options_have_their_effect(trials):
    for check in (_tls, _logs, _limits, _listeners, _features):
        check(trials)


def _tls(trials):
    trials.serve({CIPHERS: [*SUITES]})
    trials.serve({CIPHERS: [RSA, STRONG], "tls-max-version": 1.2})
    with trials.connect() as connection:
        assert connection.cipher()[0] == "ECDHE-ECDSA-AES256-GCM-SHA384"
    for port in (2379, 2380):
        with pytest.raises(ssl.SSLError, match="HANDSHAKE_FAILURE"):
            trials.connect(port=port, ciphers="ECDHE-ECDSA-AES128-GCM-SHA256")
        with pytest.raises(ssl.SSLError, match="PROTOCOL_VERSION"):
            trials.connect(ssl.TLSVersion.TLSv1_3, port=port)
    trials.serve({"tls-min-version": 1.3, LOG: ["systemd/journal"]})
    with pytest.raises(ssl.SSLError, match="PROTOCOL_VERSION"):
        trials.connect()
    trials.await_log("ready to serve client requests")


def _logs(trials):
    trials.shell("head -c 2M /dev/zero >/data/etcd/etcd.log; chown etcd: /data/etcd/etcd.log")
    trials.serve(ROTATING | {LIMITS: '{"maxsize": 1, "maxbackups": 1}'})
    assert "ready to serve client requests" in trials.shell("cat /data/etcd/etcd.log")
    assert trials.shell("ls /data/etcd/etcd-*.log")
    if trials.has("log-format"):
        trials.serve({"log-format": "console", LOG: ["stdout"]})
        trials.await_log(r"\tinfo\t.*ready to serve client requests")


def _limits(trials):
    members = trials.members
    limits = {"max-request-bytes": "3MiB", "max-txn-ops": 200, "max-concurrent-streams": 1234}
    trials.serve(
        limits
        | {"bcrypt-cost": 5, "max-wals": 9, "max-snapshots": 8}
        | {"backend-batch-interval": "50ms", "backend-bbolt-freelist-type": "array"}
        | {"snapshot-catchup-entries": 777}
    )
    assert "header" in members.put(1, "large", "x" * 2**21)
    reads = [{"request_range": {"key": "YQ=="}}] * 200
    assert "header" in members.call(1, "kv/txn", {"success": reads}, members.token())
    members.call(1, "auth/user/add", {"name": "costly", "password": "a"}, members.token())
    eventually(
        "the hash has the cost",
        lambda: trials.shell("grep -laF '$2a$05$' /data/etcd/member/snap/db", check=False),
    )
    with trials.connect() as connection:
        assert bytes([0, 3]) + (1234).to_bytes(4, "big") in next(_frames(connection))[2]
    for pattern in ('"max-wals":9', '"max-snapshots":8', 'up-entries":777'):
        trials.await_log(pattern)
    trials.serve({"auth-token-ttl": 5}, log_level="debug")
    trials.await_log("deleted a simple token")


def _listeners(trials):
    trials.serve(
        {METRICS: "http://localhost:2381,https://0.0.0.0:2382", "enable-pprof": True}
        | {"cors": "https://example.com:8443", "socket-options": {"reuse-address": True}}
    )
    assert "etcd_server_has_leader" in trials.get_on_node("http://127.0.0.1:2381/metrics")
    trials.connect(port=2382).close()
    assert trials.get("/debug/pprof/").status == 200
    allowed = trials.get("/version").getheader("Access-Control-Allow-Origin")
    assert allowed == "https://example.com:8443"
    trials.await_log('"reuse-address":true')


def _features(trials):
    trials.serve(
        {"feature-gates": "LeaseCheckpoint=true,LeaseCheckpointPersist=true"}
        | {"corrupt-check-time": "1s", "compact-hash-check-time": "7m"}
        | {"watch-progress-notify-interval": "200ms", "pre-vote": False}
        | {"enable-distributed-tracing": True, "distributed-tracing-address": "127.0.0.1:4317"}
    )
    for pattern in ("finished peer corruption check", '"7m0s"', '"pre-vote":false', "tracing"):
        trials.await_log(pattern)
    with closing(trials.members.connect(1, 30)) as connection:
        watch = json.dumps({"create_request": {"key": "YQ==", "progress_notify": True}})
        connection.request("POST", "/v3/watch", watch, {"Authorization": trials.members.token()})
        answers = connection.getresponse()
        assert b'"created"' in answers.readline()
        assert b'"header"' in answers.readline()


EXITS = [
    ({CIPHERS: [STRONG]}, "missing an HTTP/2-required"),
    ({CIPHERS: [ECDSA, "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256"]}, "unexpected TLS cipher suite"),
    ({CIPHERS: [ECDSA], "tls-min-version": 1.3}, "cannot be configured when only TLS1.3"),
    ({"tls-min-version": 1.3, "tls-max-version": 1.2}, "greater than max version"),
    ({"logger": ""}, "unknown logger option"),
    ({LOG: ["/var/log/etcd.log"]}, "read-only file system"),
    ({LOG: ["/dev/stderr"]}, "open /dev/stderr"),
    ({LOG: ["/data/etcd/logs/etcd.log"]}, "no such file or directory"),
    ({LOG: ["default", "stdout"]}, "multi logoutput"),
    ({LOG: ["systemd/journal", "stderr"]}, "running with systemd/journal but other"),
    ({"enable-log-rotation": True}, "requires a single file path"),
    (ROTATING | {LIMITS: "{}"}, "nil pointer"),
    (ROTATING | {LIMITS: '{"maxsize": "1"}'}, "invalid log rotation config"),
    ({METRICS: "http://127.0.0.1:981"}, "bind: permission denied"),
    ({METRICS: "http://etcd-1:2381"}, "expected IP in URL"),
    ({METRICS: "unix://metrics:0"}, "read-only file system"),
    ({"cors": "https://example.com"}, "UniqueURLs should never fail"),
    ({"compact-hash-check-time": 0}, "must be >0"),
    ({"feature-gates": "LeaseCheckpointPersist=true"}, "requires"),
    (
        {"enable-distributed-tracing": True, "distributed-tracing-sampling-rate": 2_000_000},
        "sampling rate must be less",
    ),
]


def test_refused_options_really_fail(trials):
    for written, error in EXITS:
        trials.start(written, is_refused=True)
        trials.await_log(f"(?s)(?=.*{re.escape(error)}).*Main process exited")
    for check in (_unusable_suites, _ignored_options, _failures_of_versions, _locked_memory):
        check(trials)


def _unusable_suites(trials):
    for suites in ([RSA], [RSA, "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"]):
        trials.serve({CIPHERS: suites}, is_refused=True)
        with pytest.raises(ssl.SSLError, match="HANDSHAKE_FAILURE"):
            trials.connect(ciphers="AESGCM:CHACHA20")
    trials.serve({CIPHERS: [ECDSA, "TLS_AES_256_GCM_SHA384"]}, is_refused=True)
    with trials.connect(ssl.TLSVersion.TLSv1_3) as connection:
        assert connection.cipher()[0] != "TLS_AES_256_GCM_SHA384"


def _ignored_options(trials):
    trials.serve(
        {"grpc-keepalive-min-time": "1h", "host-whitelist": "a.example", "bcrypt-cost": 3}
        | {METRICS: "unix:///data/etcd/metrics", LOG: ["stderr", "/var/tmp/etcd.log"]}
        | {"watch-progress-notify-interval": 5},
        is_refused=True,
    )
    assert not trials.shell("ls /data/etcd/metrics /var/tmp/etcd.log 2>/dev/null", check=False)
    trials.await_log("use default bcrypt cost")
    trials.await_log("adjusting watch progress notify interval")
    # With its keepalive settings in force, gRPC would hang up after the fourth ping.
    with trials.connect() as connection:
        frames = _frames(connection)
        next(frames)
        for _ in range(10):
            connection.sendall(_frame(PING, bytes(8)))
            assert any(frame[:2] == (PING, 1) for frame in frames)


def _failures_of_versions(trials):
    if trials.has("enable-v2"):
        trials.serve({"enable-v2": True}, is_refused=True)
        assert trials.get("/readyz").status == 404
        trials.start({"max-request-bytes": 10}, is_refused=True)
        trials.await_log("serving client traffic")
        login = trials.members.call(1, "auth/authenticate", {"name": "root", "password": PASSWORD})
        assert "too large" in login["message"]
        return
    trials.start({"max-request-bytes": 10}, is_refused=True)
    trials.await_log("failed to publish local member")
    trials.start({"corrupt-check-time": -1}, is_refused=True)
    trials.await_log("non-positive interval")
    trials.serve({LOG: ["systemd/journal"], "log-format": "console"}, is_refused=True)
    trials.await_log("Started ")
    assert "ready to serve client requests" not in trials.journal()


def _locked_memory(trials):
    trials.serve({})
    for number in range(10):
        assert "header" in trials.members.put(1, f"large-{number}", "x" * 2**20)
    trials.start({"memory-mlock": True}, is_refused=True)
    trials.await_log("(?s)mlock.*Main process exited")


def _frame(kind, payload=b""):
    return len(payload).to_bytes(3, "big") + bytes([kind, 0, 0, 0, 0, 0]) + payload


def _frames(connection):
    """Begin HTTP/2, and yield the type, flags and payload of each frame of the server."""
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + _frame(SETTINGS))
    with connection.makefile("rb") as stream:
        while header := stream.read(9):
            yield header[3], header[4], stream.read(int.from_bytes(header[:3], "big"))


def test_a_listener_that_the_machine_cannot_open_is_not_installed(cluster):
    members = cluster(1, options={METRICS: "http://127.0.0.1:2381"}).bootstrap(access=True)
    before = members.shell(1, f"cat {PATHS.configuration}")
    server = "python3 -m http.server --bind 127.0.0.1 9100"
    members.shell(1, f"systemd-run -q --collect -u other-exporter {server}")
    eventually(
        "the port is taken", lambda: members.shell(1, "grep :238C /proc/net/tcp", check=False)
    )
    for url, obstacle in (
        ("http://0.0.0.0:9100", "the port 9100 is in use by `python3`"),
        (f"http://{members.lab_address(2)}:2381", "this machine lacks the address"),
    ):
        members.options = {METRICS: url}
        assert obstacle in members.put_config(1, check=False).stderr
        assert members.shell(1, f"cat {PATHS.configuration}") == before
    members.shell(1, "systemctl stop other-exporter")
    members.change(listen_metrics_urls="http://0.0.0.0:2381")
    members.rollout(1)
    assert members.is_healthy()
