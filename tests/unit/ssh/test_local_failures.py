"""A failure of the workstation ends a run with one error, and says nothing about a machine."""

import asyncio
import errno
import os
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import pulumi
import pytest

from etcd_component.cli import main
from etcd_component.cli.commands import destroy
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import Login, Transport
from etcd_component.observe.drift import DriftObserver
from etcd_component.remote_agent import agent_file, calls
from etcd_component.resources import sdk
from etcd_component.resources.messages import reachability
from etcd_component.resources.steps import agent_delivery
from etcd_component.ssh import dial
from etcd_component.ssh.diagnosis.plugin_errors import explanation
from etcd_component.state.editing import Uninstall
from etcd_component.state.records.stack import StackRecord
from etcd_component.status.collect import members, relay, scopes, signs_of_life
from tests.unit.helpers.program.real_run import as_in_a_real_run

LOGIN = Login("127.0.0.1", 1, "root")


def failing(number, *path):
    def fail(*_, **__):
        raise OSError(number, os.strerror(number), *path)

    return fail


def test_too_many_open_files_make_no_port_unreachable(monkeypatch):
    monkeypatch.setattr(socket, "create_connection", failing(errno.EMFILE))
    with pytest.raises(ReportedError, match="ulimit -n"):
        dial.is_unreachable(LOGIN, 1)
    with pytest.raises(ReportedError, match="ulimit -n"):
        dial.lacks_server(LOGIN)


def test_too_many_open_files_are_no_failure_of_a_database_server(monkeypatch):
    monkeypatch.setattr("shutil.which", lambda name: name)
    monkeypatch.setattr(subprocess, "Popen", failing(errno.EMFILE))
    with pytest.raises(ReportedError, match="ulimit -n") as raised:
        calls.run_guest(LOGIN)
    assert not isinstance(raised.value, calls.CallError)


def test_too_many_open_files_in_the_plugin_get_no_advice_on_firewalls():
    error = "after 5 failed attempts: dial tcp 127.0.0.1:22: socket: too many open files"
    text = explanation("etcd-1-node", "127.0.0.1", 22, error, lambda _: "")
    assert "ulimit -n" in text
    assert "firewall" not in text


def test_a_full_disk_is_not_taken_for_an_etcd_that_does_not_answer(monkeypatch):
    monkeypatch.setattr(tempfile, "mkdtemp", failing(errno.ENOSPC))
    with pytest.raises(ReportedError, match=f"cannot write to {tempfile.gettempdir()}"):
        scopes.ScopeReader(SimpleNamespace(root_passwords=["x"]), {}).can_log_in()


@pytest.mark.parametrize("number", [errno.ENOSPC, errno.EDQUOT, errno.EROFS])
def test_any_command_names_the_directory_that_it_cannot_write_to(
    monkeypatch, capsys, tmp_path, number
):
    monkeypatch.setattr(destroy, "removal", failing(number, f"{tmp_path}/removed/file"))
    monkeypatch.setattr(main, "selected_namesake", lambda _: "")
    monkeypatch.setattr("signal.signal", lambda *_: None)
    monkeypatch.setattr(sys, "argv", ["etcd-cluster", "removal", "prod"])
    assert main.main()
    said = " ".join(capsys.readouterr().err.split())
    assert f"cannot write to {tmp_path} ({os.strerror(number)}). Fix: " in said


def test_a_program_names_it_without_a_traceback(tmp_path):
    with pytest.raises(pulumi.RunError, match=f"cannot write to {tmp_path} "), sdk.as_run_error():
        failing(errno.ENOSPC, f"{tmp_path}/file")()


def test_another_error_of_the_system_is_not_reworded():
    with pytest.raises(IsADirectoryError), sdk.as_run_error():
        failing(errno.EISDIR, "/scratch/file")()


