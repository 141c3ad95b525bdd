"""The lines that released launchers print. They stay in states and on nodes: never edit a case."""

from pathlib import Path

import pytest

from etcd_component.agent.runtime import launcher as agent_launcher
from etcd_component.ssh import launcher_log
from etcd_component.ssh.launcher_log import LauncherLog

INSTALL = "install the package python3 (on RHEL, Rocky and Alma 8 python3.12, on SUSE 15 python311)"


@pytest.mark.parametrize(
    ("line", "is_proxied", "is_lost"),
    [
        ("no login as admin@db port 22", False, False),
        ("no login as admin@db port 22 through a proxy", True, False),
        ("the connection as admin@db port 22 was lost", False, True),
        ("the connection as admin@db port 22 through a proxy was lost", True, True),
    ],
)
def test_the_last_line_names_the_failed_connection(line, is_proxied, is_lost):
    log = f"cause\netcd-ssh: {line}\n"
    assert launcher_log.read(log) == LauncherLog("admin", "db", 22, is_proxied, is_lost, "cause")
    assert not launcher_log.own_error(log)


def test_any_other_error_is_passed_on():
    assert launcher_log.own_error("etcd-ssh: ssh is not installed\n") == "ssh is not installed"


def test_an_error_about_the_password_has_a_problem_and_a_fix():
    log = "banner\netcd-sudo: sudo on db has refused it. Fix: repeat this\n"
    assert launcher_log.password_error(log) == ("sudo on db has refused it", "repeat this")
    assert launcher_log.password_error("etcd-node: it is full. Fix: free it") is None


def test_a_python_that_does_not_start_differs_from_an_old_one():
    broken = f"etcd-node: this machine has no working Python 3.9 or newer; {INSTALL}"
    old = f"this machine has Python 3.6, and 3.9 is needed; {INSTALL}"
    assert [*map(launcher_log.starts_no_python, [broken, old, "other"])] == [True, False, False]
    assert [*map(launcher_log.lacks_python, [broken, old, "other"])] == [True, True, False]


def test_the_current_launchers_still_print_these_formats():
    script = Path(launcher_log.__file__).with_name("launcher.sh").read_text()
    assert r"'etcd-sudo: %s. Fix: %s\n'" in script
    assert '"no login as $(destination)"' in script
    assert '"the connection as $(destination) was lost"' in script
    of_agent = agent_launcher.script("python3").decode()
    assert launcher_log.starts_no_python(of_agent)
    assert launcher_log.lacks_python(of_agent)
