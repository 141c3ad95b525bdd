"""A delivery to a Patroni that has mounted its file, in a real mount namespace."""

import subprocess

import pytest

from etcd_component.guest.system import mounts, processes
from etcd_component.shared.protocol.delivery import RELOAD
from tests.unit.guest.conftest import etcd, server
from tests.unit.guest.database_server import OWN, connected

__all__ = ["etcd", "server"]


@pytest.fixture
def mounted(server, etcd):
    """The file of a running Patroni that has mounted only that, and a reader of what it sees."""
    file = server.write("own dir/patroni.yml", OWN + server.copy(etcd.bundle()))
    inside = server.write("inside/patroni.yml", "")
    server.install(file)
    server.start()
    script = 'mount --bind "$0" "$1" && mount --rbind "${1%/*}" "${0%/*}" && echo && read -r _'
    argv = ["unshare", "--mount", "sh", "-c", script, file, inside]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        assert child.stdout.readline()
        argv, unit = server.processes[0].argv, server.processes[0].unit
        server.processes = [processes.find(child.pid)._replace(argv=argv, unit=unit)]
        yield file, (server.etc / f"/proc/{child.pid}/root{file}").read_text


@pytest.mark.root
def test_a_mounted_file_is_edited_in_place(server, etcd, mounted):
    file, seen = mounted
    for user in ("a-much-longer-name", "short"):
        assert connected(server.visit(etcd.bundle(user), config=file)).reload_is_due
        assert (seen(), file.stat().st_mode & 0o777) == (file.read_text(), 0o600)
        assert not seen().endswith("\n\n")


@pytest.mark.root
def test_a_mount_that_keeps_a_replaced_file_is_named(server, etcd, mounted):
    file, seen = mounted
    server.write("new", seen()).replace(file)
    report = server.visit(etcd.bundle(), RELOAD, config=file)
    (program,) = report.programs
    assert (report.error, program.settings.differs) == ("", ("password",))
    assert f"does not see this server's {file}" in program.problem
    assert mounts.path_seen_by(server.processes[0], file).read_text() == seen() != file.read_text()
    file.unlink()
    assert "own mounts" in server.visit(etcd.bundle(), config=file).programs[0].problem
