"""Nodes that cost less processor time, for tests. They are no good for measurements."""

import hashlib
import os
import platform
import re
import shutil
import tempfile
from pathlib import Path

from dev.lab import cache, precompiled, precompiled_modules
from dev.lab.shell import run
from etcd_component.remote_agent import agent_file

VARIABLE = "ETCD_LAB_LEAN"
"""If this environment variable is 1, nodes are lean."""

# For hardware, consoles and boot loaders. systemd would read them at each of its many reloads.
_UNUSED_UNITS = re.compile(
    "getty|autovt|setup(-pre)?.target|initrd|runlevel|rescue|emergency|graphical|hibernate|suspend"
    "|sleep|e2scrub|modprobe|kmod|binfmt|hugepages|mqueue|^sys-|quota|tpm2|rc-local|ldconfig"
    "|systemd-(ask-password|backlight|battery|boot|confext|creds|fsck|growfs|hwdb|initctl|modules"
    "|network|pcr|pstore|random-seed|repart|rfkill|sysext|update-utmp|volatile)"
)

# A sandboxed service reads the table of mounts dozens of times at each start, and a reload of
# systemd has a unit for each mount. A node cannot write to these, and has no further use for them.
_FEWER_MOUNTS = """\
[Unit]
DefaultDependencies=no
After=systemd-sysusers.service systemd-tmpfiles-setup.service
Before=sysinit.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=-/bin/umount -a -t cgroup -O ro
ExecStart=-/bin/sh -c 'umount -q /run/credentials/*-sysusers.* /run/credentials/*-tmpfiles-*'
"""

_FILES = {
    "lib/systemd/system/fewer-mounts.service": _FEWER_MOUNTS,
    # Dozens of members share the host's processors, and idle threads of Go spin.
    "lib/systemd/system.conf.d/lean.conf": "[Manager]\nDefaultEnvironment=GOMAXPROCS=1 GOGC=400\n",
    # This key exchange takes a tenth of a second.
    "etc/ssh/sshd_config.d/lean.conf": "KexAlgorithms -sntrup*\n",
}

_CHECKOUT = Path(__file__).parents[2]
_AGENT = tuple(f"etcd_component/{name}" for name in agent_file.PACKAGES)

# Importing `inspect` takes a tenth of a run of the agent, and `dataclasses` needs little of it.
_LATE_INSPECT = """
class _LateInspect:
    def __getattr__(self, name):
        import inspect
        return getattr(inspect, name)

    def get_annotations(self, cls):
        return dict(cls.__annotations__)

inspect = _LateInspect()
"""


def is_wanted() -> bool:
    """Whether nodes that start now are lean."""
    return os.environ.get(VARIABLE) == "1"


def skips_sync() -> bool:
    """Whether fsync does nothing on a node's disk; Linux can do that since 5.10.

    A killed node keeps all of its writes either way, because the page cache is the host's.
    """
    kernel = tuple(map(int, re.findall(r"\d+", platform.release())[:2]))
    return is_wanted() and kernel >= (5, 10)


def trim(root: Path) -> None:
    """Make the system on a new disk lean."""
    for directory in ("usr/lib/systemd/system", "etc/systemd/system"):
        for path in [*(root / directory).rglob("*")]:
            if _UNUSED_UNITS.search(path.name) and (path.is_symlink() or path.is_file()):
                path.unlink()
    default = root / "usr/lib/systemd/system/default.target"
    default.unlink()
    default.symlink_to("multi-user.target")
    for name, text in _FILES.items():
        (root / name).parent.mkdir(exist_ok=True)
        (root / name).write_text(text)
    wanted = root / "lib/systemd/system/sysinit.target.wants/fewer-mounts.service"
    wanted.unlink(missing_ok=True)
    wanted.symlink_to("../fewer-mounts.service")
    for byte_code in root.glob("usr/lib/python3.*/__pycache__/dataclasses.cpython-*[0-9].pyc"):
        _precompile_agent(root, byte_code)


def _precompile_agent(root: Path, byte_code: Path) -> None:
    """Give a node's module `dataclasses` the compiled modules and dataclasses of the agent."""
    source = byte_code.parents[1] / "dataclasses.py"
    table = source.with_name("agent.table")
    methods, modules = Path(precompiled.__file__), Path(precompiled_modules.__file__)
    agent = sorted(file for package in _AGENT for file in (_CHECKOUT / package).rglob("[!.]*.py"))
    inputs = (byte_code, Path(__file__), methods, modules, *agent)
    key = hashlib.sha256(b"".join(file.read_bytes() for file in inputs))

    def build(target: Path) -> None:
        python = ["chroot", str(root), f"/usr/bin/{source.parent.name}", "-ISB"]
        text = source.read_text().replace("\nimport inspect\n", _LATE_INSPECT)
        with tempfile.TemporaryDirectory(dir=root) as copy:
            for package in _AGENT:
                shutil.copytree(_CHECKOUT / package, Path(copy, package), symlinks=True)
            script = [*python, "-", f"/{Path(copy).name}"]
            text += run([*script, *_AGENT], stdin=methods.read_text())
            text += run([*script, f"/{table.relative_to(root)}"], stdin=modules.read_text())
        source.write_text(text)
        compiling = ["-m", "compileall", "-qf", "--invalidation-mode=unchecked-hash"]
        run([*python, *compiling, f"/{source.relative_to(root)}"])
        for file in (table, source, byte_code):
            shutil.copy(file, target)

    built = cache.cached(f"lab-dataclasses/{key.hexdigest()[:12]}", build)
    for file in (table, source, byte_code):
        Path(shutil.copy(built / file.name, f"{file}.new")).replace(file)
