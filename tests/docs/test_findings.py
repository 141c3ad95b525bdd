"""`etcd-cluster help NAME` explains each finding of the status, and each rule of a refusal."""

import functools
import re

import pytest

from etcd_component.cli import explanations
from etcd_component.cli.commands import help as help_command
from etcd_component.manual import entries, pages, topics
from etcd_component.shared.operations.row import Outcome
from etcd_component.shared.operations.table_rows import ROWS
from etcd_component.status.catalogue import all_types

read_once = functools.cache(explanations.read)
INDEX = entries.read(read_once())


def words(text):
    return " ".join(re.findall(r"\w+", re.sub(r"\[help\s+\S+?\]", "", text)))


@pytest.fixture
def help_for(monkeypatch, capsys):
    monkeypatch.setattr(explanations, "read", read_once)
    monkeypatch.setattr(entries, "read", lambda _: INDEX)

    def run(name):
        help_command.run([name])
        return capsys.readouterr().out

    return run


@pytest.mark.parametrize("finding", all_types(), ids=lambda each: each.key)
def test_help_prints_the_meaning_and_severity_of_a_finding_with_links_that_open(help_for, finding):
    _, heading, shown = help_for(finding.key).partition(f"Finding of the status: {finding.key}\n")
    assert heading
    shown = re.match(r"(?s).*?\nMore: .*?\]", shown)[0]
    meaning = pages.without_links(finding.meaning)
    assert words(shown).startswith(words(f"{meaning} Severity {finding.severity.value}"))
    links = re.findall(r"(?:\[|`etcd-cluster\s+)help\s+([a-z]\S+?)[]`]", shown)
    assert links
    assert [link for link in links if not ((place := topics.find(link)) and place.text)] == []
    assert "in the repository" not in " ".join(shown.split())


@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.name)
def test_help_prints_when_a_rule_applies_and_the_way_out(help_for, row):
    shown = help_for(row.name)
    assert shown.startswith(f"Rule: {row.name}\n")
    assert topics.find(re.search(r"\[help\s+(\S+)\]", shown)[1]).text
    way_out = "is rolled back by" if row.outcome is Outcome.TAKE_BACK else "Fix"
    for part in (row.reason, way_out, *(explanations.nouns([each]) for each in row.asked)):
        assert words(part) in words(shown)
    assert all(words(way) in words(shown) for way in row.ways)


def test_a_rule_tells_what_it_refuses_from_what_would_only_fail(help_for):
    assert (
        "The rule applies while the data disk of a member is full. It refuses: rolling restart,"
        " patch release, upgrade, downgrade, CA rotation, start of certificate logins, adoption,"
        " higher quota, hand-back. These would fail, so no message advises them: creation,"
        " restore. Fix: free space or inodes on that disk."
    ) in " ".join(help_for("data-disk-full").split())


def test_no_two_findings_or_rules_share_a_name():
    names = [each.name for each in read_once()]
    assert len({*names}) == len(names) > 190
