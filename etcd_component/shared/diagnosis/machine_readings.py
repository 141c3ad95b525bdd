"""The readings of a node's data disk, of etcd's process, and of its clock."""

from __future__ import annotations

from dataclasses import dataclass

STOPPED, EXITED, SIGNALLED, OUT_OF_MEMORY = "stopped", "exited", "signalled", "out-of-memory"
"""The kinds of `EtcdExit`."""


@dataclass(frozen=True)
class DataDisk:
    """Whether the file system of the data directory works."""

    directory: str = ""
    read_only: str = ""
    """The mount point if the file system is mounted read-only; otherwise empty."""
    error: str = ""
    """The error with which a listing of the directory failed."""
    silence: float = 0
    """For how many seconds a listing of the directory has hung; 0 if the listing returned."""


@dataclass(frozen=True)
class TrialWrite:
    """The preflight's own writes to the data disk."""

    directory: str = ""
    milliseconds: float = 0
    has_failed: bool = False
    lacks_inodes: bool = False


@dataclass(frozen=True)
class Flushes:
    """etcd's flushes of its log while the probe watched."""

    count: int = 0
    seconds: float = 0
    """The total duration of the flushes."""
    blocked: float = 0
    """For how many seconds etcd was seen blocked in a single system call on its WAL."""


@dataclass(frozen=True)
class EtcdProcess:
    """etcd's unit and its process. A limit of 0 means none, or unknown."""

    name: str = ""
    """The name of the unit."""
    state: str = ""
    """The unit's ActiveState."""
    is_suspended: bool = False
    """Whether a signal such as SIGSTOP has stopped the process."""
    is_frozen: bool = False
    """Whether the unit's control group is frozen."""
    open_files: int = 0
    file_limit: int = 0
    memory: int = 0
    """The memory in use in bytes, without the page cache, which the kernel can reclaim."""
    memory_limit: int = 0


@dataclass(frozen=True)
class EtcdExit:
    """How etcd last exited since the machine booted.

    It describes an etcd that is down, or that systemd has restarted by itself. Otherwise all fields
    are empty.
    """

    kind: str = ""
    detail: str = ""
    """The exit status, or the name of the signal."""
    age: int = 0
    """Seconds since the exit."""
    hit_start_limit: bool = False
    is_overcome: bool = False
    """Whether etcd has recovered: its new process is ready, or has run for a while."""
    last_words: str = ""
    """etcd's last fatal error; empty if `is_overcome`."""
    unit: str = ""

    def __str__(self) -> str:
        words = {
            STOPPED: "was stopped through systemd",
            EXITED: f"exited with status {self.detail}",
            SIGNALLED: f"was ended by the signal {self.detail}",
            OUT_OF_MEMORY: "was killed by the kernel's OOM killer",
        }
        return f"etcd {words[self.kind]}, {self.age} s ago" if self.kind in words else ""


@dataclass(frozen=True)
class Clock:
    """A reading of a node's clock, in seconds since 1970; 0 means unknown.

    `read` is the node's time. The status adds its own times of the request and the answer.
    """

    read: float = 0
    asked: float = 0
    answered: float = 0
