"""A failed step blames only a cause that can have led to its failure."""

import errno
from unittest.mock import Mock

import pytest

from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.process import readiness
from etcd_component.agent.probes import survey
from etcd_component.agent.runtime import frame
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.errors import AnswerTimeout, PermissionDenied
from etcd_component.shared.diagnosis.links import Network
from etcd_component.shared.diagnosis.machine_readings import EtcdExit, Flushes
from etcd_component.shared.diagnosis.symptom import CauseScope, SymptomRefusal
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.command_lines import ROLLOUT, events, start
from tests.unit.helpers.etcd.observed import REJECTED_LINKS

__all__ = ["events", "start"]


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (AnswerTimeout("x"), ". As a result"),
        (PermissionDenied("x"), ". Perhaps as a result"),
        (frame.TimeLimit(), ". Perhaps as a result"),
        (OSError(errno.EROFS, "x", "/etc/x"), "Mount that file system read-write"),
        (SymptomRefusal("etcd-3 is away", "Start it", scope=CauseScope.NETWORK), "away. Start it"),
    ],
)
def test_a_slow_disk_does_not_explain_every_failure(machine, start, monkeypatch, error, words):
    machine.configure()
    monkeypatch.setattr(frame.Subcommand, "load", lambda _: Mock(side_effect=error))
    monkeypatch.setattr(systemd, "journal", lambda *_: "")
    survey.PROBES["flushes"] = lambda _: Flushes(2, 3)
    assert words in start(ROLLOUT)[1]


def test_only_the_network_explains_a_voter_that_does_not_answer(etcd):
    etcd.down = {2}
    with pytest.raises(SymptomRefusal, match="could lose its quorum") as raised:
        etcd.run("rollout")
    survey.PROBES.update(flushes=lambda _: Flushes(2, 3), network=lambda _: Network(REJECTED_LINKS))
    message = survey.explain(etcd.paths, "", raised.value.problem, raised.value.scope)
    assert "open port 2380" in message
    assert "disk" not in message


@pytest.mark.parametrize(
    ("words", "is_blamed"),
    [
        ("", True),
        ("cannot fetch cluster info from peer urls", True),
        ("lookup m2: no such host", True),
        ("walpb: crc mismatch", False),
        ("failed to verify flags", False),
    ],
)
def test_a_firewall_does_not_explain_a_crash_on_the_machine(etcd, words, is_blamed):
    ending = EtcdExit(last_words=words)
    survey.PROBES.update(ending=lambda _: ending, network=lambda _: Network(REJECTED_LINKS))
    run = Mock(options=Mock(peers=""))
    with pytest.raises(Refusal, match="does not become ready") as raised:
        readiness.fail_with_diagnosis(run, etcd.instance, EtcdClient(etcd.paths.pki), "it fails")
    assert ("open port 2380" in str(raised.value)) is is_blamed
