"""Fixtures for tests on lab nodes. All tests of a process share one lab."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from dev.lab import Lab
from dev.lab.cache import locked
from dev.nodes.cleaning import remember_as_clean
from tests.conftest import lab_of_this_process
from tests.node.members import Members
from tests.node.reuse import NODES, WatchedLab, clean_all, reused
from tests.support.clusters.elections import election_timeout

__all__ = ["election_timeout"]

LAB, SUBNET = lab_of_this_process(os.environ.get("ETCD_TEST_NODE_LAB", "node:10.10.13"))

Cluster = Callable[..., Members]


@pytest.fixture(scope="session")
def lab(lab_or_fail: None) -> Iterator[Lab]:
    """Five running nodes. ETCD_LAB_KEEP=1 keeps them running for a faster next run."""
    with locked(Path(f"/run/lock/etcd-lab-{LAB}.lock")):
        lab = WatchedLab.named(LAB, SUBNET)
        keep = os.environ.get("ETCD_LAB_KEEP") == "1"
        if not keep:
            lab.down()
        try:
            lab.up(NODES)
            remember_as_clean(lab)
            yield lab
        finally:
            if not keep:
                lab.down()


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    """Leave no cluster running while this process runs other parts."""
    lab = (item.funcargs or {}).get("lab")
    if lab and nextitem and nextitem.path.parent != item.path.parent:
        clean_all(lab)


@pytest.fixture
def nodes(lab: Lab) -> Lab:
    """All nodes, running, connected and clean."""
    clean_all(lab)
    return lab


@pytest.fixture
def cluster(nodes: Lab) -> Cluster:
    """Return a function that creates `Members` of a given size on clean nodes."""

    def make(size: int, **options: Any) -> Members:
        return Members(nodes, size, **options)

    return make


def _is_intact(members: Members) -> bool:
    for seq in sorted(members.other_programs):
        members.send_program(seq)
    return members.is_healthy()


@pytest.fixture
def three(lab: Lab, request: pytest.FixtureRequest) -> Members:
    """Three healthy voters with authentication on. Reuses those of the last test if possible."""
    return reused(request, lambda: Members(lab, 3).bootstrap(access=True), _is_intact)


@pytest.fixture
def one(lab: Lab, request: pytest.FixtureRequest) -> Members:
    """The same with a single member."""
    return reused(request, lambda: Members(lab, 1).bootstrap(access=True), _is_intact)
