"""Installing and removing the timer for defragmentations."""

import pytest

from etcd_component.model import Defrag
from etcd_component.render.defrag import settings
from etcd_component.shared.machine import paths
from tests.unit.agent.fake_system import THEIR_UNIT

SETTINGS = settings(Defrag(), "secret")


def test_the_timer_comes_and_goes(joined):
    joined.run("defrag-config", SETTINGS)
    assert (paths.UNITS / "etcd_defrag.timer").exists()
    joined.run("defrag-config --remove", SETTINGS)
    assert not any(joined.root.rglob("*defrag*"))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (SETTINGS.replace('"schema": 1', '"schema": 2'), "another schema"),
        ('{"schema": 1}', "lacks a value"),
        (settings(Defrag(time_zone="Mars/Olympus"), "secret"), "does not know the time zone"),
    ],
    ids=["schema", "value", "time zone"],
)
def test_settings_that_the_timer_could_not_use_are_refused(joined, text, message):
    joined.refuses("defrag-config", message, text)


def test_a_service_of_somebody_else_is_neither_replaced_nor_removed(joined):
    joined.write(paths.UNITS / "etcd_defrag.service", THEIR_UNIT)
    joined.refuses("defrag-config", "was not created by etcd-node", SETTINGS)
    joined.changes_nothing("defrag-config --remove")


def test_an_adoption_that_is_given_up_leaves_the_former_stack_its_timer(joined):
    joined.run("defrag-config", SETTINGS)
    joined.paths.former_stack.write_text("{}")
    joined.changes_nothing("defrag-config --remove")


def test_a_node_without_the_timer_keeps_the_directory_of_its_snapshots(joined):
    joined.paths.snapshots.mkdir(parents=True)
    joined.run("defrag-config --remove")
    assert joined.paths.snapshots.exists()
