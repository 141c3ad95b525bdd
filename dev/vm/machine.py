"""The virtual machine: boot it, run scripts on it, cut its power."""

from __future__ import annotations

import contextlib
import functools
import http.server
import json
import os
import shutil
import subprocess
import threading
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import Lab, archive, cache, check, releases, site
from dev.lab.errors import LabError
from dev.lab.shell import attempt, run
from dev.vm import amd64, arm64, image
from dev.vm.image import ADDRESS, HOST
from dev.waiting import TimedOut, eventually

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

VERSION = releases.VERSIONS[0]
_TAP = "etcd-vm"
_KVM = Path("/dev/kvm")
_BOOT_SECONDS = 600
_KVM_TRIAL_SECONDS = 90
"""A boot with a KVM that works takes a fraction of this."""
_MIRROR_PORT = 8080
# With random addresses, an emulator translates the code of each new process again.
_KERNEL_OPTIONS = "root=/dev/vda quiet panic=-1 mitigations=off norandmaps"
_PACKAGES = {"mke2fs": "e2fsprogs", "setpriv": "util-linux"}


class Machine:
    """One node under QEMU. Its disk is in `home`, and `options` are for its kernel."""

    def __init__(
        self, home: Path, system: image.System, files: image.Image, address: str, options: str
    ) -> None:
        self.home = home
        self.address = address
        self.site_file = home / "site.yaml"
        self.known_hosts = home / "known_hosts"
        self.known_hosts.write_text(f"{address} {files.host_key.read_text()}")
        self._system = system
        self._image = files
        self._options = f"{_KERNEL_OPTIONS} console={system.console} {options}"
        self._qemu: subprocess.Popen[bytes] | None = None
        self._accelerator = "tcg"

    def first_boot(self, say: Callable[[str], None]) -> None:
        """Boot from a new disk: with KVM if that works, else emulated from now on. Raises LabError.

        Inside another virtual machine, /dev/kvm may exist although guests fail or hang with it.
        """
        if self._system is amd64.SYSTEM and os.access(_KVM, os.R_OK | os.W_OK):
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
        """Start it, and wait until it accepts a login and has booted. Raises LabError."""
        console = self.home / "console.log"
        command = [
            *("setpriv", "--pdeathsig", "KILL", *self._system.qemu),
            *("-accel", self._accelerator, "-m", "2048"),
            *("-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot"),
            *("-kernel", str(self._image.kernel), "-initrd", str(self._image.initrd)),
            *("-append", self._options),
            # The page cache of the host outlives QEMU, so it stands for the disk.
            *("-drive", f"file={self.home / 'disk'},format=raw,if=virtio,cache=unsafe"),
            *("-netdev", f"tap,id=link,ifname={_TAP},script=no,downscript=no"),
            *("-device", "virtio-net-pci,netdev=link,romfile="),
            *("-device", "virtio-rng-pci"),
        ]
        with console.open("ab") as log:
            self._qemu = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        qemu, is_active = self._qemu, f"systemctl is-active {self._system.awaited_unit}"

        def has_booted_or_died() -> bool:
            return attempt(self.ssh(), stdin=is_active).returncode == 0 or qemu.poll() is not None

        with contextlib.suppress(TimedOut):
            eventually("the end of the boot", has_booted_or_died, seconds, pause=1)
            if qemu.poll() is None:
                return
        end = console.read_text(errors="replace")[-3000:]
        raise LabError(f"the virtual machine does not boot; its console:\n{end}")

    def reboot(self) -> None:
        """Shut it down in order, and boot. Raises LabError."""
        attempt(self.ssh(), stdin="systemctl start --no-block reboot.target")
        if self._qemu:
            self._qemu.wait(_BOOT_SECONDS)
        self.boot()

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
            *(f"-o{each}" for each in (*options, f"UserKnownHostsFile={self.known_hosts}")),
            *(f"admin@{self.address}", "sudo", "sh", "-e"),
        ]

    def run(self, script: str) -> str:
        """The output of a shell script that root runs there. Raises LabError if it fails."""
        return run(self.ssh(), stdin=script)


