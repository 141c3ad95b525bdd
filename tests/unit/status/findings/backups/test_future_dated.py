"""A backup that is dated in the future is shown as such, and hides nothing."""

import subprocess
from dataclasses import replace

import pytest

from etcd_component.advice.remedy import Action
from etcd_component.shared.backups.backup_names import BackupName, listing
from etcd_component.shared.backups.table import format_table
from etcd_component.shared.diagnosis.machine_readings import Clock
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.shared.protocol.facts import BackupFacts
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.findings.backups.future_dated import future_findings
from etcd_component.status.output import formats
from etcd_component.status.results import ClusterView
from etcd_component.status.triage import fix
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import (
    DAY,
    NOW,
    exported,
    healthy,
    plain_certificates,
    with_facts,
    with_status,
)

__all__ = ["plain_certificates"]

PAST, FUTURE = (str(BackupName(int(NOW) + days * DAY, 7, "etcd", "0123abcd")) for days in (-1, 3))
FILES = [name + end for name in (PAST, FUTURE) for end in (".db", ".json", ".verified.json")]
TARGET = BackupFacts("far", 3600, 0, 0, NOW - 60, 0, "")


@pytest.fixture(scope="module")
def observation():
    return healthy(*desired.read(exported(cluster(3)), "test"))


def findings(observation, *views):
    for seq, view in enumerate(views, 1):
        observation = with_facts(observation, seq, backups=(replace(TARGET, **view),))
    return analyze(observation).findings


def test_the_list_has_one_clock_and_so_advises_no_deletion():
    _, row, _, *advice = format_table(listing("etcd", dict.fromkeys(FILES, 1)), NOW)
    assert "3 d in the future" in row
    assert "This machine's clock" in advice[0]
    assert FUTURE not in "".join(advice)


def with_clocks(seen, own, of_nodes):
    for seq in (1, 2, 3):
        seen = with_facts(seen, seq, readings=Readings(clock=Clock(of_nodes, own, own)))
    return replace(seen, time=own)


@pytest.mark.parametrize("error", [-DAY, DAY, 9000 * DAY])
def test_a_wrong_clock_here_is_not_blamed_on_backups_or_certificates(observation, error):
    (finding,) = findings(with_clocks(observation, NOW + error, NOW), {})
    assert (finding.key, finding.note) == ("local-clock", True)


def test_a_certificate_that_has_expired_only_here_is_not_renewed(observation):
    seen = with_clocks(observation, NOW + 9000 * DAY, NOW)
    for seq in (1, 2, 3):
        seen = with_status(seen, seq, error="expired", expired=True, certificate=b"", healthy=False)
    assert [step.action for step in fix.steps_of(analyze(seen))] == [Action.SET_CLOCK]


def test_nodes_that_are_all_behind_get_no_backup_deleted(observation):
    found = findings(with_clocks(observation, NOW, NOW - 9 * DAY), {"ahead": (PAST,), "taken": 0})
    assert not [each for each in found if PAST in each.message]


def test_the_advised_command_deletes_only_that_backup(observation, tmp_path):
    directory = tmp_path / "it's here"
    directory.mkdir()
    for name in FILES:
        (directory / name).touch()
    (finding,) = findings(observation, {"ahead": (FUTURE,), "directory": str(directory)})
    subprocess.run(["sh", "-c", finding.steps[-1].line], check=True)
    assert sorted(each.name for each in directory.iterdir()) == FILES[:3]


def test_a_shared_target_has_one_finding_until_a_later_listing_lacks_the_backup(observation):
    view = {"ahead": (FUTURE,)}
    (finding,) = findings(observation, view, view)
    assert f"delete the files {FUTURE}.* in the backup target far" in finding.message
    assert not findings(observation, view, {"taken": NOW})


def test_no_deletion_is_advised_by_one_clock_alone(observation):
    assert not findings(observation, {"ahead": (PAST,)})
    (finding,) = findings(observation, {"taken": NOW + DAY})
    assert finding.steps[0].action == Action.SET_CLOCK


@pytest.mark.parametrize("directory", ["", "/backups"])
def test_no_deletion_is_advised_without_a_quorum(observation, directory):
    target = replace(TARGET, ahead=(FUTURE,), directory=directory)
    seen = with_facts(observation, 1, backups=(target,))
    (finding,) = future_findings(ClusterView(seen, rows=()))
    assert not finding.steps


@pytest.mark.parametrize("date", ["taken", "since"])
def test_a_date_in_the_future_does_not_hide_old_backups(observation, date):
    old = {"taken": NOW - DAY}
    assert "backup-old" in [
        each.key for each in findings(observation, old, old | {date: NOW + DAY})
    ]


def test_unreadable_settings_are_not_taken_for_none(observation):
    (finding,) = analyze(with_facts(observation, 1, has_unreadable_backup_settings=True)).findings
    assert finding.key == "backup-settings"


def test_backups_of_a_machine_that_was_not_inspected_are_unknown(observation):
    def shown(**silent):
        backups = (replace(TARGET, taken=0),)
        facts = {name: replace(each, backups=backups) for name, each in observation.facts.items()}
        report = analyze(replace(observation, facts=facts | silent))
        return formats.as_text([report], width=100, colour=False)

    assert "far: none, newest verified one: none\n\n" in shown()
    text = shown(**{"etcd-1": "Connection timed out"})
    assert "far: unknown, newest verified one: unknown\nbackups of etcd-1: unknown" in text
    assert "is missing" not in text
