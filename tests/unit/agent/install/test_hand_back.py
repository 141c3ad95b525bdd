"""An adopted member returns to its former unit only if it can run there, and is safe to stop."""

import os
import re
from dataclasses import replace
from unittest import mock

import pytest

from etcd_component.agent.member.installation import own_files
from etcd_component.agent.member.units import unit_pin
from etcd_component.agent.runtime import claim_file, markers, node_state
from etcd_component.agent.system import locking, systemd
from etcd_component.shared.adoption.adoption_record import (
    CLAIMED,
    RETURNING,
    SWITCHING,
)
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.owner_file import OWNER_FILE
from tests.unit.agent.adopting import FORMER, HAND_BACK, adopted
from tests.unit.agent.fake_cluster import UNIT
from tests.unit.agent.fake_system import THEIR_UNIT
from tests.unit.helpers.codes import Code, refuses
from tests.unit.helpers.etcd import running

__all__ = ["adopted"]


@pytest.mark.parametrize("line", [HAND_BACK, "uninstall --owner ours --remove-data"])
def test_member_goes_back_to_its_former_unit_with_its_data(adopted, etcd, line):
    adopted.run(line)
    assert etcd.running == {FORMER}
    assert node_state.holds_member(adopted.data)
    assert not adopted.paths.claim.exists()
    assert (adopted.root / "former/server.key").read_text() == "server.key in former"


def test_destroy_hands_back_at_its_first_step_and_needs_no_disk_for_a_snapshot(adopted, etcd):
    adopted.lose_disk(paths.FINAL_SNAPSHOTS)
    adopted.run("guard --remove")
    assert etcd.running == {FORMER}


def test_destroy_does_not_hand_back_after_the_adoption_has_finished(adopted):
    adopted.run("adopted")
    adopted.changes_nothing("guard --remove")


def test_destroy_does_not_say_that_a_handed_back_etcd_was_removed(adopted, etcd, capsys):
    adopted.run(HAND_BACK)
    capsys.readouterr()
    adopted.run("uninstall --owner ours --remove-data")
    output = capsys.readouterr().out
    assert "etcd-node has no instance of cluster etcd on this machine." in output
    assert "was removed" not in output
    assert etcd.running == {FORMER}


def test_member_that_has_not_switched_is_not_restarted(adopted, etcd):
    markers.note_adoption(adopted.paths, etcd.state.adoption.with_stage(CLAIMED))
    etcd.running = {FORMER}
    adopted.changes_nothing("guard --remove")


def test_destroy_does_not_hand_back_during_another_run(adopted):
    adopted.busy_locks.add("etcd")
    adopted.refuses("guard --remove", "another etcd-node")


def test_hand_back_that_has_left_only_the_claim_can_be_repeated(adopted, etcd):
    with mock.patch.object(own_files, "remove_claim"):
        adopted.run(HAND_BACK)
    adopted.paths.adoption.unlink()
    adopted.refuses("hand-back", "there is no former unit")
    adopted.run(HAND_BACK)
    assert not adopted.paths.claim.exists()
    assert etcd.running == {FORMER}
    assert node_state.holds_member(adopted.data)


def test_member_that_was_not_adopted_is_not_handed_back(joined):
    joined.refuses(HAND_BACK, "there is no former unit")


@pytest.mark.parametrize("options", ["", "--yes", "--name etcd-1"])
def test_hand_back_needs_the_name_and_a_confirmation(adopted, options):
    adopted.refuses(f"hand-back {options}", "To confirm: .* --name etcd-1 --yes")


def test_member_is_not_handed_back_during_a_move(adopted):
    adopted.run("adopted")
    markers.begin_move(adopted.paths, "10.0.0.9")
    adopted.refuses(HAND_BACK, "the move has not finished")


def test_former_files_are_unchanged_if_the_data_is_lost(adopted, etcd):
    adopted.write(adopted.paths.pki / "ca.crt", running.OTHER_CA.pem)
    etcd.lose_data()
    adopted.refuses(
        HAND_BACK,
        Code("former-unit-without-data").saying(
            "holds no member of the cluster", "could bootstrap a new cluster"
        ),
    )


def test_member_is_not_handed_back_to_another_minor_version(adopted):
    adopted.install_etcd("usr/bin", "3.5.35")
    adopted.refuses(HAND_BACK, "is etcd 3.5.35; it was not handed back")


