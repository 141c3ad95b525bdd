"""What `-v` and ETCD_CLUSTER_LOG record, and what they leave out."""

import asyncio
import json
import logging
import os
import re
import socket
import ssl
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from dev.waiting import eventually
from etcd_component.advice.message import ShownMessages
from etcd_component.cli import arguments, main, terminal, verbose
from etcd_component.cli.command_table import COMMANDS
from etcd_component.cli.engine.report import ProgressReport
from etcd_component.cli.progress import Progress
from etcd_component.debug_log import children, handlers
from etcd_component.debug_log.errors import ignoring
from etcd_component.etcd_api.call_log import without_url_secrets
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import Unreachable
from etcd_component.inventory import init_project, stack_file
from etcd_component.inventory.reading import variables
from etcd_component.remote_agent import command_line
from etcd_component.resources.engine import step_log
from etcd_component.ssh import Login, LoginError, client, dial
from etcd_component.ssh.connections import sharing
from etcd_component.ssh.credentials import identities
from etcd_component.ssh.settings import config
from etcd_component.ssh.trust import host_keys
from etcd_component.ssh.workstation import processes
from etcd_component.state.local import files
from tests.unit.helpers.source_code import PACKAGE

SECRET = "hunter2hunter2"
LOG = logging.getLogger("etcd_component.example")
PROGRAM = """
import logging
from etcd_component.debug_log import handlers as h
logging.basicConfig()
h.write_to(h.file_writers(h.FILE_VARIABLE, h.RELAY_VARIABLE, warn=print))
for _ in range(100):
    logging.getLogger("etcd_component.example").debug("p" * 9000)
"""


