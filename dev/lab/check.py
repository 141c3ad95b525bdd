"""Check whether a lab can run on this machine, and say how to fix it if not."""

from __future__ import annotations

import contextlib
import os
import shutil
import sys
import tempfile
from typing import TYPE_CHECKING

from dev.lab import cache, cgroups, firewall, mirrors, sysctls
from dev.lab.errors import LabError
from dev.lab.naming import HOME
from dev.lab.shell import attempt, environment, load_module, run

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_PACKAGES = {
    "systemd-nspawn": "systemd-container",
    "mmdebstrap": "mmdebstrap",
    "ip": "iproute2",
    "ssh-keygen": "openssh-client",
    "iptables": "iptables",
    "nsenter": "util-linux",
    # For `etcd-cluster backup-verify`.
    "age": "age",
}

NOT_ROOT = "You are not root, and nodes need namespaces, mounts and a bridge: run it with sudo -E."
CONTAINER = "Or try the lab in a privileged container, with Docker or Podman: make container"


def problems() -> list[str]:
    """Return the reasons why a lab cannot run here, each with its fix; empty if it can."""
    if sys.platform != "linux":
        return ["This is not Linux: run the lab in a Linux virtual machine, as root."]
    if os.geteuid() != 0:
        return [NOT_ROOT]
    problems = [*_programs(), *_cgroups()]
    if not missing_packages():
        problems += [*_namespaces(), *_iptables()]
    return problems


def require(say: Callable[[str], None]) -> None:
    """Install missing packages. Raises LabError with all reasons why a lab cannot run here."""
    install_packages(say)
    if found := problems():
        raise LabError("\n".join([*found, CONTAINER]))


def missing_packages() -> list[str]:
    """Return the Debian packages that must be installed first."""
    path = environment()["PATH"]
    missing = [each for program, each in _PACKAGES.items() if not shutil.which(program, path=path)]
    # Ubuntu has only its own keys, and the nodes run Debian.
    return sorted(missing if mirrors.KEYRING.exists() else [*missing, "debian-archive-keyring"])


def install_packages(say: Callable[[str], None]) -> None:
    """Install what is missing, where that is possible: as root on Debian and its relatives.

    Raises LabError when apt-get fails.
    """
    install(missing_packages, say)


def install(missing: Callable[[], list[str]], say: Callable[[str], None]) -> None:
    """Install the packages that are `missing`, where that is possible, as install_packages does."""
    if missing() and os.geteuid() == 0 and shutil.which("apt-get"):
        # apt-get fails if two processes install packages at the same time.
        with cache.locked(cache.cache_home() / ".packages.lock"):
            _install(missing(), say)


def _install(packages: list[str], say: Callable[[str], None]) -> None:
    if not packages:
        return
    say(f"host packages: installing {' '.join(packages)}")
    quiet = {"DEBIAN_FRONTEND": "noninteractive", "NEEDRESTART_SUSPEND": "1"}
    # A machine that has just booted may be installing updates.
    waiting = ["apt-get", "-o", "DPkg::Lock::Timeout=600"]
    install = [*waiting, "install", "--yes", "--no-install-recommends", *packages]
    if attempt(install, extra_environment=quiet).returncode != 0:
        run(["apt-get", "update"])
        run(install, extra_environment=quiet)


def _programs() -> list[str]:
    packages = missing_packages()
    if not packages:
        return []
    return [f"Programs are missing: install the packages {' '.join(packages)}."]


def _cgroups() -> list[str]:
    if cgroups.hierarchies():
        return []
    return ["Control groups are not mounted at /sys/fs/cgroup, which systemd needs: mount them."]


@contextlib.contextmanager
def _trial_directory() -> Iterator[str]:
    """A directory on the file system of the nodes' disks: not all of them support overlays.

    In a container, that is a volume at the labs' home.
    """
    # The last lab removes the home under this lock, and would take the directory for a lab.
    with sysctls.locked():
        parent = HOME if HOME.is_dir() else HOME.parent
        with tempfile.TemporaryDirectory(prefix=".etcd-lab-check-", dir=parent) as directory:
            yield directory


def _namespaces() -> list[str]:
    """Test, in temporary namespaces, everything that a node needs."""
    load_module("overlay")
    with _trial_directory() as directory:
        attempts = (
            "mkdir lower upper work root",
            "mount -t overlay check -o lowerdir=lower,upperdir=upper,workdir=work root",
            "ip link add check type bridge",
            "ip link add check0 type veth peer name check1",
        )
        result = attempt(
            [
                *("unshare", "--mount", "--net", "--pid", "--uts", "--ipc", "--fork"),
                *("sh", "-c", f"cd {directory} && {' && '.join(attempts)}"),
            ]
        )
    if result.returncode == 0:
        return []
    reason = result.stderr.strip().replace("\n", " ") or "no reason given"
    problem = f"Namespaces, bridges or overlays on {HOME} cannot be created"
    return [f"{problem} ({reason}): a container needs privileges, and a volume at that path."]


def _iptables() -> list[str]:
    try:
        firewall.backend()
    except LabError as error:
        return [str(error)]
    return []
