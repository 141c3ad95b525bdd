"""A machine is claimed only if it passes the preflight, and no other member needs it."""

import os
import re
from dataclasses import replace
from unittest import mock

import pytest

from etcd_component.agent.adopt import discover
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.units import boot_drop_in, services
from etcd_component.agent.preflight import fapolicyd
from etcd_component.agent.runtime import claim_file, markers, node_state
from etcd_component.agent.runtime.claim_file import Claim
from etcd_component.agent.system import host
from etcd_component.shared.adoption.adoption_record import SWITCHING, NodeAdoption
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.node_services import BACKUP, SERVICES
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.claims import PACKAGED_ONLY, claim
from tests.unit.agent.fake_cluster import UNIT, VERSION
from tests.unit.agent.fake_system import OUR_UNIT, THEIR_UNIT
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd import running


def test_free_machine_is_claimed(system):
    system.run(claim(system))
    assert claim_file.read(system.paths).owner == "ours"


@pytest.mark.parametrize("option", ["--owner", "--name", "--address", "--data"])
def test_incomplete_claim_is_not_written(system, option):
    system.refuses(re.sub(rf"{option} \S+", "", claim(system)), "`claim` needs --owner")


def test_a_claim_deletes_a_stale_marker_and_begins_the_list_of_own_data(joined):
    markers.note_restore_done(joined.paths, 1)
    joined.paths.restore_stopped.touch()
    joined.run(claim(joined))
    assert (joined.paths.restore_stopped.exists(), joined.paths.own_data.exists()) == (False, True)


def test_preflight_command_fails_with_a_finding(system):
    system.ports[2379] = "`nginx`"
    system.refuses(f"preflight --data {system.data}", "port 2379 is in use by `nginx`")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--address 10.0.0.9", "the address 10.0.0.9 is not on this machine"),
        ("--address 10.0.0.5", "add 10.0.0.1 to etcd_cert_names"),
        ("--listen-address 10.0.0.9", "the listen address 10.0.0.9 is not on this machine"),
        ("--moved-from 10.0.0.9", "was a member on 10.0.0.9, and its data is not in"),
        ("--client-port 443", "etcd has no privileges, so it cannot listen on the port 443"),
        ("--peer-port 1023", "etcd has no privileges, so it cannot listen on the port 1023"),
        ("--method preinstalled", "`etcd` is not on root's PATH"),
        (f"--quota {1 << 59}", "would be full before etcd stops writing"),
        ("--clock 1", "s ahead of the machine that runs Pulumi"),
    ],
)
def test_machine_is_not_claimed_with_settings_that_do_not_fit_it(system, options, message):
    system.refuses(claim(system, options), message)


def test_a_low_port_passes_only_while_the_kernel_allows_it(system):
    setting = host.PROC / "sys/net/ipv4/ip_unprivileged_port_start"
    system.write(setting, "443\n")
    system.run(claim(system, "--client-port 443"))
    system.write(setting, "1024\n")
    system.refuses(claim(system, "--client-port 443"), "cannot listen on the port 443")


def test_a_member_keeps_the_ports_that_it_has(joined):
    """A drop-in of the user may give it the privilege."""
    joined.write(host.PROC / "sys/net/ipv4/ip_unprivileged_port_start", "3000\n")
    joined.run(claim(joined))
    joined.refuses(claim(joined, "--client-port 2479"), "cannot listen on the port 2479")


def neighbour(node, port, data):
    other = Claim("theirs", "events-1", "10.0.0.1", port, 2480, str(data), str(data))
    node.write(Paths("events").claim, str(other))


