"""A call runs the installed agent if that is the same and intact, and sends it only otherwise."""

import hashlib
import importlib.util
import io
import os
import subprocess
import sys
import zipfile
from types import SimpleNamespace

import pytest

from etcd_component.agent.runtime import install_program
from etcd_component.remote_agent import agent_file, calls, command_line, yaml_reader
from etcd_component.shared.adoption.found import YAML_VARIABLE
from etcd_component.shared.machine import monitor_paths, paths
from etcd_component.ssh import exchange
from etcd_component.ssh.errors import StalledError
from tests.support.running.processes import needs_proc
from tests.support.running.waiting import NEVER
from tests.unit.helpers.nodes.local_shell import NODE, with_start_file

pytestmark = needs_proc  # The loader runs the agent from a descriptor.

ECHO = "import shutil, sys; shutil.copyfileobj(sys.stdin, sys.stdout); sys.exit(int(sys.argv[1]))"
INPUT = "\nsecret\n"


def packed(source):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        archive.writestr("__main__.py", source)
    return buffer.getvalue()


AGENT = packed(ECHO)


def install(path, agent):
    path.write_bytes(install_program.build_content(agent, sys.executable))
    path.chmod(0o755)


def call(word="0", stdin=INPUT, seconds=NEVER):
    return calls._send(calls.Agent(NODE), [word], seconds, stdin)


@pytest.fixture
def machine(monkeypatch, tmp_path):
    """A machine with a banner, which records its logins and its input."""
    monkeypatch.setattr(paths, "PROGRAM", tmp_path / "etcd-node")
    monkeypatch.setattr(monitor_paths, "PROGRAM", tmp_path / "etcd-monitor")
    monkeypatch.setattr(exchange, "_ANSWER_SECONDS", NEVER)
    os.mkfifo(tmp_path / "pipe")
    recorder = f"cd {tmp_path}; printf Ahoy; exec 3<&0; tee input <&3 >pipe & exec <pipe"
    logins = with_start_file(monkeypatch, recorder)
    return SimpleNamespace(logins=logins, received=(tmp_path / "input").read_bytes)


@pytest.fixture
def node(machine, monkeypatch):
    """The same with an installed agent that echoes its input."""
    monkeypatch.setattr(agent_file, "agent", lambda: AGENT)
    monkeypatch.setattr(agent_file, "sha256", hashlib.sha256(AGENT).hexdigest)
    install(paths.PROGRAM, AGENT)
    return machine


@pytest.mark.parametrize("role", [paths, monitor_paths], ids=["node", "monitor"])
def test_a_call_of_the_real_agent_sends_less_than_3_kb(machine, role):
    install(role.PROGRAM, agent_file.agent())
    assert "usage: etcd-node COMMAND" in call("help", "")[1]
    (login,) = machine.logins
    assert len(login.args[-1].partition("\n")[2]) + len(machine.received()) < 3000


def edit(change):
    return lambda path: path.write_bytes(change(path.read_bytes()))


DAMAGES = {
    "missing": lambda path: path.unlink(),
    "another release": lambda path: install(path, packed("print('old')")),
    "empty": edit(lambda _: b""),
    "truncated": edit(lambda content: content[:-1]),
    "appended to": edit(lambda content: content + b"\n"),
    "source": edit(lambda content: content.replace(b"sys.stdout", b"sys.stderr")),
    "byte code": edit(lambda content: b"stderr".join(content.rsplit(b"stdout", 1))),
    "writable by others": lambda path: path.chmod(0o775),
    "directory": lambda path: (path.unlink(), path.mkdir()),
    "named pipe": lambda path: (path.unlink(), os.mkfifo(path)),
}


@pytest.mark.parametrize("damage", DAMAGES)
def test_the_agent_is_sent_in_the_same_login(node, damage):
    DAMAGES[damage](paths.PROGRAM)
    assert call() == (0, INPUT, "")
    assert (len(node.logins), node.received()) == (1, AGENT + INPUT.encode())


def test_neither_byte_code_of_this_python_nor_the_right_to_execute_is_needed(node, monkeypatch):
    monkeypatch.setattr(importlib.util, "MAGIC_NUMBER", b"\1\1\r\n")
    install(paths.PROGRAM, AGENT)
    paths.PROGRAM.chmod(0o644)
    assert call() == (0, INPUT, "")
    assert AGENT not in node.received()


def test_a_failed_command_that_prints_an_answer_runs_once(node):
    assert call("1", "etcd-offer-accepted\n") == (1, "etcd-offer-accepted\n", "")
    assert (len(node.logins), node.received()) == (1, b"\netcd-offer-accepted\n")


def test_an_inspection_brings_pyyaml_to_the_installed_agent(machine, monkeypatch):
    agent = packed(f"import os, sys; print(os.environ['{YAML_VARIABLE}'], sys.stdin.read())")
    monkeypatch.setattr(agent_file, "agent", lambda: agent)
    monkeypatch.setattr(agent_file, "sha256", hashlib.sha256(agent).hexdigest)
    install(paths.PROGRAM, agent)
    assert call("inspect", "{}")[1].split() == [yaml_reader.packed(), "{}"]
    assert agent not in machine.received()


def test_a_large_file_arrives_whole_in_each_call(node):
    text = os.urandom(500_000).hex()
    file = io.BytesIO(text.encode())
    assert call(stdin=file) == call(stdin=file) == (0, text, "")
    assert len(node.received()) == 1 + len(text)


@pytest.mark.usefixtures("node")
@pytest.mark.parametrize(("stdin", "status"), [(b"", 1), (b"\n", 7)])
def test_only_the_checked_bytes_run_and_only_after_input(stdin, status):
    argv = ["sh", "-c", command_line.with_loader(["7"])[0]]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"etcd-offer-declined\n"
        install(paths.PROGRAM, packed("print('other')"))
        assert (process.communicate(stdin)[0], process.returncode) == (b"", status)


@pytest.mark.usefixtures("node")
def test_a_login_that_first_reads_all_input_gets_the_agent(monkeypatch, tmp_path):
    monkeypatch.setattr(exchange, "_ANSWER_SECONDS", 0.1)
    with_start_file(monkeypatch, f"cd {tmp_path}; cat >input; exec <input")
    assert call() == (0, INPUT, "")


def test_a_login_that_ends_without_reading_keeps_its_error(monkeypatch):
    with_start_file(monkeypatch, "echo refused >&2; exit 3")
    assert call() == (3, "", "refused\n")


@pytest.mark.parametrize("reader", ["true", "cat >/dev/null"])
def test_the_time_limit_covers_the_transfer_and_the_run(monkeypatch, reader):
    logins = with_start_file(monkeypatch, f"echo etcd-command-begins; {reader}; sleep 600")
    with pytest.raises(StalledError):
        call(seconds=1)
    assert logins[0].returncode < 0
