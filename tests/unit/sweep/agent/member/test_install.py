"""The steps that put files on a machine: claim, guard, binary, tls and config."""

import os
import pwd

import pytest

from etcd_component.agent.member.adopted import former_files
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths
from tests.unit.agent.fake_cluster import UNIT, VERSION
from tests.unit.sweep.agent.member.permitted import (
    REBOOT,
)
from tests.unit.sweep.agent.member.steps import NEXT_MINOR, certificates
from tests.unit.sweep.harness import Permitted


@pytest.mark.sweeps("etcd-node claim")
def test_a_new_machine_is_claimed(node, steps, sweep):
    assert "etcd_fence.service enabled" in sweep(node, steps.claim())


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node claim")
def test_the_machine_of_a_removed_member_is_claimed_for_another(node, installed, sweep):
    installed.join("--new").run()
    node.systemd.stop(UNIT)
    del node.etcd.members[1]
    installed.name, node.keeps_keys = "etcd-4", True
    assert "data/member.removed-TIME1/snap/db" in sweep(node, installed.claim())


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node claim")
def test_an_attempt_is_claimed_with_a_corrected_port(node, installed, sweep):
    installed.peer_port = 2480
    assert b"2480" in sweep(node, installed.claim())["etc/etcd/etcd/claim"].content


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node claim")
def test_the_files_of_the_first_release_are_converted(node, member, sweep):
    own, member.owner = node.paths, "0123456789abcdef"
    seat = own.membership.read_text().replace("# Joined", "# The seat is taken")
    files.remove(
        own.claim, own.membership, own.own_data, paths.PROGRAM, node.etcd.data / ".etcd-node"
    )
    for name, text in {"seat.yaml": seat, "reseat": "2\n", "owner": f"{member.owner}\n"}.items():
        (own.etc / name).write_text(text)
    start = Permitted(
        r"run/etcd\.started",
        "A start among half-converted files has no record, so the rollout restarts the member.",
        REBOOT,
    )
    assert sweep(node, member.claim(), start)["etc/etcd/etcd/rejoin"].content == b"2\n"


@pytest.mark.sweeps("etcd-node guard")
def test_a_member_is_guarded(node, sweep):
    line = "guard --owner ours --safeguard --left-behind etcd-4=https://10.0.0.4:2380"
    assert sweep(node, node.command(line))["etc/etcd/etcd/guard"].content == b"safeguard=true\n"


@pytest.mark.sweeps("etcd-node guard")
def test_the_guard_is_removed(node, sweep):
    node.run("guard --owner ours")
    assert "etc/etcd/etcd/guard" not in sweep(node, node.command("guard --owner ours --remove"))


@pytest.mark.sweeps("etcd-node binary")
@pytest.mark.parametrize("others", [[], pytest.param(["notes"], marks=pytest.mark.slow)], ids=len)
def test_an_archive_is_installed(node, steps, sweep, others):
    steps.claim().run()
    node.add_foreign(*(paths.VERSIONS / VERSION / name for name in others))
    assert f"opt/etcd/versions/{VERSION}/bin/etcdutl" in sweep(node, steps.binary())


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node binary")
def test_a_package_is_installed_and_held(node, steps, packages, sweep):
    steps.claim().run()
    assert "etcd-server" in sweep(node, steps.binary("package"))["held packages"]


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node binary")
def test_a_package_that_takes_etc_is_installed_with_dnf(node, steps, packages, monkeypatch, sweep):
    def dnf(*argv, **options):
        done = packages.run(*argv, **options)
        if "install" in argv:
            os.chown(paths.CONFIGURATIONS, 999, 999)
        return done

    packages.use_dnf()
    node.programs |= {"dnf": dnf, "rpm": packages.run}
    steps.claim().run()
    monkeypatch.setattr(former_files, "is_etc_open", lambda: paths.CONFIGURATIONS.stat().st_uid)
    monkeypatch.setattr(pwd, "getpwuid", lambda uid: pwd.getpwnam("etcd" if uid else "root"))
    closed = Permitted(
        "etc/etcd",
        "Only the first run knew the former mode. The second closes it, and etcd can still read.",
        when=lambda _, found: found.owner == (0, 999),
    )
    assert sweep(node, steps.binary("package"), closed)["etc/etcd"].owner == (0, 0)


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node binary")
def test_a_package_is_upgraded_beside_a_running_member(node, steps, packages, sweep):
    for step in (steps.claim(), steps.binary("package"), steps.tls(), steps.config()):
        step.run()
    steps.join("--new").run()
    steps.version, node.stops_left = NEXT_MINOR, 0
    end = sweep(node, steps.binary("package"))
    assert VERSION.encode() in end[f"opt/etcd/versions/{VERSION}/bin/etcd"].content


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node binary")
def test_a_member_that_is_down_starts_with_another_release(node, member, sweep):
    member.version, node.stops_left = "3.6.18", None
    node.systemd.stop(UNIT)
    node.system.install_etcd("usr/bin", member.version)

    def finish_the_update():
        for step in (member.config(), member.rollout()):
            step.run()

    end = sweep(node, member.binary("preinstalled"), then=finish_the_update)
    assert end["etcd version"] == member.version


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node tls")
def test_the_first_certificate_is_installed(node, steps, sweep):
    steps.claim().run()
    assert sweep(node, steps.tls())["etc/etcd/etcd/pki-USED/server.key"].mode & 0o777 == 0o600


@pytest.mark.sweeps("etcd-node tls")
def test_a_certificate_is_renewed(node, member, sweep):
    pairs = [[each["server_crt"], each["server_key"]] for each in map(certificates, (1, 2))]

    def has_a_matching_key():
        assert [(node.paths.pki / f"server.{end}").read_text() for end in ("crt", "key")] in pairs

    node.checks.append(has_a_matching_key)
    end = sweep(node, member.tls(2))
    assert end["etc/etcd/etcd/pki-USED/server.crt"].content.decode() == pairs[1][0]


@pytest.mark.slow
@pytest.mark.sweeps("etcd-node config")
@pytest.mark.parametrize("is_masked", [False, True])
def test_the_first_configuration_is_written(node, steps, sweep, is_masked):
    if is_masked:
        node.paths.unit_file.symlink_to("/dev/null")
    steps.claim().run()
    end = sweep(node, steps.config())
    assert ("etc/etcd/etcd/mask" in end) == is_masked
    assert "etcd.service runs with unit" not in end


@pytest.mark.sweeps("etcd-node config")
def test_settings_ports_and_unit_change(node, member, sweep):
    member.settings, member.unit = "log-level: warn\n", "Nice=-5\n"
    member.client_port, member.peer_port, node.stops_left = 2479, 2480, 1
    member.claim().run()
    # A reboot starts the member with some of the new files, and the rollout makes up for the rest.
    end = sweep(node, member.config(), then=member.rollout().run)
    assert "Nice=-5" in end["etcd.service runs with unit"]
