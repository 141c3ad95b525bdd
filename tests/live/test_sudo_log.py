"""No secret reaches sudo's I/O log: an update refuses, and its exemption ends the logging."""

import pytest

from dev.driver.run import Outcome
from dev.nodes.inspection import FIRST, logins, shell, traces
from dev.nodes.login_faults import changed, follow_sudo_advice, sudo_rules
from etcd_component.remote_agent import sudo_probe
from etcd_component.remote_agent.command_line import with_sudo
from etcd_component.ssh import Login, client
from tests.live.conftest import inventory
from tests.live.sudo_log import RULE, logged, take_log
from tests.support.running.waiting import NEVER

pytestmark = pytest.mark.slow

SERVER = FIRST + 1
BY_COMMAND = f"""\
Defaults log_input, log_output
Cmnd_Alias ETCD = /usr/local/sbin/etcd-node, /usr/local/sbin/etcd-monitor
Defaults!ETCD !log_input, !log_output
{RULE}"""

FROM_OUTPUTS = """
import os, pulumi_command
from etcd_component import EtcdCluster

def made(name):
    return pulumi_command.local.Command(name, create="printf " + os.environ[name]).stdout

app = {"kind": "generic", "prefix": "/a/", "hosts": [made("SERVER")], "owner": "root"}
EtcdCluster("etcd", {
    "nodes": [{"seq": 1, "address": made("NODE")}],
    "ssh": {"user": "admin"},
    "backup": False,
    "clients": {"app": app},
})
"""


def client_on(address):
    return {"kind": "generic", "prefix": "/a/", "hosts": [address], "owner": "root"}


def refusal(outcome):
    text = " ".join(outcome.text.split())
    assert (outcome.status != 0, "would write passwords" in text) == (True, True), text
    return outcome.text


@pytest.mark.parametrize("transport", ["openssh", "builtin"])
def test_the_life_of_a_cluster_leaves_no_secret_in_the_log(nodes, project, transport):
    app = client_on(nodes.address(1))
    declared = inventory(
        nodes, 1, etcd_clients={"app": app}, etcd_backup=True, etcd_safeguard=False
    )
    stack = project.stack({"sshUser": "admin", "sshTransport": transport} | declared)

    def take_secrets():
        return [logged(nodes, project, number) for number in (FIRST, SERVER)]

    def exempt(advice):
        assert "Defaults:admin !log_input, !log_output" in advice
        for number in FIRST, SERVER:
            follow_sudo_advice(nodes, number, advice)

    def replace_secrets(generation):
        stack.edit(
            etcd_root_password_generation=generation,
            etcd_cert_generation=generation,
            etcd_clients={"app": app | {"password_generation": generation}},
        )
        return stack.up().text

    with sudo_rules(nodes, FIRST, BY_COMMAND), sudo_rules(nodes, SERVER, BY_COMMAND):
        for refused in refusal(stack.preflight()), refusal(stack.up(check=False)):
            assert f"etcd-1 ({nodes.address(0)}), server {nodes.address(1)}: sudo" in refused
        assert (take_secrets(), traces(nodes, FIRST)) == ([set(), set()], [])

        exempt(refused)
        assert "sudo records" not in stack.preflight().text + stack.up().text
        assert "etcd-1" in stack.status().text
        assert take_secrets() == [set(), set()]

        # An update without changes logs in only for the delivery, which asks sudo in that session.
        before = [len(logins(nodes, number)) for number in (FIRST, SERVER)]
        stack.pulumi("up", "--yes", "--skip-preview")
        added = [
            len(logins(nodes, n)) - had for n, had in zip((FIRST, SERVER), before, strict=True)
        ]
        assert added in ([0, 1], [0, 0])  # With OpenSSH, the last connection may still be open.

        # A member that has had secrets is refused too, once an update has changes.
        shell(nodes, FIRST, "sed -i /^Defaults:admin/d /etc/sudoers")
        stack.edit(etcd_root_password_generation=2)
        refused = refusal(stack.up(check=False))
        assert "To replace the secrets" in " ".join(refused.split())
        follow_sudo_advice(nodes, FIRST, refused)

        # A server that begins to record is noticed by its delivery, before that sends anything.
        shell(nodes, SERVER, "sed -i /^Defaults:admin/d /etc/sudoers")
        warned = replace_secrets(2)
        for text in warned, stack.status().text:
            assert "sudo records the input of admin" in " ".join(text.split())
        assert logged(nodes, project, SERVER) == set()

        follow_sudo_advice(nodes, SERVER, warned)
        take_secrets()
        assert "sudo records" not in replace_secrets(3)
        stack.destroy()
        assert take_secrets() == [set(), set()]


