"""A member restarts without the health gate only if the CA that it started with has expired."""

import base64
import time
from dataclasses import replace
from unittest import mock

import pytest

from dev.authority import Authority
from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.lifecycle import rollout
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.process import readiness, shutdown, start
from etcd_component.agent.pki import certificate_trial, expired_ca
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.errors import CertificateRefused, ConnectionRefused
from tests.support.certificates.expiry import redated
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.installed import install_tls

__all__ = ["install_tls", "machine"]

OWN, OTHER = Authority(), Authority(name="another CA")


def files_of(authority, days):
    certificate, key = authority.issue_client()
    return {
        "ca_crt": redated(authority.pem, authority.key, days=days),
        "server_crt": certificate,
        "server_key": key,
        "revoked_crl": base64.b64encode(authority.crl()).decode() + "\n",
    }


@pytest.fixture
def started_with(machine, install_tls, monkeypatch):
    def begin(days):
        install_tls(**files_of(OWN, days))
        machine.configure(f"{JOINED}\n")
        machine.have_data()
        machine.write(machine.paths.started, start.start_inputs(machine.paths))
        machine.unit = replace(machine.unit, active="active")
        calls = mock.Mock()
        monkeypatch.setattr(shutdown, "begin", calls.restart)
        monkeypatch.setattr(readiness, "wait_and_explain", calls.wait)
        monkeypatch.setattr(certificate_trial, "check_new_certificate", calls.trial)
        return calls

    return begin


@pytest.mark.parametrize("new", [OWN, OTHER], ids=["same key", "another key"])
@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [(-1, 30, ["restart", "wait"]), (1, 30, ["trial"]), (-2, -1, [])],
)
def test_only_a_valid_ca_after_an_expired_one_restarts_at_once(
    started_with, install_tls, new, before, after, expected
):
    calls = started_with(before)
    install_tls(**files_of(new, after))
    assert [name for name, *_ in calls.mock_calls] == expected


def test_a_ca_that_is_not_valid_yet_restarts_at_once_too(started_with, install_tls, machine):
    calls = started_with(30)
    machine.write(machine.paths.pki / "ca.crt", redated(OWN.pem, OWN.key, age=-2, days=30))
    install_tls(**files_of(OWN, 30))
    assert [name for name, *_ in calls.mock_calls] == ["restart", "wait"]


def test_run_that_ended_before_the_restart_is_completed_once(started_with, install_tls):
    calls, new = started_with(-1), files_of(OTHER, 30)
    calls.restart.side_effect = [KeyboardInterrupt, None]
    with pytest.raises(KeyboardInterrupt):
        install_tls(**new)
    install_tls(**new)
    install_tls(**new)
    assert calls.restart.call_count == 2


def test_ca_may_expire_between_its_renewal_and_the_rollout(started_with, install_tls, machine):
    started_with(1)
    install_tls(**files_of(OWN, 30))
    assert not expired_ca.is_locked_out(machine.paths, node_state.read(machine.paths))
    with mock.patch("time.time", return_value=time.time() + 2 * 86400):
        assert expired_ca.is_locked_out(machine.paths, node_state.read(machine.paths))
        machine.write(machine.paths.started, start.start_inputs(machine.paths))
        assert not expired_ca.is_locked_out(machine.paths, node_state.read(machine.paths))


@pytest.mark.parametrize(
    ("present", "new", "count"),
    [
        (OWN.pem, redated(OWN.pem, OWN.key, days=400), 0),
        (redated(OWN.pem, OWN.key, days=-1), OTHER.pem, 0),
        (OWN.pem, Authority().pem, 1),
        (OWN.pem, Authority(name="renamed", key=OWN.key).pem, 1),
    ],
    ids=["renewed", "expired", "another key", "another name"],
)
def test_only_a_valid_ca_without_a_renewal_counts_as_dropped(present, new, count):
    assert len(certificate_trial.dropped_authorities(present, new)) == count


@pytest.mark.parametrize("peer", [CertificateRefused, ConnectionRefused])
def test_rollout_awaits_no_quorum_while_a_peer_has_the_expired_ca(
    started_with, install_tls, machine, monkeypatch, peer
):
    calls = started_with(1)
    install_tls(**files_of(OWN, 30))
    machine.write(machine.paths.known_peers, "etcd-2=https://10.0.0.2:2380\n")
    monkeypatch.setattr(software, "is_linked", lambda *_: True)
    monkeypatch.setattr(readiness, "await_member", calls.await_quorum)
    client = mock.Mock(**{"versions.side_effect": peer("refused")})
    step = rollout.Rollout(mock.Mock(), Instance.load(machine.paths), mock.Mock(client=client))
    with mock.patch("time.time", return_value=time.time() + 2 * 86400):
        assert step._waits_for_new_ca(node_state.read(machine.paths)) == (
            peer is CertificateRefused
        )
    assert calls.restart.called
    assert calls.await_quorum.called == (peer is ConnectionRefused)


def test_member_that_has_left_is_not_restarted_for_a_new_ca(started_with, install_tls, machine):
    calls = started_with(1)
    install_tls(**files_of(OWN, 30))
    markers.note_left(machine.paths, [])
    with mock.patch("time.time", return_value=time.time() + 2 * 86400):
        assert not expired_ca.restart_if_locked_out(
            Instance.load(machine.paths), node_state.read(machine.paths)
        )
    calls.restart.assert_not_called()


def test_member_that_could_not_start_again_keeps_running(started_with, install_tls, doomed):
    calls = started_with(-1)
    with mock.patch.object(expired_ca.next_start, "find_data_obstacles", doomed):
        install_tls(**files_of(OWN, 30))
    doomed.assert_called()
    calls.restart.assert_not_called()
