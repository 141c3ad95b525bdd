"""The launcher alone at the prompt of sudo and of sudo-rs, with the attempts that PAM counts."""

import os
import signal
import subprocess
from contextlib import suppress

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.nodes.sudo_passwords import askpass, require_password, take_attempts
from etcd_component.model.login import Login, Transport
from etcd_component.ssh import launcher
from etcd_component.ssh.sudo import sudo_password
from tests.live.person import person
from tests.live.sudo_site import PASSWORD, REFUSED, WRONG, use_sudo_rs

__all__ = ["person"]

pytestmark = pytest.mark.slow

SUDO, SUDO_RS = BOTH = FIRST, FIRST + 1
ROOT = 0, b"0\n", ""
DISCONNECT = "kill -KILL $(pgrep -U admin sshd)"


class Launchers:
    """Starts launchers, which belong to the latest run."""

    def __init__(self, lab, environment, folder):
        self.lab, self.environment, self.folder = lab, environment, folder
        self.started = []
        os.mkfifo(folder / "gate")

    def new_run(self):
        self.environment[sudo_password.RUN] = str(self._spawn(["cat"], {}).pid)

    def start(self, number, password, line="id -u", *, first=":"):
        host, program = self.lab.naming.address(number), self.folder / f"ask{len(self.started)}"
        variable = askpass(program, {host: password})
        program.write_text(program.read_text().replace("\n", f"\n{first}\n", 1))
        login = Login(host, 22, "admin", sudo=True, transport=Transport.OPENSSH)
        return self._spawn([*launcher.interpreter(login), f"sudo -n {line}"], variable)

    def start_until_prompt(self, number):
        """Return a launcher whose program waits until the returned file is closed."""
        gate = self.folder / "gate"
        return self.start(number, PASSWORD, first=f"cat {gate}"), gate.open("w")

    def _spawn(self, command, variables):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        environment = self.environment | variables
        self.started.append(subprocess.Popen(command, env=environment, process_group=0, **pipes))
        return self.started[-1]


@pytest.fixture
def launchers(nodes, person, tmp_path):
    for number in BOTH:
        require_password(nodes, number, PASSWORD)
    use_sudo_rs(nodes, SUDO_RS)
    made = Launchers(nodes, os.environ | person, tmp_path)
    made.new_run()
    yield made
    for process in made.started:
        with process, suppress(ProcessLookupError):
            if process.returncode is None:
                os.killpg(process.pid, signal.SIGKILL)


def result(process, given=b""):
    output, errors = process.communicate(given, timeout=120)
    return process.returncode, output, errors.decode()


def test_a_wrong_password_costs_one_attempt_whatever_the_settings(nodes, launchers):
    data = os.urandom(4 << 20)
    for change in (
        "echo Defaults lecture=always, insults, pwfeedback >>/etc/sudoers.d/admin",
        "ln -sf bash /bin/sh; sed -i '1i printf unfinished >&2' ~admin/.bashrc",
        "echo Defaults passwd_tries=1 >>/etc/sudoers.d/admin",
    ):
        for number in BOTH:
            shell(nodes, number, change)
            launchers.new_run()
            status, output, errors = result(launchers.start(number, PASSWORD, "cat"), data)
            assert (status, output == data, errors) == (0, True, ""), (number, change)
            for process in [launchers.start(number, WRONG) for _ in range(5)]:
                assert REFUSED in result(process)[2], (number, change)
            assert take_attempts(nodes, number) == 1, (number, change)


def test_an_interruption_at_the_prompt_costs_no_attempt(nodes, launchers):
    for number in BOTH:
        for sent in signal.SIGINT, signal.SIGKILL, None:
            launchers.new_run()
            process, gate = launchers.start_until_prompt(number)
            with gate:
                if sent:
                    os.killpg(process.pid, sent)
                else:
                    shell(nodes, number, DISCONNECT)
                shell(nodes, number, "timeout 60 sh -c 'while pgrep -x sudo; do sleep 0.2; done'")
            status, output, _ = result(process)
            assert (status != 0, output, take_attempts(nodes, number)) == (True, b"", 0), sent


def test_a_locked_account_works_after_the_reset_that_the_manual_advises(nodes, launchers):
    for number in BOTH:
        for password in WRONG, WRONG, WRONG, PASSWORD:
            assert result(launchers.start(number, password))[:2] == (1, b"")
            launchers.new_run()
        assert take_attempts(nodes, number) == 3
        assert result(launchers.start(number, PASSWORD)) == ROOT


def test_a_connection_that_is_lost_at_the_prompt_holds_up_no_other_machine(nodes, launchers):
    process, gate = launchers.start_until_prompt(SUDO)
    with gate:
        shell(nodes, SUDO, f"{DISCONNECT}; sleep 3")
    assert "was lost" in result(process)[2]
    assert result(launchers.start(SUDO_RS, PASSWORD)) == ROOT


def test_a_refusal_in_the_words_of_the_site_is_not_repeated(nodes, launchers):
    settings = "Defaults passwd_tries=1, authfail_message=Denied"
    shell(nodes, SUDO, f"echo {settings} >>/etc/sudoers.d/admin")
    assert result(launchers.start(SUDO_RS, PASSWORD)) == ROOT
    for process in [launchers.start(SUDO, WRONG) for _ in range(3)]:
        assert result(process)[:2] == (1, b"")
    assert take_attempts(nodes, SUDO) == 1


def test_a_refusal_names_root_if_the_attempt_counts_against_root(nodes, launchers):
    shell(nodes, SUDO, "chpasswd", stdin=f"root:root{PASSWORD}\n")
    for setting in "targetpw", "!targetpw, rootpw", "!rootpw, runaspw":
        shell(nodes, SUDO, f"echo 'Defaults {setting}' >>/etc/sudoers.d/admin")
        launchers.new_run()
        assert result(launchers.start(SUDO, f"root{PASSWORD}")) == ROOT
        assert "the password of root, not of admin" in result(launchers.start(SUDO, PASSWORD))[2]
        tally = shell(nodes, SUDO, "faillock --user root; faillock --user root --reset")
        assert (tally.split().count("V"), take_attempts(nodes, SUDO)) == (1, 0)


def test_an_unusable_account_gets_a_command_that_shows_the_cause(nodes, launchers):
    """sshd checks the account only at the login, so the open connection goes on working."""
    misleading = []
    for number in BOTH:
        for fault, words, check, sign in (
            ("chage -E 1", "refused the account admin", "chage -l admin", "1970"),
            ("chage -d 0", "renew", "chage -l admin", "must be changed"),
            ("passwd -l", "the account may be locked", "passwd -S admin", "admin L"),
        ):
            launchers.new_run()
            assert result(launchers.start(number, PASSWORD)) == ROOT
            shell(nodes, number, f"{fault} admin")
            error = result(launchers.start(number, PASSWORD))[2]
            if words not in error or f"`{check}`" not in error:
                misleading.append(f"{number}, {fault}: {error}")
            assert sign in shell(nodes, number, check)
            shell(nodes, number, "chage -E -1 -d 20000 admin; passwd -u admin")
            take_attempts(nodes, number)
    assert not misleading, "".join(misleading)
