"""Sound machines that look dead or foreign from the workstation."""

import re
import shutil
import subprocess
import sys

import pytest

from dev.nodes.inspection import FIRST, readdress, shell
from dev.nodes.login_faults import changed, follow_sudo_advice
from tests.live.conftest import inventory
from tests.live.status import read_status
from tests.support.packages import apt

pytestmark = pytest.mark.slow

DEAD = "DEGRADED|start the machine|is off|dead-machine|would refuse"


def words(outcome):
    print(outcome.text[-2500:])
    return " ".join(outcome.text.split())


def test_a_member_that_its_peers_reach_is_healthy(three, lab):
    lab.cut(FIRST + 1, host=True)
    try:
        assert read_status(three).cluster["healthy_voters"] == 3
        three.edit(etcd_snapshot_count=20000)
        for outcome in three.status(), three.preview():
            assert not re.search(DEAD, words(outcome))
        for outcome in three.attempt("destroy", "--yes"), three.up(check=False):
            assert "runs (etcd-1 reaches its etcd)" in words(outcome)
            assert not re.search(DEAD, outcome.text)
    finally:
        lab.heal(FIRST + 1)


def test_a_stopped_sshd_and_a_rate_limit_are_named(nodes, project):
    stack = project.running(inventory(nodes, 1))
    with changed(nodes, FIRST, "systemctl stop 'ssh.*'", "systemctl start ssh"):
        for outcome in stack.status(), stack.preflight():
            assert "sshd" in words(outcome)
            assert not re.search(DEAD, outcome.text)

    shell(nodes, FIRST, apt.install("ufw"))
    limit = "ufw logging off; ufw default allow; ufw limit 22/tcp; ufw --force enable"
    with changed(nodes, FIRST, limit, "ufw disable"):
        assert read_status(stack).findings == {("etcd-1", "ssh-limit")}
        stack.edit(etcd_snapshot_count=20000, etcd_backup=True, etcd_defrag=True)
        assert "ufw limit" in words(stack.preview())
        failed = words(stack.attempt("up", "--yes", "--skip-preview"))
        assert "runs (its etcd accepts connections" in failed
        assert not re.search(DEAD, failed)
        fix = re.search("`(ufw prepend .*?)`", failed)[1]
        shell(nodes, FIRST, fix.replace("ADDRESS", nodes.naming.gateway))
        stack.up()
        assert not read_status(stack).findings


def test_two_machines_get_each_others_address(nodes, project, tmp_path):
    stack = project.running(inventory(nodes, 3))
    known = shutil.copy(nodes.known_hosts, tmp_path)
    stack.write(stack.config | {"sshKnownHostsFile": known})
    key = shell(nodes, 12, "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub").split()[1]
    second, third = nodes.address(1), nodes.address(2)
    readdress(nodes, {11: 12, 12: 11})
    try:
        stack.edit(etcd_snapshot_count=20000)
        relogin = stack.attempt("relogin", "--host-key", key)
        for outcome in stack.status(), stack.preflight(), stack.preview(check=False), relogin:
            assert f"{second} port 22 answers with the host key of etcd-3" in words(outcome)
            assert outcome.status != 0
            assert not re.search(r"relogin (\S+ )?--host-key", outcome.text)

        config = stack.config
        del config["inventory"]["etcd"]["vars"]["etcd_snapshot_count"]
        config["inventory"]["etcd"]["hosts"] |= {second: {"etcd_seq": 3}, third: {"etcd_seq": 2}}
        stack.write(config)
        for address in second, third:
            subprocess.run(["ssh-keygen", "-R", address, "-f", known], check=True)
        stack.up()
        assert not read_status(stack).findings
    finally:
        readdress(nodes, {11: 11, 12: 12})


def test_a_login_of_a_domain_on_a_workstation_whose_clock_is_behind(nodes, project):
    user = r"CORP\tom"
    shell(nodes, FIRST, f"useradd --badname -p '*' -m -k /home/admin '{user}'")
    shell(nodes, FIRST, "echo Defaults requiretty >>/etc/sudoers")
    shell(nodes, FIRST, "echo 'ALL ALL=(ALL) ALL' >>/etc/sudoers")
    login = {"sshUser": user, "sshBastion": f"{user}@{nodes.address(0)}"}
    stack = project.stack(login | inventory(nodes, 1, etcd_backup=True))
    follow_sudo_advice(nodes, FIRST, words(stack.preflight()))
    stack.up()
    stack.action("backup")
    assert stack.status().status == 0

    behind = (
        "import runpy, time; real = time.time; time.time = lambda: real() - 9 * 3600;"
        " runpy.run_module('etcd_component', run_name='__main__')"
    )
    for command in "backups", "status", "preflight":
        text = subprocess.run(
            [sys.executable, "-c", behind, command, stack.name],
            cwd=project.program,
            env=project.environment | stack.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        ).stdout
        print(text)
        assert re.search("machine's clock|valid by the nodes' clocks", text)
        assert "rm -f" not in text
    stack.destroy()
