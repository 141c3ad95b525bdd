"""The virtual machine: boot it, run scripts on it, cut its power."""

from __future__ import annotations

import contextlib
import functools
import http.server
import json
import os
import subprocess
import threading
import time
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import cache, check, releases
from dev.lab.errors import LabError
from dev.lab.shell import attempt, run
from dev.vm import image
from dev.vm.image import ADDRESS, HOST

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

VERSION = releases.VERSIONS[0]
_QEMU = "qemu-system-x86_64"
_TAP = "etcd-vm"
_KVM = Path("/dev/kvm")
_BOOT_SECONDS = 600
_KVM_TRIAL_SECONDS = 90
"""A boot with a KVM that works takes a fraction of this."""
_MIRROR_PORT = 8080
# With random addresses, an emulator translates the code of each new process again.
_KERNEL_OPTIONS = "root=/dev/vda console=ttyS0 quiet panic=-1 mitigations=off norandmaps"
_PACKAGES = {_QEMU: "qemu-system-x86", "mke2fs": "e2fsprogs", "setpriv": "util-linux"}


class Machine:
    """One node, whose only network is a link to this machine. Its disk is in `home`."""

    def __init__(self, home: Path, system: image.Image) -> None:
        self.home = home
        self.site_file = home / "site.yaml"
        self._image = system
        self._qemu: subprocess.Popen[bytes] | None = None
        self._accelerator = "tcg"

    def first_boot(self, say: Callable[[str], None]) -> None:
        """Boot from a new disk: with KVM if that works, else emulated from now on. Raises LabError.

        Inside another virtual machine, /dev/kvm may exist although guests fail or hang with it.
        """
        if os.access(_KVM, os.R_OK | os.W_OK):
            self._accelerator = "kvm"
            self._copy_disk()
            try:
                self.boot(_KVM_TRIAL_SECONDS)
            except LabError:
                self.cut_power()
                say("virtual machine: it does not boot with KVM, so it is emulated, which is slow")
            else:
                return
        self._accelerator = "tcg"
        self._copy_disk()
        self.boot()

    def _copy_disk(self) -> None:
        disk = self.home / "disk"
        run(["cp", "--sparse=always", "--reflink=auto", str(self._image.disk), str(disk)])

    def boot(self, seconds: float = _BOOT_SECONDS) -> None:
        """Start it, and wait until it accepts a login and its firewall is up. Raises LabError."""
        console = self.home / "console.log"
        command = [
            *("setpriv", "--pdeathsig", "KILL", _QEMU, "-accel", self._accelerator, "-m", "2048"),
            *("-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot"),
            *("-kernel", str(self._image.kernel), "-initrd", str(self._image.initrd)),
            *("-append", _KERNEL_OPTIONS),
            # The page cache of the host outlives QEMU, so it stands for the disk.
            *("-drive", f"file={self.home / 'disk'},format=raw,if=virtio,cache=unsafe"),
            *("-nic", f"tap,ifname={_TAP},script=no,downscript=no,model=virtio-net-pci"),
            *("-device", "virtio-rng-pci"),
        ]
        with console.open("ab") as log:
            self._qemu = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + seconds
        while attempt(self.ssh(), stdin="systemctl is-active ufw").returncode != 0:
            if self._qemu.poll() is not None or time.monotonic() > deadline:
                end = console.read_text(errors="replace")[-3000:]
                raise LabError(f"the virtual machine does not boot; its console:\n{end}")
            time.sleep(1)

    def cut_power(self) -> None:
        """Kill QEMU. Whatever the guest has not flushed to its disk is lost."""
        if self._qemu:
            self._qemu.kill()
            self._qemu.wait()

    def ssh(self) -> list[str]:
        """The command that runs a shell script from its standard input there, as root."""
        options = ("BatchMode=yes", "ConnectTimeout=60", "KexAlgorithms=curve25519-sha256")
        return [
            *("ssh", "-F", "/dev/null", "-i", str(self._image.private_key)),
            *(f"-o{each}" for each in (*options, f"UserKnownHostsFile={self._image.known_hosts}")),
            *(f"admin@{ADDRESS}", "sudo", "sh", "-e"),
        ]

    def run(self, script: str) -> str:
        """The output of a shell script that root runs there. Raises LabError if it fails."""
        return run(self.ssh(), stdin=script)


@contextlib.contextmanager
def running(home: Path, say: Callable[[str], None]) -> Iterator[Machine]:
    """A new machine that has booted, with a mirror of etcd's releases. Raises LabError.

    Only one runs at a time; others wait.
    """
    if os.geteuid() != 0 or releases.architecture() != "amd64":
        raise LabError("the virtual machine needs root on an x86-64 machine: run it with sudo -E.")
    check.install_packages(say)
    check.install(_missing_packages, say)
    if missing := _missing_packages():
        raise LabError(f"Programs are missing: install the packages {' '.join(missing)}.")
    system, release = image.ensure(say), releases.ensure(VERSION, say)
    machine = Machine(home, system)
    (home / "archive").mkdir()
    (home / "archive" / f"v{VERSION}").symlink_to(release)
    with cache.locked(Path("/run/lock/etcd-vm.lock")), _link(), _mirror(home / "archive") as url:
        site = {
            "sshUser": "admin",
            "sshPrivateKeyFile": str(system.private_key),
            "sshKnownHostsFile": str(system.known_hosts),
            "archiveUrl": url + "/v{version}/etcd-v{version}-linux-{arch}.tar.gz",
            "checksumsFile": str(release / "SHA256SUMS"),
        }
        machine.site_file.write_text(json.dumps(site, indent=1))
        try:
            machine.first_boot(say)
            yield machine
        finally:
            machine.cut_power()


def _missing_packages() -> list[str]:
    return [
        package
        for program, package in _PACKAGES.items()
        if attempt(["sh", "-c", f"command -v {program}"]).returncode != 0
    ]


@contextlib.contextmanager
def _link() -> Iterator[None]:
    # A killed run leaves its device.
    attempt(["ip", "link", "delete", _TAP])
    run(["ip", "tuntap", "add", _TAP, "mode", "tap"])
    try:
        run(["ip", "address", "add", f"{HOST}/24", "dev", _TAP])
        run(["ip", "link", "set", _TAP, "up"])
        yield
    finally:
        attempt(["ip", "link", "delete", _TAP])


@contextlib.contextmanager
def _mirror(directory: Path) -> Iterator[str]:
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=str(directory))
    with http.server.ThreadingHTTPServer((HOST, _MIRROR_PORT), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{HOST}:{_MIRROR_PORT}"
        finally:
            server.shutdown()