def test_member_is_not_handed_back_on_a_full_disk(adopted):
    adopted.free_mib = 0
    adopted.refuses(HAND_BACK, "the disk of .* is full")


def test_hand_back_does_not_stop_patroni(adopted):
    adopted.machine.add_patroni("BoundBy")
    adopted.refuses(HAND_BACK, "patroni.service")


def test_member_is_not_handed_back_while_another_is_down(adopted, etcd):
    etcd.down.add(3)
    adopted.refuses(
        HAND_BACK,
        Code("voter-is-down", waiting="etcd-3").saying("could lose its quorum; not ready: etcd-3"),
    )


def test_member_is_not_handed_back_in_the_turn_of_another(adopted, etcd):
    etcd.turn_holder = "etcd-2"
    adopted.refuses(HAND_BACK, "etcd-2 still holds the restart lock")


def test_member_is_not_stopped_after_its_turn_has_expired(adopted, etcd):
    # The trial of the former certificate comes between the health check and the stop.
    etcd.after("/readyz", lambda: etcd.after("/version", lambda: etcd.sleep(100)))
    adopted.refuses(
        HAND_BACK,
        Code("turn-not-confirmed").saying("its restart lock was not confirmed by a majority"),
    )


def test_member_returns_to_our_unit_if_the_former_one_fails(adopted, etcd):
    etcd.crashing.add(FORMER)
    with pytest.raises(Refusal, match="does not become ready under its former unit"):
        adopted.run(HAND_BACK)
    assert etcd.running == {UNIT}
    assert adopted.paths.claim.exists()


def test_turn_is_free_after_a_hand_back(adopted, etcd):
    adopted.run("guard --remove")
    assert etcd.is_turn_released


def test_destroy_does_not_repeat_the_hand_back_that_it_has_waited_for(adopted, etcd, monkeypatch):
    monkeypatch.setattr(locking, "hold", lambda *_: markers.forget_adoption(adopted.paths))
    adopted.run("guard --remove")
    assert etcd.changes == []


def test_hand_back_that_needs_no_more_restart_is_finished_on_a_full_disk(adopted, etcd):
    markers.note_adoption(adopted.paths, etcd.state.adoption.with_stage(RETURNING))
    etcd.running, adopted.free_mib = {FORMER}, 1
    adopted.run(HAND_BACK)
    assert etcd.changes == []
    assert not adopted.paths.claim.exists()


def test_hand_back_that_has_released_the_data_can_be_finished(adopted):
    """The upload directory has the same name as the owner file of the data."""
    (adopted.home / OWNER_FILE).mkdir()
    adopted.run("guard --remove")
    released = replace(claim_file.read(adopted.paths), data="", real_data="")
    adopted.write(adopted.paths.claim, str(released))
    adopted.run(HAND_BACK)
    assert (adopted.home / OWNER_FILE).exists()
    assert not adopted.paths.claim.exists()


def test_member_from_another_stack_has_no_former_unit(adopted, etcd):
    markers.note_adoption(adopted.paths, replace(etcd.state.adoption, origin="ours"))
    adopted.refuses(HAND_BACK, "there is no former unit")
    adopted.changes_nothing("guard --remove")


def test_member_that_has_lost_its_claim_is_handed_back_with_its_data(adopted, etcd):
    adopted.paths.claim.unlink()
    adopted.run(HAND_BACK)
    assert etcd.running == {FORMER}
    assert node_state.holds_member(adopted.data)


def test_repeated_hand_back_does_not_overwrite_the_copy_of_the_former_ca(adopted):
    adopted.write(adopted.paths.pki / "ca.crt", running.OTHER_CA.pem)
    adopted.write(copy := adopted.root / "former/ca.crt.before-adoption", "the original")
    adopted.run(HAND_BACK)
    assert running.OTHER_CA.pem in (adopted.root / "former/ca.crt").read_text()
    assert copy.read_text() == "the original"


@pytest.mark.parametrize("was_enabled", [True, False])
def test_former_unit_starts_at_boot_only_if_it_did_before(adopted, etcd, was_enabled):
    markers.note_adoption(adopted.paths, replace(etcd.state.adoption, was_enabled=was_enabled))
    adopted.run(HAND_BACK)
    assert etcd.enabled == ({FORMER} if was_enabled else set())


