"""Members on lab nodes. They run the commands of etcd-node that Pulumi would run."""

from __future__ import annotations

import base64
import functools
import http.client
import io
import json
import socket
import ssl
import subprocess
import tempfile
import threading
import zipfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar, cast
from unittest import mock

from cryptography import x509

from dev import elections
from dev.authority import Authority
from dev.clients.gateway import Access
from dev.waiting import eventually
from etcd_component import render
from etcd_component.agent.runtime import install_program
from etcd_component.model import Cluster, Instance, Login, Node, Settings
from etcd_component.remote_agent import agent_file, command_line, yaml_reader
from etcd_component.render import exporter
from etcd_component.shared.adoption.found import YAML_VARIABLE
from tests.node import prepared

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from dev.lab import Lab

PASSWORD = 'it\'s a "$ecret" \\ pässword'
VERSION = "3.6.16"
OWNER = "0123456789abcdef"
"""The stack that owns these members."""
_FIRST_NODE = 10

Done = subprocess.CompletedProcess[str]
_ELECTION_ERRORS = ("leader changed", "no leader", "request timed out")
"""Parts of etcd's answers to a request that an election has interrupted."""
_READ_ONLY = ("status", "facts", "stamp", "metrics", "serve-metrics", "help")
Result = TypeVar("Result")


def credentials(*passwords: str) -> str:
    """Root's login as etcd-node reads it: the current password, then the previous one."""
    chosen = passwords or (PASSWORD,)
    return "".join(json.dumps({"name": "root", "password": password}) + "\n" for password in chosen)


def in_parallel(do: Callable[[int], Result], seqs: Iterable[int]) -> list[Result]:
    """Call `do` for several instances at once; return the results in their order."""
    with ThreadPoolExecutor(8) as pool:
        return list(pool.map(do, seqs))


def without_slow_disk(output: str) -> str:
    """A preflight's output without the warning of a slow disk, which depends on the host's load."""
    lines = output.splitlines(keepends=True)
    return "".join(each for each in lines if "synchronous write" not in each)


def delivery(bundle: str, certificate: str, key: str, revoked: bytes) -> str:
    """The standard input of `etcd-node tls`."""
    encoded = base64.b64encode(revoked).decode()
    return (
        f"--- ca.crt\n{bundle}--- server.crt\n{certificate}--- server.key\n{key}"
        f"--- revoked.crl\n{encoded}\n"
    )


SHORT_WAITS: dict[str, float] = {
    "start": 12,
    **dict.fromkeys(("peers", "gate", "settle", "access", "downgrade", "raft_snapshot"), 4),
    **dict.fromkeys(("login", "members", "leave"), 2),
}
"""Shorter timeouts of etcd-node, in seconds, for tests in which it waits in vain."""

QUICK_LOGINS = {"bcrypt-cost": 4}
"""Settings of etcd. By default a login takes 70 ms of CPU time, and each test needs about ten."""

_INTERPRETER = "/usr/bin/python3"
_compile = functools.cache(compile)
"""Programs with injected code differ in one module."""
_compiling = threading.Lock()


@functools.cache
def program(inject: str = "") -> bytes:
    """The program etcd-node as it is installed on nodes, with the byte code of this Python.

    `inject` is Python code that runs first. It can replace functions before other modules import
    them.
    """
    agent = agent_file.agent()
    if inject:
        agent = _injected(agent, inject)
    with _compiling, mock.patch.object(install_program, "compile", _compile, create=True):
        return install_program.build_content(agent, _INTERPRETER)


def _injected(agent: bytes, inject: str) -> bytes:
    changed = io.BytesIO()
    with (
        zipfile.ZipFile(io.BytesIO(agent)) as archive,
        zipfile.ZipFile(changed, "w") as target,
    ):
        for name in archive.namelist():
            start = f"{inject}\n".encode() if name == "__main__.py" else b""
            target.writestr(name, start + archive.read(name))
    return changed.getvalue()


