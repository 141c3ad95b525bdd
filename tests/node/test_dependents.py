"""Units with each kind of dependency on etcd's are named, and survive what the agent does."""

import json

import pytest

from dev.waiting import eventually
from tests.support.instructions.dependents import follow_fixes

SPARED = {
    "requires": "Requires=etcd.service",
    "requisite": "Requisite=etcd.service",
    "part": "PartOf=etcd.service",
    "propagated": "StopPropagatedFrom=etcd.service",
    "alias": "Requires=sysinit.target etcd-alias.service",
    "indirect": "PartOf=foreign.target",
    "linked": "",
}
_UNITS = {**SPARED, "bound": "BindsTo=etcd.service", "rival": "Conflicts=etcd.service"}
_UNIT = "[Unit]\n{}\nAfter=etcd.service\n[Service]\nExecStart=sleep infinity\n"
_JOURNAL = "journalctl -u etcd -n 50 -o cat"
_SET_UP = """set -e; cd /etc/systemd/system
ln -s etcd.service etcd-alias.service
printf '[Unit]\\nRequires=etcd.service\\n' >foreign.target
mkdir foreign-linked.service.requires; ln -s ../etcd.service foreign-linked.service.requires/
mv foreign-requires.service /lib/systemd/system
# systemd forgets a stopped unit that nothing refers to.
printf '[Unit]\\nAfter=foreign-rival.service\\n' >>foreign.target
systemctl daemon-reload
"""


def units(names):
    return " ".join(f"foreign-{name}.service" for name in names)


def pids(members, names):
    shown = members.shell(1, f"systemctl show -p MainPID --value {units(names)}").split()
    return dict(zip(names, map(int, shown), strict=True))


@pytest.fixture
def members(cluster):
    members = cluster(1).bootstrap(access=True)
    for name, line in _UNITS.items():
        members.shell(1, f"cat >/etc/systemd/system/{units([name])}", stdin=_UNIT.format(line))
    members.shell(1, f"{_SET_UP}systemctl start foreign.target {units([*SPARED, 'bound'])}")
    return members


def test_dependents_are_spared_or_announced_and_the_fix_works(members):
    before, bound, etcd = pids(members, SPARED), pids(members, ["bound"]), members.pid(1)
    assert all([*before.values(), *bound.values()])
    status, advice = members.preflight("--owner", members.owner)
    assert status == 0, advice
    assert [name for name in _UNITS if units([name]) not in advice] == []
    facts = json.loads(members.run(1, "facts").stdout)
    assert len(facts["dependents"]) == len(_UNITS)

    members.change(snapshot_count=20000)
    members.rollout(1)
    assert members.pid(1) != etcd
    assert (pids(members, SPARED), pids(members, ["bound"])) == (before, bound)

    adopt = ("--adopt", f"{facts['cluster_id']:x}")
    members.owner = "f" * 16
    members.claim(1, *adopt)
    said = members.join(1, *adopt, password="that of the new stack").stdout
    assert "reset with a restart" in said
    assert "this stops foreign-bound.service" in said
    assert pids(members, SPARED) == before
    members.run(1, "adopted")

    members.shell(1, "systemctl start foreign-bound")
    said = members.run(1, "restore-stop", "--number", "1").stdout
    assert "this stops foreign-bound.service" in said
    eventually("the bound unit stops", lambda: pids(members, ["bound"]) == {"bound": 0})
    # Starting a dependent starts etcd too, which must not serve its former data.
    members.shell(1, "systemctl start foreign-requires foreign.target", check=False)
    eventually("its start is cancelled", lambda: "stays stopped" in members.shell(1, _JOURNAL))
    assert (members.pid(1), pids(members, SPARED)) == (0, before)

    members.shell(1, "systemctl enable -q --now etcd")
    # The status advises this for a member of a replaced cluster.
    members.shell(1, "systemctl disable --now --job-mode=ignore-requirements etcd")
    assert (members.pid(1), pids(members, SPARED)) == (0, before)

    members.shell(1, "systemctl enable -q --now etcd")
    said = members.uninstall(1, "--remove-data", "--no-final-snapshot").stdout
    assert "foreign-requires.service has Requires=etcd.service" in said
    assert pids(members, SPARED) == before

    members.shell(1, follow_fixes(advice))
    assert pids(members, SPARED) == before
    members.shell(1, f"systemctl restart foreign.target {units(_UNITS)}")
    members.send_program(1)
    assert "foreign" not in members.preflight()[1]
