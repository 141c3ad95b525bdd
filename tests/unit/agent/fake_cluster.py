"""A cluster around the fake machine, for tests that run a whole command of the agent.

Only HTTP, systemd and the clock are replaced, so the agent's own client, session, turn and gate
run. The members accept every change: a test sees the harm that a missing guard would do.
"""

import base64
import hashlib
import json
import shutil
import ssl
import time
from collections import Counter, defaultdict
from dataclasses import replace
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.decide.turn import VALIDITY
from etcd_component.agent.etcd import wal
from etcd_component.agent.install import etcdctl
from etcd_component.agent.lifecycle.siblings import Siblings
from etcd_component.agent.member.installation import client_url, config_file, software
from etcd_component.agent.member.process import private_start, start
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.claim_file import Claim
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, privileges, systemd
from etcd_component.agent.system.systemd import UnitState
from etcd_component.agent.system.waits import Waits
from etcd_component.agent.upgrade import snapshot, version_switch
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ConnectionRefused, EtcdError, WrongPassword
from etcd_component.etcd_api.versions import minor_of
from etcd_component.shared.io import files, output
from etcd_component.shared.machine import paths
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.values.parsing import value_in
from tests.unit.agent.fake_etcd import ROOT
from tests.unit.agent.wal_files import STATE, metadata
from tests.unit.helpers.codes import refused_as

CLUSTER_ID, VERSION, UNIT = 0xAB, "3.6.16", "etcd.service"
PEERS = "etcd-2=https://10.0.0.2:2380,etcd-3=https://10.0.0.3:2380"
FOUNDERS = f"etcd-1=https://10.0.0.1:2380,{PEERS}"
PID = 1 << 23
"""Above the kernel's limit, so that no signal reaches a process."""
SIZE, QUOTA = 20 << 20, 1 << 30


def listed(number, *, learner=False, started=True):
    """The entry of the member list for the machine 10.0.0.NUMBER."""
    url = f"https://10.0.0.{number}"
    announced = {"name": f"etcd-{number}", "clientURLs": [f"{url}:2379"]} if started else {}
    return {"ID": number, "peerURLs": [f"{url}:2380"], "isLearner": learner, **announced}


