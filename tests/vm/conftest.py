"""Fixtures for a cluster of one member on a virtual machine. A file's tests build on each other."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from dev.driver.stack import Project, Stack
from dev.vm import machine
from dev.vm.image import ADDRESS
from dev.vm.machine import Machine
from tests.vm.timers import POSTPONE_TIMERS


@pytest.fixture(scope="module")
def vm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    with machine.running(tmp_path_factory.mktemp("vm"), print) as started:
        started.run(f"{POSTPONE_TIMERS}sync")
        yield started


@pytest.fixture(scope="module")
def stack(vm: Machine, tmp_path_factory: pytest.TempPathFactory) -> Stack:
    variables = {"etcd_cluster": "etcd", "etcd_version": machine.VERSION, "etcd_backup": True}
    cluster = {"hosts": {ADDRESS: {"etcd_seq": 1}}, "vars": variables}
    project = Project.make(tmp_path_factory.mktemp("project"), vm)
    return project.stack({"inventory": {"etcd": cluster}})
