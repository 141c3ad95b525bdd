"""An update prints its phases, and the lines of the steps that did more than routine work."""

import json
import logging
import time
from pathlib import Path

import pytest

from etcd_component.cli import progress
from etcd_component.cli.engine.run_errors import RunErrors
from etcd_component.cli.engine.running_step import is_our_step
from etcd_component.cli.engine.step_display import StepDisplay
from etcd_component.model import resource_types
from etcd_component.shared.protocol.result import Result
from etcd_component.state.steps import REMOTE_COMMAND

STEP = f"urn:pulumi:prod::etcd::{resource_types.CLUSTER}${REMOTE_COMMAND}::"
RELEASED = Path(__file__).parents[2] / "released"


def step(name, operation, *lines, **fields):
    result = "" if operation == "delete" else Result(run="1", **fields).encode()
    parent = STEP.replace("$", f"${resource_types.INSTANCE}$") if name[2].isdigit() else STEP
    return parent + name, operation, "\n".join([*lines, f"{result}{lines[-1]} [etcd-node x done]"])


@pytest.fixture
def printed(capsys):
    def of(*steps):
        display = StepDisplay(progress.Progress(""))
        for urn, operation, output in steps:
            display.begin(urn, operation)
            for line in output.split("\n"):
                display.read(urn, line)
            display.succeed({"urn": urn})
        return capsys.readouterr().out.splitlines()

    return of


@pytest.mark.parametrize("clusters", [1, 10])
def test_a_create_of_any_size_has_at_most_ten_lines(printed, clusters):
    state = json.loads((RELEASED / "0.4/state.json").read_text())
    steps = [
        (f"::c{number}".join(each["urn"].rsplit("::", 1)), "create", each["outputs"]["stdout"])
        for number in range(clusters)
        for each in state["deployment"]["resources"]
        if is_our_step(each["urn"]) and isinstance(each["outputs"].get("stdout"), str)
        if not each["urn"].endswith("backup-first")
    ]
    assert 7 <= len(printed(*steps)) <= 10


def test_a_destroy_keeps_only_the_line_of_each_removal(printed):
    kinds = "backup", "defrag", "guard", "removal-check", "node"
    steps = [step(f"a-{seq}-{kind}", "delete", kind) for kind in kinds for seq in range(30)]
    assert printed(*steps) == [
        "Removing node services",
        "Preparing the uninstall",
        *(f"a-{seq}: node" for seq in range(30)),
    ]


@pytest.mark.parametrize(
    ("name", "operation", "fields"),
    [
        ("a-1-member", "create", {"member": "joined"}),
        ("a-1-member", "update", {"member": "running"}),
        ("a-1-member", "delete", {}),
        ("a-1-rollout", "update", {"restarted": True}),
        ("a-1-lost", "create", {}),
        ("a-1-restore-switch", "create", {}),
        ("a-1-backup-first", "update", {}),
        ("a-1-of-a-later-release", "create", {}),
        ("a-user-guard", "delete", {}),
        ("a-user-db-1-guard", "delete", {}),
        ("a-access", "update", {}),
        ("a-declared", "update", {}),
        ("a-declared", "create", {"remove": True}),
    ],
)
def test_a_step_that_matters_keeps_its_line_but_not_its_waits(printed, name, operation, fields):
    (line,) = printed(step(name, operation, "waiting for: ...", "  - b", "the outcome", **fields))
    assert line.endswith(": the outcome")


@pytest.mark.parametrize(
    ("name", "operation"),
    [("a-1-tls", "update"), ("a-1-rollout", "update"), ("a-1-guard", "delete")],
)
def test_a_routine_step_that_says_more_than_usual_shows_all(printed, name, operation):
    assert printed(step(name, operation, "unusual", "usual")) == ["a-1: unusual", "a-1: usual"]


def test_the_users_of_restored_data_are_no_routine(printed):
    steps = step("a-1-restore-switch", "create", "serves"), step("a-declared", "create", "deleted")
    assert printed(*steps) == ["a-1: serves", "a: deleted"]


@pytest.mark.parametrize("result", ["", 'result v9: {"run": "1"}\n'])
def test_a_step_without_a_known_result_shows_its_lines(printed, result):
    output = f"{result}restarted [etcd-node rollout done]"
    assert printed((f"{STEP}a-1-rollout", "update", output)) == ["a-1: restarted"]


