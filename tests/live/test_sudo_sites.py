"""Machines with another `sh`, with PAM modules that print, or with a slow sudo."""

import subprocess
import sys

import pytest

from dev.driver.stack import CHECKOUT
from dev.nodes.inspection import FIRST, shell, traces
from dev.nodes.sudo_passwords import require_password
from tests.live.conftest import inventory
from tests.live.person import person
from tests.live.sudo_site import PASSWORD, stack_of
from tests.live.sudo_user import program
from tests.support.packages.conda import OLDEST_BASH, conda

__all__ = ["person"]

pytestmark = pytest.mark.slow

WARNING = "Your password will expire in 6 days."
# Like SSSD, pam_exec hands its text to sudo, which prints it before and after the command's output.
NOISE = f"""set -e
for stage in auth account session; do
  sed -i "1i $stage optional pam_exec.so stdout /bin/echo {WARNING}" /etc/pam.d/sudo
done
sed -i '1i trap "echo Goodbye; echo Audited >&2" EXIT' ~admin/.bashrc
"""
SLOW = "sed -i '1i account optional pam_exec.so /bin/sleep 40' /etc/pam.d/sudo"


def use_oldest_bash(lab, number):
    packed = subprocess.check_output(
        ["sh", "-c", "tar -c bin/bash lib/libreadline.so* lib/libtinfo*.so*"],
        cwd=conda(OLDEST_BASH),
    )
    unpack = "tar -x --no-same-owner -C /opt && ln -sf /opt/bin/bash /bin/sh"
    subprocess.run(lab.exec_command(number, ["sh", "-c", unpack]), input=packed, check=True)
    assert "version 4.4" in shell(lab, number, "sh --version")


@pytest.mark.parametrize("transport", ["openssh", "builtin"])
def test_a_cluster_is_created_restored_and_destroyed(
    nodes, project, person, connect, tmp_path, transport
):
    declared = inventory(nodes, 1, etcd_backup=True, etcd_rm_pkg=True)
    if transport == "openssh":
        require_password(nodes, FIRST, PASSWORD)
        stack = stack_of(project, person | program(nodes, tmp_path), declared)
    else:
        stack = project.stack({"sshUser": "admin"} | declared)
    use_oldest_bash(nodes, FIRST)
    shell(nodes, FIRST, NOISE)
    stack.action("preflight")
    stack.up()
    assert f" done]\\n{WARNING}" in stack.pulumi("stack", "export").text
    assert stack.up().changed == {}

    connect(stack)("put", "/key", "saved")
    stack.action("backup")
    connect(stack)("put", "/key", "later")
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    stack.up()
    assert "saved" in connect(stack)("get", "/key")
    assert "not inspected" not in stack.patient.status().text
    stack.destroy()
    assert not [each for each in traces(nodes, FIRST) if "etcd-node" in each]


def test_an_update_shows_a_notice_once_and_outlives_the_reader_of_its_output(
    nodes, project, connect
):
    def typed(line):
        script = f'etcd-cluster() {{ "{sys.executable}" -m etcd_component "$@"; }}; {line}'
        environment = project.environment | stack.environment | {"PYTHONPATH": str(CHECKOUT)}
        done = subprocess.run(
            ["bash", "-o", "pipefail", "-c", script],
            cwd=project.program,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )
        assert (done.returncode, "Traceback" in done.stderr) == (0, False), done
        return done.stdout, done.stderr

    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 1, etcd_backup=True))
    shell(nodes, FIRST, NOISE)
    up = f"etcd-cluster up {stack.name} --yes"
    screen, log = typed(f"{up} -v")

    connect(stack)("put", "/key", "saved")
    for count, options in ((20000, "-v"), (30000, "-- --show-sames")):
        stack.edit(etcd_snapshot_count=count)
        typed(f"{up} {options} 2>&1 | head -n 1")
        assert f"snapshot-count: {count}" in shell(nodes, FIRST, "grep -rh snapshot-c /etc/etcd")
    assert typed(f"etcd-cluster backup {stack.name} | true") == ("", "")
    assert stack.up().changed == {}
    assert "saved" in connect(stack)("get", "/key")

    assert screen.count(WARNING) == 1
    assert "Writing the configuration" in screen
    assert "continuing after" not in log


def test_the_status_names_a_slow_sudo(nodes, project):
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 1))
    stack.up()
    shell(nodes, FIRST, SLOW)
    text = " ".join(stack.status().text.split())
    assert "sudo did not start the command" in text
    assert ("name servers" in text, "check the SSH login" in text) == (True, False)
