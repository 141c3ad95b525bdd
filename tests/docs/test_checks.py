"""Each page of a task has a check, and shows what the product prints for it."""

import re

import pytest

from etcd_component.manual import pages
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.output import formats
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import exported, healthy, plain_certificates

__all__ = ["plain_certificates"]

TASKS = [
    page
    for page in pages.by_path().values()
    if page.part in {"operations", "emergencies", "clients", "monitoring", "move-in", "programs"}
    or page.topic in {"new-project", "nodes", "closed-networks", "state"}
    if page.topic not in {"alerts", "troubleshooting"}
]
BLOCK = r"((?:(?!```).)*)```"
SHOWN_OUTPUT = re.compile(rf"(?s)```shell\n{BLOCK}\s*(?:<!-- output -->\s*)?```text\n{BLOCK}")


def printed_status(voters):
    (declared,) = desired.read(exported(cluster(voters)), "test")
    return formats.as_text([analyze(healthy(declared))], width=100, colour=False).splitlines()


@pytest.mark.parametrize("page", TASKS, ids=lambda page: page.topic)
def test_a_task_shows_a_command_with_its_output(page):
    assert SHOWN_OUTPUT.search(page.text), "end its steps with a check and what that prints"


def test_each_shown_status_is_that_of_a_healthy_cluster():
    shown = [
        (page.topic, line)
        for page in TASKS
        for commands, output in SHOWN_OUTPUT.findall(page.text)
        if "etcd-cluster status" in commands
        if not output.startswith("PostgreSQL:")
        for line in output.splitlines()
    ]
    printed = {"...", *printed_status(3), *printed_status(5)}
    assert len(shown) > 10
    assert [(topic, line) for topic, line in shown if line not in printed] == []
