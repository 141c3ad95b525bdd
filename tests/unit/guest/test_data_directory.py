"""A visit reports what the data directory shows of PostgreSQL, whether or not Patroni runs."""

import os
import shutil
import subprocess

import pytest

from etcd_component.guest.patroni.data_directory import DataDirectory
from etcd_component.guest.system import accounts
from etcd_component.shared.protocol.delivery import LOOK
from tests.support.running.processes import needs_proc
from tests.unit.guest.database_server import OTHER_USER, OWN

FIRST, THIRD = "000000010000000000000007", "000000030000000000000009"
POSTGRES = "/usr/lib/postgresql/17/bin/postgres"


@pytest.fixture
def data(server):
    return server.write("data/PG_VERSION", "17\n").parent


@pytest.fixture(params=["stopped", "running"])
def look(server, etcd, request):
    """Return a function that reports on a Patroni with a given data directory."""

    def look(directory):
        setting = f"  data_dir: {directory}\n" if directory else ""
        text = OWN + setting + server.copy(bundle := etcd.bundle())
        server.install(server.write("patroni.yml", text))
        if request.param == "running":
            server.start()
        (program,) = server.visit(bundle, LOOK, tries_login=False).programs
        assert program.is_running == (request.param == "running")
        return program

    return look


@pytest.fixture
def spawn(data):
    """Return a function that starts a process under a name, and records it in `postmaster.pid`."""
    started = []

    def spawn(name, directory, sign=""):
        process = subprocess.Popen(
            [name, "-c", "echo; read line"],
            executable=shutil.which("sh"),
            cwd=directory,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        started.append(process)
        process.stdout.readline()
        (data / "postmaster.pid").write_text(f"{sign}{process.pid}\n{data}\n")
        return process

    yield spawn
    for process in started:
        process.communicate()


@pytest.mark.parametrize(
    ("names", "timeline"),
    [
        ((FIRST, "archive_status/00000005.history.done", "xlogtemp.99"), 1),
        ((FIRST, "00000002.history"), 2),
        ((THIRD, "00000003.history", "00000002.history", f"{FIRST}.partial"), 3),
        ((THIRD,), 3),
        ((THIRD, FIRST), 1),  # A rewind has left a segment of the timeline that it discarded.
        ((THIRD, "00000002.history"), 2),
        ((THIRD, "0000001A.history"), 26),
        (("RECOVERYHISTORY",), 0),
        ((), 0),
    ],
)
def test_the_highest_timeline_is_reported(server, data, look, names, timeline):
    for name in names:
        server.write(f"data/pg_wal/{name}", "")
    assert look(data).timeline == timeline


@pytest.mark.parametrize(
    ("version", "name", "is_standby"),
    [
        ("17", "standby.signal", True),
        ("12", "standby.signal", True),
        ("17", "recovery.signal", False),
        ("12", "recovery.conf", False),
        ("11", "recovery.conf", True),
        ("9.6", "recovery.conf", True),
        ("11", "recovery.done", False),
        ("11", "standby.signal", False),
    ],
)
def test_a_standby_is_known_by_the_file_of_its_version(data, look, version, name, is_standby):
    (data / "PG_VERSION").write_text(f"{version}\n")
    (data / name).touch()
    assert look(data).is_standby is is_standby


@pytest.mark.parametrize("name", ["", "missing", "PG_VERSION"])
def test_nothing_is_known_without_a_directory(data, look, name):
    program = look(name and data / name)
    assert (program.timeline, program.has_postmaster, program.is_standby) == (0, False, None)


@needs_proc
@pytest.mark.parametrize("name", [POSTGRES, "postmaster", "edb-postgres"])
def test_a_live_postmaster_is_reported(data, look, spawn, name):
    spawn(name, data)
    assert look(data).has_postmaster


@needs_proc
def test_a_postmaster_is_found_through_a_link_to_its_directory(data, look, spawn):
    spawn(POSTGRES, data)
    (link := data.with_name("link")).symlink_to(data)
    assert look(link).has_postmaster


@needs_proc
@pytest.mark.parametrize("is_reaped", [True, False])
def test_a_crashed_postmaster_does_not_count(data, look, spawn, is_reaped):
    process = spawn(POSTGRES, data)
    process.kill()
    os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
    if is_reaped:
        process.wait()
    assert not look(data).has_postmaster


@needs_proc
@pytest.mark.parametrize(("name", "directory"), [("/home/postgres/sh", "."), (POSTGRES, "..")])
def test_another_process_with_the_recorded_id_does_not_count(data, look, spawn, name, directory):
    spawn(name, data / directory)
    assert not look(data).has_postmaster


@needs_proc
def test_a_recovery_in_single_user_mode_does_not_count(data, look, spawn):
    spawn(POSTGRES, data, sign="-")
    assert not look(data).has_postmaster


@pytest.mark.parametrize("content", [b"", b"\0" * 90, b"\xff\n", b"0\n", b"9" * 5000 + b"\n"])
def test_a_damaged_pid_file_shows_no_postmaster(data, look, content):
    (data / "postmaster.pid").write_bytes(content)
    assert not look(data).has_postmaster


def test_pipes_in_place_of_the_files_do_not_block_the_visit(data, look):
    (data / "PG_VERSION").unlink()
    for name in ("postmaster.pid", "PG_VERSION", "pg_wal"):
        os.mkfifo(data / name)
    program = look(data)
    assert (program.timeline, program.has_postmaster, program.is_standby) == (0, False, False)


@pytest.mark.root
def test_the_directory_is_read_as_patronis_user(public_server):
    path = public_server.write("data/standby.signal", "").parent
    public_server.write(f"data/pg_wal/{THIRD}", "")
    data = DataDirectory(path, accounts.find(OTHER_USER))
    assert (data.find_timeline(), data.is_standby()) == (3, True)
    path.chmod(0o700)
    assert (data.find_timeline(), data.is_standby()) == (0, None)


@pytest.mark.parametrize(("version", "obeys"), [("12", True), ("11", False), ("9.6", False)])
def test_advice_learns_where_a_database_is_and_what_makes_it_a_standby(
    server, data, look, version, obeys
):
    server.write("data/PG_VERSION", f"{version}\n")
    program = look(data)
    assert (program.data_directory, program.obeys_standby_signal) == (str(data), obeys)


def test_a_directory_without_a_database_is_not_named(data, look):
    (data / "PG_VERSION").unlink()
    program = look(data)
    assert (program.data_directory, program.obeys_standby_signal) == ("", False)