FAULTS = [
    ("systemd is not the init system", lambda it: (it.root / "run/systemd/system").rmdir()),
    (
        Code("programs-missing", missing="useradd").saying("these programs are missing: useradd"),
        lambda it: it.missing.add("useradd"),
    ),
    ("no release for the architecture", lambda it: setattr(it, "architecture", "riscv64")),
    ("the peer port 2380 is in use", lambda it: it.ports.update({2380: "`nginx`"})),
    (
        Code("port-claimed", port=2379, other="events-1 of cluster events"),
        lambda it: neighbour(it, 2379, it.root / "events"),
    ),
    (Code("data-directory-shared"), lambda it: neighbour(it, 2479, it.data)),
    ("which holds snapshots", lambda it: it.data.symlink_to(paths.SNAPSHOTS)),
    ("data is not a directory", lambda it: it.write(it.data, "")),
    (Code("data-directory-not-empty"), lambda it: it.write(it.data / "PG_VERSION", "17")),
    (
        Code("unit-file-unmanaged", unit="etcd.service"),
        lambda it: it.write(it.paths.unit_file, THEIR_UNIT),
    ),
    (
        Code("unit-file-unmanaged", unit="etcd_fence.service"),
        lambda it: it.write(it.paths.fence_unit_file, THEIR_UNIT),
    ),
    ("patroni.service", lambda it: it.machine.add_patroni("ConflictedBy")),
    ("which is hidden from etcd", lambda it: it.data.symlink_to(it.home / "data")),
    ("opt/etcd is not a directory", lambda it: it.write(paths.SOFTWARE, "")),
    (Code("noexec-mount"), lambda it: it.mount(it.root / "usr", options="noexec")),
    ("the user etcd has the ID 0", lambda it: it.add_user("etcd", uid=0)),
    (
        Code("drop-in-changes-start"),
        lambda it: it.write(paths.UNITS / f"{UNIT}.d/a.conf", THEIR_UNIT),
    ),
    ("data, but it is not mounted", lambda it: it.lose_disk(it.data)),
    ("only 511 MiB are free", lambda it: setattr(it, "free_mib", 511)),
    ("is empty after a reboot", lambda it: it.mount(it.root, "tmpfs")),
    ("every user can write to", lambda it: it.home.chmod(0o777)),
]
"""What is wrong with a machine, by the code or the words of its finding."""


@pytest.mark.parametrize(("message", "cause"), FAULTS)
def test_machine_with_a_fault_is_not_claimed(system, message, cause):
    cause(system)
    system.refuses(claim(system, "--method upload"), message)


@pytest.mark.parametrize(
    ("denied", "message"), [(os.W_OK, "units is not writable"), (os.X_OK, "etcd cannot enter")]
)
def test_machine_with_closed_directories_is_not_claimed(system, monkeypatch, denied, message):
    monkeypatch.setattr(os, "access", lambda _, mode: mode != denied)
    system.refuses(claim(system), message)


def test_machine_whose_fapolicyd_denies_etcd_is_not_claimed(system, machine):
    system.write(fapolicyd.CONFIGURATION / "fapolicyd.conf", "permissive = 0\n")
    system.write(fapolicyd.CONFIGURATION / "compiled.rules", PACKAGED_ONLY)
    machine.unit = replace(machine.unit, active="active")
    system.refuses(claim(system), "fapolicyd lets only root run")


def test_machine_is_not_claimed_for_a_package_that_would_stop_another_etcd(system):
    system.write(system.paths.unit_file, THEIR_UNIT)
    system.refuses(
        claim(system, "--cluster events --method package"), Code("package-stops-other-etcd")
    )


def findings(node, options=""):
    with pytest.raises(Refusal) as refused:
        node.run(claim(node, options))
    return str(refused.value).split("\n  - ")[1:]


def close(monkeypatch, directory):
    access = os.access
    monkeypatch.setattr(
        os, "access", lambda path, mode: path != str(directory) and access(path, mode)
    )


def test_preinstalled_etcd_must_be_open_to_its_user(system, monkeypatch):
    system.install_etcd("usr/bin", VERSION)
    close(monkeypatch, system.root / "usr/bin")
    system.refuses(claim(system, "--method preinstalled"), "etcd cannot enter .*/usr/bin ")


def test_hidden_home_directory_is_not_advised_to_be_opened(system, monkeypatch):
    system.install_etcd("usr/bin", VERSION)
    programs = system.root / "usr/bin"
    programs.symlink_to(programs.rename(system.home / "bin"))
    close(monkeypatch, system.home)
    data, program = findings(system, f"--method preinstalled --data {system.home}/data")
    assert "set etcd_data to a directory outside" in data
    assert f"make {programs} a real directory" in program