@pytest.fixture(autouse=True)
def file(tmp_path, monkeypatch):
    """The log's file, beside a `pulumi` and an `ssh` that print a secret and fail."""
    for name in ("pulumi", "ssh"):
        (tmp_path / name).write_text(f"#!/bin/sh\necho {SECRET}; echo {SECRET} >&2; exit 7\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    monkeypatch.setenv(handlers.FILE_VARIABLE, "log")
    monkeypatch.chdir(tmp_path)
    return tmp_path / "log"


@pytest.fixture
def root_log(caplog):
    """What a user's root logger gets."""
    caplog.set_level(logging.DEBUG)
    return caplog


def log_once(text="a line", *, is_verbose=False):
    with verbose.command_log(is_verbose=is_verbose):
        LOG.debug(text)


def test_the_flag_only_adds_the_lines_of_the_file_to_standard_error(file, monkeypatch, capsys):
    def run(*flags):
        file.unlink(missing_ok=True)
        monkeypatch.setattr(sys, "argv", ["etcd-cluster", "status", "a/b/prod", "--json", *flags])
        return main.main(), *capsys.readouterr()

    monkeypatch.setattr("signal.signal", lambda *_: None)
    plain, (status, output, errors) = run(), run("-v")
    log = file.read_text()
    assert re.search(r"pulumi \w+ .*--stack a/b/prod.*: exit status 7 after \d+\.\d+ s", log)
    assert SECRET not in log
    assert {*log.splitlines()} < {*errors.splitlines()}
    rest = "".join(line for line in errors.splitlines(keepends=True) if line not in log)
    assert (status, output, rest) == plain
    assert file.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("name", COMMANDS)
def test_every_command_has_the_flag_and_no_long_form(name):
    text = arguments.command_parser(name).format_help()
    assert "[-v]" in text
    assert "--v" not in text


@pytest.mark.parametrize(
    ("line", "hint"), [("-v up", "up -v"), ("up --verbose", "mean -v"), ("-v", "--version")]
)
def test_a_misplaced_flag_gets_a_hint(line, hint, capsys):
    with pytest.raises(SystemExit):
        arguments.parse(line.split())
    assert hint in " ".join(capsys.readouterr().err.split())


def test_an_ignored_error_has_only_its_type_and_place(root_log):
    Path("credentials.json").write_text(f"password: [{SECRET}")
    assert not files.read_login_backend({"PULUMI_HOME": "."})
    with ignoring(ValueError):
        int(SECRET)
    with pytest.raises(json.JSONDecodeError), ignoring(OSError):
        json.loads("")
    assert [re.sub(r":\d+", "", each) for each in root_log.messages] == [
        (
            "continuing after JSONDecodeError at etcd_component.state.local.files,"
            " raised at json.decoder"
        ),
        f"continuing after ValueError at {__name__}",
    ]


def test_an_expected_absence_is_not_logged(root_log, tmp_path):
    with ignoring(OSError):
        Path("absent").read_text()
    assert init_project.read(Path("absent")) == ""
    assert processes.has_ended(2**22 + 1)
    with (tmp_path / "new.lock").open("a+") as file:
        assert not sharing._read(file).socket
    ProgressReport(Progress(""), ShownMessages(), is_preview=True).read_event("")
    assert [*map(stack_file._read_like_pulumi, ("3.7.3", "10.0.0.1", "09"))] == [
        "3.7.3",
        "10.0.0.1",
        9,
    ]
    assert not variables.agree("of_a_playbook", 1, 2)
    assert root_log.messages == []


def test_a_call_of_an_openssh_tool_names_its_host_or_file(root_log, tmp_path):
    for name in ("ssh-keygen", "ssh-keyscan"):
        (tmp_path / name).symlink_to("ssh")
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/config").write_text("User admin\n")
    (tmp_path / "known_hosts").touch()
    host_keys.known_keys(config.HostConfig("db", "db", 22, None), tmp_path / "known_hosts")
    dial.host_keys(Login("db", 22, "admin"), "ssh-ed25519")
    with pytest.raises(LoginError):
        config.read_host_config("db", port=None, user=None, home=tmp_path)
    identities.fingerprint(tmp_path / "key")
    assert {each.partition(": ")[0] for each in root_log.messages} == {
        f"ssh-keygen (look up db in {tmp_path}/known_hosts)",
        "ssh-keyscan (host keys of db)",
        "ssh (configuration of db)",
        f"ssh-keygen (fingerprint of {tmp_path}/key)",
    }


def test_a_failed_connection_names_its_host(root_log):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        login = Login(*unused.getsockname(), "admin")
        assert dial.is_unreachable(login, 5)
        assert dial.lacks_server(login)
        assert not dial.silent_hops([login], 5)
    assert len(root_log.messages) == 3
    assert all(each.startswith("127.0.0.1: continuing after") for each in root_log.messages)


def test_the_values_of_pulumis_flags_are_omitted(root_log):
    words = ["up", SECRET, f"-ca={SECRET}", "-m", f"--{SECRET}", f"--other={SECRET}", "-s", "prod"]
    with children.start(["pulumi", *words]) as process:
        process.wait()
    label = "pulumi up --config --message --other --stack prod"
    events = [each.partition(" after ")[0] for each in root_log.messages]
    assert events == [f"{label}: started", f"{label}: exit status 7"]


def test_an_ssh_command_has_its_name_but_no_input_or_output(root_log):
    line, _ = command_line.with_loader(["status", "--token", SECRET], sudo=True)
    client.run_once(Login("node", 22, "admin"), line, SECRET.encode(), 600)
    assert "ssh admin@node (etcd-node status): exit status 7 after" in root_log.text
    assert SECRET not in root_log.text


def test_a_request_has_no_login_query_or_payload(root_log):
    def refuse(*_):
        raise ConnectionRefusedError(SECRET)

    member = Connection(f"https://a:{SECRET}@node", ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), refuse)
    with pytest.raises(Unreachable):
        member.call(f"kv/put?{SECRET}", {"value": SECRET}, SECRET)
    assert "etcd POST https://node/v3/kv/put: ConnectionRefused after" in root_log.text
    assert SECRET not in root_log.text