@pytest.mark.parametrize("number", [errno.EROFS, errno.EACCES])
def test_a_read_only_project_is_named_with_the_fix(monkeypatch, tmp_path, number):
    monkeypatch.chdir(tmp_path)
    as_in_a_real_run(monkeypatch, agent_delivery)
    monkeypatch.setattr(agent_file, "put", failing(number, ".etcd-node"))
    with pytest.raises(pulumi.RunError, match=f"cannot write to {tmp_path} .*Fix: "):
        agent_delivery._pack()


def test_a_destroy_skips_no_machine_because_ssh_is_missing(monkeypatch):
    monkeypatch.setenv("PATH", "")
    login = Login("127.0.0.1", 1, "root", transport=Transport.OPENSSH)
    with pytest.raises(ReportedError, match="Fix: install OpenSSH"):
        destroy.find_unreachable([Uninstall("etcd-1", "urn", login)])


def test_a_preview_blames_no_node_if_the_disk_fills_during_its_check(monkeypatch):
    instance = SimpleNamespace(name="etcd-1", node=SimpleNamespace(login=LOGIN))
    monkeypatch.setattr("shutil.which", lambda name: name)
    monkeypatch.setattr(Path, "write_text", failing(errno.ENOSPC))
    observer = DriftObserver([SimpleNamespace(present=[instance])], StackRecord())
    observer._node_threads["etcd-1"].join()
    assert observer.reports() == []
    assert "this machine cannot write to " in observer.problem
    observer.clean_up()


@pytest.mark.parametrize("call", ["socket", "getaddrinfo"])
def test_too_many_open_files_make_no_member_unreachable(monkeypatch, call):
    monkeypatch.setattr(socket, call, failing(errno.EMFILE))
    with pytest.raises(ReportedError, match="ulimit -n"):
        members.query_member("https://127.0.0.1:1", None)
    with pytest.raises(ReportedError, match="ulimit -n"):
        scopes._open_session(None, ["x"], "https://127.0.0.1:1", None, Path())


def test_too_many_open_files_hide_no_sign_of_life(monkeypatch):
    monkeypatch.setattr(socket, "socket", failing(errno.EMFILE))
    monkeypatch.setattr(socket, "socketpair", failing(errno.EMFILE))
    with pytest.raises(ReportedError, match="ulimit -n"):
        signs_of_life._accepts_connection("127.0.0.1", 1)
    with pytest.raises(ReportedError, match="ulimit -n"):
        relay.dial(None, "127.0.0.1", 1, 1)


def test_the_check_of_client_ports_warns_of_this_machine_and_fails_no_update(monkeypatch):
    node, warnings = SimpleNamespace(login=LOGIN, address="127.0.0.1"), []
    cluster = SimpleNamespace(present=[SimpleNamespace(node=node, client_port=1)])
    monkeypatch.setattr(socket.socket, "connect", failing(errno.EMFILE))
    monkeypatch.setattr(reachability.display, "warn", warnings.append)
    with ThreadPoolExecutor() as pool:  # `asyncio.run` removes the event loop of its thread.
        assert pool.submit(asyncio.run, reachability._find_silent(cluster)).result() == {}
    (warning,) = warnings
    assert "ulimit -n" in warning


def test_too_many_open_files_are_found_behind_an_unknown_name(monkeypatch):
    """With no descriptor left, glibc says only that the name is not known."""
    unknown = socket.gaierror(socket.EAI_NONAME, "Name or service not known")
    monkeypatch.setattr(socket, "getaddrinfo", mock.Mock(side_effect=unknown))
    assert members.query_member("https://localhost:1", None).is_unresolved
    monkeypatch.setattr(socket, "socketpair", failing(errno.EMFILE))
    with pytest.raises(ReportedError, match="ulimit -n"):
        members.query_member("https://localhost:1", None)
    with pytest.raises(ReportedError, match="ulimit -n"):
        dial.is_unreachable(Login("localhost", 1, "root"), 1)
