"""As root, etcd-node follows no symlinks of other users when it reads uploads or writes files."""

from __future__ import annotations

import pytest

from etcd_component.model import Monitor, Node
from etcd_component.monitoring import units
from tests.node.conftest import Cluster
from tests.node.installation import LOGIN, preflight, sections
from tests.node.members import VERSION, Members

pytestmark = pytest.mark.slow

NAME = f"etcd-{VERSION}-etcd-1-10.10.10.10.tar.gz"
HOME = "/home/admin"


@pytest.fixture
def single(cluster: Cluster) -> Members:
    """A machine with the node program and without etcd, and a login that is not root."""
    members = cluster(1)
    members.send_program(1)
    return members


def fetch(members: Members, path: str) -> None:
    url = members.lab.archive_url.replace("{version}", VERSION).replace("{arch}", "amd64")
    members.shell(1, f"curl -fsS -o {path} {url}")


def install(members: Members, archive: str = NAME, login: str = "admin") -> tuple[int, str]:
    """Run `binary` as Pulumi does for this login: in its home directory, with sudo."""
    options = f"--version {VERSION} --method upload --archive {archive}"
    command = f"etcd-node binary {options} --sha256-amd64 {members.sha256()}"
    if login != "root":
        command = f"sudo -n /usr/local/sbin/{command}"
    script = f"""su - {login} -c 'timeout 60 {command} 2>&1; echo " status $?"'"""
    output = members.shell(1, script, stdin="{}\n")
    return int(output.rpartition(" status ")[2]), output


@pytest.mark.parametrize(("login", "home"), [("admin", HOME), ("root", "/root")])
def test_uploaded_archive_is_deleted_after_the_installation(
    single: Members, login: str, home: str
) -> None:
    fetch(single, f"{home}/{NAME}")
    single.shell(1, f"chown {login} {home}/{NAME}")
    status, output = install(single, login=login)
    assert (status, f"etcd {VERSION} is installed" in output) == (0, True), output
    assert single.shell(1, f"ls {home}/etcd-*", check=False) == ""
    # A second upload, which is not needed, is deleted as well.
    single.shell(1, f"echo again >{home}/{NAME}")
    status, output = install(single, login=login)
    assert (status, "is already installed" in output) == (0, True), output
    assert single.shell(1, f"ls {home}/etcd-*", check=False) == ""


def test_archive_with_an_absolute_path_is_kept(single: Members) -> None:
    fetch(single, "/root/etcd-own.tar.gz")
    assert install(single, "/root/etcd-own.tar.gz")[0] == 0
    assert single.shell(1, "ls /root/etcd-own.tar.gz")


UPLOADS = {
    "a link to a file of root": "ln -s /srv/victim {path}",
    "a link to an archive": "mv {path} /srv/archive && ln -s /srv/archive {path}",
    "a pipe": "rm {path}; mkfifo {path}",
    "somebody else's file": "chown nobody {path}",
    "a directory": "rm {path}; mkdir {path}",
}


@pytest.mark.parametrize("case", UPLOADS)
def test_upload_must_be_a_regular_file_of_the_login(single: Members, case: str) -> None:
    path = f"{HOME}/{NAME}"
    fetch(single, path)
    single.shell(1, "umask 077; echo secret of root >/srv/victim")
    if "victim" in UPLOADS[case]:
        single.shell(1, f"rm {path}")
    single.shell(1, UPLOADS[case].format(path=path))
    checksum = single.shell(1, "sha256sum /srv/victim").split()[0]
    status, output = install(single)
    assert status == 1, output
    assert f"{path} is not a regular file owned by root or the login" in output
    assert "nothing was installed" in output
    assert checksum not in output
    assert single.shell(1, "ls -A /opt/etcd/versions", check=False) == ""
    assert single.shell(1, "cat /srv/victim") == "secret of root"
    single.shell(1, f"rm -rf {path} /srv/archive")


