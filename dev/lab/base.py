"""The systems that nodes start from: a small Debian with systemd and sshd."""

from __future__ import annotations

import hashlib
import platform
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import cache, mirrors
from dev.lab.shell import run

if TYPE_CHECKING:
    from collections.abc import Callable

NODES = "bookworm"
"""The release of Debian that nodes run unless another is chosen for them."""

NEXT = "trixie"
"""The release after it."""

_PACKAGES = (
    "systemd",
    "systemd-sysv",
    "dbus",
    "openssh-server",
    "iproute2",
    "ca-certificates",
    "procps",
    "python3",
    "sudo",
    "curl",
    "age",
    "e2fsprogs",
)

# logind and consoles are useless in nspawn; daily package jobs would start on all nodes at once.
_MASKED = (
    "systemd-firstboot.service",
    "systemd-logind.service",
    "console-getty.service",
    "apt-daily.timer",
    "apt-daily-upgrade.timer",
    "dpkg-db-backup.timer",
    "e2scrub_all.timer",
    "fstrim.timer",
)

# Every reload of systemd runs all generators; nodes only need the one for /etc/fstab.
_KEPT_GENERATOR = "systemd-fstab-generator"

_CUSTOMIZE = f"""set -eu
cd "$1"
mkdir -p etc/systemd/system-generators
for generator in $(ls usr/lib/systemd/system-generators | grep -vx {_KEPT_GENERATOR}); do
  ln -s /dev/null "etc/systemd/system-generators/$generator"
done
for unit in {" ".join(_MASKED)}; do ln -sf /dev/null "etc/systemd/system/$unit"; done
: >etc/machine-id
rm -f var/lib/dbus/machine-id etc/ssh/ssh_host_* etc/hostname etc/resolv.conf
mkdir -p etc/systemd/journald.conf.d
printf '[Journal]\\nStorage=volatile\\nRuntimeMaxUse=16M\\n' >etc/systemd/journald.conf.d/small.conf
chroot . useradd --create-home --shell /bin/bash admin
echo 'admin ALL=(ALL) NOPASSWD: ALL' >etc/sudoers.d/admin
chmod 0440 etc/sudoers.d/admin
"""


def ensure(say: Callable[[str], None], suite: str = NODES) -> Path:
    """Return the directory of the base system of a release of Debian.

    It is built first if this user's cache lacks it. Raises LabError when the build fails.
    """

    def build(target: Path) -> None:
        say(f"base system ({suite}): building (once, takes about a minute)")
        _build(target, suite)

    return cache.cached(_cache_entry(suite), build) / "root"


def is_built(suite: str = NODES) -> bool:
    """Tell whether the cache has this base system, so that no mirror is needed."""
    return (cache.cache_home() / _cache_entry(suite)).is_dir()


def _cache_entry(suite: str) -> str:
    recipe = "\n".join((suite, platform.machine(), *_PACKAGES, _CUSTOMIZE))
    return f"lab-base/{suite}-{hashlib.sha256(recipe.encode()).hexdigest()[:12]}"


def _build(target: Path, suite: str) -> None:
    hook = target / "customize"
    hook.write_text(_CUSTOMIZE)
    options = [f"--include={','.join(_PACKAGES)}", f'--customize-hook=sh "{hook}" "$1"']
    bootstrap(target / "root", suite, "--format=directory", *options)
    hook.unlink()


def bootstrap(target: Path, suite: str, *options: str) -> None:
    """Make a minimal Debian with mmdebstrap, from this host's mirrors. Raises LabError."""
    sources = mirrors.sources(suite)
    run(
        [
            *("mmdebstrap", "--variant=minbase", *options),
            *(f"--aptopt={option}" for option in mirrors.proxies()),
            *(suite, str(target)),
            *(["-"] if sources else []),
        ],
        stdin="".join(f"{line}\n" for line in sources),
    )
