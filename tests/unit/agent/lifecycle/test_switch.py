"""An adopted member is switched to our unit only with the data that was claimed."""

from dataclasses import replace

import pytest

from etcd_component.agent.runtime import markers
from etcd_component.etcd_api.errors import (
    AnswerTimeout,
    CertificateRefused,
    ConnectionLost,
    ConnectionRefused,
    ConnectTimeout,
    Unreachable,
    Unresolved,
)
from etcd_component.shared.adoption.adoption_record import (
    CLAIMED,
    RETURNING,
    SWITCHING,
    NodeAdoption,
)
from etcd_component.shared.diagnosis.symptom import CauseScope, SymptomRefusal
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.adopting import join, switched
from tests.unit.agent.fake_cluster import UNIT, VERSION, listed
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.codes import Code

__all__ = ["machine", "switched"]


@pytest.mark.parametrize("adopt", ["", "ab", "00AB"])
def test_the_claimed_member_is_switched(machine, switched, adopt):
    join(machine, 0xAB, adopt)
    assert switched


@pytest.mark.parametrize(
    ("cluster_id", "adopt", "message"),
    [
        (0xCD, "", "holds a member of cluster cd, but cluster ab is to be adopted"),
        (0xCD, "cd", "holds a member of cluster cd, but cluster ab is to be adopted"),
        (0xAB, "cd", "holds a member of cluster ab, but cluster cd is to be adopted"),
        (0, "ab", "holds no member, but cluster ab is to be adopted"),
    ],
)
def test_other_data_is_not_switched(machine, switched, cluster_id, adopt, message):
    with pytest.raises(Refusal, match=message):
        join(machine, cluster_id, adopt)
    assert not switched


# ---- the whole command

FORMER = "former.service"
RECORD = NodeAdoption("ab", unit=FORMER, user="etcd", version=VERSION)
SWITCHES = [f"stop {FORMER}", "start"]


@pytest.fixture
def claimed(etcd):
    """etcd-1 serves under its former unit."""
    markers.forget_membership(etcd.paths)
    markers.note_adoption(etcd.paths, RECORD)
    etcd.machine.write(etcd.paths.staged_unit, "# Written by etcd-node\n")
    etcd.running, etcd.enabled = {FORMER}, {FORMER}
    return etcd


def stays_claimed(cluster, message, **options):
    cluster.refuses("join", message, **options)
    assert cluster.state.adoption.stage == CLAIMED
    assert not cluster.paths.unit_file.exists()


def test_a_member_is_switched_once(claimed):
    assert [claimed.run("join").restarted for _ in range(2)] == [True, False]
    assert claimed.changes == SWITCHES
    assert claimed.enabled == {UNIT}
    assert claimed.is_turn_released


def test_a_machine_that_was_claimed_for_a_new_member_adopts_nothing(etcd):
    etcd.make_new()
    etcd.refuses("join", "was claimed for a new member", adopt="ab")


def test_the_switch_changes_no_minor_version(claimed):
    claimed.install("3.7.3")
    stays_claimed(claimed, "Restore etcd_version until the adoption has finished", version="3.7.3")


def test_no_member_is_switched_to_a_version_that_is_not_installed(claimed):
    stays_claimed(claimed, "is not on this machine", version="3.6.17")


def test_no_member_is_switched_to_a_missing_unit(claimed):
    claimed.paths.staged_unit.unlink()
    stays_claimed(claimed, "unit is missing")


def test_no_member_is_switched_if_patroni_would_stop_with_it(claimed):
    claimed.machine.add_patroni("BoundBy", FORMER)
    stays_claimed(claimed, "is not adopted: patroni.service has BindsTo")


@pytest.mark.parametrize("error", [CertificateRefused("unknown ca"), ConnectionLost("closed")])
def test_no_member_is_switched_to_a_certificate_that_a_peer_rejects(claimed, error):
    claimed.answer("/version", error, at=3)
    stays_claimed(claimed, "etcd-3 at .* fails with the new certificate")


def test_a_member_that_rejects_the_certificate_is_not_said_to_lack_a_quorum(claimed):
    for path in ("/version", "/readyz"):
        claimed.answer(path, CertificateRefused("unknown ca"))
    stays_claimed(claimed, "etcd-1 at .* fails with the new certificate")


@pytest.mark.parametrize(
    "error", [AnswerTimeout("no answer"), Unreachable("no route to host"), Unresolved("no name")]
)
def test_the_certificate_is_not_blamed_for_a_peer_that_does_not_answer(claimed, error):
    claimed.answer("/version", error, at=3)
    claimed.after("/readyz", lambda: claimed.down.add(3))
    stays_claimed(claimed, Code("voter-is-down"))


@pytest.mark.parametrize("error", [AnswerTimeout("no answer"), Unreachable("no route to host")])
def test_no_member_is_switched_to_a_certificate_that_a_peer_has_not_tested(claimed, error):
    claimed.answer("/version", error, at=3)
    stays_claimed(claimed, "cannot be tested, because etcd-3 does not answer")


def test_a_peer_that_was_silent_at_first_may_still_reject_the_certificate(claimed):
    claimed.answer("/version", ConnectTimeout("silent"), at=3)
    claimed.after("/readyz", lambda: claimed.answer("/version", CertificateRefused("no"), at=3))
    stays_claimed(claimed, "etcd-3 at .* fails with the new certificate")


