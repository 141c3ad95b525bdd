"""A member of another tool or another stack is adopted, and handed back."""

import os
from dataclasses import replace

import pytest

from etcd_component.agent.adopt import discover
from etcd_component.agent.runtime import markers, own_data
from etcd_component.shared.machine import paths
from tests.unit.agent.adopting import FORMER
from tests.unit.agent.fake_cluster import CLUSTER_ID, UNIT, VERSION, listed
from tests.unit.agent.fake_system import THEIR_UNIT
from tests.unit.helpers.etcd import running
from tests.unit.sweep.agent.member.permitted import (
    FAILURE,
    OWNER_FILE,
    REBOOT,
    SECOND_FINAL_SNAPSHOT,
    SPACE_TRIAL,
    UNFINISHED_FILE,
    empty_directory,
)
from tests.unit.sweep.agent.member.steps import CA
from tests.unit.sweep.harness import Permitted

# An adoption changes the owners of files.
pytestmark = [pytest.mark.root, pytest.mark.slow]
ADOPT = f"--adopt {CLUSTER_ID:x}"
both_units = pytest.mark.parametrize("unit", [UNIT, FORMER])
EMPTY_SCRATCH = Permitted(
    r"(etc/etcd/etcd/former/.*|units/etcd\.service)\.\d+\.\d{8}",
    "The directory in which a copy was prepared is empty, and the next copy removes it.",
    at="^rmdir",
)


@pytest.fixture
def unit():
    return UNIT


@pytest.fixture
def discovered(node, unit, monkeypatch):
    pki = {name: f"{paths.CONFIGURATIONS}/{name}" for name in ("ca", "cert", "key")}
    node.add_foreign(*pki.values(), text=CA.bundle)
    found = replace(
        running.found(data_dir=str(node.etcd.data), client=pki, peer=pki),
        cluster_id=CLUSTER_ID,
        unit=unit,
        unit_file=str(paths.UNITS / unit),
        config_file=f"{paths.CONFIGURATIONS}/etcd.conf.bak",
        program=f"{node.root}/usr/bin/etcd",
        user="etcd",
        version=VERSION,
    )
    monkeypatch.setattr(discover, "members", lambda: [found] if node.etcd.running else [])


@pytest.fixture
def theirs(node, steps, unit, discovered):
    """The steps for a member that another tool runs, and that must run after every reboot."""
    node.system.add_user("etcd")
    node.system.install_etcd("usr/bin", VERSION)
    node.system.write(paths.UNITS / unit, THEIR_UNIT)
    os.chown(paths.CONFIGURATIONS, 999, 999)
    node.etcd.members[1] = listed(1)
    node.etcd.write_data()
    node.add_foreign("data/notes")
    node.systemd("systemctl", "enable", "--now", unit)
    node.keeps_keys, node.stops_left = True, 0
    return steps


@pytest.fixture
def prepared(node, theirs):
    theirs.claim(ADOPT).run()
    theirs.install()
    node.stops_left = 1
    return theirs


@pytest.fixture
def switched(node, prepared):
    prepared.join(ADOPT).run()
    node.stops_left = 1
    return prepared


@pytest.mark.sweeps("etcd-node claim")
def test_a_member_of_another_tool_is_claimed(node, theirs, sweep):
    assert "etc/etcd/etcd/adoption.json" in sweep(node, theirs.claim(ADOPT), EMPTY_SCRATCH)


@pytest.mark.sweeps("etcd-node binary")
def test_its_programs_are_copied(node, theirs, sweep):
    theirs.claim(ADOPT).run()
    assert f"opt/etcd/versions/{VERSION}/bin/etcd" in sweep(node, theirs.binary("preinstalled"))


@both_units
@pytest.mark.sweeps("etcd-node join")
def test_it_is_switched_to_our_unit(node, prepared, unit, sweep):
    by_unit = {
        UNIT: Permitted(
            r"etcd\.service runs with unit|run/etcd\.started",
            "The drop-in has started our etcd before the unit was whole. The rollout restarts it.",
            REBOOT,
            at=r" units/\.?etcd\.service",
        ),
        FORMER: Permitted(
            f"{FORMER} enabled",
            "The drop-in keeps it from starting, and the uninstall disables it.",
            FAILURE,
            at="^systemctl disable",
        ),
    }
    permitted = OWNER_FILE, SPACE_TRIAL, EMPTY_SCRATCH, by_unit[unit]
    end = sweep(node, prepared.join(f"{ADOPT} --snapshot"), *permitted)
    assert end["etcd.service runs with program"] == f"../versions/{VERSION}"


