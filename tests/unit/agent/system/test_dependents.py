"""Units that depend on etcd's: how they are found, and that jobs spare or announce them."""

from dataclasses import replace

import pytest

from etcd_component.agent.system import dependents, systemd
from etcd_component.shared.machine.service import ALONE
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]

ETCD = "etcd.service"


def test_dependents_are_followed_through_targets_and_circles(machine):
    machine.write(ours := machine.root / "ours", "# Written by etcd-node\n")
    machine.dependencies = {
        ETCD: f"Names={ETCD}\nRequiredBy=db.target empty.target ours.service\n"
        "Conflicts=shutdown.target",
        "ours.service": f"FragmentPath={ours}",
        "shutdown.target": "RequiredBy=systemd-reboot.service",
        "db.target": r'ConsistsOf="pg@a\\x2db.service"',
        r"pg@a\x2db.service": f"ActiveState=active\nBoundBy=db.target vip.service {ETCD}",
    }
    (found,) = dependents.find(ETCD)
    assert (found.name, found.runs) == ("db.target", True)
    assert found.affected == (r"pg@a\x2db.service", "vip.service")


def test_the_fix_names_each_file_and_the_name_that_it_uses(machine):
    own, unit, drop_in = (machine.root / name for name in "abc")
    own.write_text("PropagatesStopTo=patroni.service\n")
    unit.write_text(f"After={ETCD}\n#StopPropagatedFrom={ETCD}\n")
    drop_in.write_text("StopPropagatedFrom = x.service \\\n etcd2.service\n")
    machine.dependencies = {
        ETCD: f"Names={ETCD} etcd2.service\nPropagatesStopTo=patroni.service\nDropInPaths={own}",
        "patroni.service": f"Names=patroni.service\nFragmentPath={unit}\nDropInPaths={drop_in}",
    }
    assert dependents.find(ETCD)[0].edit.split("; ") == [
        f"delete etcd2.service from StopPropagatedFrom= in {drop_in}",
        f"delete patroni.service from PropagatesStopTo= in {own}",
    ]


@pytest.mark.parametrize("listing", ["BoundBy", "RequiredBy"])
@pytest.mark.parametrize("job", ["stop", "stop_without_waiting", "kill", "turn_off"])
def test_a_stop_is_not_passed_on_and_announces_what_still_follows(machine, capsys, job, listing):
    machine.add_patroni(listing)
    machine.unit = replace(machine.unit, active="active")
    getattr(systemd, job)(ETCD)
    jobs = [call for call in machine.systemctl_calls if call != ("disable", "-q", ETCD)]
    assert jobs[0][0] == "stop"
    assert all(ALONE in call for call in jobs if call[0] != "kill")
    assert ("this stops patroni.service" in capsys.readouterr().out) == (listing == "BoundBy")


def test_a_restart_is_not_passed_on_but_starts_what_etcd_requires(machine):
    machine.unit = replace(machine.unit, active="active")
    systemd.restart_without_waiting(ETCD)
    restart, start = machine.systemctl_calls
    assert (ALONE in restart, start) == (True, ("start", "--no-block", ETCD))


def test_a_start_announces_a_conflict(machine, capsys):
    machine.add_patroni("ConflictedBy")
    systemd.restart_without_waiting(ETCD)
    assert "this stops patroni.service" in capsys.readouterr().out