def test_disk_below_a_missing_one_is_not_measured(system):
    system.lose_disk(system.data)
    system.free_mib = 511
    (finding,) = findings(system)
    assert "is not mounted" in finding


def test_data_of_another_cluster_is_recognized_through_a_link(system):
    (system.root / "events").symlink_to(system.data)
    neighbour(system, 2479, system.root / "events")
    system.refuses(claim(system), "which holds the data of events-1")


def test_advice_to_adopt_a_running_etcd_precedes_the_advice_to_stop_it(system, found, monkeypatch):
    monkeypatch.setattr(discover, "read_configurations", lambda: found)
    system.ports[2379] = ""
    first, second = findings(system)
    assert "leave it running" in first
    assert f"in use by the unit {UNIT}" in second


def test_passed_preflight_reports_the_round_trips(system, capsys):
    system.changes_nothing(f"preflight --data {system.data} --peers etcd-2=https://10.0.0.2:2380")
    assert "round trips up to 1.0 ms" in capsys.readouterr().out


# ---- a machine with a member


def test_claim_with_a_wrong_number_is_replaced_without_stopping_a_unit(system, machine):
    system.run(claim(system))
    machine.systemctl_calls.clear()
    system.run(claim(system, "--name etcd-4"))
    assert claim_file.read(system.paths).name == "etcd-4"
    assert not any(UNIT in call for call in machine.systemctl_calls)


@pytest.mark.parametrize("options", ["--owner theirs", "--name etcd-4"])
def test_machine_of_a_member_is_not_claimed_for_another(joined, options):
    joined.refuses(claim(joined, options), "(?s)preflight failed.*etcd-1")


def test_stopped_member_is_replaced_only_after_its_cluster_has_removed_it(joined, etcd):
    joined.write(joined.paths.pki / "server.key", "key")
    etcd.running.clear()
    joined.refuses(claim(joined, "--name etcd-4"), "(?s)preflight failed.*etcd-1")
    del etcd.members[1]
    joined.run(claim(joined, "--name etcd-4"))
    assert [*joined.data.glob("member.removed-*/wal/0.wal")]


def test_member_that_serves_is_not_replaced_whatever_its_former_peers_say(joined, etcd):
    joined.write(joined.paths.pki / "server.key", "key")
    del etcd.members[1]
    joined.refuses(claim(joined, "--name etcd-4"), "(?s)preflight failed.*etcd-1")


def test_member_keeps_its_data_directory(joined):
    joined.refuses(claim(joined, f"--data {joined.root}/other"), "does not move the data")


def test_member_whose_data_directory_leads_elsewhere_is_not_claimed(joined):
    other = joined.data.rename(joined.root / "other")
    joined.data.symlink_to(other)
    joined.refuses(claim(joined), "restore the link or the mount")
    joined.lose_disk(other)
    joined.refuses(claim(joined), Code("disk-not-mounted", point=str(other)))


def test_corrected_attempt_does_not_delete_files_in_its_former_directory(joined, etcd):
    etcd.make_new()
    joined.write(joined.data / "notes", "theirs")
    joined.run(claim(joined, f"--data {joined.root}/other"))
    assert (joined.data / "notes").exists()


def test_failed_attempt_gives_way_to_the_etcd_that_its_unit_hides(joined, etcd):
    etcd.make_new()
    etcd.running.add(UNIT)
    joined.machine.command = ["/usr/bin/etcd"]
    with pytest.raises(Refusal, match="runs a program that was not started by etcd-node"):
        joined.run(claim(joined))
    assert not joined.paths.unit_file.exists()
    assert etcd.changes == []


# ---- adoptions

ADOPT = f"--adopt {running.CLUSTER_ID:x}"


@pytest.fixture
def found(system, monkeypatch):
    """The etcds that run on the machine."""
    pki = {name: f"{system.root}/former/{name}" for name in ("ca", "cert", "key")}
    members = [running.found(data_dir=str(system.data), client=pki, peer=pki)]
    monkeypatch.setattr(discover, "members", lambda: members)
    return members


def test_adoption_needs_a_cluster_id(system):
    system.refuses(claim(system, "--adopt prod"), "cluster ID in hexadecimal, not `prod`")


