"""`relogin` gives every step today's launcher, without a flag, an inventory or a connection."""

import copy
import json
import subprocess
from dataclasses import replace
from unittest import mock

import pytest

from etcd_component.cli.stack import Stack
from etcd_component.model import Monitor, User
from etcd_component.ssh import launcher, launcher_stub
from etcd_component.state.values import as_secret
from tests.unit.cli.stacks import run
from tests.unit.helpers.program.recording import cluster, node
from tests.unit.helpers.state.transports import (
    changed_steps,
    openssh_login,
    steps_of,
    updated,
    with_openssh,
)

MODEL, MACHINE = with_openssh(cluster(2, users=(User("app", ()),))), node("10.10.10.50")
MONITOR = Monitor(replace(MACHINE, login=openssh_login(MACHINE.login)))


def outdated(state):
    text = json.dumps(state).replace('"format": "0.9"', '"format": "0.7"')
    for script in launcher.script(), launcher_stub.for_step(runs_in_destroy=False):
        text = text.replace(json.dumps(script), '"a former launcher"')
    return json.loads(text)


def relogin(state):
    with mock.patch.object(subprocess, "Popen", side_effect=AssertionError):
        return run("relogin", "prod", state=state)


def test_only_the_text_changes_and_no_step_runs_for_it(monkeypatch, capsys):
    state = updated(MODEL, monitor=MONITOR)
    monkeypatch.delattr(Stack, "configuration")
    status, (written,) = relogin(outdated(state))
    assert (status, json.dumps(written)) == (0, json.dumps(state))
    assert f"into {len(steps_of(state))} steps" in capsys.readouterr().out
    assert changed_steps(written, updated(MODEL, monitor=MONITOR, before=written)) == set()
    assert relogin(written) == (0, [])


def test_without_it_no_step_runs_to_get_a_stub():
    state = outdated(updated(MODEL, monitor=MONITOR))
    # The update of a user's Command runs nothing.
    assert changed_steps(state, updated(MODEL, monitor=MONITOR, before=state)) == {"etcd-user-app"}


def test_a_skipped_deletion_keeps_the_whole_launcher():
    state = updated(MODEL)
    del steps_of(state)["etcd-1-node"]["outputs"]["delete"]
    assert json.dumps(relogin(outdated(state))) == json.dumps((0, [state]))


def test_a_program_with_both_transports_needs_no_flag():
    state = updated(MODEL, monitor=Monitor(MACHINE))
    assert json.dumps(relogin(outdated(state))) == json.dumps((0, [state]))


@pytest.mark.parametrize("hide", [as_secret, lambda words: [*words[:-1], as_secret(words[-1])]])
def test_secret_arguments_stay_secret(hide):
    def hidden(state):
        step = steps_of(state)["etcd-1-node"]
        step["outputs"] = step["outputs"] | {"interpreter": hide(step["outputs"]["interpreter"])}
        return state

    state = copy.deepcopy(updated(MODEL))
    assert json.dumps(relogin(hidden(outdated(state)))) == json.dumps((0, [hidden(state)]))


def test_an_interrupted_update_is_not_sent_to_an_update(capsys):
    state = outdated(updated(MODEL))
    state["deployment"]["pending_operations"] = [{"resource": steps_of(state)["etcd-1-node"]}]
    assert relogin(state) == (1, [])
    advice = " ".join(capsys.readouterr().err.split())
    assert "`pulumi refresh --clear-pending-creates --stack prod`" in advice
    assert "pulumi up" not in advice