def test_added_machines_are_refused_and_a_recovery_skips_the_server(nodes, project, connect):
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 1))
    stack.up()
    before, address = stack.config, nodes.address(1)

    def has_files():
        return "PRIVATE KEY" in shell(nodes, SERVER, "cat /etc/etcd-client/app/*.key || true")

    with sudo_rules(nodes, SERVER, f"Defaults log_input\n{RULE}"):
        stack.write(before | inventory(nodes, 2))
        assert f"etcd-2 ({address}): sudo" in refusal(stack.up(check=False))
        stack.write(before | {"etcd_monitor": {"host": address}})
        assert f"monitor ({address}): sudo" in refusal(stack.up(check=False))
        stack.write(before)
        stack.edit(etcd_clients={"app": client_on(address)})
        assert f"server {address}: sudo" in refusal(stack.preview(check=False))

        shell(nodes, FIRST, "systemctl stop etcd")
        config = stack.config
        config["inventory"]["etcd"]["hosts"][nodes.address(0)]["etcd_repair"] = 1
        stack.write(config)
        assert "it gets no files, because sudo records" in stack.up().text
        connect(stack).assert_one_healthy_cluster("etcd-1")

        # The state lists the server now, and yet nothing sends it a secret.
        stack.action("relogin")
        assert "sudo records" in stack.status().text
        refused = stack.up().text
        assert (has_files(), logged(nodes, project, SERVER)) == (False, set())

        follow_sudo_advice(nodes, SERVER, refused)
        stack.up()
        assert (has_files(), stack.status().status) == (True, 0)
        assert logged(nodes, project, SERVER) == set()


@pytest.fixture
def from_outputs(nodes, project):
    file = project.program / "__main__.py"
    text = file.read_text()
    file.write_text(FROM_OUTPUTS)
    stack = project.stack({})
    stack.environment |= {"NODE": nodes.address(0), "SERVER": nodes.address(1)}
    yield stack
    file.write_text(text)


def test_machines_that_only_the_update_knows_get_no_secret(nodes, project, from_outputs):
    rules = f"Defaults log_input\n{RULE}"
    with sudo_rules(nodes, FIRST, rules), sudo_rules(nodes, SERVER, rules):
        from_outputs.preview()
        follow_sudo_advice(nodes, FIRST, refusal(from_outputs.up(check=False)))
        skipped = from_outputs.up().text
        assert "sudo records the input" in skipped
        follow_sudo_advice(nodes, SERVER, skipped)
        from_outputs.up()
        assert "PRIVATE KEY" in shell(nodes, SERVER, "cat /etc/etcd-client/app/client.key")
        assert logged(nodes, project, FIRST) == logged(nodes, project, SERVER) == set()


@pytest.mark.parametrize("stream", ["input", "output"])
def test_an_adoption_is_refused_before_its_inspection(nodes, project, stream):
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 1, etcd_adopt="abcdef0123456789"))
    stack.set_secret("inventory.etcd.vars.etcd_root_password", "of-the-former-tool", nested=True)
    with sudo_rules(nodes, FIRST, f"Defaults log_{stream}\n{RULE}"):
        refusal(stack.preview(check=False))
        refusal(stack.preflight())
        assert logged(nodes, project, FIRST) == set()


