"""The launcher answers sudo's prompt, and spends one wrong password in a run."""

import os
import re
import shlex
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from dev.waiting import eventually
from etcd_component.manual import topics
from etcd_component.ssh import launcher, launcher_log
from etcd_component.ssh.connections import sharing
from etcd_component.ssh.sudo.sudo_password import ASKPASS, RUN
from tests.integration.sudo.fake_site import RIGHT, WRONG, login, site, step
from tests.support.packages.conda import OLDEST_BASH, conda
from tests.support.running.terminal import converse
from tests.support.running.waiting import NEVER, has_ended, written_pid

__all__ = ["site"]


@pytest.fixture(scope="module")
def oldest_bash():
    """Its scope puts it before `site`, which replaces the home with the cache."""
    return conda(OLDEST_BASH) / "bin/bash"


@pytest.fixture(params=["dash", "bash", OLDEST_BASH])
def each_remote_shell(site, oldest_bash, request):
    """Replace the machine's `sh`. The launcher itself runs in /bin/sh."""
    shell = oldest_bash if request.param == OLDEST_BASH else shutil.which(request.param)
    (site.folder / "sh").symlink_to(shell)


def problem(done):
    assert (done.returncode, done.stdout, done.stderr.count("\n")) == (1, "", 1), done
    return launcher_log.password_error(done.stderr)[0]


def started(machine="node"):
    argv = [*launcher.interpreter(login(machine)), "sudo -n touch $SITE/ran"]
    return subprocess.Popen(argv, stdin=subprocess.DEVNULL, start_new_session=True)


@pytest.mark.usefixtures("each_remote_shell")
@pytest.mark.parametrize("shell", ["dash", "bash", "zsh"])
def test_a_line_has_only_its_own_input_output_and_status(site, shell):
    data = "a line\n" * 50_000
    done = step(line="sh -c 'cat; echo err >&2; exit 3'", stdin=data, shell=shutil.which(shell))
    assert (done.returncode, done.stderr, done.stdout == data) == (3, "err\n", True)
    assert (site.lines("asked"), site.lines("attempts")) == (["node admin"], [])


@pytest.mark.usefixtures("each_remote_shell")
def test_a_sudo_that_does_not_ask_needs_no_program_and_outlasts_a_refusal(site):
    site.askpass(WRONG)
    assert problem(step())
    assert (step("open").stdout, site.lines("asked")) == ("input\n", ["node admin"])


@pytest.mark.parametrize("ending", ["", r"\r\n"])
def test_any_line_ending_will_do(site, ending):
    site.askpass(f"printf '%s{ending}' \"$({RIGHT})\"")
    assert step().stdout == "input\n"


def test_the_manuals_program_takes_the_first_line_of_an_entry(site, monkeypatch):
    section = topics.find("nodes/sudo-passwords").text
    monkeypatch.setenv(ASKPASS, site.program("example", re.search("#!/bin/sh[^`]*", section)[0]))
    site.program("pass", f'#!/bin/sh\n[ "$*" = "show sudo/admin@node" ] && {RIGHT} && echo a note')
    assert step().stdout == "input\n"


def test_no_exported_variable_or_option_leaks_the_password(site, monkeypatch):
    monkeypatch.setenv("SHELLOPTS", "allexport:xtrace")
    for name in "_password", "line":
        monkeypatch.setenv(name, "personal")
    site.program("cat", f'#!/bin/sh\nenv >>"$SITE/seen"\nexec {shutil.which("cat")} "$@"')
    done = step(line='sh -c "cat /dev/null; echo ran"', shell=shutil.which("bash"))
    assert done.stdout == "ran\n"
    assert [each for each in (done.stderr, *site.lines("seen")) if "same" in each] == []


@pytest.mark.parametrize("machines", [["a", "b", "c"], ["one-try"]])
def test_steps_side_by_side_share_one_attempt_and_one_error(site, machines):
    site.askpass(WRONG)
    with ThreadPoolExecutor() as pool:
        (error,) = {*map(problem, pool.map(step, machines * 2))}
    (machine,) = site.lines("attempts")
    assert error.startswith(f"sudo on {machine} has refused the password of admin (sudo: ")


@pytest.mark.parametrize("machines", [["a", "b"], ["one-try"]])
def test_a_password_that_stops_working_costs_one_attempt_too(site, machines):
    assert {step(each).returncode for each in machines} == {0}
    site.askpass(WRONG)
    with ThreadPoolExecutor() as pool:
        errors = {*map(problem, pool.map(step, machines * 2))}
    assert len(errors) == len(site.lines("attempts")) == 1


@pytest.mark.parametrize("has_proc", [True, False])
def test_a_refusal_lasts_as_long_as_the_engine_above_the_plugin(site, monkeypatch, has_proc):
    if not has_proc:
        site.edit_launcher("-d /proc/self", "-d /none")
    monkeypatch.delenv(RUN)
    site.askpass(WRONG)
    argv = [*launcher.interpreter(login()), "sudo -n true"]
    plugin = 'sh -c \'"$@"; :\' plugin "$@"'
    for count in 1, 2:
        subprocess.run(["sh", "-c", f"{plugin}; {plugin}; :", "engine", *argv], check=True)
        assert len(site.lines("attempts")) == count


def test_a_launcher_that_outlives_its_run_makes_no_attempt(site):
    with site.run():
        pass
    assert (step().stderr, site.lines("answered")) == ("etcd-ssh: this run has ended\n", [])