class Cluster:
    """Three healthy voters, by their numbers. etcd-1 is on the machine, and etcd-2 leads."""

    def __init__(self, machine):
        self.machine, self.paths, self.data = machine, machine.paths, machine.root / "data"
        self.members = {number: listed(number) for number in (1, 2, 3)}
        self.versions = defaultdict(lambda: VERSION)
        self.leader, self.alarms, self.password = 2, [], "desired"
        self.down = set()
        self.is_connected = True
        """Whether the others have streams to etcd-1."""
        self.turn_holder = ""
        """Another run that holds the turn, and keeps renewing it."""
        self.stalls_while = None
        """The step during which the run is suspended until its turn has expired."""
        self.running, self.enabled, self.crashing = {UNIT}, {UNIT}, set()
        self.is_starting = False
        """Whether the units that run are not ready yet."""
        self.free_mib = 1 << 20
        self.metrics = defaultdict(dict)
        """Series that each member reports besides, or in place of, the usual ones."""
        self.changes = []
        """What was done to the cluster and to the units, such as `remove 3` or `restart`."""
        self.waits = dict.fromkeys(Waits._fields, 1)
        self.now, self._timers = 0.0, {}
        self._answers, self._reactions, self._counters = {}, {}, defaultdict(Counter)

    # ---- for tests

    def run(self, word, **options):
        """Run a command, without the frame's locks."""
        command = NODE.commands[word]
        waits = Waits(**self.waits)
        run = Run(NODE, word, command, command.options(**options), waits, (), [ROOT])
        command.load()(run)
        return run.result

    def refuses(self, word, message, after=(), **options):
        """Assert that a command is refused, and has made no other changes than `after`."""
        with refused_as(message):
            self.run(word, **options)
        assert self.changes == list(after), self.changes

    def answer(self, request, answer, at=None):
        """Replace the answer to a path or a method, on all members or one. An error is raised."""
        self._answers[request, at] = answer

    def fail(self, request, at=None):
        self.answer(request, EtcdError("failed"), at)

    def after(self, event, reaction):
        """Call a function once, after this change or this request."""
        self._reactions[event] = reaction

    def at(self, seconds, reaction):
        """Call a function once the command has waited this long."""
        self._timers[seconds] = reaction

    def install(self, version):
        program = paths.VERSIONS / version / "bin/etcd"
        self.machine.write(program, "")
        program.chmod(0o755)

    def write_data(self):
        self.machine.have_data()
        (self.data / "member/wal/0.wal").write_bytes(metadata(1, CLUSTER_ID) + STATE)

    def lose_data(self):
        self.running.clear()
        shutil.rmtree(self.data / "member")

    def make_new(self):
        """Make etcd-1 an instance that is installed, but was never a member."""
        self.lose_data()
        del self.members[1]
        markers.forget_attempt(self.paths)
        markers.forget_identity(self.paths)
        config_file.compose(self.paths)

    @property
    def instance(self):
        return Instance.load(self.paths)

    @property
    def state(self):
        return node_state.read(self.paths)

    @property
    def is_turn_released(self):
        """Whether the commands have lowered their flags on the other voters."""
        counts = (each for number in (2, 3) for each in self._counters[number].items())
        return not any(count % 2 for name, count in counts if name.endswith("/switches"))

    def _react(self, event):
        self._reactions.pop(event, lambda: None)()

    def _change(self, event):
        self.changes.append(event)
        self._react(event)

    # ---- the clock

    def monotonic(self):
        if output.current_activity() == self.stalls_while:
            self.now, self.stalls_while = self.now + VALIDITY, None
        return self.now

    def sleep(self, seconds):
        self.now += max(seconds, 0.5)
        assert self.now < 120, "the command waits without an end"
        for due in sorted(each for each in self._timers if each <= self.now):
            self._timers.pop(due)()

    # ---- systemd

    def show(self, unit):
        state = UnitState("inactive", "dead", 0, False, 0, False, (), "", unit in self.enabled)
        if unit not in self.running:
            return state
        active, sub = ("activating", "start") if self.is_starting else ("active", "running")
        return replace(state, active=active, sub=sub, main_pid=PID)

    def systemctl(self, *arguments):
        # systemd merges a start with the restart that is queued.
        is_merged = any(call[0] == "restart" for call in self.machine.systemctl_calls[-1:])
        if not self.machine.systemctl(*arguments):
            return False
        verb, unit = arguments[0], arguments[-1]
        event = verb if unit == UNIT else f"{verb} {unit}"
        if verb == "enable":
            self.enabled.add(unit)
        elif verb == "disable":
            self.enabled.discard(unit)
        elif verb == "stop" and unit in self.running:
            self.running.remove(unit)
            self._change(event)
        elif verb == "restart" or (verb == "start" and unit not in self.running and not is_merged):
            self.running = (self.running | {unit}) - self.crashing
            if unit in self.running and unit != self.paths.fence_unit_file.name:
                self._start()
            self._change(event)
        return True

    def _start(self):
        if self.state.hides_client_url:
            client_url.update_configuration(self.paths)
        advertised = value_in(self.paths.configuration.read_text(), "advertise-client-urls")
        edited = "\nwith another etcd.yaml" if self.state.hides_client_url else ""
        markers.note_start(self.paths, start.start_inputs(self.paths) + edited)
        self.versions[1] = software.linked_version(self.paths)
        if not self.instance.holds_member:
            self.write_data()
        if 1 in self.members:
            self.members[1] = {**listed(1), **self.members[1], "clientURLs": [advertised]}

    # ---- the members

    def request(self, url, path, body=None, header=None):
        number = int(urlsplit(url).hostname.rpartition(".")[2])
        if number in self.down or not (self.running if number == 1 else number in self.members):
            raise ConnectionRefused("connection refused")
        name = urlsplit(path).path.removeprefix("/v3/")
        answer = self._answers.get((name, number), self._answers.get((name, None)))
        if isinstance(answer, Exception):
            raise answer
        if answer is None and name == "lease/keepalive":
            self._counters[number].update(header.values())
        elif answer is None:
            is_call = path.startswith("/v3/")
            answer = (
                self._call(number, name, json.loads(body)) if is_call else self._get(number, name)
            )
        self._react(name)
        text = answer if isinstance(answer, str) else json.dumps(answer, separators=(",", ":"))
        return SimpleNamespace(status=200, getheader=lambda *_: f"{CLUSTER_ID:x}"), text.encode()

    def _get(self, number, path):
        oldest = min(minor_of(self.versions[each]) for each in self.members)
        return {
            "/members": [*self.members.values()],
            "/members/hashkv": {"header": {"revision": 9}, "hash": 1},
            "/version": {"etcdserver": self.versions[number], "etcdcluster": f"{oldest}.0"},
            "/readyz": "ok",
            "/health": {"health": "true", "reason": " ".join(kind for _, kind in self.alarms)},
            "/downgrade/enabled": "false",
            "/metrics": self._metrics(number),
        }[path]

    def _metrics(self, number):
        counters = dict(self._counters[number])
        if self.turn_holder:
            counters[f"etcd-node-turn/{self.turn_holder}/switches"] = 1
            counters[f"etcd-node-turn/{self.turn_holder}/renewals"] = int(self.now)
        requests = 'etcd_server_client_requests_total{client_api_version="%s",type="stream"}'
        series = {
            "etcd_server_has_leader": int(bool(self.leader)),
            "etcd_server_is_leader": int(self.leader == number),
            "etcd_server_quota_backend_bytes": QUOTA,
            "etcd_mvcc_db_total_size_in_bytes": SIZE,
            "etcd_server_proposals_applied_total": 100,
            "etcd_server_proposals_committed_total": 100,
            'etcd_network_active_peers{Remote="1"}': int(self.is_connected),
            **{requests % name: count for name, count in counters.items()},
            **self.metrics[number],
        }
        return "\n" + "".join(f"{name} {value}\n" for name, value in series.items())

    def _call(self, number, method, body):
        if method == "auth/authenticate":
            if body["name"] == "root" and body["password"] != self.password:
                raise WrongPassword("authentication failed")
            return {"token": "token"}
        if method == "cluster/member/list":
            return {"members": [*self.members.values()]}
        if method == "maintenance/status":
            header = {"member_id": number, "cluster_id": CLUSTER_ID}
            indexes = {"raftIndex": 100, "raftAppliedIndex": 100}
            return {"header": header, "leader": self.leader, "dbSize": SIZE, **indexes}
        if body.get("action") == "GET":
            return {"alarms": [{"memberID": whose, "alarm": kind} for whose, kind in self.alarms]}
        if method not in {"auth/status", "kv/range", "maintenance/hash"}:
            self._change(self._apply(method.rpartition("/")[2], body))
        return {}

    def _apply(self, verb, body):
        number = int(body.get("ID") or body.get("targetID") or body.get("memberID") or 1)
        match verb:
            case "add":
                self.members[number] = listed(number, learner=True, started=False)
            case "remove":
                del self.members[number]
            case "promote":
                self.members[number]["isLearner"] = False
            case "update":
                self.members[number]["peerURLs"] = body["peerURLs"]
            case "transfer-leadership":
                self.leader = number
            case "alarm":
                self.alarms.remove((number, body["alarm"]))
                return f"disarm {number}"
            case "changepw":
                self.password = body["password"]
                return "set password"
            case _:
                return f"{verb} {body.get('action', '')}".strip()
        return f"{verb} {number}"