def test_advice_after_a_failed_enable_makes_the_former_unit_start_at_boot(
    adopted, etcd, monkeypatch, capsys
):
    markers.note_adoption(adopted.paths, replace(etcd.state.adoption, was_enabled=True))
    works = systemd.systemctl
    monkeypatch.setattr(systemd, "systemctl", lambda *words: words[0] != "enable" and works(*words))
    adopted.run(HAND_BACK)
    assert (etcd.running, etcd.enabled) == ({FORMER}, set())
    (advised,) = re.findall(r"next boot; run `systemctl (.*)`", "".join(capsys.readouterr()))
    assert works(*advised.split())
    assert (etcd.running, etcd.enabled) == ({FORMER}, {FORMER})


@pytest.mark.parametrize("is_shared", [True, False])
def test_former_owner_does_not_get_the_directory_with_the_keys_of_another_cluster(
    adopted, etcd, is_shared
):
    owners = {str(paths.CONFIGURATIONS): [os.getuid(), os.getgid(), 0o770]}
    markers.note_adoption(adopted.paths, replace(etcd.state.adoption, owners=owners))
    adopted.write(paths.CONFIGURATIONS / "etcd.conf", "theirs")
    if is_shared:
        adopted.write(paths.Paths("events").claim, "name=events-1\n")
    adopted.run(HAND_BACK)
    assert (paths.CONFIGURATIONS.stat().st_mode & 0o777 == 0o770) is not is_shared


def test_former_owner_gets_the_directory_after_a_crash_that_has_lost_the_record(adopted, etcd):
    owners = {str(paths.CONFIGURATIONS): [os.getuid(), os.getgid(), 0o770]}
    markers.note_adoption(adopted.paths, replace(etcd.state.adoption, owners=owners))
    adopted.write(paths.CONFIGURATIONS / "etcd.conf", "theirs")
    with (
        mock.patch.object(own_files, "remove_claim", side_effect=InterruptedError),
        pytest.raises(InterruptedError),
    ):
        adopted.run(HAND_BACK)
    adopted.paths.adoption.unlink()
    adopted.run(HAND_BACK)
    assert paths.CONFIGURATIONS.stat().st_mode & 0o777 == 0o770
    assert not paths.FORMER_ETC_OWNER.exists()


def test_failed_hand_back_does_not_finish_an_interrupted_switch(adopted, etcd):
    markers.note_adoption(adopted.paths, etcd.state.adoption.with_stage(SWITCHING))
    etcd.crashing.add(FORMER)
    with pytest.raises(Refusal, match="It stays under that unit"):
        adopted.run(HAND_BACK)
    assert UNIT not in etcd.running


@pytest.mark.parametrize("were_provided", [True, False])
def test_failed_hand_back_leaves_pigstys_files_as_they_were(adopted, etcd, were_provided):
    if were_provided:
        adopted.run("pigsty-paths")
    etcd.crashing.add(FORMER)
    with refuses("hand-back-not-ready"):
        adopted.run(HAND_BACK)
    assert (paths.CONFIGURATIONS / "server.key").exists() is were_provided


def test_unit_that_has_replaced_ours_is_not_disabled(adopted, etcd):
    markers.note_adoption(adopted.paths, etcd.state.adoption.with_stage(RETURNING))
    adopted.write(adopted.paths.unit_file, THEIR_UNIT)
    etcd.running = {FORMER}
    adopted.run(HAND_BACK)
    assert UNIT in etcd.enabled


def test_member_that_could_not_start_again_is_not_handed_back(adopted, etcd, doomed):
    with pytest.raises(Refusal, match="its WAL is gone"):
        adopted.run(HAND_BACK)
    assert etcd.changes == []


@pytest.mark.parametrize("is_enabled", [True, False])
def test_data_stays_while_the_former_unit_would_start_without_it(
    adopted, etcd, monkeypatch, is_enabled
):
    adopted.run("adopted")
    unit_pin.write(adopted.paths, FORMER)
    etcd.enabled = {UNIT, FORMER} if is_enabled else {UNIT}
    line, systemctl = "uninstall --owner ours --remove-data", systemd.systemctl
    monkeypatch.setattr(systemd, "systemctl", lambda *argv: FORMER not in argv and systemctl(*argv))
    if is_enabled:
        adopted.refuses(line, f"`systemctl disable -q {FORMER}` failed")
        systemctl("disable", "-q", FORMER)
    adopted.run(line)
    assert not node_state.holds_member(adopted.data)
