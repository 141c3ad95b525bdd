"""The advice for a member that runs, but could not start again."""

import pytest

from etcd_component.advice.remedy import DEFRAG, UP, Edit, EditKind
from etcd_component.shared.members.next_start import (
    DATA,
    DATABASE,
    INSTALLATION,
    MACHINE,
    StartObstacle,
)
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.triage import fix
from tests.unit.helpers.program.recording import cluster
from tests.unit.preview.predictions import RESTARTED, observation, predict, previous, state
from tests.unit.status.observations import (
    exported,
    healthy,
    plain_certificates,
    with_facts,
    with_status,
)

__all__ = ["observation", "plain_certificates", "predict", "previous", "state"]


def lacking(seen, kind, **more):
    return with_facts(
        seen, 1, start_obstacles=(StartObstacle(kind, "x is missing", "mend x"),), **more
    )


@pytest.mark.parametrize(
    ("size", "kind", "cure"),
    [
        (3, DATA, Edit("etcd_rejoin", 1, "etcd-1")),
        (2, DATA, Edit("etcd_restore", EditKind.SET)),
        (1, DATA, Edit("etcd_restore", EditKind.SET)),
        (1, DATABASE, DEFRAG),
    ],
)
def test_backup_comes_before_the_cure(size, kind, cure):
    seen = healthy(desired.read(exported(cluster(size)), "test")[0])
    report = analyze(lacking(seen, kind, stage="lost"))
    assert [each.key for each in report.findings if each.member] == ["cannot-restart"]
    backup, *rest = fix.steps_of(report)
    assert "snapshot save" in backup.line
    assert cure in rest


def test_other_obstacles_cost_no_data(well):
    repair = Edit("etcd_repair", 1, "etcd-1")
    assert fix.steps_of(analyze(lacking(well, INSTALLATION))) == (repair, UP)
    (step,) = fix.steps_of(analyze(lacking(well, MACHINE)))
    assert step.words == "mend x on etcd-1"


def test_preview_predicts_the_refusal_that_no_update_cures(observation, predict):
    assert predict(lacking(observation, INSTALLATION), RESTARTED) == []
    (reason,) = predict(lacking(observation, DATA), RESTARTED)
    assert "etcd-1 is not restarted: etcd runs, but could not start again" in reason


@pytest.mark.parametrize(
    ("size", "version", "is_advised"), [(2, "3.6.4", False), (2, "3.6.5", True), (1, "3.6.4", True)]
)
def test_no_defragmentation_is_advised_that_needs_a_restart(size, version, is_advised):
    seen = healthy(desired.read(exported(cluster(size)), "test")[0])
    report = analyze(lacking(with_status(seen, 1, version=version), DATABASE))
    (finding,) = (each for each in report.findings if each.key == "cannot-restart")
    assert (DEFRAG in finding.steps) == is_advised