@pytest.mark.sweeps("etcd-node rollout")
def test_its_rollout_makes_it_check_the_names_of_peers(node, switched, sweep):
    assert (
        "allowed-hostname"
        in sweep(node, switched.rollout(), SPACE_TRIAL, UNFINISHED_FILE)[
            "etcd.service runs with etcd.yaml"
        ]
    )


@pytest.mark.sweeps("etcd-node adopted")
def test_its_adoption_is_finished(node, switched, sweep):
    assert b"finished" in sweep(node, switched("adopted"))["etc/etcd/etcd/adoption.json"].content


@both_units
@pytest.mark.sweeps("etcd-node hand-back")
def test_it_is_handed_back(node, switched, unit, sweep):
    switched("adopted").run()
    command = node.command("hand-back --name etcd-1 --yes")
    drop_in = Permitted(
        f"{FORMER} runs with unit",
        "It has started with our drop-in, whose only condition held.",
        REBOOT,
        at=r"^delete units/\w+\.service\.d/",
    )
    by_unit = {UNIT: [EMPTY_SCRATCH], FORMER: [drop_in, empty_directory(f"units/{FORMER}.d")]}
    # Without a claim there is no member to name, and `uninstall` removes the agent.
    end = sweep(
        node,
        command,
        *by_unit[unit],
        again=lambda: command.run() if node.paths.claim.exists() else node.run("uninstall"),
    )
    assert end[f"{unit} runs with program"] == "theirs"


@pytest.mark.sweeps("etcd-node uninstall")
def test_a_destroy_during_its_adoption_spares_the_data(node, switched, sweep):
    switched("guard --remove").run()
    copies = Permitted(
        f"opt/etcd/versions/{VERSION}.*",
        "Without the adoption's record, --remove-software deletes our copies, which nothing uses.",
        when=lambda _, found: found is None,
    )
    end = sweep(node, switched("uninstall --remove-data --remove-software"), copies)
    assert end["etcd.service runs with program"] == "theirs"
    assert "data/member/snap/db" in end


@both_units
@pytest.mark.sweeps("etcd-node uninstall")
def test_a_destroy_after_its_adoption_leaves_no_unit_that_starts(node, switched, unit, sweep):
    switched("adopted").run()
    # A playbook has enabled the former unit again.
    node.systemd("systemctl", "enable", unit)
    drop_ins = [empty_directory(f"units/{FORMER}.d")] if unit == FORMER else []
    end = sweep(node, switched("uninstall --remove-data"), SECOND_FINAL_SNAPSHOT, *drop_ins)
    assert f"{unit} enabled" not in end


@pytest.fixture
def successor(node, member, discovered):
    """The steps of a new stack, for a member that has seen a rejoin and a restore."""
    member("guard").run()
    markers.note_rejoin_done(node.paths, 3)
    markers.note_restore_done(node.paths, 2)
    kept = node.etcd.data / "member.before-restore-2-20260101-000000"
    own_data.record(node.paths, node.etcd.data, kept)
    kept.mkdir()
    member.owner = "new"
    return member


@pytest.mark.sweeps("etcd-node claim")
def test_a_member_of_another_stack_is_claimed(node, successor, sweep):
    end = sweep(node, successor.claim(f"{ADOPT} --rejoin 1"))
    assert b"owner=new" in end["data/.etcd-node"].content


@pytest.mark.sweeps("etcd-node join")
def test_the_lost_password_of_root_is_reset(node, successor, sweep):
    successor.claim(ADOPT).run()
    # The reset is a restart, which a second run repeats if the first has not set the password.
    node.etcd.password, node.stops_left = "lost", 2
    assert sweep(node, successor.join(ADOPT))["etcd password"] == "desired"


@pytest.mark.sweeps("etcd-node adopted")
def test_the_takeover_is_finished(node, successor, sweep):
    successor.claim(ADOPT).run()
    names = Permitted(
        "etc/etcd/etcd/own-data",
        "The second run drops the former name, which no directory has.",
        when=lambda _, found: found.content == b"member.before-restore-0-TIME1\n",
    )
    assert "data/member.before-restore-0-TIME1" in sweep(node, successor("adopted"), names)


@pytest.mark.sweeps("etcd-node guard")
def test_the_member_is_given_back_to_its_former_stack(node, successor, sweep):
    successor.claim(ADOPT).run()
    marker = Permitted(
        "etc/etcd/etcd/former-stack",
        "Its reader ignores this marker while the former stack has the claim.",
        at="^delete .*former-stack",
    )
    end = sweep(node, successor("guard --remove"), OWNER_FILE, marker)
    assert b"owner=ours" in end["data/.etcd-node"].content
