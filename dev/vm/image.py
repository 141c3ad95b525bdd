"""The disk and the kernel of a virtual machine, built on the host from the lab's base system."""

from __future__ import annotations

import hashlib
import shutil
from dataclasses import dataclass
from typing import TYPE_CHECKING

from dev.lab import base, cache, disk, lean, mounts
from dev.lab.shell import run

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

HOST = "10.10.9.1"
"""The address of this machine on the link to the virtual one."""
ADDRESS = "10.10.9.11"
SIZE = "8G"

# The chroot has neither /proc nor /sys, so no package can apply settings to the host's kernel.
_COMMON = r"""set -eu
export DEBIAN_FRONTEND=noninteractive
install="apt-get -qq install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io"
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
trap 'rm -f /usr/sbin/policy-rc.d /etc/resolv.conf /var/cache/apt/archives/*.deb' EXIT
apt-get -qq update

echo vm >/etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 vm\n' >/etc/hosts
tr -dc 0-9a-f </dev/urandom | head -c 32 >/etc/machine-id
echo >>/etc/machine-id

ssh-keygen -q -t ed25519 -N '' -C vm -f /etc/ssh/ssh_host_ed25519_key
echo 'PermitRootLogin no' >/etc/ssh/sshd_config.d/sudo-only.conf
install -d -m 700 -o admin -g admin /home/admin/.ssh
install -m 600 -o admin -g admin /login.pub /home/admin/.ssh/authorized_keys
rm /login.pub
"""


@dataclass(frozen=True)
class System:
    """How the system of a virtual machine is built and started."""

    architecture: str
    script: str
    """Runs in a chroot of the base system, and leaves a kernel and an initrd in /boot."""
    qemu: tuple[str, ...]
    package: str
    """Debian's package of that QEMU."""
    console: str
    awaited_unit: str
    """The machine has booted when this unit is active."""
    host_script: str = ""
    """Runs on the host after `script`, in the system's root directory."""


@dataclass(frozen=True)
class Image:
    """The files in the cache that a virtual machine starts from."""

    disk: Path
    kernel: Path
    initrd: Path
    private_key: Path
    """Logs in as `admin`, who may use sudo."""
    host_key: Path

    @classmethod
    def at(cls, directory: Path) -> Image:
        """The image in this directory."""
        names = ("disk", "kernel", "initrd", "login", "host_key")
        return cls(*(directory / name for name in names))


def ensure(system: System, say: Callable[[str], None]) -> Image:
    """Return the image; it is built if the cache lacks it. Raises LabError when the build fails."""
    below = base.ensure(say)
    recipe = f"{below.parent.name}\n{SIZE}\n{_COMMON}\n{system.script}\n{system.host_script}"
    key = hashlib.sha256(recipe.encode()).hexdigest()[:12]

    def build(target: Path) -> None:
        say(f"virtual machine: building its {system.architecture} disk (once, takes a few minutes)")
        layers = target / "layers"
        layers.mkdir()
        mounts.overlay("etcd-vm-image", layers, (below,), volatile=lean.skips_sync())
        try:
            _build(system, layers / "root", Image.at(target))
        finally:
            mounts.remove_tree(layers)

    return Image.at(cache.cached(f"vm/{base.NODES}-{system.architecture}-{key}", build))


def _build(system: System, root: Path, image: Image) -> None:
    run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "vm", "-f", str(image.private_key)])
    shutil.move(image.private_key.with_suffix(".pub"), root / "login.pub")
    (root / "etc/resolv.conf").write_text(disk.resolvers())
    run(["chroot", str(root), "sh", "-c", _COMMON + system.script])
    run(["bash", "-euo", "pipefail", "-c", system.host_script], cwd=root)
    shutil.copy(root / "etc/ssh/ssh_host_ed25519_key.pub", image.host_key)
    shutil.copy(next(root.glob("boot/vmlinuz-*")), image.kernel)
    shutil.copy(next(root.glob("boot/initrd.img-*")), image.initrd)
    run(["mke2fs", "-q", "-t", "ext4", "-d", str(root), str(image.disk), SIZE])
    image.disk.chmod(0o600)
