"""A machine that answers, or whose bastion fails, is not taken for one that is down."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import Action
from etcd_component.shared.diagnosis.links import ANSWERED, DROPPED, Link, Network
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.ssh import Login
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.diagnosis.failures import Kind, kind_of
from etcd_component.status.analysis import analyze
from etcd_component.status.output import formats
from etcd_component.status.triage import fix
from tests.unit.status.observations import (
    NO_LEADER,
    off,
    plain_certificates,
    with_facts,
    with_status,
)

__all__ = ["plain_certificates"]

GATE = Login("gate", 22, "hop", host_key="ssh-ed25519 AAAA")
LOGIN = replace(GATE, host="node", user="admin", sudo=True, bastion=GATE)
CHANGED = (
    "The fingerprint for the ECDSA key sent by the remote host is\nSHA256:new.\r\n"
    "Host key for {} has changed\r\nHost key verification failed.\r\n"
)
CLOSED = "kex_exchange_identification: Connection closed by remote host\r\n"


@pytest.mark.parametrize("silent", [(3,), (2, 3), (1, 2, 3)])
@pytest.mark.parametrize(
    ("status", "log", "advice"),
    [
        (255, CHANGED.format("node"), "relogin --host-key SHA256:new"),
        (255, CHANGED.format("bastion") + CLOSED, "ecdsa_key.pub` on the console of gate"),
        (255, "admin@node: Permission denied (publickey).", "of admin on node"),
        (255, "hop@gate: Permission denied (publickey).\n" + CLOSED, "of hop on gate"),
        (255, "Received disconnect: Too many authentication failures", "authorized_keys"),
        (255, "ssh: connect to host gate port 22: No route\n" + CLOSED, "start the bastion gate"),
        (255, "debug1: Authenticating to 10.10.10.12:22 as 'root'", "log of sshd"),
        (1, "sudo: Ein Passwort ist notwendig", "admin ALL=(ALL) NOPASSWD: ALL"),
        (1, "sudo-rs: interactive authentication is required", "NOPASSWD"),
        (1, "sudo: Account or password is expired", "chage -l"),
        (127, "fish: Unknown command: sudo\nfish:\nsudo -n sh\n^", "install the package sudo"),
        (1, "Password change required but no TTY available.", "chage -l"),
    ],
)
def test_the_fix_mends_the_login(well, silent, status, log, advice):
    seen = with_status(well, 1, **NO_LEADER) if silent == (2, 3) else well
    for seq in silent:
        seen = off(seen, seq)
    reasons = {f"etcd-{seq}": failure_reason(LOGIN, status, log) for seq in silent}
    report = analyze(replace(seen, facts={**seen.facts, **reasons}))
    assert advice in str(fix.steps_of(report))
    steps = [step for each in report.findings for step in each.remedy.steps]
    assert Action.START_MACHINE not in [getattr(step, "action", None) for step in steps]


@pytest.mark.parametrize(
    ("status", "log", "kind"),
    [
        (255, "stdio forwarding failed\n" + CLOSED, None),
        (255, "Connection timed out during banner exchange", None),
        (1, "sudo: unable to resolve host node", Kind.OTHER),
        (1, "sudo: a warning\netcd-node: the disk is full", Kind.OTHER),
    ],
)
def test_other_failures_are_no_refusal(status, log, kind):
    assert kind_of(failure_reason(LOGIN, status, log)) is kind


@pytest.mark.parametrize("outcome", [ANSWERED, DROPPED])
def test_a_machine_that_a_peer_reaches_needs_no_start(well, outcome):
    network = Network((Link("etcd-3", "10.10.10.12", 2380, outcome),))
    steps = fix.steps_of(analyze(with_facts(off(well, 3), 1, readings=Readings(network=network))))
    assert (steps[0].action is Action.START_MACHINE) is (outcome == DROPPED)


def test_a_rate_limit_is_a_note(well):
    (finding,) = analyze(with_facts(well, 1, ssh_limit="limited")).findings
    assert (finding.key, finding.note) == ("ssh-limit", True)


def test_a_missing_password_for_sudo_is_printed_once_for_all_machines(well):
    members = tuple(
        replace(e, login=replace(LOGIN, host=f"{e.name}.test")) for e in well.cluster.members
    )
    facts = {e.name: failure_reason(e.login, 1, "sudo: a password is required") for e in members}
    report = analyze(replace(well, cluster=replace(well.cluster, members=members), facts=facts))
    text = formats.as_text([report], width=1000, colour=False)
    assert [text.count(each) for each in ("cannot become root", "visudo")] == [1, 1]
    assert "etcd-1, etcd-2, etcd-3: node not inspected" in text
    assert text.rstrip().endswith("(likewise on etcd-2.test and etcd-3.test).")
    assert [each.member for each in report.findings] == [*facts]