def test_adoption_needs_a_running_etcd(system):
    system.refuses(claim(system, ADOPT), Code("adopt-no-etcd").saying("no etcd runs"))


def test_member_of_another_cluster_is_not_adopted(system, found):
    system.refuses(claim(system, "--adopt ff"), f"{running.CLUSTER_ID:x}")


def test_unhealthy_member_is_not_adopted(system, found):
    found[0] = replace(found[0], unhealthy="ALARM NOSPACE")
    system.refuses(claim(system, ADOPT), "unhealthy: ALARM NOSPACE")


def test_adoption_writes_through_no_link_of_the_former_user(system, found):
    paths.CONFIGURATIONS.mkdir(parents=True)
    system.paths.etc.symlink_to(system.home)
    system.refuses(claim(system, ADOPT), Code("directory-not-of-root"))


@pytest.mark.root
def test_interrupted_adoption_records_the_former_owner_and_only_what_exists(system, found):
    paths.CONFIGURATIONS.mkdir(parents=True)
    paths.CONFIGURATIONS.chmod(0o770)
    with (
        mock.patch.object(markers, "note_adoption", side_effect=InterruptedError),
        pytest.raises(InterruptedError),
    ):
        system.run(claim(system, ADOPT))
    system.run(claim(system, ADOPT))
    record = node_state.read(system.paths).adoption
    assert record.owners == {str(paths.CONFIGURATIONS): [0, 0, 0o770]}
    assert found[0].client.key not in record.former_files
    assert not paths.FORMER_ETC_OWNER.exists()


@pytest.mark.root
def test_interrupted_switch_goes_on_only_with_the_same_settings(joined, etcd, found):
    record = NodeAdoption(f"{running.CLUSTER_ID:x}", SWITCHING, unit=UNIT)
    markers.note_adoption(joined.paths, record)
    joined.refuses(claim(joined, "--client-port 2479"), "is being adopted with other settings")
    found.clear()
    joined.run(claim(joined))
    assert etcd.state.adoption == record


def test_member_is_not_taken_over_for_another_cluster(joined, found):
    joined.refuses(claim(joined, "--owner new --adopt ff"), f"{running.CLUSTER_ID:x}")


def test_former_stack_cannot_take_its_member_back(joined, found):
    joined.run(claim(joined, f"{ADOPT} --owner new"))
    joined.refuses(claim(joined, ADOPT), Code("stack-superseded", cluster="etcd"))


def test_member_that_another_stack_is_adopting_is_not_inspected(joined, monkeypatch):
    monkeypatch.setattr(discover, "members", lambda: pytest.fail("it is inspected"))
    markers.note_adoption(joined.paths, NodeAdoption("ab"))
    joined.refuses(claim(joined, "--owner theirs --name etcd-7 --adopt ff"), "another stack")


def test_attempt_with_a_corrected_port_keeps_its_data_directory(joined, etcd, monkeypatch):
    etcd.make_new()
    monkeypatch.setattr(data_directory, "remove", lambda *_: pytest.fail("it is deleted"))
    joined.run(claim(joined, "--peer-port 2480"))
    assert claim_file.read(joined.paths).peer_port == 2480


def test_takeover_is_finished_without_the_record_of_a_former_unit(joined, etcd, found):
    joined.run(claim(joined, f"{ADOPT} --owner new"))
    joined.run("adopted --owner new")
    assert (etcd.state.is_taken_over, etcd.state.adoption) == (False, None)


def test_stack_that_has_given_up_a_repeated_takeover_can_try_again(joined, found):
    line = claim(joined, f"{ADOPT} --owner new")
    for step in (line, line, "uninstall --owner new", line):
        joined.run(step)
    assert claim_file.read(joined.paths).owner == "new"


def test_repeated_takeover_takes_a_raised_counter_as_done(joined, etcd, found):
    for number in (1, 2):
        joined.run(claim(joined, f"{ADOPT} --owner new --rejoin {number}"))
    assert etcd.state.rejoin_done == 2


def test_member_that_has_lost_its_configuration_is_given_back(joined, found):
    joined.run(claim(joined, f"{ADOPT} --owner new"))
    joined.paths.configuration.unlink()
    joined.run("uninstall --owner new")
    assert claim_file.read(joined.paths).owner == "ours"


