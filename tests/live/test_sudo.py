"""Each way in which sudo refuses has advice that cures it."""

import pytest

from dev.nodes.inspection import FIRST
from dev.nodes.login_faults import changed, follow_sudo_advice, sudo_rules
from etcd_component.ssh import Login
from etcd_component.ssh.diagnosis.failures import NOT_ROOT, Kind, kind_of
from etcd_component.status.collect import nodes
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow


def admin(lab, *, sudo=True):
    return Login(lab.address(0), 22, "admin", sudo, lab.private_key.read_text())


@pytest.mark.parametrize(
    "rules",
    [
        "admin ALL=(ALL) ALL",
        "",
        "Defaults !authenticate",
        "Defaults !authenticate\nadmin ALL=(ALL) /bin/true",
        "Defaults requiretty\nadmin ALL=(ALL) ALL",
        "Defaults noexec\nadmin ALL=(ALL) NOPASSWD: ALL",
        "admin ALL=(ALL) NOPASSWD:NOEXEC: ALL",
    ],
    ids=[
        "password",
        "no rule",
        "not in sudoers",
        "only other commands",
        "requiretty",
        "noexec",
        "NOEXEC",
    ],
)
def test_the_advised_lines_let_the_login_become_root(lab, rules):
    with sudo_rules(lab, FIRST, rules):
        reason = nodes.inspect("etcd", "/data/etcd", admin(lab))
        assert kind_of(reason) is kind_of(nodes.login_failure(admin(lab))) is Kind.SUDO, reason
        follow_sudo_advice(lab, FIRST, reason)
        assert nodes.login_failure(admin(lab)) == ""


def test_a_missing_sudo_is_named(lab):
    with changed(lab, FIRST, "mv /usr/bin/sudo /root", "mv /root/sudo /usr/bin"):
        assert "install the package sudo" in nodes.login_failure(admin(lab))
    assert nodes.login_failure(admin(lab, sudo=False)) is NOT_ROOT
    assert nodes.login_failure(admin(lab)) == ""


@pytest.mark.usefixtures("nodes")
@pytest.mark.parametrize("transport", ["builtin", "openssh"])
def test_a_setting_that_breaks_steps_is_named_and_cured(lab, project, transport):
    stack = project.stack({"sshUser": "admin", "sshTransport": transport} | inventory(lab, 1))

    def having(settings):
        return sudo_rules(lab, FIRST, f"Defaults {settings}\nadmin ALL=(ALL) NOPASSWD: ALL")

    def cure(*names):
        text = stack.preflight().text
        assert all(name in text for name in names), text
        follow_sudo_advice(lab, FIRST, text)

    with having("noexec"):
        assert "!noexec" in stack.preview(check=False).text
    with having("runas_default=nobody, command_timeout=60, runcwd=/srv"):
        cure("runas_default")
        cure("command_timeout", *["runcwd"] * (transport == "builtin"))
        assert "sudoers" not in stack.preflight().text
        stack.up()
    stack.edit(etcd_snapshot_count=20000)
    with having("noexec"):
        for failed in stack.up(check=False), stack.status():
            assert "noexec" in failed.text, failed.text
        cure("noexec")
        stack.up()
