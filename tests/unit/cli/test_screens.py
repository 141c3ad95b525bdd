"""The rules for what a person sees hold for each golden file in `tests/screens`."""

import re
import shlex
from collections import Counter
from typing import get_args

import pytest

from etcd_component.cli import arguments
from etcd_component.model.resource_names import Step
from tests.screens import golden

SCREENS = golden.screens()
each_screen = pytest.mark.parametrize("name", SCREENS)
each_update = pytest.mark.parametrize("name", [n for n in SCREENS if golden.QUESTION in SCREENS[n]])


def messages(text):
    return re.sub(r"\n +", " ", text).splitlines()


@each_screen
def test_only_the_closing_lines_repeat_a_sentence(name):
    for part in SCREENS[name].rsplit("\nResources: ", 1):
        lines = (line.removeprefix("warning: ") for line in messages(part))
        sentences = (each.strip() for line in lines for each in re.split(r"\.(?: |$)", line))
        counts = Counter(each for each in sentences if len(each.split()) > 3)
        assert [each for each, count in counts.items() if count > 1] == []


@each_screen
def test_no_line_refers_to_an_earlier_one(name):
    assert "above" not in SCREENS[name]


def test_one_stopped_member_is_one_warning_of_the_preview_and_one_of_the_update():
    parts = SCREENS["new-password-member-down"].split(golden.QUESTION)
    assert [part.count("warning: ") for part in parts] == [1, 1]


@pytest.mark.parametrize(
    ("name", "step"),
    [("restore", "whether and how to resume"), ("connect-patroni", "start Patroni")],
)
def test_an_update_ends_with_the_next_step(name, step):
    assert step in " ".join(SCREENS[name].splitlines()[-2:])


@each_screen
def test_advised_commands_are_ours_and_valid(name):
    assert not re.search(r"pulumi\s+(up|preview|destroy)", SCREENS[name])
    for line in re.findall(r"`etcd-cluster\s([^`]*)`", SCREENS[name]):
        assert "\n" not in line
        assert arguments.parse(shlex.split(line))


@each_screen
def test_no_resource_and_no_mark_is_named(name):
    steps = "|".join(get_args(Step))
    internal = rf"etcd-\d-({steps})|etcd-(declared|access)|etcd-message"
    assert not re.search(internal, SCREENS[name])


@each_update
def test_a_preview_has_the_action_first_and_the_warnings_last(name):
    _, action, *rest = messages(SCREENS[name].partition(golden.QUESTION)[0])
    assert re.match(r"(warning: )?(Cluster etcd: |etcd-4 \S+ leaves)|No changes", action)
    are_warnings = [line.startswith("warning: ") for line in rest if line]
    assert are_warnings == sorted(are_warnings)


@each_update
def test_an_update_ends_with_its_result_then_open_dangers_then_next_steps(name):
    _, closing = re.split("Resources: .*", SCREENS[name].partition(golden.QUESTION)[2])
    kinds = {
        "step": ".*(After the update|now start)",
        "outcome": "Cluster etcd: PostgreSQL cluster main has the primary",
        "result": "Done in|Keep the other|Client pg-main: |Cluster etcd: |etcd answers|To talk| ",
        "danger": "warning: ",
    }
    found = " ".join(
        next((kind for kind in kinds if re.match(kinds[kind], line)), line)
        for line in filter(None, messages(closing))
    )
    assert re.fullmatch("result( result)*( danger)*( step)*( outcome)?", found)


@pytest.mark.parametrize(
    ("name", "action"),
    [("add-member", "joins"), ("remove-member", "leaves"), ("new-password", "password changes")],
)
def test_the_first_clause_is_the_edit_and_no_side_effect(name, action):
    assert action in re.split("[.;] ", messages(SCREENS[name])[1])[0]


@pytest.mark.parametrize(
    "line",
    [
        "waiting for another etcd-node that runs on this machine",
        "[30 s] etcd-2: fetched 11.5 of 23.0 MB ...",
        "warning: etcd-2: the probe clock has no result",
        "warning: etcd-2: etcd's quota is 8192 MiB, but only 7000 MiB are free for /data/etcd",
    ],
)
def test_what_depends_on_a_timer_or_on_the_host_is_left_out(line):
    assert golden.masked(f"{line}\nDone.\n", "10.1.1", "/a") == "Done.\n"


def test_a_busy_machine_in_another_lab_gives_the_same_screen():
    calm = "etcd-1: at 10.1.1.10 in 3 s\netcd-2: runs\n\nDone.\n"
    busy = (
        "waiting for another etcd-node\netcd-2: runs\n[30 s] Updating\n"
        "etcd-1: at 10.1.22.10 in 31 s\n\nDone.\n\nwarning: 12 ms for a synchronous write\n"
    )
    expected = golden.masked(calm, "10.1.1", "/a")
    assert not golden.differences("", expected, golden.masked(busy, "10.1.22", "/b"))
    for more in "warning: no quorum", "etcd-2: runs":
        assert golden.differences("", expected, golden.masked(f"{more}\n{calm}", "10.1.1", "/a"))
