"""The identity of a process, which depends on no clock, and the proof that it has ended."""

import ctypes
import hashlib
import os
import socket
import sys
from dataclasses import dataclass
from enum import Enum, auto
from pathlib import Path

from etcd_component.debug_log.errors import ignoring, log_ignored

_BOOT_ID = Path("/proc/sys/kernel/random/boot_id")


class Liveness(Enum):
    """What can be proven about a process from here."""

    RUNNING = auto()
    ENDED = auto()
    UNKNOWN = auto()


@dataclass(frozen=True, slots=True)
class System:
    """The system in which a PID has its meaning."""

    machine: str
    """A digest of the host name and the machine ID, both of which a clone may share."""
    hardware: str
    """A digest of what tells clones apart; empty if unknown, as in a container."""
    boot: str
    """The boot ID; empty if unknown."""
    namespace: str
    """The PID namespace, and the time namespace, which shifts the start ticks."""


@dataclass(frozen=True, slots=True)
class ProcessIdentity:
    """One process among those of all machines and boots."""

    system: System
    pid: int
    start_ticks: str
    """Its start since the boot; empty if the system does not tell."""


def this_system() -> System:
    """Return the system of the calling process."""
    if sys.platform == "darwin":
        machine, boot = _read_macos_ids()
        hardware, namespace = machine, ""
    else:
        machine = _read("/etc/machine-id")
        cards = Path("/sys/class/net").glob("*/device")  # Virtual interfaces have no device.
        hardware = "".join(sorted(_read(each.with_name("address")) for each in cards))
        namespace = _read_link("/proc/self/ns/pid") + _read_link("/proc/self/ns/time")
        boot = _read(_BOOT_ID) if namespace else ""
        if _has_own_boot_id():
            # Its twin has another boot ID too, so count each start as another machine.
            machine += boot
    return System(_digest(f"{socket.gethostname()} {machine}"), _digest(hardware), boot, namespace)


def identify(pid: int) -> ProcessIdentity:
    """Return the identity of a process in the caller's PID namespace."""
    return ProcessIdentity(this_system(), pid, _read_status(pid)[1])


def check(process: ProcessIdentity, *, shares_local_disk: bool = False) -> Liveness:
    """Return whether a process still runs.

    `shares_local_disk` says that it had mounted a local disk that the caller has mounted now. Two
    running machines cannot do that, so another boot ID then means a reboot, and not a clone.
    """
    then, now = process.system, this_system()
    if then.machine != now.machine or not then.boot or not now.boot:
        return Liveness.UNKNOWN
    if then.boot != now.boot:
        has_same_hardware = bool(now.hardware) and then.hardware == now.hardware
        return Liveness.ENDED if shares_local_disk or has_same_hardware else Liveness.UNKNOWN
    return _check_pid(process) if then.namespace == now.namespace else Liveness.UNKNOWN


def _has_own_boot_id() -> bool:
    """Return whether this is a container with a file mounted over the boot ID, as under LXC."""
    with ignoring(OSError):
        return _BOOT_ID.stat().st_dev != _BOOT_ID.parent.stat().st_dev
    return False


def _check_pid(process: ProcessIdentity) -> Liveness:
    try:
        with ignoring(PermissionError):  # The process exists, and belongs to another user.
            os.kill(process.pid, 0)
    except ProcessLookupError:
        log_ignored()
        return Liveness.ENDED
    state, ticks = _read_status(process.pid)
    if state == "Z":
        return Liveness.ENDED
    if not ticks or not process.start_ticks:
        return Liveness.UNKNOWN
    return Liveness.RUNNING if ticks == process.start_ticks else Liveness.ENDED


def _read_status(pid: int) -> tuple[str, str]:
    """Return a process's state and start ticks; both are empty if they cannot be read."""
    # The /proc of another PID namespace would describe another process.
    if _read_link("/proc/self") != str(os.getpid()):
        return "", ""
    fields = _read(f"/proc/{pid}/stat").rpartition(")")[2].split()
    return (fields[0], fields[19]) if fields else ("", "")


def _read_macos_ids() -> tuple[str, str]:
    """Return the UUIDs of the hardware and of the boot; each is empty if it cannot be read."""
    with ignoring(OSError, AttributeError):
        libc = ctypes.CDLL(None)
        host, timeout = ctypes.create_string_buffer(16), (ctypes.c_long * 2)(1, 0)
        boot, size = ctypes.create_string_buffer(64), ctypes.c_size_t(64)
        has_host = libc.gethostuuid(host, timeout) == 0
        name, nothing = b"kern.bootsessionuuid", ctypes.c_size_t(0)
        has_boot = libc.sysctlbyname(name, boot, ctypes.byref(size), None, nothing) == 0
        return host.raw.hex() if has_host else "", boot.value.decode() if has_boot else ""
    return "", ""


def _read(file: str | Path) -> str:
    with ignoring(OSError):
        return Path(file).read_text(errors="replace").strip()
    return ""


def _read_link(link: str) -> str:
    with ignoring(OSError):
        return str(Path(link).readlink())
    return ""


def _digest(text: str) -> str:
    """Return a digest, because a machine's IDs are confidential; empty for an empty text."""
    return hashlib.sha256(f"etcd-cluster {text}".encode()).hexdigest()[:32] if text else ""
