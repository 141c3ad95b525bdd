"""A node refuses a repair after its preinstalled etcd was replaced, so the Fix is another one."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import UP, Action, Edit
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.triage.fix import steps_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import (
    during,
    exported,
    healthy,
    plain_certificates,
    with_facts,
    with_status,
)

__all__ = ["plain_certificates"]

OLD, NEW = "3.6.14", "3.6.16"
SET_VERSION = Edit("etcd_version", NEW)


def installed(*versions, install="preinstalled", **facts):
    """The stack has OLD, and the nodes' programs are these. `facts` are those of the first node."""
    model = cluster(3)
    model = replace(model, settings=replace(model.settings, install=install))
    seen = healthy(*desired.read(exported(model), "test"))
    for seq, version in enumerate(versions, 1):
        seen = with_facts(seen, seq, reported=version, **(facts if seq == 1 else {}))
    return seen


def fix(seen):
    return steps_of(analyze(seen))


@pytest.mark.parametrize("version", [NEW, "3.6.13", "3.7.3"])
def test_the_stack_follows_a_version_that_all_nodes_have(version):
    assert fix(installed(*[version] * 3)) == (Edit("etcd_version", version), UP)


def test_a_member_that_has_restarted_with_it_gets_no_repair():
    seen = with_status(installed(NEW, NEW, NEW, runs_the_files=False), 1, version=NEW)
    assert {each.key for each in analyze(seen).findings} == {"version-preinstalled"}
    assert fix(seen) == (SET_VERSION, UP)


@pytest.mark.parametrize("versions", [(NEW, OLD, OLD), (NEW, "3.6.15", OLD)])
def test_the_other_nodes_get_the_newest_version_first(versions):
    *installs, edit, up = fix(installed(*versions))
    assert [each.instance for each in installs] == ["etcd-2", "etcd-3"]
    assert all(f"install etcd {NEW}" in each.words for each in installs)
    assert (edit, up) == (SET_VERSION, UP)


@pytest.mark.parametrize(
    "versions", [("3.5.33",) * 3, ("3.8.0",) * 3, ("3.7.0-rc.1",) * 3, ("3.6.13", OLD, OLD)]
)
def test_a_version_that_the_stack_should_not_follow_is_taken_back(versions):
    steps = fix(installed(*versions))
    assert [each.instance for each in steps] == [
        f"etcd-{seq}" for seq, each in enumerate(versions, 1) if each != OLD
    ]
    assert all(f"install etcd {OLD}" in each.words for each in steps)


def test_no_older_program_is_advised_once_the_cluster_has_a_later_format():
    seen = with_status(installed(*["3.8.0"] * 3), 1, version="3.8.0", cluster_version="3.8.0")
    assert {each.action for each in fix(seen)} == {Action.DECIDE}


def test_the_repair_of_another_fault_comes_with_the_version():
    seen = with_status(installed(NEW, NEW, NEW, unit="inactive"), 1, error="refused", reached=False)
    assert fix(seen) == (SET_VERSION, Edit("etcd_repair", 1, "etcd-1"), UP)


def test_an_update_that_the_node_has_refused_is_not_merely_repeated():
    assert fix(during(installed(NEW, NEW, NEW), Operation.RESTART, 1)) == (SET_VERSION, UP)


def test_a_repair_still_cures_the_programs_of_an_archive_and_a_wrong_link():
    repair = (Edit("etcd_repair", 1, "etcd-1"), UP)
    assert fix(installed(NEW, install="archive")) == repair
    assert fix(installed(OLD, version="3.6.0")) == repair