@contextlib.contextmanager
def running(home: Path, say: Callable[[str], None], options: str = "") -> Iterator[Machine]:
    """Boot a new amd64 machine with these options for its kernel. Raises LabError.

    Its only network is a link to this machine, which serves a release of etcd.
    """
    files, release = _prepare(amd64.SYSTEM, say), releases.ensure(VERSION, say)
    machine = Machine(home, amd64.SYSTEM, files, ADDRESS, options)
    (home / "archive").mkdir()
    (home / "archive" / f"v{VERSION}").symlink_to(release)
    link = _link("address", "add", f"{HOST}/24", "dev", _TAP)
    with link, _mirror(home / "archive") as url, _powered(machine, say):
        settings = {
            "sshUser": "admin",
            "sshPrivateKeyFile": str(files.private_key),
            "sshKnownHostsFile": str(machine.known_hosts),
            "archiveUrl": url + "/v{version}/etcd-v{version}-linux-{arch}.tar.gz",
            "checksumsFile": str(release / "SHA256SUMS"),
        }
        machine.site_file.write_text(json.dumps(settings, indent=1))
        yield machine


@contextlib.contextmanager
def arm64_in(lab: Lab, number: int, home: Path) -> Iterator[Machine]:
    """Boot a new arm64 machine as a node of the lab, with the login `admin`. Raises LabError."""
    files, address = _prepare(arm64.SYSTEM, lab.say), lab.naming.address(number)
    _publish_both_architectures(lab, home / "release")
    machine = Machine(home, arm64.SYSTEM, files, address, f"address={address}")
    with _link("link", "set", _TAP, "master", lab.naming.bridge), _powered(machine, lab.say):
        login = lab.private_key.with_suffix(".pub").read_text().strip()
        machine.run(f"echo '{login}' >>/home/admin/.ssh/authorized_keys")
        lab.known_hosts.write_text(lab.known_hosts.read_text() + machine.known_hosts.read_text())
        yield machine


def _publish_both_architectures(lab: Lab, directory: Path) -> None:
    built = [releases.ensure(VERSION, lab.say, each) for each in ("amd64", "arm64")]
    for release in built:
        shutil.copytree(release, directory, dirs_exist_ok=True)
    sums = "".join((release / "SHA256SUMS").read_text() for release in built)
    (directory / "SHA256SUMS").write_text(sums)
    archive.publish(lab.naming, VERSION, directory)
    site.write(lab.naming)


def _prepare(system: image.System, say: Callable[[str], None]) -> image.Image:
    """Install QEMU, and build the system's image."""
    if os.geteuid() != 0 or releases.architecture() != "amd64":
        raise LabError("the virtual machine needs root on an x86-64 machine: run it with sudo -E.")
    check.install_packages(say)
    check.install(lambda: _missing_packages(system), say)
    if missing := _missing_packages(system):
        raise LabError(f"Programs are missing: install the packages {' '.join(missing)}.")
    return image.ensure(system, say)


def _missing_packages(system: image.System) -> list[str]:
    return [
        package
        for program, package in {system.qemu[0]: system.package, **_PACKAGES}.items()
        if attempt(["sh", "-c", f"command -v {program}"]).returncode != 0
    ]


@contextlib.contextmanager
def _powered(machine: Machine, say: Callable[[str], None]) -> Iterator[None]:
    try:
        machine.first_boot(say)
        yield
    finally:
        machine.cut_power()


@contextlib.contextmanager
def _link(*connection: str) -> Iterator[None]:
    """Make the network device, and connect it with these arguments of `ip`.

    Only one machine has it at a time; others wait.
    """
    with cache.locked(Path("/run/lock/etcd-vm.lock")):
        # A killed run leaves its device.
        attempt(["ip", "link", "delete", _TAP])
        run(["ip", "tuntap", "add", _TAP, "mode", "tap"])
        try:
            # A bridge takes the lowest address of its ports, and nodes would miss that change.
            run(["ip", "link", "set", _TAP, "address", "fe:ff:ff:ff:ff:ff", "up"])
            run(["ip", *connection])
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
