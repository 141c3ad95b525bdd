"""`make container` with Debian's Podman, on a base image from mmdebstrap."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from dev.lab import base, cache, check, mounts, naming, releases, sysctls
from dev.lab.shell import run
from tests.live.readme import copy_checkout
from tests.support.running.terminal import converse

pytestmark = [pytest.mark.slow, pytest.mark.timeout(3600)]

CHECKOUT = Path(__file__).parents[2]
BASE = "localhost/debian-for-tests"
OWNER = 4321
PROGRAMS = {
    "podman": "/usr/bin/podman",
    "runc": "/usr/sbin/runc",
    "containernetworking-plugins": "/usr/lib/cni/bridge",
}


@pytest.fixture
def home(one_run_at_a_time):
    """A directory that supports overlays. Like that of a lab, it keeps IP forwarding on."""
    home = naming.HOME / "trial"
    mounts.remove_tree(home)
    with sysctls.locked():
        home.mkdir(parents=True)
    sysctls.ensure()
    yield home
    mounts.remove_tree(home)
    sysctls.restore()


@pytest.fixture
def environment(home):
    """The variables for a Podman with a storage of its own, which has the base image."""
    check.install(lambda: [name for name in PROGRAMS if not Path(PROGRAMS[name]).exists()], print)
    (home / "storage.conf").write_text(
        f'[storage]\ndriver = "overlay"\ngraphroot = "{home}/images"\nrunroot = "{home}/run"\n'
    )
    own = {
        "CONTAINERS_STORAGE_CONF": str(home / "storage.conf"),
        "CONTAINER_ENGINE": "podman",
        "CONTAINER_BASE": BASE,
        "CONTAINER_CACHE": str(home / "cache"),
        "PYTEST_ADDOPTS": "",
    }
    image = cache.cached(
        f"container-base-{base.NODES}",
        lambda target: base.bootstrap(target / "base.tar", base.NODES),
    )
    run(["podman", "import", str(image / "base.tar"), BASE], extra_environment=own)
    yield os.environ | own
    run(["podman", "rm", "--force", "--all"], extra_environment=own)


def lend_builds(target):
    """Put what a first `make up` builds into a cache, and nothing else."""
    engine = run(
        [str(CHECKOUT / "dev/engine/get")], extra_environment={"PULUMI_ETCD_ENGINE": "built"}
    )
    for built in (
        Path(engine.strip().removeprefix("built ")).parent,
        releases.ensure(releases.DEFAULT, print),
        base.ensure(print).parent,
    ):
        copy = target / built.relative_to(cache.cache_home())
        copy.parent.mkdir(parents=True, exist_ok=True)
        run(["cp", "-a", str(built), str(copy)])


def builds(caches):
    """What Go or mmdebstrap have made."""
    patterns = ("go-build/*/*", "pulumi-etcd/engine-*/*", "pulumi-etcd/etcd/*", "*/lab-base/*")
    return {path for pattern in patterns for path in caches.glob(pattern) if path.name[0] != "."}


def test_make_up_and_make_test_work_in_the_container_and_build_nothing_twice(home, environment):
    clone, caches = home / "clone", home / "cache"
    run(["git", "clone", "--quiet", "--no-checkout", "--no-hardlinks", str(CHECKOUT), str(clone)])
    run(["cp", "-a", f"{copy_checkout(home / 'files')}/.", str(clone)])
    run(["git", "-C", str(clone), "reset", "--quiet"])
    run(["chown", "-R", f"{OWNER}:{OWNER}", str(clone)])
    lend_builds(caches / "pulumi-etcd")
    before = builds(caches)

    subprocess.run(["dev/container/run", "true"], cwd=clone, env=environment, check=True)
    typed = "make up && make status JSON=1 | grep -o '\"version\": .*'; exit"
    screen = converse("make container", [("Type: make up", typed)], clone, environment)
    assert "This is a privileged container" in screen
    assert re.findall(r"\[(\d)/4\]", screen) == ["1", "2", "3", "4"]
    assert "etcd-1, etcd-2 and etcd-3 formed a new cluster." in screen
    assert "etcdctl member list -w table" in screen
    assert "\netcd-1: preflight passed" not in screen
    assert f'"version": "{releases.DEFAULT}"' in screen
    assert not re.search(r"warning: (?!etcd-\d: )", screen), "only a busy node may warn"
    assert "lab demo: gone" in screen

    # A second container finds the image and the Python environment of the first.
    command = ["dev/container/run", "sh", "-c", "make setup 2>&1 && echo @@@ && make test"]
    done = subprocess.run(
        command, cwd=clone, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout[-8000:] + done.stderr
    assert not re.search("Making|Installing", done.stdout.partition("@@@")[0])
    assert "Building" not in done.stderr
    assert re.search(r"(?m)^live +1 passed", done.stdout)
    assert builds(caches) == before

    assert {path.lstat().st_uid for path in clone.rglob("*")} == {OWNER}
    assert not [*(clone / ".venv").iterdir()]