def killed_at(function: str, arguments: str = "", *, when: str = "call") -> str:
    """Python code for `program` that kills a run when it calls this `module.function`.

    With `when="return"` the run is killed when the function returns. `arguments` is a regular
    expression: only calls with matching arguments count.
    """
    module, _, name = function.rpartition(".")
    return f"""\
import os, re, sys
def _watch(frame, event, _):
    code = frame.f_code
    if (
        event == {when!r}
        and code.co_name == {name!r}
        and code.co_filename.endswith("/{module}.py")
        and re.search({arguments!r}, repr(frame.f_locals))
    ):
        os.kill(os.getpid(), 9)
sys.setprofile(_watch)
"""


@dataclass
class Members:
    """A cluster on the nodes of a lab, with the first instance on the first node.

    The inventory has `size` instances. Each test decides which of them it installs.
    """

    lab: Lab
    size: int
    name: str = "etcd"
    version: str = VERSION
    options: dict[str, Any] = field(default_factory=dict)
    token_keys: tuple[str, str] | None = None
    """The private and the public key for signed tokens."""
    authority: Authority = field(default_factory=Authority)
    learners: frozenset[int] = frozenset()
    client_port: int = 2379
    peer_port: int = 2380
    data_dir: str = "/data/etcd"
    addresses: Callable[[int], str] | None = None
    first_node: int = _FIRST_NODE
    revoked: set[int] = field(default_factory=set)
    """Serial numbers of revoked certificates."""
    waits: dict[str, float] = field(default_factory=dict)
    """Timeouts of etcd-node in seconds, where they differ from its defaults."""
    inject: str = ""
    """Python code to inject into etcd-node, see `program`."""
    exporter_port: int = 0
    textfile_dir: str | None = None
    owner: str = OWNER
    other_programs: set[int] = field(default_factory=set)
    """The instances that were last sent a program other than their usual one."""

    # ---- the inventory

    @property
    def seqs(self) -> range:
        return range(1, self.size + 1)

    @property
    def model(self) -> Cluster:
        return Cluster(
            self.name,
            tuple(
                Instance(
                    self.name,
                    seq,
                    _node(self.address(seq)),
                    seq in self.learners,
                    self.data_dir,
                    self.client_port,
                    self.peer_port,
                    exporter_port=self.exporter_port,
                    textfile_dir=self.textfile_dir,
                )
                for seq in self.seqs
            ),
            Settings(
                self.version,
                self.lab.archive_url,
                election_timeout=elections.timeout(),
                options=QUICK_LOGINS | self.options,
                auth_token="jwt" if self.token_keys else "simple",
            ),
        )

    def address(self, seq: int) -> str:
        return self.addresses(seq) if self.addresses else self.lab_address(seq)

    def lab_address(self, seq: int) -> str:
        return self.lab.address(self.node(seq) - _FIRST_NODE)

    def instance(self, seq: int) -> Instance:
        return self.model.instances[seq - 1]

    def node(self, seq: int) -> int:
        return self.first_node + seq - 1

    def urls(self, seqs: Iterable[int]) -> str:
        return ",".join(f"{self.instance(seq).name}={self.instance(seq).peer_url}" for seq in seqs)

    # ---- commands on the nodes

    def shell(self, seq: int, script: str, *, stdin: str = "", check: bool = True) -> str:
        """Run a shell script on the instance's node; return what it printed."""
        done = self.lab.exec(self.node(seq), "sh", "-c", script, stdin=stdin, check=check)
        return done.stdout.strip()

    def preflight(self, *options: str, seq: int = 1, **replaced: str) -> tuple[int, str]:
        """Run the preflight; return its exit status and its output."""
        instance = self.instance(seq)
        chosen = {
            "name": instance.name,
            "address": instance.node.address,
            "data": instance.data_dir,
            **replaced,
        }
        argv = [word for key, value in chosen.items() for word in (f"--{key}", value)]
        done = self.run(seq, "preflight", *argv, *options, check=False)
        return done.returncode, without_slow_disk(done.stdout + done.stderr)

    def run(
        self, seq: int, subcommand: str, *options: str, stdin: str = "", check: bool = True
    ) -> Done:
        """Run etcd-node on the instance's node, for that instance."""
        target = self.instance_options(seq, subcommand, options)
        argv = [*self.etcd_node(subcommand), *target, *options]
        if subcommand == "claim" and "--adopt" in options:
            argv = ["env", f"{YAML_VARIABLE}={yaml_reader.packed()}", *argv]
        done = self.lab.exec(self.node(seq), *argv, stdin=stdin, check=check)
        if done.returncode == 0 and subcommand not in _READ_ONLY:
            # The last line proves to Pulumi that the command has finished; tests do not need it.
            assert command_line.has_proof(done.stdout), done.stdout
            lines = done.stdout.replace("\n\nresult v", "\nresult v").rstrip().split("\n")[:-1]
            done.stdout = (
                "\n".join(line for line in lines if not line.startswith("result v")) + "\n"
            )
        return done

    def begin(
        self, seq: int, subcommand: str, *options: str, stdin: str = ""
    ) -> subprocess.Popen[str]:
        """Start etcd-node in the background."""
        target = self.instance_options(seq, subcommand, options)
        argv = [*self.etcd_node(subcommand), *target, *options]
        running = subprocess.Popen(
            self.lab.exec_command(self.node(seq), argv),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        stream = cast("Any", running.stdin)
        stream.write(stdin)
        stream.close()
        running.stdin = None
        return running

    def etcd_node(self, subcommand: str) -> list[str]:
        """The beginning of a command line of etcd-node."""
        waits = ["env", f"ETCD_NODE_WAITS={json.dumps(self.waits)}"] if self.waits else []
        return [*waits, render.NODE_PROGRAM, subcommand, "--cluster", self.name]

    def send_program(
        self, seq: int, text: bytes | None = None, path: str = render.NODE_PROGRAM
    ) -> None:
        """Copy etcd-node, or the program `text`, to the node unless it is already there."""
        script = (
            f"cat >{path}.sent; chmod 755 {path}.sent\n"
            f"if cmp -s {path}.sent {path}; then rm {path}.sent; else mv -T {path}.sent {path}; fi"
        )
        command = self.lab.exec_command(self.node(seq), ["sh", "-ec", script])
        subprocess.run(command, input=text or program(self.inject), check=True)
        if path == render.NODE_PROGRAM:
            (self.other_programs.add if text else self.other_programs.discard)(seq)

    def instance_options(self, seq: int, subcommand: str, options: Sequence[str] = ()) -> list[str]:
        """The options with which Pulumi names the stack and the instance of a command."""
        if subcommand in {"status", "facts", "metrics", "preflight"} or "--owner" in options:
            return []
        access = {"access", "drop-role", "drop-user", "declare"}
        flag = "--instance" if subcommand in access else "--name"
        return ["--owner", self.owner, flag, self.instance(seq).name]

    def by_hand(self, seq: int, subcommand: str, *options: str, stdin: str = "") -> Done:
        """Run etcd-node as a person does, with only these options."""
        argv = [*self.etcd_node(subcommand), *options]
        return self.lab.exec(self.node(seq), *argv, stdin=stdin, check=False)

    def claim(self, seq: int, *options: str, check: bool = True) -> Done:
        """Run the preflight and claim the node for the instance."""
        instance = self.instance(seq)
        location = {
            "--address": instance.node.address,
            "--client-port": str(instance.client_port),
            "--peer-port": str(instance.peer_port),
            "--data": instance.data_dir,
        }
        argv = [argument for pair in location.items() for argument in pair]
        return self.run(seq, "claim", *argv, *options, check=check)

    def prepare(self, seq: int) -> None:
        """Install everything that the instance needs before it joins."""
        self.send_program(seq)
        self.claim(seq)
        self.put_binary(seq)
        self.put_certificate(seq)
        self.put_config(seq)

    def prepare_all(self) -> None:
        is_usual = (self.name, self.data_dir, self.inject) == ("etcd", "/data/etcd", "")
        self._with_release(self._prepare_from_saved if is_usual else self.prepare)

    def _with_release(self, install: Callable[[int], object]) -> None:
        def on_node(seq: int) -> None:
            with prepared.release(self.lab, self.node(seq), self.version):
                install(seq)

        in_parallel(on_node, self.seqs)

    def _prepare_from_saved(self, seq: int) -> None:
        inputs = self.owner, render.etcd_config(self.model, self.instance(seq))
        commands = functools.partial(self.prepare, seq)
        if not prepared.install(self.lab, self.node(seq), self.version, inputs, commands):
            self.put_certificate(seq)

    def sha256(self, version: str | None = None) -> str:
        sums = [each.read_text().strip() for each in self.lab.home.glob("archive/v*/SHA256SUMS")]
        (result,) = (line.split()[0] for line in sums if f"-v{version or self.version}-" in line)
        return result

    def put_binary(self, seq: int, *options: str, check: bool = True) -> Done:
        chosen = options or ("--url", self.lab.archive_url, "--sha256-amd64", self.sha256())
        argv = ["--version", self.version, *chosen]
        return self.run(seq, "binary", *argv, stdin=credentials(), check=check)

    def put_certificate(self, seq: int, authority: Authority | None = None) -> None:
        """Issue and install a new certificate."""
        signer = authority or self.authority
        certificate, key = signer.issue_member(self.instance(seq))
        pair = self.token_keys
        self.run(
            seq,
            "tls",
            stdin=delivery(signer.bundle, certificate, key, signer.crl(*self.revoked))
            + (f"--- token.pub\n{pair[1]}--- token.key\n{pair[0]}" if pair else ""),
        )

    def put_config(self, seq: int, *, check: bool = True) -> Done:
        """Install the configuration and the systemd unit."""
        model, instance = self.model, self.instance(seq)
        return self.run(
            seq,
            "config",
            "--version",
            self.version,
            check=check,
            stdin=f"--- etcd.yaml\n{render.etcd_config(model, instance)}"
            f"--- {model.unit}\n{render.unit(model, instance)}",
        )

    def put_exporter(self, seq: int, *, check: bool = True) -> Done:
        """Install the exporter of node metrics."""
        units = exporter.units(self.model, self.instance(seq))
        text = "".join(f"--- {name}\n{text}" for name, text in units.items())
        return self.run(seq, "exporter", stdin=text, check=check)

    def change(self, **options: Any) -> None:
        """Install a changed configuration on all nodes, without restarts."""
        self.options = {**self.options, **{key.replace("_", "-"): options[key] for key in options}}
        in_parallel(self.put_config, self.seqs)

    def install_version(self, version: str) -> None:
        """Install another version and its configuration on all nodes, without restarts."""
        self.version = version
        self._with_release(lambda seq: (self.put_binary(seq), self.put_config(seq)))

    def join_options(self, seq: int, founders: Iterable[int] = ()) -> list[str]:
        return [
            *("--version", self.version, "--token", "test"),
            *("--founders", self.urls(founders)),
            *("--peers", self.urls(peer for peer in self.seqs if peer != seq)),
            *(["--learner"] if seq in self.learners else []),
        ]

    def join(
        self,
        seq: int,
        *options: str,
        founders: Iterable[int] = (),
        check: bool = True,
        password: str = PASSWORD,
    ) -> Done:
        """Run the join that Pulumi runs when it creates a member."""
        chosen = [*self.join_options(seq, founders), *options]
        return self.run(seq, "join", *chosen, stdin=credentials(password), check=check)

    def begin_join(self, seq: int, founders: Iterable[int] = ()) -> subprocess.Popen[str]:
        return self.begin(seq, "join", *self.join_options(seq, founders), stdin=credentials())

    def bootstrap(self, founders: Sequence[int] | None = None, *, access: bool = False) -> Members:
        """Prepare all instances and bootstrap the cluster with all founders at once."""
        chosen = founders or list(self.seqs)
        self.prepare_all()
        self.start_founders(chosen, access=access)
        return self

    def start_founders(self, founders: Sequence[int], *, access: bool = False) -> None:
        """Form the cluster of these prepared instances, without the short timeouts of a test."""
        # By default, a join succeeds without a cluster if another founder is three seconds late.
        waits, self.waits = self.waits, {"founders": 60}
        try:
            in_parallel(lambda seq: self.join(seq, founders=founders), founders)
            if access:
                self.access(founders[0])
        finally:
            self.waits = waits

    def access(self, seq: int = 1, *passwords: str, check: bool = True) -> Done:
        others = self.model.peers_of(self.instance(seq))
        return self.run(
            seq, "access", "--peers", others, stdin=credentials(*passwords), check=check
        )

    def rollout(self, seq: int, *options: str, check: bool = True) -> Done:
        chosen = ["--version", self.version, *options]
        return self.run(seq, "rollout", *chosen, stdin=credentials(), check=check)

    def begin_rollout(self, seq: int) -> subprocess.Popen[str]:
        return self.begin(seq, "rollout", "--version", self.version, stdin=credentials())

    def leave(self, seq: int, *, check: bool = True) -> Done:
        return self.run(seq, "leave", stdin=credentials(), check=check)

    def uninstall(self, seq: int, *options: str) -> Done:
        return self.run(seq, "uninstall", *options)

    def kill_program(self, seq: int, subcommand: str) -> None:
        """Kill a running etcd-node, as a power failure would."""
        self.shell(seq, f"pkill -9 -f '[e]tcd-node {subcommand}'", check=False)

    # ---- the state of etcd and systemd

    @property
    def unit(self) -> str:
        return self.model.unit

    def pid(self, seq: int) -> int:
        """The process ID of etcd; 0 if it does not run."""
        return int(self.shell(seq, f"systemctl show -p MainPID --value {self.unit}"))

    def pids(self) -> list[int]:
        return in_parallel(self.pid, self.seqs)

    def is_active(self, seq: int) -> bool:
        return self.shell(seq, f"systemctl is-active {self.unit}", check=False) == "active"

    def stop(self, seq: int) -> None:
        self.shell(seq, f"systemctl stop {self.unit}")

    def has_process(self, seq: int) -> bool:
        """Whether etcd has a process, ready or not."""
        return self.pid(seq) != 0

    def wipe(self, seq: int) -> None:
        """Stop etcd and delete its data."""
        self.shell(seq, f"systemctl stop {self.unit}; rm -rf {self.data_dir}/member")

    @cached_property
    def _client_files(self) -> Path:
        directory = Path(tempfile.mkdtemp(prefix="etcd-node-test-"))
        certificate, key = self.authority.issue_client()
        (directory / "client.pem").write_text(certificate + key)
        (directory / "ca.pem").write_text(self.authority.bundle)
        return directory

    @cached_property
    def tls(self) -> ssl.SSLContext:
        """The TLS settings of a client of this cluster."""
        context = ssl.create_default_context(cafile=str(self._client_files / "ca.pem"))
        context.load_cert_chain(self._client_files / "client.pem")
        return context

    def client(self, *seqs: int) -> Access:
        """A client with root's login that uses these instances, or all if none is given."""
        urls = [f"https://{self.lab_address(seq)}:{self.client_port}" for seq in seqs or self.seqs]
        return Access(urls, self.tls, PASSWORD)

    def connect(self, seq: int, seconds: float = 10) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(
            self.lab_address(seq), self.client_port, context=self.tls, timeout=seconds
        )

    def call(
        self, seq: int, path: str, body: object = None, token: str | None = None
    ) -> dict[str, Any]:
        """Send one request to the JSON gateway of an instance; return the response."""
        connection = self.connect(seq)
        headers = {"Authorization": token} if token else {}
        connection.request("POST", f"/v3/{path}", json.dumps(body or {}), headers)
        answer = json.loads(connection.getresponse().read())
        connection.close()
        assert isinstance(answer, dict)
        return answer

    def call_idempotent(
        self, seq: int, path: str, body: object = None, token: str | None = None
    ) -> dict[str, Any]:
        """Like `call`, but send the request again if an election has interrupted it."""
        for _ in range(3):
            answer = self.call(seq, path, body, token)
            if not any(error in answer.get("message", "") for error in _ELECTION_ERRORS):
                break
        return answer

    def token(self, seq: int = 1, password: str = PASSWORD) -> str | None:
        """An authentication token of root; None while authentication is off."""
        login = {"name": "root", "password": password}
        answer = self.call_idempotent(seq, "auth/authenticate", login)
        if "not enabled" in answer.get("message", ""):
            return None
        return cast("str", answer["token"])

    def roles(self, by: int = 1) -> dict[str, str]:
        """Role by member name, as instance `by` reports it. Members without a name: `unstarted`."""
        answer = self.call(by, "cluster/member/list", token=self.token(by))
        return {
            member.get("name", "unstarted"): "learner" if member.get("isLearner") else "voter"
            for member in answer["members"]
        }

    def member_id(self, seq: int, by: int = 1) -> str:
        answer = self.call(by, "cluster/member/list", token=self.token(by))
        url = self.instance(seq).peer_url
        (result,) = (member["ID"] for member in answer["members"] if url in member["peerURLs"])
        return cast("str", result)

    def status(self, seq: int, by: int | None = None) -> dict[str, Any]:
        return self.call(seq, "maintenance/status", token=self.token(by or seq))

    def cluster_ids(self) -> set[str]:
        return {self.status(seq)["header"]["cluster_id"] for seq in self.seqs}

    def leader(self, by: int = 1) -> int:
        """The number of the instance that is the leader."""
        leader = eventually("there is a leader", lambda: self.status(by).get("leader"))
        answer = self.call(by, "cluster/member/list", token=self.token(by))
        (name,) = (member["name"] for member in answer["members"] if member["ID"] == leader)
        return int(name.rpartition("-")[2])

    def serial(self, seq: int, *, peer: bool = False) -> int:
        """The serial number of the certificate that a port presents."""
        port = self.peer_port if peer else self.client_port
        with (
            socket.create_connection((self.lab_address(seq), port), 10) as plain,
            self.tls.wrap_socket(plain, server_hostname=self.instance(seq).name) as encrypted,
        ):
            result = encrypted.getpeercert(binary_form=True)
        assert result is not None
        return x509.load_der_x509_certificate(result).serial_number

    def is_healthy(self) -> bool:
        """Whether all instances are voters of one cluster that has a leader and no alarm."""
        try:
            if set(self.roles()) != {self.instance(seq).name for seq in self.seqs}:
                return False
            statuses = [self.status(seq) for seq in self.seqs]
            return (
                all(status.get("leader") for status in statuses)
                and "alarms"
                not in self.call(1, "maintenance/alarm", {"action": "GET"}, self.token(1))
                and len({status["header"]["cluster_id"] for status in statuses}) == 1
            )
        except (OSError, http.client.HTTPException, ValueError, KeyError):
            return False

    def make_leader(self, seq: int) -> None:
        """Make this instance the leader."""

        def leads() -> bool:
            leader = self.leader(seq)
            if leader != seq:
                target = {"targetID": self.member_id(seq, leader)}
                self.call(leader, "maintenance/transfer-leadership", target, self.token(leader))
            return self.leader(seq) == seq

        # etcd abandons a transfer that takes longer than the election timeout.
        eventually(f"instance {seq} is the leader", leads)

    def remove_by_hand(self, seq: int) -> None:
        """Remove a running member through the first one, and wait until it has stopped."""
        self.make_leader(1)
        body, name = {"ID": self.member_id(seq)}, self.instance(seq).name

        def is_removed() -> bool:
            self.call(1, "cluster/member/remove", body, self.token(1))
            return name not in self.roles()

        # etcd accepts it only when its voters have been connected for some seconds.
        eventually("the member is removed", is_removed)
        eventually("the removed member stops", lambda: not self.is_active(seq))

    def put(self, seq: int, key: str, value: str) -> dict[str, Any]:
        body = {"key": _b64(key), "value": _b64(value)}
        return self.call_idempotent(seq, "kv/put", body, self.token(seq))

    def get(self, seq: int, key: str) -> str | None:
        answer = self.call_idempotent(seq, "kv/range", {"key": _b64(key)}, self.token(seq))
        kvs = answer.get("kvs", [])
        return base64.b64decode(kvs[0]["value"]).decode() if kvs else None


def _b64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def _node(address: str) -> Node:
    return Node(address, Login(address, 22, "root", False, None, None, True, None))


_snapshot_counts = iter(range(9000, 10000))


def change(members: Members) -> None:
    """Install a new configuration on all nodes, different from all earlier ones."""
    members.change(snapshot_count=next(_snapshot_counts))
