"""The status of a cluster that has other members than its state."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import UP, Edit
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import (
    exported,
    healthy,
    plain_certificates,
    with_facts,
    with_members,
    with_status,
)

__all__ = ["plain_certificates"]


@pytest.fixture(scope="module")
def observation():
    return healthy(*desired.read(exported(cluster(3)), "test"))


@pytest.mark.parametrize("has_ssh", [True, False])
def test_a_machine_is_reported_as_the_member_that_it_holds(observation, has_ssh):
    *others, last = observation.status.members
    seen = with_members(observation, *others, replace(last, name="etcd-5"))
    report = analyze(with_facts(seen, 3, instance="etcd-5") if has_ssh else replace(seen, facts={}))
    assert [row.name for row in report.rows] == ["etcd-1", "etcd-2", "etcd-5"]
    (finding,) = report.findings
    assert "that machine holds etcd-5" in finding.problem
    assert finding.steps == (Edit("etcd_seq", 5, "etcd-3"), UP)


def test_a_member_that_may_be_the_stacks_own_is_declared_and_not_removed(observation):
    two = replace(observation.cluster, members=observation.cluster.members[:2])
    report = analyze(replace(observation, cluster=two, facts={}))
    (finding,) = report.findings
    declare, then = finding.steps
    assert (declare.words, then) == ("declare 10.10.10.12 with etcd_seq: 3", UP)
    assert report.voters == 3


def test_a_member_far_ahead_of_the_leader_does_not_have_the_lag_zero(observation):
    assert analyze(with_status(observation, 3, applied=10**9)).rows[2].lag is None
