"""The systems that nodes start from: a small Debian with systemd and sshd."""

from __future__ import annotations

import hashlib
import platform
import re
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import cache
from dev.lab.errors import LabError
from dev.lab.shell import attempt, run

if TYPE_CHECKING:
    from collections.abc import Callable

NODES = "bookworm"
"""The release of Debian that nodes run unless another is chosen for them."""

NEXT = "trixie"
"""The release after it."""

_KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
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

    It is built first if this user's cache lacks it. Raises LabError when Debian's keys are missing,
    or the build fails.
    """
    recipe = "\n".join((suite, platform.machine(), *_PACKAGES, _CUSTOMIZE))
    key = hashlib.sha256(recipe.encode()).hexdigest()[:12]

    def build(target: Path) -> None:
        say(f"base system ({suite}): building (once, takes about a minute)")
        _build(target, suite)

    return cache.cached(f"lab-base/{suite}-{key}", build) / "root"


def _build(target: Path, suite: str) -> None:
    hook = target / "customize"
    hook.write_text(_CUSTOMIZE)
    options = [f"--include={','.join(_PACKAGES)}", f'--customize-hook=sh "{hook}" "$1"']
    bootstrap(target / "root", suite, "--format=directory", *options)
    hook.unlink()


def bootstrap(target: Path, suite: str, *options: str) -> None:
    """Make a minimal Debian with mmdebstrap, from this host's mirrors. Raises LabError."""
    sources = _sources(suite)
    run(
        [
            *("mmdebstrap", "--variant=minbase", *options),
            *(f"--aptopt={option}" for option in _proxies()),
            *(suite, str(target)),
            *(["-"] if sources else []),
        ],
        stdin="".join(f"{line}\n" for line in sources),
    )


def _sources(suite: str) -> list[str]:
    """Lines of sources.list for the base, on the Debian mirrors that this host itself uses.

    Empty where it uses none; mmdebstrap then takes Debian's own.
    """
    listed = run(
        [
            "apt-get",
            "indextargets",
            "--format",
            "$(REPO_URI) $(RELEASE) $(COMPONENT) $(ORIGIN)",
            "Created-By: Packages",
        ]
    )
    lines = {}
    for line in listed.splitlines():
        uri, release, component, origin = line.split()[:4]
        # apt knows the origin only after `apt-get update`; before, rely on the usual path.
        unknown = origin.startswith("$")
        if component != "main" or not (origin == "Debian" or (unknown and "/debian" in uri)):
            continue
        if release.endswith("-security"):
            lines["security"] = f"deb {uri} {suite}-security main"
        elif "-" not in release:
            lines["main"] = f"deb {uri} {suite} main"
    if "main" in lines:
        return list(lines.values())
    if not _KEYRING.exists():
        message = f"{_KEYRING} is missing: install the package debian-archive-keyring."
        raise LabError(message)
    return []


def _proxies() -> list[str]:
    """Proxy settings of this host's apt, as options of apt."""
    dumped = attempt(["apt-config", "dump"]).stdout
    return [line for line in dumped.splitlines() if re.match(r"Acquire::\w+::Proxy\b", line)]
