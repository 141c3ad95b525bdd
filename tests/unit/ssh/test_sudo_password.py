"""The flag, the advice and the guards around a password for sudo."""

import json
import os
import re
from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.cli import arguments, command_table
from etcd_component.cli.commands.init.transport import why_openssh
from etcd_component.inventory.schema.parameters import IGNORED
from etcd_component.model.errors import InvalidValue
from etcd_component.model.login import Login, SudoAttempt, Transport
from etcd_component.observe.connections import logins, outdated_logins
from etcd_component.observe.nodes import unreachable
from etcd_component.observe.restore import restore_source
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import HostingMachine
from etcd_component.ssh import launcher
from etcd_component.ssh.connections.probe import Answer
from etcd_component.ssh.sudo import sudo_password, sudoers
from etcd_component.ssh.sudo.sudo_password import ASKPASS, RUN
from etcd_component.ssh.workstation import processes
from etcd_component.state import editing, last_update
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.transports import steps_of, updated, with_openssh

LOGIN = Login("node", 22, "admin", sudo=True, transport=Transport.OPENSSH)
REQUIRED = "sudo: a password is required"
REFUSED = sudoers.refusal(LOGIN, "etcd-sudo: sudo on node has refused it. Fix: repeat this")
MODEL = with_openssh(cluster(2))
WAYS = rf"-K .*{ASKPASS}.*NOPASSWD"


@pytest.fixture
def given(monkeypatch):
    monkeypatch.setenv(ASKPASS, "/bin/false")


def test_each_command_that_logs_in_takes_the_flag():
    without = {name for name, each in command_table.COMMANDS.items() if "-K" not in each[1].split()}
    assert without == {
        *("checksums", "outputs", "etcdctl", "client", "client-replaced", "monitoring"),
        *("backup-key", "migrate", "recover", "removal", "help", "completion"),
    }


@pytest.mark.parametrize(
    ("words", "error"),
    [("up --ask-become-pass", "mean -K?"), ("init -K --files-only", "takes no -K")],
)
def test_a_wrong_command_line_is_explained(capsys, words, error):
    with pytest.raises(SystemExit):
        arguments.parse(words.split())
    assert error in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    "log",
    [REQUIRED, "sudo-rs: interactive authentication is required", "sudo: Passwort ist notwendig"],
)
@pytest.mark.parametrize("transport", Transport)
def test_the_password_is_advised_before_nopasswd(log, transport):
    advice = sudoers.refusal(replace(LOGIN, transport=transport), log).remedy
    assert re.search(WAYS, advice)
    assert ("switch-transport" in advice) is (transport is Transport.BUILTIN)


def test_ansibles_variable_names_the_same_ways():
    assert re.search(WAYS, IGNORED["ansible_become_password"])


def test_with_a_password_no_advice_demands_nopasswd(given):
    advice = sudoers.refusal(LOGIN, "admin is not in the sudoers file.").remedy
    assert "without `NOPASSWD:`" in advice


def test_a_locked_account_is_no_matter_of_sudoers(given):
    advice = sudoers.refusal(LOGIN, "sudo: 3 incorrect password attempts").remedy
    assert ("locked" in advice, "visudo" in advice) == (True, False)


def test_a_restore_names_the_password_and_no_other_backup():
    answers = [SimpleNamespace(failure=each) for each in ("", REFUSED)]
    with pytest.raises(InvalidValue, match="sudo on node has refused"):
        restore_source._find_copies(None, MODEL, None, answers)


def test_a_new_project_gets_the_transport_that_takes_a_password(given):
    assert why_openssh([], "admin", None, None) == "a password for sudo needs it"


