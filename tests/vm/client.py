"""A client with the patience that an emulated machine needs."""

from dev.clients.etcdctl import EtcdctlClient, unpack_etcdctl
from dev.driver.stack import Stack
from dev.vm.machine import Machine

SECONDS = 1200
"""The time limit of an update."""
PATIENT = ("--dial-timeout=25s", "--command-timeout=25s")


def etcdctl(vm: Machine, stack: Stack, *argv: str) -> str:
    client = EtcdctlClient(stack.login(), unpack_etcdctl(vm, vm.home / "client"))
    return client(*PATIENT, *argv)