@pytest.mark.parametrize("index", [0, 1])
@pytest.mark.parametrize(
    ("rules", "is_recorded"),
    [
        (BY_COMMAND, True),
        (f"Defaults log_stdin\n{RULE}", True),
        (f"Defaults:admin !log_input\nDefaults log_input\n{RULE}", True),
        (f"Defaults>root log_input\nDefaults!/bin/ls !log_input\n{RULE}", True),
        (f"Cmnd_Alias S = /bin/bash, /bin/sh\nDefaults!S log_stdin\n{RULE}", True),
        ("Defaults:admin !log_input\nadmin ALL=(ALL:ALL) NOPASSWD:LOG_INPUT: /bin/ls, ALL", True),
        (f"Defaults log_input, requiretty\nDefaults:admin !requiretty\n{RULE}", True),
        (f"Defaults:nobody log_input\nDefaults!/bin/su log_input\n{RULE}", False),
        (f"Defaults log_input, !log_stdin\n{RULE}", False),
    ],
    ids=range(9),
)
def test_the_warning_agrees_with_the_log_and_its_fix_ends_both(lab, index, rules, is_recorded):
    login = Login(lab.address(index), 22, "admin", True, lab.private_key.read_text())

    def warning(expected):
        assert client.run_once(login, with_sudo("sh -s", sudo=True), b": sesame", NEVER)[0] == 0
        text = "".join(sudo_probe.ask(login, NEVER).warnings)
        assert ("sesame" in take_log(lab, FIRST + index), bool(text)) == (expected,) * 2
        return text

    with sudo_rules(lab, FIRST + index, rules):
        follow_sudo_advice(lab, FIRST + index, warning(is_recorded))
        warning(False)


SLOW = "sed -i '1i account optional pam_exec.so /bin/sleep 6' /etc/pam.d/sudo"
FAST = "sed -i /pam_exec.so.*sleep/d /etc/pam.d/sudo"


def test_no_command_sends_a_secret_to_a_sudo_that_records(nodes, project, tmp_path):
    declared = inventory(nodes, 1, etcd_safeguard=False)
    stack = project.stack({"sshUser": "admin"} | declared)
    stack.up()
    password = tmp_path / "password"
    password.write_text("sesame-of-root")

    def inspect(*options):
        words = "inspect", "--ssh-user", "admin", *options, nodes.address(0)
        done = stack._python("inspect", "-m", "etcd_component", *words)
        return Outcome(done.returncode, done.stdout + done.stderr)

    with sudo_rules(nodes, FIRST, f"Defaults log_input\n{RULE}"):
        refusal(stack.attempt("defrag"))
        assert logged(nodes, project, FIRST) == set()
        refusal(inspect("--root-password-file", str(password)))
        assert "sesame-of-root" not in take_log(nodes, FIRST)
        assert "would write passwords" not in inspect().text
        refusal(stack.attempt("destroy", "--yes"))
        assert "etcd-1" in stack.status().text

        stack.edit(etcd_root_password_generation=2)
        with changed(nodes, FIRST, SLOW, FAST):
            refused = refusal(stack.up(check=False))
            assert logged(nodes, project, FIRST) == set()
            follow_sudo_advice(nodes, FIRST, refused)
            stack.action("defrag")
        stack.action("destroy", "--yes")
        assert logged(nodes, project, FIRST) == set()


@pytest.mark.parametrize("transport", ["openssh", "builtin"])
def test_a_step_gets_no_secret_while_sudo_does_not_list(nodes, project, transport):
    stack = project.stack({"sshUser": "admin", "sshTransport": transport} | inventory(nodes, 1))
    stack.up()
    # Only the listing hangs, so a step would run.
    hang = (
        """printf '#!/bin/sh\\n[ "$2" != -l ] || exec sleep 60\\nexec /usr/bin/sudo "$@"\\n'"""
        " >/usr/local/bin/sudo; chmod 755 /usr/local/bin/sudo"
    )
    stack.edit(etcd_root_password_generation=2)
    with (
        sudo_rules(nodes, FIRST, f"Defaults log_input\n{RULE}"),
        changed(nodes, FIRST, hang, "rm /usr/local/bin/sudo"),
    ):
        failed = stack.up(check=False)
        assert (failed.status != 0, logged(nodes, project, FIRST)) == (True, set())
        assert "did not list its settings" in " ".join(failed.text.split())
    stack.up()
    assert stack.status().status == 0
