"""With the manual's exemption no secret reaches sudo's I/O log, and without it we warn."""

import pytest

from dev.driver.secrets import secret_patterns
from dev.nodes.inspection import FIRST, shell
from dev.nodes.login_faults import follow_sudo_advice, sudo_rules
from etcd_component.remote_agent.command_line import with_sudo
from etcd_component.ssh import Login, client
from etcd_component.ssh.sudo import sudo_listing
from tests.live.conftest import inventory
from tests.support.instructions import documented
from tests.support.running.waiting import NEVER

pytestmark = [pytest.mark.feature("ssh"), pytest.mark.slow]

SERVER = FIRST + 1
RULE = "admin ALL=(ALL) NOPASSWD: ALL"
BY_COMMAND = f"""\
Defaults log_input, log_output
Cmnd_Alias ETCD = /usr/local/sbin/etcd-node, /usr/local/sbin/etcd-monitor
Defaults!ETCD !log_input, !log_output
{RULE}"""


def take_log(lab, number):
    """Return the text in the compressed files of sudo's log, and delete them."""
    unpack = "find /var/log/sudo-io -type f -exec zcat -f {} ';' | tr -cd '\\n -~'"
    return shell(lab, number, f"mkdir -p /var/log/sudo-io; {unpack}; rm -r /var/log/sudo-io")


@pytest.mark.parametrize("transport", ["openssh", "builtin"])
def test_the_life_of_a_cluster_leaves_no_secret_in_the_log(nodes, project, transport):
    app = {"kind": "generic", "prefix": "/a/", "hosts": [nodes.address(1)], "owner": "root"}
    declared = inventory(
        nodes, 1, etcd_clients={"app": app}, etcd_backup=True, etcd_safeguard=False
    )
    stack = project.stack({"sshUser": "admin", "sshTransport": transport} | declared)
    in_manual = documented.sudo_exemption()

    def logged(number):
        text = take_log(nodes, number)
        return {each for each in secret_patterns(project.secrets) if each in text}

    def exempt():
        warned = stack.preflight()
        assert warned.status == 0, warned.text
        assert warned.text.count(in_manual.replace("LOGIN", "admin")) == 2, warned.text
        for number in FIRST, SERVER:
            follow_sudo_advice(nodes, number, warned.text)

    def replace_secrets(generation):
        stack.edit(
            etcd_root_password_generation=generation,
            etcd_cert_generation=generation,
            etcd_clients={"app": app | {"password_generation": generation}},
        )
        stack.up()

    with sudo_rules(nodes, FIRST, BY_COMMAND), sudo_rules(nodes, SERVER, BY_COMMAND):
        exempt()
        assert "sudo records" not in stack.preflight().text
        stack.up()
        assert "etcd-1" in stack.status().text
        assert logged(FIRST) == logged(SERVER) == set()

        # The search can fail: with the exemption by command alone, it finds secrets.
        for number in FIRST, SERVER:
            shell(nodes, number, "sed -i /^Defaults:admin/d /etc/sudoers")
        replace_secrets(2)
        key = secret_patterns([shell(nodes, SERVER, "cat /etc/etcd-client/app/client.key")])
        assert key & logged(SERVER)
        on_member = logged(FIRST)
        assert transport == "builtin" or stack.output("root_password") in on_member

        exempt()
        replace_secrets(3)
        stack.destroy()
        assert logged(FIRST) == logged(SERVER) == set()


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
        (f"Defaults:nobody log_input\nDefaults!/bin/su log_input\n{RULE}", False),
        (f"Defaults log_input, !log_stdin\n{RULE}", False),
    ],
    ids=range(8),
)
def test_the_warning_agrees_with_the_log_and_its_fix_ends_both(lab, index, rules, is_recorded):
    login = Login(lab.address(index), 22, "admin", True, lab.private_key.read_text())

    def warning(expected):
        assert client.run_once(login, with_sudo("sh -s", sudo=True), b": sesame", NEVER)[0] == 0
        listing = client.run_once(login, "sh -s", sudo_listing.SCRIPT, NEVER)[1]
        text = "".join(sudo_listing.warnings(login, listing))
        assert ("sesame" in take_log(lab, FIRST + index), bool(text)) == (expected,) * 2, listing
        return text

    with sudo_rules(lab, FIRST + index, rules):
        follow_sudo_advice(lab, FIRST + index, warning(is_recorded))
        warning(False)
