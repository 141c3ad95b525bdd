"""The life of a cluster while SELinux and fapolicyd both enforce their rules."""

import re

import pytest

from dev.vm import machine
from tests.vm.client import SECONDS, etcdctl
from tests.vm.timers import POSTPONE_TIMERS

pytestmark = pytest.mark.timeout(3600)

QUOTA = 64 * 2**20
AUDIT = "/var/log/audit/audit.log"
OURS = re.compile(r"etcd|python|context=\S+:(init|initrc|unconfined|useradd|groupadd|setfiles)_t")
"""Our files and programs, and their domains as the source or the target of a denial."""
UNITS = "etcd.service etcd_fence.service etcd_backup.timer etcd_exporter.socket"

# With user namespaces, etcd's unit has its whole sandbox. Without a mark on the file system,
# fapolicyd does not see what a sandboxed service runs. The exporter gets time for emulation.
SETUP = r"""
echo user.max_user_namespaces=1000 >/etc/sysctl.d/zz-namespaces.conf
sysctl -qp /etc/sysctl.d/zz-namespaces.conf
ufw allow 2379:2381/tcp
sed -i 's/^allow_filesystem_mark.*/allow_filesystem_mark = 1/' /etc/fapolicyd/fapolicyd.conf
sed -i s/deny_audit/deny_syslog/ /etc/fapolicyd/rules.d/*
cd /etc/systemd/system
mkdir etcd_exporter.service.d etcd_exporter@.service.d
printf '[Service]\nTimeoutStartSec=300\n' >etcd_exporter.service.d/slow.conf
printf '[Service]\nRuntimeMaxSec=300\n' >etcd_exporter@.service.d/slow.conf
cp /usr/bin/true /usr/local/bin/unpackaged
systemctl enable --now fapolicyd
"""
# fapolicyd's unit is active before it enforces anything.
AWAIT_FAPOLICYD = """
timeout 300 setpriv --reuid=nobody sh -c 'while /usr/local/bin/unpackaged; do sleep 2; done'
"""


@pytest.fixture(scope="module")
def vm(tmp_path_factory):
    with machine.running(tmp_path_factory.mktemp("vm"), print, "security=selinux") as started:
        started.run(POSTPONE_TIMERS + SETUP + AWAIT_FAPOLICYD)
        yield started


def denials(vm):
    return vm.run(f"grep -aE '^type=(AVC|USER_AVC|SELINUX_ERR)' {AUDIT} || :").splitlines()


def denied_by_fapolicyd(vm):
    """The files that fapolicyd has denied since the boot."""
    return set(re.findall(r"dec=deny.* path=(\S+)", vm.run("journalctl -t fapolicyd -o cat")))


def assert_serves(vm):
    for unit in UNITS.split():
        vm.run(f"timeout 300 sh -c 'until systemctl is-active {unit}; do sleep 5; done'")
    vm.run("systemctl start etcd_exporter.service")
    metrics = vm.run(f"curl -fsS http://{vm.address}:2381/metrics")
    assert re.search(r"(?m)^etcd_node_clock_synchronized\S* 0$", metrics), "it has no time server"


def test_preflight_asks_for_the_rules_that_etcd_needs(vm, stack):
    refused = stack.preflight()
    text = " ".join(refused.text.split())
    print(refused.text)
    assert refused.status != 0
    rules = re.findall(r"`(allow perm=.*?)`", text)
    assert len(rules) == 2, "one for etcd, and one for the agent"
    file, restart = re.search(r"to (/etc/fapolicyd/\S+), and run `(.*?)`", text).groups()
    lines = "\n".join(rules)
    vm.run(f"echo '{lines}' >{file}\n{restart}{AWAIT_FAPOLICYD}")


def test_creation(vm, stack):
    stack.edit(etcd_rm_pkg=True)
    created = stack.up(seconds=SECONDS).text
    print(created)
    assert etcdctl(vm, stack, "put", "key", "backed up") == "OK"
    assert "fapolicyd lets" not in created


def test_backup_and_restore(vm, stack):
    vm.run("systemctl start etcd_backup.service")
    etcdctl(vm, stack, "put", "key", "written after the backup")
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    print(stack.up(seconds=SECONDS).text)
    assert etcdctl(vm, stack, "get", "key", "--print-value-only") == "backed up"


def test_change(vm, stack):
    stack.edit(etcd_quota=QUOTA, etcd_cert_generation=2, etcd_exporter_port=2381)
    print(stack.up(seconds=SECONDS).text)
    assert f'"dbSizeQuota":{QUOTA}' in etcdctl(vm, stack, "endpoint", "status", "-w", "json")
    assert denied_by_fapolicyd(vm) == {"/usr/local/bin/unpackaged"}


def test_reboot(vm, stack):
    vm.reboot()
    vm.run(AWAIT_FAPOLICYD)
    assert_serves(vm)
    assert etcdctl(vm, stack, "get", "key", "--print-value-only") == "backed up"


def test_destroy(vm, stack):
    print(stack.destroy(seconds=SECONDS).text)
    assert vm.run("pgrep -x etcd || ls -d /etc/etcd /opt/etcd /data/etcd/member || :") == ""


def test_nothing_of_ours_was_denied(vm):
    assert vm.run("getenforce") == "Enforcing\n"
    assert "unit=etcd " in vm.run(f"grep -a ^type=SERVICE_START {AUDIT}")
    denied = denials(vm)
    print(*denied, sep="\n")
    assert [line for line in denied if OURS.search(line)] == []
    assert denied_by_fapolicyd(vm) == {"/usr/local/bin/unpackaged"}
