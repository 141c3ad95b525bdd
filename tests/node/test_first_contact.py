"""The first connection to a machine, which has no etcd-node yet and perhaps no Python."""

from __future__ import annotations

import base64
import json
import re

import pytest

from etcd_component import render
from etcd_component.remote_agent import agent_file, command_line
from tests.node.conftest import Cluster
from tests.node.members import Done, Members

HOME = "/home/admin"
FILE = f"{command_line.DIRECTORY}/etcd-node-etcd-1-admin"
CLAIM = "/etc/etcd/etcd/claim"
START = command_line.start_script("etcd-node")


@pytest.fixture
def single(cluster: Cluster) -> Members:
    members = cluster(1)
    members.shell(1, f"rm -rf {HOME}/{command_line.DIRECTORY}")
    return members


def run_step(members: Members, step: str, *options: str) -> Done:
    """Run a step as a Command resource of the stack does, with a login that is not root."""
    line = command_line.command_line(["sudo", "-n", "sh", "-s", "--", step], options)
    return as_admin(members, line, START)


def log_in(members: Members) -> Done:
    return as_admin(members, "sudo -n sh -s", command_line.login_script("etcd-node"))


def as_admin(members: Members, line: str, stdin: str) -> Done:
    return members.lab.exec(
        members.node(1), "su", "-", "admin", "-c", line, stdin=stdin, check=False
    )


def instance_options(members: Members) -> list[str]:
    return ["--cluster", "etcd", "--owner", "ours", "--name", members.instance(1).name]


def claim(members: Members, *more: str) -> Done:
    instance = members.instance(1)
    location = ["--address", instance.node.address, "--data", instance.data_dir]
    options = [*instance_options(members), *location, "--method", "archive", *more]
    return run_step(members, "claim", FILE, agent_file.sha256(), *options)


def uninstall(members: Members) -> Done:
    return run_step(members, "uninstall", FILE, CLAIM, *instance_options(members), "--remove-data")


def copy(members: Members) -> None:
    """Copy the agent to the machine, as the CopyToRemote resource does."""
    text = base64.b64encode(agent_file.agent()).decode()
    members.shell(1, f"su - admin -c 'base64 -d >{FILE}'", stdin=text)


def log_in_and_copy(members: Members) -> None:
    done = log_in(members)
    assert done.returncode == 0, done.stderr
    assert command_line.has_proof(done.stdout)
    copy(members)


def test_machine_without_etcd_node_is_claimed_and_uninstalled(single: Members) -> None:
    log_in_and_copy(single)
    assert single.shell(1, f"stat -c '%U %a' {HOME}/{command_line.DIRECTORY}") == "admin 700"
    claimed = claim(single)
    assert claimed.returncode == 0, claimed.stderr
    assert "etcd-1: preflight passed" in claimed.stdout
    assert command_line.has_proof(claimed.stdout)
    assert single.shell(1, f"grep -x owner=ours {CLAIM}")
    assert "etcd-node COMMAND" in single.shell(1, f"{render.NODE_PROGRAM} --help")

    # Without the installed program the uploaded file runs `uninstall`, which can be repeated.
    single.shell(1, f"rm -f {render.NODE_PROGRAM}")
    for _ in range(2):
        done = uninstall(single)
        assert done.returncode == 0, done.stderr
        assert command_line.has_proof(done.stdout)
        left = f"ls -d /run/etcd-node /etc/etcd {HOME}/{command_line.DIRECTORY}"
        assert single.shell(1, left, check=False) == ""


@pytest.mark.slow
def test_uninstall_fails_on_a_claimed_machine_without_etcd_node(single: Members) -> None:
    log_in_and_copy(single)
    claim(single)
    single.shell(1, f"rm -rf {render.NODE_PROGRAM} {HOME}/{command_line.DIRECTORY}")
    done = uninstall(single)
    assert done.returncode == 1
    assert f"this machine is claimed ({CLAIM}), but etcd-node" in done.stderr
    assert "Raise etcd_repair on the host" in done.stderr
    assert single.shell(1, f"ls {CLAIM}") == CLAIM


@pytest.mark.slow
def test_claim_with_failed_preflight_changes_nothing(single: Members) -> None:
    log_in_and_copy(single)
    refused = claim(single, "--client-port", "22")
    assert refused.returncode == 1
    assert "the client port 22 is in use by" in refused.stderr
    assert single.shell(1, f"ls -d /etc/etcd {render.NODE_PROGRAM}", check=False) == ""


