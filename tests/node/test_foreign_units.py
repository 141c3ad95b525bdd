"""Units of others that have the names of ours are never hidden, stopped or disabled."""

import re

import pytest

from dev.waiting import eventually
from etcd_component import render

pytestmark = pytest.mark.slow

ALL = ("--remove-data", "--no-final-snapshot")
VENDOR = "/lib/systemd/system/etcd.service"
_SERVICE = r"[Service]\nExecStart=/bin/sleep 600\n[Install]\nWantedBy=multi-user.target\n"
_PACKAGE = f"printf '{_SERVICE}' >{VENDOR}; systemctl daemon-reload"
_CLEAN = f"""
systemctl stop etcd foreign; rm -f {VENDOR} /lib/systemd/system/foreign.service /usr/bin/etcdctl
rm -f /etc/systemd/system/etcd.service /etc/systemd/system/*.wants/etcd.service
systemctl daemon-reload
"""
TAKEN = {
    "a package that runs": f"{_PACKAGE}; systemctl enable --now etcd",
    "a package that starts at boot": f"{_PACKAGE}; systemctl enable etcd",
    "a package that is off": _PACKAGE,
    "masked, but still running": f"{_PACKAGE}; systemctl start etcd; systemctl mask etcd",
    "transient": "systemd-run --unit etcd /bin/sleep 600",
    "an alias": (
        f"printf '{_SERVICE}Alias=etcd.service\\n' >/lib/systemd/system/foreign.service;"
        " systemctl enable --now foreign"
    ),
}


@pytest.fixture
def single(cluster):
    members = cluster(1)
    members.send_program(1)
    yield members
    members.shell(1, _CLEAN, check=False)


def start_package(single):
    single.shell(1, TAKEN["a package that runs"])


def state(single, unit="etcd"):
    """Its process, its file, and whether it starts at boot."""
    return single.shell(1, f"systemctl show -pMainPID -pFragmentPath -pUnitFileState {unit}")


def test_a_taken_name_is_refused_and_the_advice_frees_it(single):
    for case, script in TAKEN.items():
        single.shell(1, script)
        before = state(single)
        refused = single.claim(1, check=False)
        assert "give a new cluster another name" in refused.stderr, (case, refused)
        assert (state(single), single.shell(1, "ls /etc/etcd", check=False)) == (before, ""), case

        single.shell(1, re.search(r"run `(.+?)` here", refused.stderr)[1])
        status, output = single.preflight()
        assert status == 0, (case, output)
        single.shell(1, _CLEAN, check=False)


def test_a_cluster_of_another_name_comes_and_goes_beside_the_package(single, cluster):
    start_package(single)
    single.shell(1, "[ -e /usr/bin/etcdctl ] || install /bin/true /usr/bin/etcdctl")
    before = state(single)
    other = cluster(1, name="other", client_port=2479, peer_port=2480).bootstrap()
    assert single.shell(1, "ls /usr/local/sbin/etcdctl", check=False) == ""

    for refused in (
        other.put_binary(1, "--method", "package", check=False),
        other.run(1, "pigsty-paths", check=False),
    ):
        assert "etcd.service belongs to another etcd" in refused.stderr, refused
    other.uninstall(1, *ALL)
    assert state(single) == before
    assert single.shell(1, "id -un etcd") == "etcd"


@pytest.mark.parametrize("command", ["uninstall", "claim"])
def test_a_unit_that_an_earlier_release_has_hidden_comes_back(single, command):
    single.claim(1)
    start_package(single)
    before = state(single)
    assert "was not created by etcd-node" in single.put_config(1, check=False).stderr
    unit = render.unit(single.model, single.instance(1))
    single.shell(1, "cat >/etc/systemd/system/etcd.service; systemctl daemon-reload", stdin=unit)

    if command == "uninstall":
        single.uninstall(1, *ALL)
    else:
        assert "another name" in single.claim(1, check=False).stderr
    assert state(single) == before


def test_a_hidden_unit_that_a_boot_has_not_started_comes_back(single):
    single.claim(1)
    single.shell(1, TAKEN["a package that starts at boot"])
    before = state(single)
    unit = render.unit(single.model, single.instance(1))
    single.shell(1, "cat >/etc/systemd/system/etcd.service; systemctl daemon-reload", stdin=unit)

    assert "another name" in single.claim(1, check=False).stderr
    assert state(single) == before


def test_a_mask_and_timers_of_others_outlast_a_member(single):
    single.shell(1, f"{_PACKAGE}; systemctl enable etcd; systemctl mask etcd")
    foreign = ("etcd_backup", "etcd_defrag", "etcd_exporter")
    for name in foreign:
        single.shell(1, f"printf '{_SERVICE}' >/etc/systemd/system/{name}.service")
    single.shell(1, f"systemctl enable --now {' '.join(foreign)}")
    before = [state(single, name) for name in foreign]
    assert "turn etcd_backup off" in single.claim(1, "--service", "backup", check=False).stderr

    single.prepare(1)
    single.join(1, founders=[1])
    single.exporter_port = 2381
    assert "etcd_exporter.service was not created" in single.put_exporter(1, check=False).stderr
    single.uninstall(1, *ALL)

    assert [state(single, name) for name in foreign] == before
    eventually("it is masked again", lambda: "UnitFileState=masked" in state(single))
    assert single.shell(1, "ls /etc/etcd", check=False) == ""
