"""Fixtures for tests with real nodes, Pulumi, SSH and etcd.

All live tests share one lab. `three` is a cluster that is passed on until a test changes it. Other
tests take `nodes`, which are clean machines, and create clusters of their own there.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

import pytest

from dev import elections
from dev.clients.etcdctl import EtcdctlClient, unpack_etcdctl
from dev.driver.secrets import exposed_secrets
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.lab.cache import locked
from dev.lab.monitor import NUMBER as MONITOR
from dev.lab.releases import DEFAULT
from dev.nodes.cleaning import clean_nodes, remember_as_clean
from dev.nodes.inspection import processes
from dev.nodes.proxied import ProxiedLab, behind_proxies
from tests.conftest import lab_of_this_process, live_unit
from tests.support.clusters.elections import election_timeout

__all__ = ["election_timeout"]

LAB, SUBNET = lab_of_this_process(os.environ.get("ETCD_TEST_LAB", "test:10.10.11"))
NODES = 5
LONG = (
    *("delivery", "story_patroni_guards", "story_patroni_changes", "story_repairs", "story_losses"),
    *("story_users", "story_certificates", "story_secrets"),
    *("story", "walk", "pairs", "patroni", "readme", "released", "addresses"),
    *("disasters", "patroni_edits", "members", "members_interrupted"),
    *("move_patroni", "cert_logins_later", "kubernetes", "zones", "adopt_upgrade", "slow_link"),
    *("lost", "from_pigsty", "monitor", "fence", "lost_data", "lost_state"),
    *("release_0_1", "releases_from_0_4", "older_releases"),
    *("versions", "disk", "openssh_troubles", "openssh"),
    *("options", "adopt_without_passwords", "installed", "drill", "alerts", "cloud"),
    *("expired_ca", "login_shells", "yaml", "machines", "layout", "status", "automation"),
    *("defrag", "declared", "two_clusters", "departures", "first_run", "login", "up"),
)
"""Files that take minutes. They start first, so that no process runs a long one at the end."""


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Run the live tests first: those that share a cluster or a saved one, then the long files.

    The files of the other parts are shorter, so all processes end at about the same time.
    """
    here = Path(__file__).parent
    live = sorted((item for item in items if item.path.parent == here), key=_sort_key)
    others = [item for item in items if item.path.parent != here]
    items[:] = live + others


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    """Freeze the last cluster while other parts run. Its files stay for the search for secrets."""
    lab = (item.funcargs or {}).get("lab")
    if lab and nextitem and nextitem.path.parent != item.path.parent:
        _shared.clear()
        for node in lab.nodes():
            if node.running:
                lab.exec(node.number, "systemctl", "kill", "-sSTOP", "etcd*.service", check=False)


def _sort_key(item: pytest.Item) -> tuple[str, int, int]:
    name, unit = item.path.stem.removeprefix("test_"), live_unit(item.path)
    is_shared = unit.startswith("live")
    return (
        unit if is_shared else "others",
        LONG.index(name) if name in LONG and not is_shared else len(LONG),
        # Tests of the shared cluster, then those that replace it.
        0 if "three" in getattr(item, "fixturenames", ()) else 1,
    )


def systems_for(files: Iterable[Path]) -> dict[str, object]:
    """Return the arguments of `Lab.up` for a run of these test files.

    The story alone, as in `make test`, gets what `make up` has built. Any other live test gets two
    releases of Debian, and all of etcd.
    """
    if {file.name for file in files if file.parent == Path(__file__).parent} == {"test_story.py"}:
        return {"versions": (DEFAULT,)}
    return {"mixed": True}


@pytest.fixture(scope="session")
def lab(lab_or_fail: None, request: pytest.FixtureRequest) -> Iterator[Lab]:
    """Five running nodes; only one run has them at a time."""
    with locked(Path(f"/run/lock/etcd-lab-live-{LAB}.lock")):
        lab = Lab.named(LAB, SUBNET, say=print)
        lab.down()
        try:
            lab.up(NODES, **systems_for(item.path for item in request.session.items))
            remember_as_clean(lab)
            yield lab
        finally:
            lab.down()


@pytest.fixture(scope="session")
def project(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Project]:
    """The program and an empty state. At the end, no secret may appear in anything left behind."""
    project = Project.make(tmp_path_factory.mktemp("live"), lab)
    yield project
    assert exposed_secrets(project) == []


@pytest.fixture(scope="session")
def etcdctl(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The path of etcdctl on this machine."""
    return unpack_etcdctl(lab, tmp_path_factory.mktemp("client"))


Connect = Callable[[Stack], EtcdctlClient]


@pytest.fixture(scope="session")
def connect(etcdctl: Path) -> Connect:
    """Create an etcdctl client for the cluster of a stack."""
    return lambda stack: EtcdctlClient(stack.login(), etcdctl)


_shared: dict[int, Stack] = {}
"""The stack of `three` by its election timeout, while its cluster is on the nodes and unchanged."""


@pytest.fixture
def nodes(lab: Lab) -> Lab:
    """The lab, all of its nodes clean, running and connected."""
    _shared.clear()
    clean_nodes(lab)
    return lab


@pytest.fixture(scope="module")
def lab_of_file(lab: Lab) -> Lab:
    """The lab, for a file that prepares the nodes itself, once for all its tests."""
    _shared.clear()
    return lab


@pytest.fixture
def three(lab: Lab, project: Project, request: pytest.FixtureRequest) -> Iterator[Stack]:
    """A running cluster of three, created through a user with sudo.

    After a test that fails, edits or updates the stack, or restarts a member, the next one gets a
    new copy. A test undoes what else it changes.
    """
    stack = _shared.pop(elections.timeout(), None)
    if stack is None:
        _shared.clear()
        clean_nodes(lab)
        stack = project.running({"sshUser": "admin"} | inventory(lab, 3))

    def condition() -> object:
        nodes = lab.nodes()
        members = all(node.running for node in nodes) and processes(lab, 3)
        failures = request.session.testsfailed
        return stack.config, stack.state_file.read_bytes(), nodes, members, failures

    before = condition()
    yield stack
    if condition() == before:
        _shared[elections.timeout()] = stack


@pytest.fixture
def backed_up(nodes: Lab, project: Project) -> Stack:
    """A saved cluster of three with local backups, which the test may change."""
    return project.running(inventory(nodes, 3, etcd_backup=True))


@pytest.fixture
def nodes_with_monitor(nodes: Lab) -> Iterator[Lab]:
    """Clean nodes, and one more, which the site file declares as the monitor."""
    try:
        nodes.up_with_monitor()
        yield nodes
    finally:
        nodes.remove(MONITOR)


@pytest.fixture
def proxied(nodes: Lab, tmp_path: Path) -> Iterator[ProxiedLab]:
    """Clean nodes that accept SSH only through a proxy, and only with a certificate."""
    with behind_proxies(nodes, tmp_path / "proxied") as site:
        yield site


def inventory(lab: Lab, count: int, **variables: object) -> dict[str, object]:
    """A stack's configuration: a cluster on the first nodes."""
    hosts = {lab.address(seq - 1): {"etcd_seq": seq} for seq in range(1, count + 1)}
    return {"inventory": {"etcd": {"hosts": hosts, "vars": {"etcd_cluster": "etcd", **variables}}}}
