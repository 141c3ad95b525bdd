"""The status names the faults of a machine, whatever hangs there, and their remedies end them."""

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.nodes.machine_faults import hanging_disk, hanging_program, no_inodes, slow_disk
from dev.waiting import eventually
from tests.live.conftest import inventory
from tests.live.status import read_status

ONE, TWO, THREE = range(FIRST, FIRST + 3)
HOLD_WAL = """systemctl stop etcd; systemd-run -q --unit holder python3 -c '
import fcntl, glob, signal
file = open(max(glob.glob("/data/etcd/member/wal/*.wal")), "r+b")
fcntl.lockf(file, fcntl.LOCK_EX)
signal.pause()'"""
DAMAGE_WAL = """systemctl stop etcd
for file in /data/etcd/member/wal/*.wal; do
  printf damage | dd of=$file bs=1 seek=40 conv=notrunc status=none
done
systemctl start --no-block etcd"""


@pytest.fixture
def stack(nodes, project):
    return project.running(inventory(nodes, 3))


def look(stack):
    """The messages in their order, by member and key, and the steps of the closing fix."""
    report = read_status(stack)
    found = {(each["member"], each["key"]): each["message"] for each in report.cluster["findings"]}
    print(f"after {report.seconds:.1f} s:", *found.items(), report.cluster["fix"], sep="\n  ")
    return found, str(report.cluster["fix"])


def recovers(stack):
    eventually("it is healthy", lambda: read_status(stack).exit == 0)


def change_unit(nodes, number, text):
    file = "/etc/systemd/system/etcd.service.d/test.conf"
    script = f"cat >{file}; systemctl daemon-reload; systemctl restart --no-block etcd"
    shell(nodes, number, script, stdin=text)


@pytest.mark.slow
def test_slow_flushes_are_named_for_as_long_as_they_last(nodes, stack):
    with slow_disk(nodes, ONE, 1.5), slow_disk(nodes, TWO, 1.5):
        found, fix = look(stack)
    assert list(found)[:2] == [("etcd-1", "disk-slow"), ("etcd-2", "disk-slow")]
    assert ("etcd-3", "disk-slow") not in found
    assert "speed-up-disk" in fix
    assert "disk-slow" not in str(look(stack))


@pytest.mark.slow
def test_what_hangs_costs_only_its_own_part_of_the_report(nodes, stack):
    shell(nodes, THREE, "systemctl kill -s STOP etcd")
    with hanging_disk(nodes, ONE), hanging_program(nodes, TWO, "systemctl"):
        found, fix = look(stack)
        commands = "etcd-node status & timeout 30 etcd-node preflight --data /data/etcd 2>&1; wait"
        print(own := shell(nodes, ONE, commands, check=False))
        shell(nodes, ONE, "systemctl stop silent-server")
        assert ("etcd-1", "disk-errors") in look(stack)[0]
    assert list(found)[:2] == [("etcd-1", "disk-hangs"), ("etcd-3", "etcd-suspended")]
    assert "unit" in found["etcd-2", "not-probed"]
    assert {key for _, key in list(found)[2:]} <= {
        "not-probed",
        "no-answer",
        "no-list",
        "not-healthy",
    }
    assert own.count("its data disk hangs") == 2
    resume = "systemctl kill -s CONT etcd.service"
    assert "bring back the disk" in fix
    assert resume in found["etcd-3", "etcd-suspended"]
    shell(nodes, THREE, resume)
    recovers(stack)
    with slow_disk(nodes, THREE, 60):
        assert "takes more than" in look(stack)[0]["etcd-3", "disk-slow"]


@pytest.mark.slow
def test_what_keeps_etcd_down_is_named(nodes, stack):
    change_unit(nodes, TWO, "[Service]\nLimitNOFILE=100\n")
    shell(nodes, THREE, "systemctl stop etcd; mount -o bind,ro /data/etcd /data/etcd")
    shell(nodes, THREE, "systemctl start --no-block etcd")
    with no_inodes(nodes, ONE):
        eventually("it has failed", lambda: "too low" in shell(nodes, TWO, "journalctl -u etcd"))
        found, fix = look(stack)
    assert "out of inodes" in found["etcd-1", "disk-full"]
    assert {("etcd-2", "open-files"), ("etcd-3", "disk-read-only")} <= {*found}
    assert "etcd_re" not in fix
    change_unit(nodes, TWO, "")
    shell(nodes, THREE, "mount -o remount,bind,rw /data/etcd")
    recovers(stack)


@pytest.mark.slow
def test_a_limit_or_a_lock_on_the_wal_is_told_from_damage(nodes, stack):
    def look_after(number, error):
        journal = "journalctl -u etcd | grep -e fatal -e panic"
        eventually(error, lambda: error in shell(nodes, number, journal, check=False))
        return look(stack)

    change_unit(nodes, TWO, "[Service]\nLimitFSIZE=1K\n")
    found, fix = look_after(TWO, "file too large")
    assert "`systemctl show -p LimitFSIZE etcd" in found["etcd-2", "unit-down"]
    assert "etcd_rejoin" not in fix
    assert "LimitFSIZE=1024" in shell(nodes, TWO, "systemctl show -p LimitFSIZE etcd")
    change_unit(nodes, TWO, "")
    recovers(stack)

    shell(nodes, THREE, HOLD_WAL)
    eventually("it is locked", lambda: ".wal" in shell(nodes, THREE, "lslocks --notruncate"))
    shell(nodes, THREE, "systemctl start --no-block etcd")
    found, fix = look_after(THREE, "file already locked")
    assert "`lslocks`" in found["etcd-3", "unit-down"]
    assert "etcd_rejoin" not in fix
    shell(nodes, THREE, "systemctl stop holder")
    recovers(stack)

    shell(nodes, ONE, DAMAGE_WAL)
    eventually("it is damaged", lambda: ("etcd-1", "data-broken") in look(stack)[0])
    assert "etcd_rejoin" in look(stack)[1]


@pytest.mark.slow
def test_the_last_ending_of_etcd_is_named(nodes, stack):
    def has(number, line):
        return line in shell(nodes, number, "systemctl show etcd").splitlines()

    shell(nodes, ONE, "systemctl kill -s KILL etcd")
    eventually("it is back", lambda: has(ONE, "NRestarts=1") and has(ONE, "ActiveState=active"))
    limit = "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1\n"
    change_unit(nodes, TWO, limit)
    shell(nodes, TWO, "systemctl start etcd; systemctl kill -s KILL etcd", check=False)
    eventually("systemd gives up", lambda: has(TWO, "ActiveState=failed"))
    shell(nodes, THREE, "systemctl stop etcd")
    found, fix = look(stack)
    assert "signal KILL" in found["etcd-1", "etcd-killed"]
    assert ("etcd-2", "start-limit") in found
    assert "was stopped through systemd" in found["etcd-3", "unit-down"]
    for line in ("systemctl reset-failed etcd.service", "systemctl start --no-block etcd.service"):
        assert line in fix
        shell(nodes, TWO, line)
    shell(nodes, THREE, "systemctl start etcd")
    recovers(stack)