def test_old_refusals_are_removed_only_after_their_run(site, monkeypatch):
    site.askpass(WRONG)
    with site.run():
        step()
        (file,) = launcher.own_directory().glob(f"sudo-{os.environ[RUN]}-*.refused")
        os.utime(file, (0, 0))
        sharing._remove_leftovers()
        assert "wrong" not in file.read_text()
    # A program for each of hundreds of files would use up the limit of a login.
    monkeypatch.delattr(subprocess, "Popen")
    sharing._remove_leftovers()
    assert not file.exists()


@pytest.mark.parametrize(
    ("script", "words"),
    [
        (f"{RIGHT}; {RIGHT} >&2; exit 4", "has failed with status 4"),
        ("exec /none", "is missing, or not executable"),
        ("", "has printed no password"),
        ("echo", "has printed no password"),
        (f"{RIGHT}; echo url: none", "has printed more than one line"),
        (f"{RIGHT}; echo; echo", "has printed more than one line"),
        (r"printf 'a\rb\n'", "has printed more than one line"),
        ("printf %0256d 0", "has printed more than 255 bytes"),
    ],
)
def test_a_bad_program_costs_no_attempt_and_holds_up_only_its_machine(site, script, words):
    site.askpass(script)
    assert problem(step()).endswith(f"{ASKPASS} {words}")
    site.askpass(RIGHT)
    assert problem(step()).startswith("sudo on node asks")
    assert (step("other").returncode, site.lines("answered")) == (0, ["other"])


def test_a_password_in_the_variable_itself_is_not_repeated(site, monkeypatch):
    monkeypatch.setenv(ASKPASS, "hunter2")
    assert "is missing, or not executable" in problem(done := step())
    assert "hunter2" not in done.stderr


@pytest.mark.parametrize("has_setsid", [True, False])
def test_a_program_that_hangs_is_killed(site, has_setsid):
    site.edit_launcher("start_timer 30", "start_timer 1")
    if not has_setsid:
        site.edit_launcher("command -v setsid", "false")
    site.askpass("exec sleep 9999")
    assert "has not ended within" in problem(step())
    assert site.lines("answered") == []


@pytest.mark.parametrize("has_setsid", [True, False])
def test_the_program_has_no_terminal(site, has_setsid):
    if not has_setsid:
        site.edit_launcher("command -v setsid", "false")
    site.askpass(f"! (: </dev/tty) && [ ! -t 0 ] && {RIGHT}")
    line = shlex.join([*launcher.interpreter(login()), "sudo -n echo ran"])
    assert converse(f"{line} </dev/null", [], site.folder, os.environ) == "ran\n"


@pytest.mark.usefixtures("each_remote_shell")
def test_a_launcher_that_is_killed_at_the_prompt_costs_no_attempt(site):
    site.askpass('echo $$ >"$SITE/pid"; exec sleep 9999')
    with started() as process:
        program = written_pid(site.folder / "pid")
        os.killpg(process.pid, signal.SIGKILL)
    os.kill(program, signal.SIGKILL)
    eventually(
        "the process ends", lambda: has_ended(written_pid(site.folder / "pids")), NEVER, pause=0.01
    )
    assert (site.lines("answered"), (site.folder / "ran").exists()) == ([], False)


def test_a_launcher_that_is_killed_in_its_attempt_ends_the_attempts(site):
    site.edit_launcher("-lt 400", "-lt 3")
    (site.folder / "node.frozen").touch()
    with started() as process:
        eventually("the prompt is answered", lambda: site.lines("answered"), NEVER, pause=0.01)
        os.killpg(process.pid, signal.SIGKILL)
    assert problem(step("other")).startswith("sudo on node has neither accepted nor refused")


@pytest.mark.parametrize("has_worked", [True, False])
def test_a_sudo_that_hangs_holds_up_others_unless_its_password_has_worked(site, has_worked):
    assert step("node" if has_worked else "other").returncode == 0
    (site.folder / "node.frozen").touch()
    site.edit_launcher("await_sudo 30", "await_sudo 1")
    assert ("no answer on node" if has_worked else "neither accepted") in step().stderr
    site.edit_launcher("await_sudo 1", "await_sudo 30")
    assert (step("other").returncode == 0) is has_worked


@pytest.mark.parametrize(("machine", "words"), [("stranger", "sudoers file"), ("full", "I/O")])
def test_another_error_of_sudo_is_shown_and_is_no_refusal(site, machine, words):
    done = step(machine)
    assert (done.returncode, words in done.stderr, "etcd-" in done.stderr) == (1, True, False)
    assert step().returncode == 0


def test_a_shell_whose_printf_is_a_program_gets_no_password(site):
    site.edit_launcher("command -v printf", "command -v env")
    assert ("no builtin printf" in step().stderr, site.lines("asked")) == (True, [])


def test_the_state_gets_neither_comments_nor_indentation():
    lines = launcher.script().split("\n")
    assert [each for each in lines if each[:1] in "#\t " or " # " in each] == []


def test_a_refusal_names_a_present_topic_of_the_manual(site):
    site.askpass(WRONG)
    assert "`etcd-cluster help nodes/sudo-passwords`" in step().stderr


def test_a_refusal_names_the_account_whose_password_sudo_wants(site):
    assert step("targetpw").stdout == "input\n"
    site.askpass(WRONG)
    refusal, fix = launcher_log.password_error(step("targetpw").stderr)
    assert "has refused the password of root" in refusal
    assert ("rootpw" in fix, "`faillock --user root`" in fix) == (True, True)


def test_an_expired_account_is_not_taken_for_a_wrong_password(site):
    refusal, fix = launcher_log.password_error(step("expired").stderr)
    assert "has refused the account admin (sudo: Account expired" in refusal
    assert ("right password" in fix, "`chage -l admin`" in fix) == (False, True)