def test_the_peers_test_the_certificate_even_if_the_peer_port_lists_none(claimed):
    claimed.answer("/members", AnswerTimeout("no answer"), at=1)
    claimed.answer("/version", CertificateRefused("unknown ca"), at=3)
    stays_claimed(claimed, "etcd-3 at .* fails with the new certificate")


@pytest.mark.parametrize("error", [AnswerTimeout("no answer"), Unreachable("no route to host")])
def test_a_learner_that_is_down_holds_up_no_switch(claimed, error):
    claimed.members[4] = listed(4, learner=True)
    for path in ("/version", "/readyz", "/health", "/metrics", "maintenance/status"):
        claimed.answer(path, error, at=4)
    assert claimed.run("join").restarted


@pytest.mark.parametrize("error", [ConnectionRefused("refused"), ConnectTimeout("silent")])
def test_the_gate_alone_decides_about_a_peer_that_is_down(claimed, error):
    claimed.answer("/version", error, at=3)
    assert claimed.run("join").restarted


def test_a_member_that_does_not_serve_is_not_switched(claimed):
    claimed.running.clear()
    stays_claimed(claimed, f"{FORMER} does not serve.*systemctl start")


@pytest.mark.parametrize("is_starting", [False, True])
def test_the_network_is_probed_for_a_member_that_runs_without_a_quorum(claimed, is_starting):
    claimed.is_starting = is_starting
    claimed.answer("/readyz", AnswerTimeout("no answer"), at=1)
    with pytest.raises(SymptomRefusal, match=f"{FORMER} does not serve: no quorum") as raised:
        claimed.run("join")
    assert raised.value.scope is CauseScope.NETWORK
    assert claimed.changes == []


def test_no_member_is_switched_while_another_is_down(claimed):
    claimed.down = {3}
    stays_claimed(claimed, Code("voter-is-down"))


def test_no_member_is_switched_without_room_for_the_snapshot(claimed):
    claimed.free_mib = 70
    stays_claimed(claimed, "the snapshot before the adoption needs", snapshot=True)


@pytest.mark.parametrize(("stage", "unit"), [(SWITCHING, FORMER), (RETURNING, UNIT)])
def test_an_interrupted_exchange_stops_no_member_while_another_is_down(claimed, stage, unit):
    markers.note_adoption(claimed.paths, RECORD.with_stage(stage))
    claimed.running, claimed.down = {unit}, {3}
    claimed.refuses("join", Code("voter-is-down"))


def test_no_member_is_switched_once_its_turn_has_expired(claimed):
    claimed.leader, claimed.stalls_while = 1, "transferring the leadership"
    claimed.refuses("join", Code("turn-not-confirmed"), ["transfer-leadership 2"])


def test_a_member_that_fails_under_our_unit_is_put_back(claimed):
    claimed.crashing = {UNIT}
    stays_claimed(claimed, "and serves again", after=[*SWITCHES, f"start {FORMER}"])


def test_a_member_is_put_back_if_our_unit_starts_another_program(claimed):
    claimed.machine.command = ["/usr/bin/etcd"]
    stays_claimed(claimed, "start something else", after=[*SWITCHES, "stop", f"start {FORMER}"])


def test_the_adoption_ends_if_the_others_do_not_see_the_switched_member(claimed):
    claimed.is_connected = False
    claimed.refuses("join", Code("peer-not-connected", name="etcd-2"), SWITCHES)


def test_a_member_that_our_unit_serves_already_is_not_restarted(claimed):
    markers.note_adoption(claimed.paths, RECORD.with_stage(SWITCHING))
    claimed.running = {UNIT}
    claimed.run("join")
    assert claimed.changes == []
    assert not claimed.state.awaits_switch


def test_an_interrupted_hand_back_ends_without_touching_the_former_etcd(claimed):
    markers.note_adoption(claimed.paths, replace(RECORD, stage=RETURNING, unit=UNIT))
    claimed.machine.write(claimed.paths.unit_file, "theirs")
    claimed.running, claimed.machine.command, claimed.down = {UNIT}, ["/usr/bin/etcd"], {3}
    claimed.refuses("join", Code("voter-is-down"))
    assert claimed.paths.unit_file.read_text() == "theirs"


@pytest.mark.parametrize("snapshot", [True, False])
def test_a_switch_keeps_a_snapshot_only_on_request(claimed, snapshot):
    claimed.run("join", snapshot=snapshot)
    assert (claimed.paths.snapshots / "before-adoption.db").exists() is snapshot


def test_a_member_that_an_interrupted_switch_has_stopped_starts_without_a_quorum(claimed):
    markers.note_adoption(claimed.paths, RECORD.with_stage(SWITCHING))
    claimed.running, claimed.down = set(), {2, 3}
    claimed.after("start", claimed.down.clear)
    claimed.run("join")
    assert claimed.changes == ["start"]


def test_a_unit_that_keeps_its_name_starts_at_boot_even_if_the_adoption_ends_early(claimed):
    markers.note_adoption(claimed.paths, replace(RECORD, unit=UNIT))
    claimed.running, claimed.enabled, claimed.machine.command = {UNIT}, {UNIT}, ["/usr/bin/etcd"]
    claimed.after("restart", claimed.machine.command.clear)
    claimed.is_connected = False
    claimed.refuses("join", Code("peer-not-connected"), ["restart"])
    assert claimed.enabled == {UNIT}


def test_a_member_that_could_not_start_again_is_not_switched(claimed, doomed):
    claimed.refuses("join", "its WAL is gone")
