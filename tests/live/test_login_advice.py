"""The advice for a changed host key, an encrypted key and sudo works where it is printed."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.nodes.login_faults import follow_sudo_advice, new_host_keys, sudo_rules
from etcd_component.model.login import Transport
from etcd_component.observe.connections import logins
from etcd_component.ssh import LoginError, LoginSettings
from tests.integration.conftest import agent  # noqa: F401 - a fixture
from tests.live.conftest import inventory
from tests.support.servers.sshd import make_key

pytestmark = pytest.mark.slow

PASSWORD = "admin ALL=(ALL) ALL"


@pytest.fixture
def key(lab, tmp_path, agent, monkeypatch):  # noqa: F811
    """The lab's key with a passphrase, which `ssh-add` is given. The agent has no key yet."""
    file, askpass = shutil.copy(lab.private_key, tmp_path), tmp_path / "askpass"
    subprocess.run(["ssh-keygen", "-qp", "-a", "1", "-N", "sesame", "-f", file], check=True)
    askpass.write_text("#!/bin/sh\necho sesame\n")
    askpass.chmod(0o700)
    monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
    monkeypatch.setenv("SSH_ASKPASS", str(askpass))
    monkeypatch.setenv("SSH_ASKPASS_REQUIRE", "force")
    return file


def follow_ssh_add(message):
    for command in re.findall("`(ssh-add .*?)`", message):
        subprocess.run(["sh", "-c", command], check=True)


def own_known_hosts(lab, directory):
    return {"sshKnownHostsFile": str(shutil.copy(lab.known_hosts, directory))}


def follow_host_key_advice(stack, lab, number, outcome):
    print(outcome.text)
    assert outcome.status != 0
    assert not re.search("start the machine|machine is off|Traceback", outcome.text)
    advice = outcome.text.rpartition("Fix:")[2]
    on_console = shell(lab, number, re.search(r"`(ssh-keygen -lf \S+)`", advice)[1])
    fingerprint = re.search(r"etcd-cluster relogin .*--host-key (SHA256:[\w+/]+)", advice)[1]
    assert fingerprint in on_console
    stack.action("relogin", "--host-key", fingerprint)


def test_the_fix_for_a_changed_host_key_leaves_nothing_to_do(three, lab, tmp_path):
    three.write(three.config | own_known_hosts(lab, tmp_path))
    with new_host_keys(lab, FIRST + 1):
        follow_host_key_advice(three, lab, FIRST + 1, three.status())
        status, preview = three.status(), three.preview()
        assert status.status == 0, status.text
        assert not preview.changed, preview.text


def test_an_open_change_of_password_says_which_one_works(nodes, project, connect, tmp_path):
    server = FIRST + 3
    app = {"kind": "generic", "prefix": "/app/", "hosts": [nodes.naming.address(server)]}
    config = inventory(nodes, 3, etcd_clients={"app": app, "other": app | {"prefix": "/other/"}})
    stack = project.stack(config | own_known_hosts(nodes, tmp_path))
    stack.up()
    client, old = connect(stack), stack.output("user_passwords")["app"]

    def works(password):
        login = {"ETCDCTL_USER": "app", "ETCDCTL_PASSWORD": password}
        done = client.run("get", "/app/a", ETCDCTL_ENDPOINTS=client.endpoints[0], **login)
        return done.returncode == 0

    clients = config["inventory"]["etcd"]["vars"]["etcd_clients"]
    stack.edit(etcd_clients=clients | {"app": app | {"password_generation": 2}})
    with new_host_keys(nodes, server):
        print(text := stack.action("up", "--yes"))
        assert ("the old password stays valid" in text, works(old)) == (True, True)
        closing = text.rpartition("\nResources: ")[2]
        assert (closing.count("ssh-keygen -lf"), "does not answer" in text) == (1, False)
        stack.action("relogin", "--host-key", re.search(r"--host-key (SHA256:[\w+/]+)", text)[1])

        nodes.kill(FIRST + 2)
        print(text := stack.action("up", "--yes"))
        assert ("the old password no longer works" in text, works(old)) == (True, False)
        assert "is not finished on all members" in text
        assert works(stack.output("user_passwords")["app"])

        nodes.start(FIRST + 2)
        print(text := stack.action("up", "--yes"))
        assert "is not finished" not in text


def test_sudo_stops_only_an_update_that_needs_the_machine(three, lab):
    with sudo_rules(lab, FIRST + 2, PASSWORD):
        assert not three.preview().changed
        config = three.config
        config["inventory"]["etcd"]["hosts"][lab.address(1)]["etcd_repair"] = 1
        three.write(config)
        three.pulumi("up", "--yes")

        three.edit(etcd_snapshot_count=5000)
        refused, status = three.preview(check=False), three.status()
        print(refused.text[-2500:], status.text)
        assert refused.status != 0
        assert "etcd-3: its steps would fail, because admin cannot become root" in refused.text
        follow_sudo_advice(lab, FIRST + 2, status.text.rpartition("Fix:")[2])
        assert three.preview().changed


def test_an_agent_with_more_keys_than_sshd_tries(lab, tmp_path, key):
    others = [tmp_path / f"other-{number}" for number in range(6)]
    for file in others:
        make_key(file)
    subprocess.run(["ssh-add", "-q", *others, key], check=True)

    def log_in(transport):
        own = {"agent_socket": os.environ["SSH_AUTH_SOCK"], "private_key_file": Path(key)}
        settings = LoginSettings(
            home=tmp_path, known_hosts=lab.known_hosts, transport=transport, **own
        )
        return settings.login(lab.address(0))

    with pytest.raises(LoginError) as refusal:
        log_in(Transport.BUILTIN)
    assert refusal.value.cured_by_openssh
    assert logins.problem(log_in(Transport.OPENSSH)) == ""


def test_a_new_cluster_behind_a_bastion_follows_all_advice(nodes, project, tmp_path, key):
    login = {"sshUser": "admin", "sshPrivateKeyFile": key, "sshBastion": nodes.address(1)}
    stack = project.stack(login | own_known_hosts(nodes, tmp_path) | inventory(nodes, 1))
    stack.environment["SSH_AUTH_SOCK"] = os.environ["SSH_AUTH_SOCK"]
    follow_ssh_add(stack.preview(check=False).text)

    with sudo_rules(nodes, FIRST, PASSWORD), new_host_keys(nodes, FIRST):
        follow_host_key_advice(stack, nodes, FIRST, stack.preflight())
        for refused in stack.preview(check=False), stack.preflight():
            print(refused.text[-1200:])
            assert refused.status != 0
            assert "Or as root on" in refused.text
            assert "Traceback" not in refused.text
        follow_sudo_advice(nodes, FIRST, refused.text)
        stack.up()

        with new_host_keys(nodes, FIRST + 1):
            follow_host_key_advice(stack, nodes, FIRST + 1, stack.status())
            assert stack.status().status == 0
            stack.destroy()