# ---- services that the stack lacks

NAMES = tuple(each.name for each in SERVICES)


@pytest.fixture
def served(joined):
    """A member with all services."""
    own = joined.paths
    for unit in (each.unit(own) for each in SERVICES if each.units):
        joined.write(paths.UNITS / f"{unit}.timer", OUR_UNIT)
    for file in (own.backup_settings, own.etc / "as-put.pigsty"):
        joined.write(file, "")
    joined.run("leader-zone --owner ours --voter etcd-1")
    return joined


@pytest.mark.parametrize("name", NAMES)
def test_claim_prunes_only_the_named_service(served, etcd, name):
    served.run(claim(served, f"--prune {name}"))
    assert {*NAMES} - {*services.list_installed(served.paths)} == {name}
    assert UNIT in etcd.running


def test_timer_of_somebody_else_is_no_service_to_prune(joined, capsys):
    joined.write(timer := paths.UNITS / f"{BACKUP.unit(joined.paths)}.timer", THEIR_UNIT)
    assert services.list_installed(joined.paths) == ()
    joined.run(claim(joined, "--prune backup"))
    assert timer.exists()
    assert "removed" not in capsys.readouterr().out


def test_machine_is_not_claimed_for_a_service_whose_unit_is_somebody_elses(system):
    timer = f"{BACKUP.unit(system.paths)}.timer"
    system.write(paths.UNITS / timer, THEIR_UNIT)
    system.refuses(claim(system, "--service backup"), Code("unit-file-unmanaged", unit=timer))
    system.run(claim(system))


def test_unfinished_takeover_prunes_nothing(served, found):
    for options in (ADOPT, ""):
        served.run(claim(served, f"{options} --owner new --prune backup"))
    # The preference of the former stack has no effect.
    assert {*NAMES} - {*services.list_installed(served.paths)} == {"leader-zone"}


# ---- what a claim leaves alone


def test_claim_keeps_the_lock_that_it_holds(system):
    system.write(lock := paths.RUN / "locks/machine.lock", "")
    system.run(claim(system))
    assert lock.exists()


def test_claim_without_an_adoption_leaves_others_their_access_to_etc(system):
    paths.CONFIGURATIONS.mkdir(parents=True)
    paths.CONFIGURATIONS.chmod(0o775)
    system.run(claim(system))
    assert paths.CONFIGURATIONS.stat().st_mode & 0o777 == 0o775


def test_claim_at_the_same_address_begins_no_move(joined, etcd):
    joined.run(claim(joined))
    assert not etcd.state.is_moving


def test_claim_changes_the_boot_order_only_of_our_unit(system):
    system.run(claim(system))
    assert not boot_drop_in.drop_in(system.paths).exists()
    system.write(system.paths.unit_file, OUR_UNIT)
    system.run(claim(system))
    assert boot_drop_in.is_intact(system.paths)


def test_attempt_that_has_lost_its_settings_can_be_corrected(joined, etcd):
    etcd.make_new()
    joined.paths.settings.unlink()
    joined.run(claim(joined, "--peer-port 2480"))
    assert claim_file.read(joined.paths).peer_port == 2480


# ---- files of release 0.1

FIRST_OWNER = "a" * 16


def test_machine_that_release_0_1_never_configured_is_claimed(system):
    system.write(system.paths.first_owner, f"{FIRST_OWNER}\n")
    system.run(claim(system, f"--owner {FIRST_OWNER}"))
    assert claim_file.read(system.paths).owner == FIRST_OWNER


def test_conversion_that_lacks_only_its_last_step_keeps_what_it_has_converted(joined, etcd):
    joined.write(joined.paths.first_owner, f"{FIRST_OWNER}\n")
    joined.write(joined.paths.claim, str(replace(claim_file.read(joined.paths), owner=FIRST_OWNER)))
    markers.note_rejoin_done(joined.paths, 2)
    joined.run(claim(joined, f"--owner {FIRST_OWNER}"))
    assert (etcd.state.has_joined, etcd.state.rejoin_done) == (True, 2)