def test_uninstall_deletes_only_the_unused_upload_of_its_login(single: Members) -> None:
    single.claim(1)
    single.put_binary(1)
    single.put_certificate(1)
    single.put_config(1)
    upload = f"etcd-{VERSION}-etcd-1-{single.instance(1).node.address}.tar.gz"
    single.shell(1, f"touch /root/{upload} /root/etcd-notes.txt {HOME}/{upload}")
    assert "was removed from this machine" in single.uninstall(1, "--remove-data").stdout
    left = single.shell(1, f"ls /root/etcd-* {HOME}/etcd-*", check=False)
    assert left.split() == [f"{HOME}/{upload}", "/root/etcd-notes.txt"]


def test_preflight_refuses_uploads_to_a_world_writable_home(single: Members) -> None:
    single.shell(1, f"chmod 777 {HOME}")
    instance = single.instance(1)
    options = f"--name etcd-1 --address {instance.node.address} --data /data/etcd --method upload"
    output = single.shell(
        1, f"cd {HOME} && etcd-node preflight --cluster etcd {options} 2>&1", check=False
    )
    assert f"every user can write to {HOME}, where archives are uploaded" in output
    single.shell(1, f"chmod 755 {HOME}")
    assert "preflight passed" in single.shell(
        1, f"cd {HOME} && etcd-node preflight --cluster etcd {options} 2>&1"
    )


# Creates symlinks at the names of root's temporary files, which contain the next process IDs.
_PLANT_SYMLINKS = """
echo untouched >/srv/victim
exec setpriv --reuid="$2" --clear-groups --inh-caps=-all perl -e '
  my ($prefix, $from) = @ARGV; symlink "/srv/victim", "$prefix$_" for $from .. $from + 9999
' "$1" "$(cat /proc/sys/kernel/ns_last_pid)"
"""


def plant_symlinks(members: Members, prefix: str, user: str) -> None:
    members.shell(1, f"set -- {prefix} {user}; {_PLANT_SYMLINKS}")


def test_preflight_follows_no_symlinks_in_the_data_directory(single: Members) -> None:
    single.prepare(1)
    plant_symlinks(single, "/data/etcd/.etcd-node.", "etcd")
    for _ in range(3):
        assert preflight(single)[0] == 0
    assert single.shell(1, "cat /srv/victim") == "untouched"
    assert single.shell(1, "find /data/etcd ! -type l ! -user etcd") == ""


def test_textfile_metrics_follow_no_symlinks_of_other_users(
    single: Members,
) -> None:
    single.prepare(1)
    single.shell(1, "rm -rf /srv/textfile; mkdir /srv/textfile; chown nobody /srv/textfile")
    plant_symlinks(single, "/srv/textfile/etcd-etcd.prom.", "nobody")
    for _ in range(3):
        single.run(1, "metrics", "--save", "--textfile", "/srv/textfile")
    assert single.shell(1, "cat /srv/victim") == "untouched"
    assert "etcd_node_" in single.shell(1, "cat /srv/textfile/etcd-etcd.prom")
    assert single.shell(1, "stat -c '%U %a' /srv/textfile/etcd-etcd.prom") == "root 644"
    assert single.shell(1, "find /srv/textfile -mindepth 1 ! -type l ! -name '*.prom'") == ""
    single.shell(1, "rm -rf /srv/textfile")


def test_monitor_follows_no_symlinks_in_its_data_directory(single: Members) -> None:
    single.send_program(1, path="/root/etcd-monitor")
    model = Monitor(Node("127.0.0.1", LOGIN))
    texts = {
        units.STORE: units.store_unit(model),
        "url": "x\n",
        "scrape.yml": "scrape_configs: []\n",
    }
    files = "/root/etcd-monitor files --kind config --data /srv/monitor"
    try:
        single.shell(1, "mkdir /etc/etcd-monitor; echo ours >/etc/etcd-monitor/owner")
        single.shell(1, files, stdin=sections(texts))
        single.shell(
            1, "echo untouched >/srv/victim; ln -sf /srv/victim /srv/monitor/.etcd-monitor"
        )
        single.shell(1, files, stdin=sections(texts))
        assert single.shell(1, "cat /srv/victim") == "untouched"
    finally:
        single.shell(
            1, "/root/etcd-monitor uninstall --remove-data --yes; rm -f /root/etcd-monitor"
        )
