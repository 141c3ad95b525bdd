"""Settings of sudoers that record our secrets or break our commands are named."""

from dataclasses import replace

import pytest

from etcd_component.model.login import Login, Transport
from etcd_component.ssh.diagnosis.failures import Kind
from etcd_component.ssh.diagnosis.plugin_errors import explanation
from etcd_component.ssh.sudo import sudo_listing, sudoers
from tests.unit.helpers.codes import Code

LOGIN = Login("node", 22, "admin", sudo=True)
BY_LOGIN = "`Defaults:admin !log_input, !log_output`"
BY_TAG = "`admin ALL=(ALL) NOPASSWD:NOLOG_INPUT:NOLOG_OUTPUT: ALL`"
AGENT = "Defaults!/usr/local/sbin/etcd-node, /usr/local/sbin/etcd-monitor"


def warnings(matching, bound="", rule="", login=LOGIN):
    listing = f"""\
Matching Defaults entries for admin on node:
    env_reset, secure_path=/usr/bin\\:/bin, {matching}

Runas and Command-specific defaults for admin:
    {bound}

User admin may run the following commands on node:
    (ALL) NOPASSWD: ALL
    {rule}
"""
    return sudo_listing.parse(login, listing).warnings


@pytest.mark.parametrize(
    ("matching", "bound", "rule", "fix"),
    [
        ("log_input", "", "", BY_LOGIN),
        ("!log_input, log_stdin, use_pty", "", "", BY_LOGIN),
        ("log_input", f"{AGENT} !log_input, !log_output", "", BY_LOGIN),
        ("log_input", "Defaults!/bin/sh !log_input", "", BY_LOGIN),
        ("log_input", "", "(root) NOLOG_INPUT: /usr/bin/passwd", BY_LOGIN),
        ("!log_input", "Defaults!/bin/bash, /usr/bin/ log_input", "", BY_TAG),
        ("use_pty", "Defaults>root log_input    Defaults!/bin/ls !log_input", "", BY_TAG),
        ("!log_input", "", "(ALL : ALL) LOG_INPUT: NOPASSWD: /bin/ls, ALL", BY_TAG),
        ("log_input, !log_input, !log_output", "", "", ""),
        ("log_ttyin, iolog_dir=/log_input", "Defaults>postgres log_input", "", ""),
        ("use_pty", "Defaults!/usr/bin/su log_input", "(postgres) LOG_INPUT: ALL", ""),
        ("log_input", "Defaults!ALL log_input", "(ALL) NOLOG_INPUT: NOPASSWD: ALL", ""),
    ],
)
def test_recorded_input_gets_the_line_that_ends_it(matching, bound, rule, fix):
    found = warnings(matching, bound, rule)
    assert found == [Code("sudo-records-secrets", stream="input", user="admin")] * bool(fix)
    assert fix in "".join(found)


def test_recorded_output_is_named_too():
    (by_default,) = warnings("log_output")
    (by_tag,) = warnings("use_pty", rule="(ALL) LOG_OUTPUT: ALL")
    assert by_default.startswith("sudo records the output of admin, so an adoption")
    assert (BY_LOGIN in by_default, BY_TAG in by_tag) == (True, True)


def test_settings_that_break_only_some_steps():
    both = "command_timeout=30, runcwd=/srv"
    timeout, directory = warnings(both)
    assert timeout.startswith("sudoers has command_timeout, which ends a step")
    assert directory == Code("sudo-breaks-steps", name="runcwd")
    assert warnings(both, login=replace(LOGIN, transport=Transport.OPENSSH)) == [timeout]
    assert not warnings(f"{both}, !command_timeout, !runcwd")
    assert not warnings("command_timeout=0, runcwd=*")


@pytest.mark.parametrize(
    "log",
    [
        "sh: 1: id: Permission denied",
        "sh: 1: exec: /usr/local/sbin/etcd-node: Permission denied",
        "sh: line 1: /usr/bin/python3: Permission denied",
    ],
)
def test_noexec_is_named_for_our_commands_and_for_steps(log):
    failed = sudoers.refusal(LOGIN, log)
    assert failed.kind is Kind.SUDO
    assert "`Defaults:admin !noexec`" in failed
    assert not sudoers.refusal(replace(LOGIN, user="root"), log)
    assert "noexec" in explanation("step", "", 22, f'status 126: running "sudo -n":\n{log}', str)


def test_the_installed_agent_takes_noexec_for_a_missing_python():
    error = 'status 127: running "{}etcd-node":\netcd-node: this machine has no working Python 3.9'
    assert "noexec" in explanation("step", "", 22, error.format("sudo -n "), str)
    assert not explanation("step", "", 22, error.format(""), str)


def test_other_settings_are_not_taken_for_a_missing_rule():
    assert "runas_default=root" in sudoers.refusal(LOGIN, "sh: 1: cd: can't cd to /root")
    assert "mend sudo" in sudoers.refusal(LOGIN, "sudo: sh: command not found")
    assert not sudoers.refusal(LOGIN, "sh: 1: cannot create /data/a: Permission denied")


@pytest.mark.parametrize(
    "said",
    [
        'sudo: Account expired or PAM config lacks an "account" section for sudo',
        "sudo: PAM account management error: Permission denied",
        "sudo: account validation failure, is your account locked?",
        "sudo: Account or password is expired, reset your password and try again",
    ],
)
def test_an_unusable_account_is_not_taken_for_a_missing_password(said):
    log = f"{said}\nsudo: a password is required\n"
    failed = sudoers.refusal(LOGIN, log)
    assert (said in failed.problem, "`chage -l admin`" in failed) == (True, True)
    assert "locked or" in explanation("step", "", 22, f'status 1: running "sudo -n":\n{log}', str)


def test_sshd_reports_an_expired_password_before_sudo_can():
    log = "WARNING: Your password has expired.\nPassword change required but no TTY available.\n"
    assert "`chage -l admin`" in sudoers.refusal(LOGIN, log)
