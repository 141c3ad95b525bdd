"""The machine of a benchmark: its hardware, its versions, and the use of its processors."""

import os
import platform
import subprocess
import time
from pathlib import Path

from dev.lab import Lab
from dev.lab.releases import DEFAULT

# A node sees its own control group as the root. The second path is that of a hybrid hierarchy.
_USAGE = "cd /sys/fs/cgroup; cat cpu.stat unified/cpu.stat | sed -n 's/^usage_usec //p'"


def facts() -> dict[str, str]:
    """Names and values, in the order in which they are printed."""
    last_minute, last_5_minutes, _ = os.getloadavg()
    return {
        "machine": f"{os.cpu_count()} cores ({_processor()}), {_memory_gib():.0f} GiB",
        "kernel": platform.release(),
        "load": f"{last_minute:.1f} (1 min), {last_5_minutes:.1f} (5 min) before",
        "pulumi": _first_line("pulumi", "version"),
        "python": platform.python_version(),
        "etcd": DEFAULT,
    }


def busy_seconds() -> float:
    """Return the processor time of the whole machine since its boot."""
    ticks = map(int, Path("/proc/stat").read_text().split()[1:8])
    user, nice, system, _idle, _iowait, irq, softirq = ticks
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def busy_cores(seconds: float) -> float:
    """Return how many cores are in use, on average over the coming seconds."""
    before = busy_seconds()
    time.sleep(seconds)
    return (busy_seconds() - before) / seconds


def nodes_seconds(lab: Lab) -> float:
    """Return the processor time of all running nodes since their boot."""
    running = (node.number for node in lab.nodes() if node.running)
    return sum(int(lab.exec(number, "sh", "-c", _USAGE).stdout) for number in running) / 1e6


def _processor() -> str:
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        name, _, value = line.partition(":")
        if name.strip() == "model name":
            return value.strip()
    return platform.machine()


def _memory_gib() -> float:
    return os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 1024**3


def _first_line(*command: str) -> str:
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    return (result.stdout.splitlines() or ["unknown"])[0]
