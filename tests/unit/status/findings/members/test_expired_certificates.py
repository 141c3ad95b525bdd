"""Certificates that have expired during an outage are judged by their recorded dates."""

import time
from dataclasses import replace

import pytest

from dev.authority import Authority
from etcd_component.advice.remedy import UP, Action, Command
from etcd_component.status.analysis import analyze
from etcd_component.status.triage.fix import steps_of
from tests.support.certificates.expiry import redated
from tests.unit.status.observations import booted, members, off, silent, with_facts

CA = Authority(name="ca")


def certificate(minutes):
    return redated(CA.issue_client()[0], CA.key, minutes=minutes)


def after_outage(*minutes_left, admin=60, is_kept=False):
    """Each member has started with a certificate that has so many minutes left, and waits."""
    seen = members(3)
    declared = tuple(
        replace(each, files=replace(each.files, certificate=certificate(left), is_kept=is_kept))
        for each, left in zip(seen.cluster.members, minutes_left, strict=True)
    )
    cluster = replace(seen.cluster, members=declared, client_certificate=certificate(admin))
    seen = replace(seen, cluster=cluster, time=time.time())
    for seq in (1, 2, 3):
        seen = booted(seen, seq)
    return seen


def expired(report):
    return [each.member for each in report.findings if each.key == "certificate-expired"]


@pytest.mark.parametrize(
    ("left", "names"), [((-1, -1, -1), [1, 2, 3]), ((-1, 60, -1), [1, 3])], ids=["all", "most"]
)
def test_members_that_wait_with_expired_certificates_need_only_an_update(left, names):
    report = analyze(after_outage(*left))
    assert expired(report) == [f"etcd-{seq}" for seq in names]
    assert steps_of(report) == (UP,)
    assert not [each for each in report.findings if "peer port" in each.message]


def test_a_certificate_with_time_left_is_not_blamed():
    assert expired(analyze(after_outage(1, 1, 1, admin=1))) == []


def test_an_expired_certificate_of_the_stack_explains_that_members_reject_it():
    seen = after_outage(60, 60, 60, admin=-1)
    for seq in (1, 2, 3):
        seen = with_facts(seen, seq)
    report = analyze(seen)
    assert [each.problem for each in report.findings if each.member] == [
        "the stack's client certificate has expired, so the member cannot be queried"
    ] * 3
    assert steps_of(report) == (UP,)


def test_no_update_is_promised_to_renew_a_kept_certificate():
    (step,) = steps_of(analyze(after_outage(-1, -1, -1, is_kept=True)))
    assert "etcd_ca_key" in step.words


def test_a_machine_that_is_still_off_is_started_first():
    first, *_ = steps_of(analyze(off(after_outage(-1, -1, -1), 3)))
    assert (first.action, first.instance) == (Action.START_MACHINE, "etcd-3")


def test_stopped_members_are_started_first_because_a_renewal_starts_none():
    seen = after_outage(-1, -1, -1)
    for seq in (1, 2, 3):
        seen = with_facts(silent(seen, seq), seq, unit="inactive")
    assert steps_of(analyze(seen)) == tuple(
        Command("systemctl start --no-block etcd", f"etcd-{seq}") for seq in (1, 2, 3)
    )
