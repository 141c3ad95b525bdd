"""Only a reload that Patroni has finished counts. A small process plays Patroni."""

import os
import shutil
import subprocess
import sys
from types import SimpleNamespace

import pytest

from etcd_component.guest.files import file_events
from etcd_component.guest.patroni import reloading
from etcd_component.guest.system import accounts, processes, systemd
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import LOOK, RELOAD
from tests.support.running.processes import needs_proc

PROGRAM = """
import os, signal, sys
def reload(*_):
    for path in os.environ["READS"].split():
        open(path).close()
if "STARTING" not in os.environ:
    signal.signal(signal.SIGHUP, reload)
print(flush=True)
sys.stdin.read()
"""
STEPS = ["config.yml", "postmaster.pid", "postgresql.auto.conf"]


@pytest.fixture
def reload(server, etcd, monkeypatch):
    """Deliver a new login to a process that reads these files on SIGHUP; return the error."""
    monkeypatch.setattr(reloading, "SETTLE_SECONDS", 0)
    own = "name: db-1\npostgresql: {data_dir: .}\n"
    file = server.write("config.yml", own + server.copy(etcd.bundle()))
    server.write("postmaster.pid", f"{os.getpid()}\n")
    server.write("postgresql.auto.conf", "")
    server.install(file)

    def run(reads=STEPS, **variables):
        if reads != STEPS:
            server.write("patroni.dynamic.json", '{"ttl": 1}')
        with subprocess.Popen(
            [sys.executable, "-S", server.write("bin/patroni", PROGRAM), file],
            env={"READS": " ".join(reads), **variables},
            cwd=server.etc,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        ) as child:
            child.stdout.readline()
            server.processes = [processes.find(child.pid)._replace(unit="patroni.service")]
            error = server.visit(bundle := etcd.bundle(), RELOAD, config=file).error
            (later,) = server.visit(bundle, LOOK, config=file).programs
            assert (later.has_loaded_login, later.reload_is_due) == (not error, bool(error))
            assert child.poll() is None
        return error

    return run


@needs_proc
def test_a_finished_reload_is_remembered(reload):
    assert reload() == ""


@pytest.mark.parametrize("reads", [[], STEPS[:1], STEPS[::-1]])
@needs_proc
def test_a_signal_or_half_a_reload_shows_nothing(reload, reads):
    assert f"patroni.service has not {'finished' if reads else 'read'}" in reload(reads)


@needs_proc
def test_a_logged_failure_shows_that_the_login_may_be_the_old_one(reload, monkeypatch):
    monkeypatch.setattr(systemd, "journal", lambda *_: "ERROR: Failed to reload config_file=x")
    assert "has not finished" in reload()


@needs_proc
def test_a_process_without_a_handler_gets_no_signal(reload):
    assert "is just starting" in reload(reads=[], STARTING="1")


@needs_proc
def test_postgresql_conf_is_not_rewritten_on_a_full_disk(reload, monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=0))
    assert "is full" in reload()


@needs_proc
def test_files_that_patronis_own_code_rejects_are_not_reloaded(reload, server):
    server.write("lib/patroni/config.py", "def Config(_): raise KeyError('secret-one')")
    assert "rejects its configuration" in reload(PYTHONPATH=str(server.etc / "lib"))


@pytest.mark.parametrize(
    ("module", "step", "words"),
    [
        (reloading, "_is_config_rejected", "was not reloaded"),
        (systemd, "journal", "has not finished"),
    ],
)
@needs_proc
def test_a_patroni_that_ends_meanwhile_is_not_reloaded(reload, monkeypatch, module, step, words):
    def end(*_):
        monkeypatch.setattr(processes, "find", lambda _: None)
        return ""

    monkeypatch.setattr(module, step, end)
    assert words in reload()


@needs_proc
def test_a_file_that_has_changed_since_its_trial_is_not_reloaded(reload, server, monkeypatch):
    def playbook(*_):
        server.write("config.yml", (server.etc / "config.yml").read_text() + "tags: {}\n")

    monkeypatch.setattr(reloading, "_is_config_rejected", playbook)
    assert "its files have changed meanwhile" in reload()


def test_a_watch_that_fails_is_refused(tmp_path):
    with pytest.raises(Refusal, match="cannot be watched"), file_events.watching([tmp_path / "no"]):
        pass


def test_a_log_that_is_a_pipe_is_not_opened(tmp_path, monkeypatch):
    os.mkfifo(log := tmp_path / "patroni.log")
    with monkeypatch.context() as patch:
        patch.setattr(type(log), "open", lambda *_: pytest.fail("that waits for a writer"))
        assert reloading._read_new_log_lines(SimpleNamespace(account=accounts.own()), log, 0) == ""


def test_a_stopped_unit_has_its_variables_and_arguments(server):
    file = server.write("env.conf", "# comment\nFILE='/etc/p.yml'\nB = file\r\n")
    unit = systemd.parse_unit(
        'Id=patroni@15-main.service\nMainPID=0\nUser=postgres\nEnvironment="A=a b" B=unit\n'
        f"EnvironmentFiles={file.parent}/*.conf (ignore_errors=yes)\n"
        "ExecStart={ path=/usr/bin/patroni ; argv[]=/usr/bin/patroni ${FILE} ; pid=0 }"
    )
    assert unit.argv == ["/usr/bin/patroni", "/etc/p.yml"]
    assert unit.environment == {"A": "a b", "B": "file", "FILE": "/etc/p.yml"}


@pytest.mark.parametrize(("name", "uid"), [("stranger", 54321), ("root", 0)])
def test_another_users_process_of_that_name_is_no_patroni(server, etcd, name, uid):
    server.one_file(etcd.bundle())
    server.start()
    (process,) = server.processes
    stranger = process.account._replace(name=name, uid=uid)
    server.units, server.processes = [], [process._replace(unit="", account=stranger)]
    assert server.visit(etcd.bundle(), LOOK, owner="no-such-user").programs == ()


def test_a_spared_patroni_gets_its_files_but_no_signal(server, etcd, monkeypatch):
    signalled = []
    monkeypatch.setattr(reloading, "reload", lambda found, _: signalled.append(found.name))
    file = server.one_file(etcd.bundle())
    server.start()
    (program,) = server.visit(new := etcd.bundle(), LOOK, config=file).programs
    assert server.visit(new, RELOAD, config=file, spared=[program.member_key]).written
    assert not signalled
    server.visit(new, RELOAD, config=file, spared=[f"/pg/other/members/{program.name}"])
    assert signalled == [program.name]


@pytest.mark.parametrize("has_variable", [False, True])
def test_a_look_tells_whether_a_reload_could_bring_a_new_login(server, etcd, has_variable):
    bundle = etcd.bundle()
    variables = {"PATRONI_ETCD3_PASSWORD": bundle.password} if has_variable else {}
    file = server.one_file(bundle, **variables)
    assert server.visit(bundle, LOOK, config=file).programs[0].keeps_login == has_variable
    assert server.visit(bundle, LOOK).programs[0].keeps_login