@pytest.mark.parametrize("url", ["a:X@X/X@h/p", "h/p?X", "h#X", "a:X?X@h", "h?a=X@X"])
def test_no_form_of_url_keeps_its_secret(url):
    assert re.fullmatch(r"at s3://[^X]+ now", without_url_secrets(f"at s3://{url} now"))


def test_a_failed_step_has_no_command_result_or_echoed_input(root_log):
    error = f'exit status 1: running "a {SECRET}":\n+ {SECRET}\nresult v1: {{}}\nno space'
    failed = SimpleNamespace(name="etcd-1-member", new_inputs={"stdin": SECRET}, errors=[error])
    loop = asyncio.new_event_loop()
    root_log.clear()
    retries = loop.run_until_complete(step_log._log_failure(failed))
    loop.close()
    assert not retries
    assert root_log.messages == ["step etcd-1-member: no space", "step etcd-1-member: failed"]


def test_programs_in_another_directory_reach_file_and_terminal_with_whole_lines(
    file, capfd, monkeypatch
):
    printed = []
    monkeypatch.setattr(terminal, "say", lambda *lines: printed.extend(lines))
    with verbose.command_log(is_verbose=True):
        argv = [sys.executable, "-c", PROGRAM]
        both = [subprocess.Popen(argv, cwd=PACKAGE.parent) for _ in range(2)]
        assert [each.wait() for each in both] == [0, 0]
        relay = Path(os.environ[handlers.RELAY_VARIABLE])
        eventually("all lines are printed", lambda: len(printed) == 200)
    assert sorted(printed) == sorted(file.read_text().splitlines())
    assert all(re.fullmatch(r"\S+Z \[\d+\] p{9000}", line) for line in printed)
    assert not relay.exists()
    assert capfd.readouterr() == ("", "")


def test_a_line_is_filtered_and_erases_the_progress_line(file, capsys):
    terminal.transient("busy")
    log_once(f"\x1b[2J\nhttps://a:{SECRET}@mirror", is_verbose=True)
    assert file.read_text().endswith("] \\x1b[2J\\nhttps://mirror\n")
    assert capsys.readouterr().err == f"\rbusy\r\r    \r{file.read_text()}"


def test_an_existing_file_becomes_private_and_keeps_its_lines(file):
    file.write_text("earlier\n")
    file.chmod(0o644)
    log_once()
    assert re.fullmatch("earlier\n.* a line\n", file.read_text())
    assert file.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("kind", ["link", "pipe", "directory", "missing", "foreign"])
def test_an_unusable_file_gives_one_warning(kind, file, monkeypatch, capsys):
    {
        "link": lambda: file.symlink_to("pulumi"),
        "pipe": lambda: os.mkfifo(file),
        "directory": file.mkdir,
        "missing": lambda: monkeypatch.setenv(handlers.FILE_VARIABLE, "missing/log"),
        "foreign": lambda: monkeypatch.setattr(os, "geteuid", lambda: -1),
    }[kind]()
    with verbose.command_log(is_verbose=False):
        LOG.debug("a line")
        assert not os.environ[handlers.FILE_VARIABLE]
    assert capsys.readouterr().err.count("warning: no log is written") == 1
    assert not (file.is_file() and "a line" in file.read_text())


def test_a_file_that_fails_later_stops_nothing(file, capsys):
    with verbose.command_log(is_verbose=True):
        file.unlink()
        file.mkdir()
        LOG.debug("a line")
    assert re.fullmatch(".* a line\n", capsys.readouterr().err)


def test_logger_and_environment_are_restored():
    before, logger = dict(os.environ), logging.getLogger("etcd_component")
    log_once(is_verbose=True)
    assert (logger.handlers, logger.level, logger.propagate) == ([], logging.NOTSET, True)
    assert os.environ == before


def test_a_request_of_the_agent_does_not_import_logging():
    code = (
        "import sys; from etcd_component.etcd_api.connection import logged\n"
        "with logged('a request'): sys.exit('logging' in sys.modules)"
    )
    argv = [sys.executable, "-Sc", code]
    assert subprocess.run(argv, cwd=PACKAGE.parent, check=False).returncode == 0