def test_missing_or_changed_agent_file_is_not_run(single: Members) -> None:
    log_in(single)
    missing = claim(single)
    assert missing.returncode == 1
    assert f"{HOME}/{FILE} cannot be read (No such file or directory)" in missing.stderr
    copy(single)
    single.shell(1, f"echo >>{HOME}/{FILE}")
    another = claim(single)
    assert another.returncode == 1
    assert f"{HOME}/{FILE} has a wrong checksum" in another.stderr
    single.shell(1, f"rm {HOME}/{FILE}; ln -s /root/agent {HOME}/{FILE}")
    assert claim(single).returncode == 1
    assert single.shell(1, f"ls -d /etc/etcd {render.NODE_PROGRAM}", check=False) == ""


@pytest.mark.parametrize("python", ["no Python", "Python 3.8"])
def test_missing_or_old_python_is_reported_with_the_package_to_install(
    single: Members, python: str
) -> None:
    # Without these files the node is like one on which Python was never installed.
    old = "#!/bin/sh\\n[ $1 = -V ] && echo Python 3.8.2 || exit 1\\n"
    single.shell(1, "mkdir /usr/bin/hidden; mv /usr/bin/python3* /usr/bin/hidden")
    try:
        if python != "no Python":
            single.shell(1, f"printf '{old}' >/usr/bin/python3; chmod 755 /usr/bin/python3")
        refused = log_in(single)
    finally:
        single.shell(1, "mv /usr/bin/hidden/* /usr/bin; rmdir /usr/bin/hidden")
    assert refused.returncode == 1
    assert "etcd-node: Python 3.9 or newer is needed here" in refused.stderr
    assert "install the package python3" in refused.stderr
    assert ("3.8.2" in refused.stderr) is (python != "no Python")
    assert single.shell(1, f"ls -d {HOME}/{command_line.DIRECTORY}", check=False) == ""


def sftp_fault(members):
    line, script = command_line.script("uploads", ["1", "0"], sudo=True)
    return json.loads(as_admin(members, line, script.decode() + json.dumps("")).stdout)["sftp"]


GONE = "echo 'Subsystem sftp /nowhere/sftp-server' >>"
SFTP = {
    "the server is gone": f"{GONE}sshd_config",
    "it is named in an included file": f"{GONE}sshd_config.d/gone.conf",
    "no Subsystem, and a Match at the end": "echo 'Match User nobody' >>sshd_config",
}


@pytest.mark.parametrize("fault", SFTP)
@pytest.mark.slow
def test_the_advice_for_missing_sftp_leaves_an_sshd_that_starts(single, fault):
    single.shell(1, "cp /etc/ssh/sshd_config /root")
    try:
        single.shell(1, f"cd /etc/ssh; sed -i /^Subsystem/d sshd_config; {SFTP[fault]}")
        advice = sftp_fault(single)
        assert single.shell(1, f"ls -d {HOME}/{command_line.DIRECTORY}", check=False) == ""
        if found := re.search(r"replace the line that names it in (\S+) with `(.*?)`", advice):
            single.shell(1, f"sed -i '/nowhere/c {found[2]}' {found[1]}")
        else:
            found = re.search(r"add `(.*?)` as the first line of (\S+)", advice)
            single.shell(1, f"sed -i '1i {found[1]}' {found[2]}")
        assert "sftp internal-sftp" in single.shell(1, "sshd -t && sshd -T")
        assert sftp_fault(single) == ""
    finally:
        single.shell(1, "mv /root/sshd_config /etc/ssh; rm -f /etc/ssh/sshd_config.d/gone.conf")


DIRECTORIES = {
    "a link": "mkdir /srv/theirs; ln -s /srv/theirs {}",
    "a file": "touch {}",
    "another's": "mkdir {}; chown nobody {}",
    "in a home that is open to all": "chmod 777 /home/admin",
}


@pytest.mark.parametrize("case", DIRECTORIES)
@pytest.mark.slow
def test_agent_directory_that_others_control_is_refused(single: Members, case: str) -> None:
    path = f"{HOME}/{command_line.DIRECTORY}"
    single.shell(1, DIRECTORIES[case].replace("{}", path))
    try:
        refused = log_in(single)
        assert refused.returncode == 1
        assert "No changes were made" in refused.stderr
        assert (path if "home" not in case else HOME) in refused.stderr
        assert "admin" not in single.shell(1, f"stat -c %U {path} /srv/theirs", check=False)
    finally:
        single.shell(1, f"rm -rf {path} /srv/theirs; chmod 700 {HOME}")


@pytest.mark.slow
def test_login_without_root_privileges_is_refused(single: Members) -> None:
    done = as_admin(single, "sh -s", command_line.login_script("etcd-node"))
    assert done.returncode == 1
    assert "etcd-node: only root can do this; run it with sudo" in done.stderr
