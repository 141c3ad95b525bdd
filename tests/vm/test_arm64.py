"""An arm64 machine is a member beside two amd64 nodes of a lab."""

import os
import re

import pytest

from dev.clients.etcdctl import EtcdctlClient, unpack_etcdctl
from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell
from dev.vm import machine
from tests.vm.client import PATIENT, SECONDS
from tests.vm.timers import POSTPONE_TIMERS

pytestmark = pytest.mark.timeout(3600)

QUOTA = 64 * 2**20
BACKUPS = "/var/backups/etcd"


@pytest.fixture(scope="module")
def lab(lab_or_fail):
    lab = Lab.named(*os.environ.get("ETCD_TEST_LAB", "vm:10.10.8").split(":"), say=print)
    lab.down()
    try:
        lab.up(2)
        yield lab
    finally:
        lab.down()


@pytest.fixture(scope="module")
def program(lab, tmp_path_factory):
    return unpack_etcdctl(lab, tmp_path_factory.mktemp("client"))


@pytest.fixture(scope="module")
def vm(lab, program, tmp_path_factory):
    """Start the machine after `program`, which takes the only archive in the lab until then."""
    with machine.arm64_in(lab, FIRST + 2, tmp_path_factory.mktemp("vm")) as started:
        started.run(POSTPONE_TIMERS)
        yield started


@pytest.fixture(scope="module")
def stack(lab, vm, tmp_path_factory):
    variables = {
        "etcd_cluster": "etcd",
        "etcd_version": machine.VERSION,
        "etcd_backup": True,
        "etcd_election_timeout": 4000,
        "etcd_heartbeat_interval": 400,
    }
    # The number 1 stays free, because `etcd-cluster backup` asks the first voter.
    hosts = {lab.address(0): {"etcd_seq": 2}, lab.address(1): {"etcd_seq": 3}}
    config = {"sshUser": "admin", "inventory": {"etcd": {"hosts": hosts, "vars": variables}}}
    stack = Project.make(tmp_path_factory.mktemp("project"), lab).stack(config)
    stack.up()
    return stack


@pytest.fixture
def client(stack, program):
    """Make a client of the member at one address."""
    return lambda address: EtcdctlClient(
        stack.login() | {"ETCDCTL_ENDPOINTS": f"https://{address}:2379"}, program
    )


def test_it_joins(lab, vm, stack, client):
    assert vm.run("uname -m") == "aarch64\n"
    amd64 = client(lab.address(0))
    amd64("put", "key", "from amd64")
    config = stack.config
    config["inventory"]["etcd"]["hosts"][vm.address] = {"etcd_seq": 1}
    stack.write(config)
    print(stack.up(seconds=SECONDS).text)
    assert not amd64.members()["etcd-1"].get("isLearner")
    assert client(vm.address)(*PATIENT, "get", "key", "--print-value-only") == "from amd64"


def test_it_gets_a_setting(vm, stack, client):
    stack.edit(etcd_quota=QUOTA)
    print(stack.up(seconds=SECONDS).text)
    (endpoint,) = client(vm.address).json(*PATIENT, "endpoint", "status")
    assert endpoint["Status"]["dbSizeQuota"] == QUOTA


def test_it_leaves_a_backup_that_amd64_restores(lab, vm, stack, client):
    client(vm.address)(*PATIENT, "put", "key", "from arm64")
    name = re.findall(r"(\S+) is stored in", stack.action("backup"))[0]
    packed = vm.run(f"cd {BACKUPS}; tar -cf /root/backup.tar {name}.*; base64 /root/backup.tar")
    amd64 = client(lab.address(0))
    amd64("put", "key", "after the backup")

    # It leaves first, so that only an amd64 member can do the restore.
    config = stack.config
    del config["inventory"]["etcd"]["hosts"][vm.address]
    stack.write(config)
    print(stack.up(seconds=SECONDS).text)
    assert sorted(amd64.members()) == ["etcd-2", "etcd-3"]
    assert vm.run("pgrep -x etcd || ls -d /etc/etcd /data/etcd/member || :") == ""
    vm.cut_power()

    shell(lab, FIRST, f"base64 -d | tar -x -C {BACKUPS}", stdin=packed)
    stack.edit(etcd_restore={"from": name, "number": 1})
    print(stack.up().text)
    assert amd64("get", "key", "--print-value-only") == "from arm64"
