"""Installing etcd from the distribution's package, without letting it start its own service."""

from __future__ import annotations

import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.install import archive
from etcd_component.agent.member import software, unit_names
from etcd_component.agent.system import packages, process, systemd
from etcd_component.agent.system.packages import require
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, say, warn
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.paths import UNITS
from etcd_component.shared.values.parsing import captured

if TYPE_CHECKING:
    from collections.abc import Iterable

_ETCD = Path("/usr/bin/etcd")
_DATA = Path("/var/lib/etcd")
"""Where the service of the package keeps its data."""
_PACKAGES = ("etcd-server", "etcd-client")
_UNITS = ("etcd", "etcd.*", "etcd-*", "etcd@*")
_HELD_BACK = ("deb-systemd-invoke", "invoke-rc.d", "deb-systemd-helper")

_HOLD = """\
#!{interpreter} -IS
import os, sys
from fnmatch import fnmatchcase

own, words = sys.argv[0], sys.argv[1:]
name, here = os.path.basename(own), os.path.dirname(own)
others = [part for part in os.environ["PATH"].split(":") if part != here]
os.environ["PATH"] = ":".join(others)
held = any(fnmatchcase(word, pattern) for word in words for pattern in {patterns!r})
if name == "deb-systemd-helper" and "enable" not in words:
    held = False
if not held:
    os.execvp(name, [name, *words])
"""


def install(version: str) -> None:
    """Install this version from the distribution's package. Raises Refusal if it differs."""
    if software.reported_version(_ETCD) == version and _is_whole():
        _note_present()
        say(f"etcd {version} is already installed")
        return
    unit_names.require_none([unit_names.package_conflict()])
    if process.exists("apt-get"):
        _install_deb(version)
    elif process.exists("dnf"):
        _note_present()
        doing("installing the package etcd")
        require(packages.install_with_dnf("etcd"), "dnf could not install the package etcd")
    else:
        refuse(
            Text(
                "{etcd_install} is package, but this machine's package manager is neither apt-get"
                " nor dnf; use archive"
            )
        )


def _is_whole() -> bool:
    """Whether the package is configured and held, which a killed run may have left undone."""
    query = ("dpkg-query", "-W", "-f", "${db:Status-Want} ${db:Status-Status}", "etcd-server")
    return process.run(*query).out in {"hold installed", ""}


def _install_deb(version: str) -> None:
    doing("asking apt-get for etcd-server")
    require(
        packages.run("apt-get", "update"),
        Text(
            "apt-get update fails; fix the machine's package sources, or set {etcd_install} to"
            " archive"
        ),
    )
    offered = candidate("etcd-server")
    if not has_version(offered, version):
        refuse(
            Text(
                "the distribution offers {offered}, but {etcd_version} is {version}; nothing was"
                " installed. Set {etcd_install} to archive, or {etcd_version} to the offered"
                " version if it is supported; those of Debian 12 and 13 are too old",
                offered=f"etcd-server {offered}" if offered else "no etcd-server",
                version=version,
            )
        )
    _note_present()
    with archive.working_directory() as work:
        # Debian's package starts its own etcd when it is installed, and restarts it on each upgrade
        # of the package, regardless of the cluster.
        hold_units_back(work, _UNITS)
        say("installing etcd-server and etcd-client with apt-get")
        doing("installing etcd-server with apt-get")
        # Finish a killed installation first.
        if not packages.run("dpkg", "--configure", "-a", wrappers=work).ok:
            warn("dpkg --configure -a fails")
        require(
            packages.run(
                "apt-get", "--allow-change-held-packages", "install", *_PACKAGES, wrappers=work
            ),
            "apt-get could not install etcd-server and etcd-client",
        )
    # Otherwise the next package upgrade would restart etcd, regardless of the cluster.
    require(
        packages.run("apt-mark", "hold", *_PACKAGES),
        f"apt-mark could not hold {' and '.join(_PACKAGES)} at their version",
    )
    # An enabled service would start at the next boot. etcd-node's unit of this name takes
    # precedence.
    if not (UNITS / "etcd.service").exists():
        systemd.systemctl("disable", "-q", "etcd.service")
        systemd.stop("etcd.service")


def _names() -> tuple[str, ...]:
    return _PACKAGES if process.exists("apt-get") else ("etcd",)


def _is_installed(name: str) -> bool:
    if not process.exists("apt-get"):
        return process.run("rpm", "-q", name).ok
    return process.run("dpkg-query", "-W", "-f", "${db:Status-Status}", name).out == "installed"


def _present_before() -> Path:
    """The names of the packages that the machine had before. Releases up to 0.3 left no list."""
    return paths.VERSIONS / "package" / "present-before"


def _note_present() -> None:
    """Before the first installation, note the packages that are not ours to remove."""
    file = _present_before()
    if not file.parent.is_dir():
        present = "".join(f"{name}\n" for name in _names() if _is_installed(name))
        files.make_directory(file.parent)
        files.atomic_write(file, present)


def remove() -> str:
    """Remove the packages that were installed for members. Returns a sentence if some stay."""
    file = _present_before()
    if not file.parent.is_dir():
        return ""
    theirs = files.read_text(file).split()
    # Purging Debian's package deletes this directory.
    if unit_names.other_etcd() or next(files.walk(_DATA), None):
        theirs = [*_names()]
    ours = [name for name in _names() if name not in theirs]
    if ours and process.exists("apt-get"):
        done = packages.run("apt-get", "--allow-change-held-packages", "purge", *ours)
        if not done.ok:
            warn(f"apt-get could not remove {' and '.join(ours)}: {done.err.strip()}")
    elif ours and process.exists("dnf") and not packages.run("dnf", "-y", "-q", "remove", *ours).ok:
        warn("dnf could not remove etcd")
    files.remove(file)
    if not theirs:
        return ""
    return f"{' and '.join(theirs)} stayed: installed before, or in use by another etcd."


def candidate(package: str) -> str:
    """The version that apt-get would install; empty if the package is unknown."""
    return captured(r"^ *Candidate: (.*)$", process.run("apt-cache", "policy", package).out)


def has_version(offered: str, version: str) -> bool:
    """Whether a Debian package version contains this version of etcd."""
    return re.fullmatch(rf"{re.escape(version)}([-+~].*)?", offered) is not None


def hold_units_back(directory: Path, patterns: Iterable[str]) -> None:
    """Create wrappers that keep Debian's packages from starting units.

    They ignore units whose name matches one of the shell patterns, and pass on all others. They
    only apply to processes with `directory` on their PATH, so nothing is left behind if this run is
    killed.
    """
    text = _HOLD.format(interpreter=sys.executable, patterns=tuple(patterns))
    for name in _HELD_BACK:
        if process.exists(name):
            (directory / name).write_text(text, encoding="utf-8")
            (directory / name).chmod(0o755)
