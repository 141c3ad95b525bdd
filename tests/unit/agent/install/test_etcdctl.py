"""The wrapper `etcdctl`, which people use on the nodes."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent import commands
from etcd_component.agent.install import etcdctl
from etcd_component.agent.runtime import frame
from tests.support.running.waiting import written_pid
from tests.unit.agent.fake_machine import IMPORT_AGENT, Machine, machine

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["machine"]


def test_etcdctl_connects_to_the_local_member_by_default(machine: Machine) -> None:
    machine.configure()
    desired = etcdctl.environment(machine.paths, ("get", "k"), {"HOME": "/root", "TERM": "x"})
    assert desired == {
        "HOME": "/root",
        "TERM": "x",
        "ETCDCTL_ENDPOINTS": "https://10.0.0.1:2379",
        "ETCDCTL_CACERT": f"{machine.paths.pki}/ca.crt",
        "ETCDCTL_CERT": f"{machine.paths.pki}/server.crt",
        "ETCDCTL_KEY": f"{machine.paths.pki}/server.key",
    }


def test_options_of_the_caller_replace_the_defaults(machine: Machine) -> None:
    machine.configure()
    argv = ("--endpoints", "a", "--key=b", "--cacerts", "get")
    desired = etcdctl.environment(machine.paths, argv, {"ETCDCTL_CERT": "c", "ETCDCTL_CACERT": ""})
    assert desired == {"ETCDCTL_CERT": "c", "ETCDCTL_CACERT": f"{machine.paths.pki}/ca.crt"}


@pytest.mark.parametrize("name", ["http_proxy", "HTTPS_PROXY", "https_proxy", "ALL_PROXY"])
def test_proxy_settings_are_removed(machine: Machine, name: str) -> None:
    machine.configure()
    assert name not in etcdctl.environment(machine.paths, (), {name: "http://proxy"})


@pytest.mark.parametrize(
    ("argv", "inherited", "expected"),
    [
        (("get", "k"), {}, True),
        (("get", "k"), {"ETCDCTL_USER": ""}, True),
        (("get", "k"), {"ETCDCTL_USER": "root:p"}, False),
        (("--user", "root"), {}, False),
        (("--user=root:p", "get"), {}, False),
        (("get", "-h"), {}, False),
        (("--help",), {}, False),
    ],
)
def test_login_is_needed_unless_the_caller_sets_one_or_reads_help(
    argv: tuple[str, ...], inherited: dict[str, str], expected: bool
) -> None:
    assert etcdctl.needs_login(argv, inherited) is expected


# ---- running etcdctl


def install_etcdctl(machine: Machine, script: str, cluster: str = "etcd") -> None:
    program = machine.root / f"opt/etcd/clusters/{cluster}/bin/etcdctl"
    machine.write(program, f"#!/bin/sh\n{script}\n")
    program.chmod(0o755)


def call(machine: Machine, monkeypatch: pytest.MonkeyPatch, *arguments: str) -> int:
    # The signal handlers of the test process must not change.
    monkeypatch.setattr(signal, "signal", lambda number, handler: None)
    return frame.main(commands.NODE, ["etcdctl", *arguments])


def test_arguments_and_exit_status_of_etcdctl_are_passed_through(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    machine.configure()
    monkeypatch.setenv("TERM", "some")
    install_etcdctl(machine, 'echo "$# $*|$ETCDCTL_ENDPOINTS|$TERM"; exit 5')
    with pytest.raises(SystemExit) as ended:
        call(machine, monkeypatch, "get", "--prefix", "", "a b")
    assert ended.value.code == 5
    captured = capfd.readouterr()
    assert captured.out == "4 get --prefix  a b|https://10.0.0.1:2379|some\n"
    assert "etcd requires a login" in captured.err


def test_failure_with_a_login_prints_no_hint(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    machine.configure()
    install_etcdctl(machine, "exit 5")
    with pytest.raises(SystemExit):
        call(machine, monkeypatch, "--user", "root", "get")
    assert capfd.readouterr() == ("", "")


def test_help_is_printed_by_etcdctl(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    machine.configure()
    install_etcdctl(machine, "echo help")
    with pytest.raises(SystemExit) as ended:
        call(machine, monkeypatch, "--help")
    assert (ended.value.code, capfd.readouterr()) == (0, ("help\n", ""))


def test_environment_variable_selects_the_cluster(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.delenv("ETCD_CLUSTER", raising=False)
    assert call(machine, monkeypatch, "get") == 1
    assert "this machine has no instance of any cluster" in capfd.readouterr().err
    machine.configure()
    text = machine.paths.configuration.read_text()
    machine.write(machine.root / "etc/etcd/another/etcd.yaml", text)
    install_etcdctl(machine, "echo one")
    install_etcdctl(machine, "echo two", "another")
    for cluster, output in {"": "one\n", "another": "two\n"}.items():
        monkeypatch.setenv("ETCD_CLUSTER", cluster)
        with pytest.raises(SystemExit):
            call(machine, monkeypatch, "get")
        assert capfd.readouterr() == (output, "")
    machine.paths.configuration.unlink()
    monkeypatch.setenv("ETCD_CLUSTER", "")
    with pytest.raises(SystemExit):
        call(machine, monkeypatch, "get")
    assert capfd.readouterr().out == "two\n"
    monkeypatch.setenv("ETCD_CLUSTER", "../x")
    assert call(machine, monkeypatch, "get") == 1
    monkeypatch.setenv("ETCD_CLUSTER", "third")
    assert call(machine, monkeypatch, "get") == 1
    assert "clusters/third/bin/etcdctl is missing" in capfd.readouterr().err


_CALL = (
    # SIGHUP may be ignored if the tests run under nohup.
    f"{IMPORT_AGENT}import signal; signal.signal(signal.SIGHUP, signal.SIG_DFL);"
    "from etcd_component.agent.install.etcdctl import _run_forwarding_signals as run;"
    "sys.exit(run(sys.argv[1:], {'PATH': '/usr/bin:/bin'}))"
)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_termination_signals_also_end_etcdctl(tmp_path: Path, number: signal.Signals) -> None:
    script = f"echo $$ >{tmp_path}/pid; exec sleep 60"
    running = subprocess.Popen([sys.executable, "-c", _CALL, "sh", "-c", script])
    pid = written_pid(tmp_path / "pid")
    running.send_signal(number)
    assert running.wait(10) == 128 + number
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)


def test_a_signal_during_the_start_of_etcdctl_ends_it() -> None:
    early = (
        "import signal, subprocess; start = subprocess.Popen; subprocess.Popen = "
        "lambda *call, **more: (start(*call, **more), signal.raise_signal(signal.SIGTERM))[0];"
    )
    status = subprocess.call([sys.executable, "-c", early + _CALL, "sleep", "60"])
    assert status == 128 + signal.SIGTERM


def test_ctrl_c_is_handled_by_etcdctl(tmp_path: Path) -> None:
    script = f"trap 'exit 7' INT; echo $$ >{tmp_path}/pid; while :; do sleep 0.1; done"
    argv = [sys.executable, "-c", _CALL, "sh", "-c", script]
    running = subprocess.Popen(argv, start_new_session=True)
    written_pid(tmp_path / "pid")
    os.killpg(running.pid, signal.SIGINT)
    assert running.wait(10) == 7


# ---- the wrapper


def test_wrapper_does_not_replace_another_etcdctl(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, machine: Machine
) -> None:
    wrapper = tmp_path / "etcdctl"
    monkeypatch.setattr(etcdctl, "ETCDCTL", wrapper)
    etcdctl.install()
    lines = wrapper.read_text().splitlines()
    assert lines[0] == "#!/bin/sh"
    assert lines[1].startswith("# Written by etcd-node")
    assert [line for line in lines if not line.startswith("#")] == [
        'exec /usr/local/sbin/etcd-node etcdctl "$@"'
    ]
    assert wrapper.stat().st_mode & 0o777 == 0o755
    wrapper.write_text("#!/bin/sh\n# Written by etcd-node: of an older version\n")
    etcdctl.install()
    assert wrapper.read_text().splitlines() == lines
    wrapper.write_text("theirs")
    etcdctl.install()
    assert wrapper.read_text() == "theirs"


@pytest.mark.parametrize("is_ours", [True, False])
def test_wrapper_does_not_hide_the_etcdctl_of_an_etcd_under_any_unit(
    tmp_path, monkeypatch, machine, is_ours
):
    wrapper = tmp_path / "etcdctl"
    running = SimpleNamespace(unit="dcs.service", installed=object() if is_ours else None)
    monkeypatch.setattr(etcdctl, "ETCDCTL", wrapper)
    monkeypatch.setattr(etcdctl, "system_program", lambda name: f"/usr/bin/{name}")
    monkeypatch.setattr(etcdctl.unit_names, "other_etcd", lambda: None)
    monkeypatch.setattr(etcdctl.discover, "read_configurations", lambda: [running])
    etcdctl.install()
    assert wrapper.exists() is is_ours


def test_etcdctl_in_a_background_job_keeps_ignoring_ctrl_c(machine):
    machine.configure()
    install_etcdctl(machine, "kill -INT $$; exit 7")
    numbers = (signal.SIGINT, signal.SIGQUIT, *etcdctl._ALSO_TO_THE_CHILD)
    handlers = {number: signal.getsignal(number) for number in numbers}
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        with pytest.raises(SystemExit, match=r"^7$"):
            frame.main(commands.NODE, ["etcdctl", "get"])
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