def _snapshot(*_):
    content = b"a database"
    yield {"blob": base64.b64encode(content + hashlib.sha256(content).digest()).decode()}


def _nobody_answers(*_):
    raise ConnectionRefused("connection refused")


@pytest.fixture
def etcd(machine, monkeypatch):
    """The cluster. etcd-1 has no record of its start, so a rollout would restart it."""
    return connected(Cluster(machine), monkeypatch)


def connected(cluster, monkeypatch):
    """Return the cluster, after making its machine a member and sending all requests to it."""
    machine, read_text = cluster.machine, files.read_text

    def read(path):
        if str(path) != f"/proc/{PID}/cmdline":
            return read_text(path)
        return "\0".join(machine.command or [f"{machine.paths.current}/bin/etcd"])

    def request(connection, _verb, path, body, header, _seconds):
        return cluster.request(connection.url, path, body, header)

    for owner, name, fake in (
        (Connection, "_request", request),
        (Connection, "_connect", _nobody_answers),
        (Connection, "stream", _snapshot),
        (ssl.SSLContext, "load_verify_locations", lambda *_, **__: None),
        (ssl.SSLContext, "load_cert_chain", lambda *_: None),
        (Turn, "_renew_periodically", lambda _: None),
        (Siblings, "_signal_periodically", lambda _: None),
        (time, "monotonic", cluster.monotonic),
        (time, "sleep", cluster.sleep),
        (systemd, "show", cluster.show),
        (systemd, "systemctl", cluster.systemctl),
        (systemd, "journal", lambda *_, **__: ""),
        (files, "read_text", read),
        (start, "_runs_the_program", lambda *_: True),
        (privileges, "run_as", lambda _, action: action()),
        (software, "VERSIONS", paths.VERSIONS),
        (version_switch, "VERSIONS", paths.VERSIONS),
        (snapshot, "SNAPSHOTS", paths.SNAPSHOTS),
        (private_start, "_RUN", machine.root),
        (etcdctl, "install", lambda: None),
        (host, "free_mib", lambda _: cluster.free_mib),
    ):
        monkeypatch.setattr(owner, name, fake)
    monkeypatch.setattr("os.fsync", lambda _: None)
    (machine.root / "systemd/system").mkdir(parents=True)
    machine.configure()
    own, data = machine.paths, str(cluster.data)
    machine.write(own.settings, f"{own.settings.read_text()}quota-backend-bytes: {QUOTA}\n")
    machine.write(own.claim, str(Claim("ours", "etcd-1", "10.0.0.1", 2379, 2380, data, data)))
    cluster.install(VERSION)
    software.link_version(own, VERSION)
    cluster.write_data()
    wal.note_identity(own, node_state.read(own), cluster.data)
    config_file.write_joined(cluster.instance, node_state.read(cluster.paths))
    markers.note_peers(own, parse_peers(PEERS))
    return cluster