@pytest.mark.parametrize("is_given", [True, False])
def test_one_refusal_is_one_error_of_a_preview(is_given):
    plan = stack_plan_of(None, MODEL)
    plan = in_run(plan, is_preview=True, needs_all_steps=True)
    asking = {
        e.name: sudoers.refusal(replace(LOGIN, host=e.node.login.host), REQUIRED)
        for e in MODEL.instances
    }
    plan = having_seen(plan, refused_logins=dict.fromkeys(asking, REFUSED) if is_given else asking)
    (problem,) = run_stages(plan, CheckStage.LOGINS).refusals
    assert (problem, problem.place) == (Code("ssh-login-fails"), "etcd-1, etcd-2")


@pytest.mark.parametrize("is_new", [True, False])
def test_a_refused_password_is_neither_a_boot_nor_a_replaced_machine(is_new):
    answers = {
        HostingMachine(
            each.name, replace(each.node, resource_ids=frozenset({"vm"})), each, is_new
        ): Answer(LOGIN, problem=REFUSED.problem, remedy=REFUSED.remedy)
        for each in MODEL.instances
    }
    assert not any(machine.reason_to_wait(answer) for machine, answer in answers.items())
    plan = run_stages(
        having_seen(stack_plan_of(None, MODEL), machines=answers), CheckStage.MACHINES
    )
    (problem,) = *plan.refusals, *plan.warnings
    assert (problem, problem.is_refusal) == (Code("machines-without-sudo"), is_new)


@pytest.mark.parametrize(("reason", "is_up"), [(REFUSED, True), ("Connection refused", False)])
def test_an_update_leaves_out_no_member_for_a_refused_password(monkeypatch, reason, is_up):
    monkeypatch.setattr(unreachable.nodes, "login_failure", lambda _: reason)
    assert unreachable._is_up(MODEL.instances[0]) is is_up


def test_deletions_with_the_launcher_of_0_7_need_one_relogin(monkeypatch):
    def problem(login):
        return sudoers.refusal(login, REQUIRED) if login.sudo_attempt is SudoAttempt.NONE else ""

    def reviewed(*deleted, has_password=True):
        plan = stack_plan_of(last_update.parse(state), MODEL)
        kept = steps_of(state).keys() - deleted
        plan = in_run(plan, commands=kept, has_sudo_password=has_password)
        plan = having_seen(plan, outdated_logins=outdated_logins.find_for_deletions(plan))
        plan = run_stages(plan, CheckStage.DELETIONS)
        return [*plan.refusals], [*plan.warnings]

    def attempts():
        return {each.login.sudo_attempt for each in editing.list_uninstalls(state["deployment"])}

    monkeypatch.setattr(logins, "problem", problem)
    state = json.loads(json.dumps(updated(MODEL)).replace(json.dumps(launcher.script()), '"0.7"'))
    refusal = Code("deletions-without-sudo", why=Code("sudo-needs-relogin"))
    assert reviewed("etcd-2-member") == ([refusal], [])
    assert reviewed() == ([], [Code("launcher-without-password")])
    assert (reviewed(has_password=False), attempts()) == (([], []), {SudoAttempt.NONE})
    editing.rewrite_launchers(state["deployment"])
    assert (reviewed("etcd-2-member"), attempts()) == (([], []), {SudoAttempt.ETCD})


@pytest.mark.parametrize(
    ("above", "below", "run"),
    [
        ({7: ["uv", "run"], 8: ["pulumi-language-python"], 9: ["pulumi", "up"]}, {}, 9),
        ({7: ["bash"]}, {5: ["pulumi", "stack"], 6: ["pulumi", "up", "--client=host:1"]}, 6),
        ({7: ["bash"]}, {}, None),
    ],
)
def test_the_programs_logins_belong_to_the_run_of_its_engine(given, monkeypatch, above, below, run):
    monkeypatch.setattr(processes, "parents", above.items)
    monkeypatch.setattr(processes, "children", below.items)
    assert sudo_password.environment() == {RUN: str(run or os.getpid())}
    monkeypatch.setenv(RUN, "3")  # That of `etcd-cluster`, which spans preview and update.
    assert sudo_password.environment() == {}
