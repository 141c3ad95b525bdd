"""`etcd-cluster help KEY` explains each finding of the status."""

import functools
import re

import pytest

from dev.reference.findings_page import declared_types
from etcd_component.cli.commands import help as help_command
from etcd_component.manual import entries, pages
from etcd_component.shared.operations.operations import INTERRUPTIBLE, Operation
from etcd_component.status.findings.operations.unfinished import UNFINISHED

PAGES = {
    "access": "A declared role or user that was changed by hand",
    "missed-restore": "still has the former data",
    "split-brain": "sides, that may each have accepted writes",
}
"""The keys that are also the topics of pages, which must explain them."""
MEANINGS = {each.key: pages.without_links(each.meaning) for each in declared_types()} | PAGES
HALF_DONE = {*INTERRUPTIBLE, Operation.REPAIR} - {Operation.DEFRAG}

read_index_once = functools.cache(entries.read)


def words(text):
    return " ".join(re.findall(r"\w+", re.sub(r"\[help\s+\S+?\]", "", text)))


@pytest.fixture
def help_for(monkeypatch, capsys):
    monkeypatch.setattr(entries, "read", read_index_once)

    def run(key):
        help_command.run([key])
        return words(capsys.readouterr().out)

    return run


@pytest.mark.parametrize("key", MEANINGS)
def test_help_prints_the_meaning_of_a_finding(help_for, key):
    assert words(MEANINGS[key]) in help_for(key)


@pytest.mark.parametrize("key", sorted(UNFINISHED[each].key for each in HALF_DONE))
def test_help_begins_with_the_operation_that_was_interrupted(help_for, key):
    assert "what was interrupted" in help_for(key)[:80]