def test_a_failed_step_shows_all_of_its_lines(capsys):
    urn, output = f"{STEP}a-1-tls", "waiting ...\nusual"
    display, errors = StepDisplay(progress.Progress("")), RunErrors("prod")
    display.read(urn, output)
    display.abandon(urn)
    assert capsys.readouterr().out == "a-1: waiting ...\na-1: usual\n"
    errors.add_failed_command(urn, "exit status 1", output)
    assert [*errors.lines(1)] == ["error: the step for a-1 failed:\n  waiting ...\n  usual"]


def test_the_log_has_each_hidden_line_once_and_no_result(printed, caplog):
    with caplog.at_level(logging.DEBUG, "etcd_component"):
        printed(step("a-1-tls", "create", "waiting ...", "usual", kept_certificate="PEM"))
    assert caplog.messages == ["step a-1-tls: waiting ...", "step a-1-tls: usual"]


def test_the_progress_line_has_the_oldest_step_with_its_duration_and_its_wait(monkeypatch):
    now = time.monotonic()
    monkeypatch.setattr(time, "monotonic", lambda: now - 1000)
    shown = progress.Progress("Updating")
    display = StepDisplay(shown)
    for name in "a-1-member", "a-2-tls":
        display.begin(STEP + name, "create")
    now += 1050
    assert shown.line == "[50 s] a-1: bringing members online"
    display.read(f"{STEP}a-1-member", "a-1: waiting for: ...\n  - a-3")
    assert shown.line == "[50 s] a-1: waiting for: ... - a-3"
    display.fail(f"{STEP}a-1-member", "")
    assert shown.line == "[50 s] a-2: installing certificates"


NOTICE = "Your password will expire in 6 days."


def with_notice(each, before="", after=""):
    urn, operation, output = each
    return urn, operation, "\n".join(filter(None, [before, output, after]))


@pytest.mark.parametrize(
    ("before", "after"), [("", NOTICE), (NOTICE, ""), (f"{NOTICE}\n{NOTICE}", NOTICE)]
)
def test_a_notice_of_the_login_is_shown_once_for_each_machine(printed, before, after):
    steps = [
        *(step(f"a-{seq}-{kind}", "create", kind) for kind in ("tls", "config") for seq in (1, 2)),
        step("a-1-rollout", "update", "restarted", restarted=True),
        step("a-access", "create", "enabled"),
    ]
    lines = printed(*(with_notice(each, before, after) for each in steps))
    assert [line for line in lines if NOTICE in line] == [f"a-1: {NOTICE}", f"a-2: {NOTICE}"]
    assert lines[-3:] == [
        "Writing the configuration",
        "a-1: restarted",
        "Setting up users and roles",
    ]
    if after:
        assert [line for line in lines if NOTICE not in line] == printed(*steps)


def test_a_notice_with_the_time_is_no_new_one_and_another_notice_is(printed):
    notices = {"tls": "Audited at 10:59", "config": "Audited at 11:00", "binary": "Disk is full"}
    steps = (with_notice(step(f"a-1-{k}", "create", k), after=v) for k, v in notices.items())
    shown = [line for line in printed(*steps) if line.startswith("a-1")]
    assert shown == ["a-1: Audited at 10:59", "a-1: Disk is full"]


def test_equal_lines_of_the_agent_are_no_notice(printed):
    steps = [step(name, "update", "deleted x", "done") for name in ("a-declared", "a-b-declared")]
    assert printed(*steps) == ["a: deleted x", "a: done", "a-b: deleted x", "a-b: done"]
    steps = [
        step(f"a-1-{kind}", "update", "started", restarted=True) for kind in ("tls", "rollout")
    ]
    assert printed(*steps) == ["a-1: started"] * 2


def test_a_known_notice_on_standard_error_may_overtake_the_proof(printed):
    urn, operation, output = step("a-1-config", "create", "usual")
    overtaken = urn, operation, output.replace("\n", f"\n{NOTICE}\n", 1)
    lines = printed(with_notice(step("a-1-tls", "create", "usual"), after=NOTICE), overtaken)
    assert lines == ["Installing certificates", f"a-1: {NOTICE}", "Writing the configuration"]
