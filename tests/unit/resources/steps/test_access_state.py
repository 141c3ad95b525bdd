"""The Commands of users and roles stay small with OpenSSH, and change only if they must."""

from dataclasses import replace

import pytest

from etcd_component.model import Restore, Role, User
from etcd_component.model.login import SudoAttempt
from etcd_component.ssh import launcher
from etcd_component.state import editing, steps
from etcd_component.state.decoding.stack import from_export
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.transports import changed_steps, steps_of, updated, with_openssh

ACCESS = {"roles": (Role("app", ()),), "users": (User("app", ("app",), "a password"),)}
COMMANDS = {"etcd-role-app", "etcd-user-app"}
BUILTIN = cluster(2, **ACCESS)
MODEL = with_openssh(BUILTIN)
FIRST, SECOND = BUILTIN.instances
EDITS = {
    "restore": cluster(2, restore=Restore(1, "latest", backup="latest"), **ACCESS),
    "repair": replace(BUILTIN, instances=(replace(FIRST, repair=1), SECOND)),
    "another member": cluster(3, **ACCESS),
    "a member less": cluster(1, **ACCESS),
}


def scripts(state):
    return {steps.launcher_text(steps_of(state)[name]["inputs"]) for name in COMMANDS}


def as_release_0_10():
    state = updated(MODEL)
    for name in COMMANDS:
        for side in steps.properties_with_login(steps_of(state)[name]):
            side["interpreter"][launcher.SCRIPT_INDEX] = launcher.script()
    return state


def test_they_record_a_stub_that_can_give_sudo_a_password():
    state = updated(MODEL)
    (script,) = scripts(state)
    assert len(script) < 400
    logins = [each.login for each in from_export(state).deletions if each.name in COMMANDS]
    assert [each.sudo_attempt for each in logins] == [SudoAttempt.ETCD] * 2


@pytest.mark.parametrize("edit", EDITS)
@pytest.mark.parametrize("transport", [with_openssh, replace], ids=["openssh", "builtin"])
def test_an_edit_that_leaves_the_first_voter_updates_none(edit, transport):
    before = updated(transport(BUILTIN))
    changed = changed_steps(before, updated(transport(EDITS[edit]), before=before))
    assert not changed & COMMANDS
    assert ("etcd-declared" in changed) == (edit in {"restore", "repair"})


def test_another_launcher_updates_none(monkeypatch):
    before = updated(MODEL)
    monkeypatch.setattr(launcher, "script", lambda: "a later launcher")
    edited = with_openssh(cluster(2, safeguard=True, **ACCESS))
    assert changed_steps(before, updated(edited, before=before)) == {"etcd-1-guard", "etcd-2-guard"}


def test_an_update_replaces_the_whole_launcher_and_runs_nothing():
    before = as_release_0_10()
    after = updated(MODEL, before=before)
    assert changed_steps(before, after) == COMMANDS
    assert scripts(after) == scripts(updated(MODEL))
    assert not any({"create", "update"} & steps_of(after)[n]["inputs"].keys() for n in COMMANDS)


def test_a_restore_leaves_that_to_the_next_update():
    before = as_release_0_10()
    after = updated(with_openssh(EDITS["restore"]), before=before)
    assert not changed_steps(before, after) & COMMANDS


def test_relogin_replaces_it_too():
    state = as_release_0_10()
    assert editing.rewrite_launchers(state["deployment"]) == len(COMMANDS)
    assert changed_steps(state, updated(MODEL, before=state)) == set()
