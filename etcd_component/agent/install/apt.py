"""Installing etcd's packages with apt, and holding them so that upgrades skip them.

The packages' scripts are kept from starting or stopping a member.
"""

from __future__ import annotations

import re
import shlex
import sys
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.system import packages, process, systemd
from etcd_component.agent.system.packages import require
from etcd_component.shared.io.output import warn
from etcd_component.shared.machine import paths
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

_DEBIANS = ("etcd-server", "etcd-client")
_PIGSTYS = ("etcd",)
_UNITS = ("etcd", "etcd.*", "etcd-*", "etcd@*")
_WRAPPED = ("deb-systemd-invoke", "invoke-rc.d", "deb-systemd-helper", "systemctl", "service")
_INSTALL = (
    *("--allow-change-held-packages", "--allow-downgrades", "--no-remove"),
    *("-o", "Dpkg::Options::=--force-confold", "install"),
)

# The shell starts Python, because a path after `#!` cannot contain a space. For Python, the second
# line is a string without effect.
_WRAPPER = """\
#!/bin/sh
''':'; exec {interpreter} -IS "$0" "$@" #'''
import os, sys
from fnmatch import fnmatchcase

own, words = sys.argv[0], sys.argv[1:]
name, here = os.path.basename(own), os.path.dirname(own)
others = [part for part in os.environ["PATH"].split(":") if part != here]
os.environ["PATH"] = ":".join(others)
os.environ.pop("SYSTEMD_OFFLINE", None)
held = any(fnmatchcase(word, pattern) for word in words for pattern in {patterns!r})
if name == "deb-systemd-helper" and "enable" not in words:
    held = False
if not held:
    os.execvp(name, [name, *words])
"""


class Apt:
    """Manages Debian's two packages, or a single one named `etcd`, as Pigsty's is."""

    usual_names: Sequence[str] = _DEBIANS

    def present(self) -> list[str]:
        """Return the packages with etcd's programs that are installed, wholly or in part."""
        return [
            name
            for name in (*_DEBIANS, *_PIGSTYS)
            if _field(name, "db:Status-Status") not in {"", "not-installed", "config-files"}
            and not _is_transitional(name, _field(name, "Depends"))
        ]

    def is_complete(self, name: str) -> bool:
        """Return whether the package is configured, which a killed run may have left undone."""
        return _field(name, "db:Status-Status") == "installed"

    def offers(self, _work: Path) -> list[packages.Offer]:
        """Return the versions that the repositories have, newest first. Raises Refusal."""
        require(
            packages.run("apt-get", "update"),
            Text(
                "apt-get update fails; fix the machine's package sources, or set {etcd_install} to"
                " archive"
            ),
        )
        # Debian's and Pigsty's packages both contain /usr/bin/etcd, so offer only the kind that is
        # already installed, if any.
        kinds, present = [_DEBIANS, _PIGSTYS], self.present()
        return [
            packages.Offer(names, version)
            for names in [each for each in kinds if each[0] in present] or kinds
            for entry in process.run("apt-cache", "show", names[0]).out.split("\n\n")
            if (version := first_group(r"^Version: (\S+)", entry))
            and not _is_transitional(names[0], first_group(r"^Depends: (.*)", entry))
        ]

    def install(self, offer: packages.Offer, work: Path) -> None:
        """Install exactly this version, which ends any hold of its packages. Raises Refusal."""
        # Debian's package starts its own etcd when it is installed, and restarts it on each
        # upgrade, regardless of the cluster's health. Prevent both, by wrapping the commands that
        # its scripts call.
        hold_units_back(work, _UNITS)
        # Finish a killed installation first.
        if not packages.run("dpkg", "--configure", "-a", wrappers=work).ok:
            warn("dpkg --configure -a fails")
        exact = (f"{name}={offer.version}" for name in offer.names)
        require(
            packages.run("apt-get", *_INSTALL, *exact, wrappers=work),
            f"apt-get could not install {offer}",
        )
        # Turn off the package's service, which would start at the next boot. Skip that if /etc has
        # a unit file of this name: it overrides the package's, so systemctl would stop that unit
        # instead.
        if not (paths.UNITS / "etcd.service").exists():
            systemd.disable("etcd.service")
            systemd.stop("etcd.service")

    def is_held(self, name: str) -> bool:
        """Return whether upgrades of the machine skip the package."""
        return _field(name, "db:Status-Want") == "hold"

    def hold(self, name: str) -> None:
        """Make upgrades of the machine skip the package. Raises Refusal."""
        require(packages.run("apt-mark", "hold", name), f"apt-mark could not hold {name}")

    def release(self, name: str) -> None:
        """End the hold."""
        if self.is_held(name) and not packages.run("apt-mark", "unhold", name).ok:
            warn(f"{name} is still held; run `apt-mark unhold {name}`")

    def remove(self, names: Sequence[str]) -> process.Done:
        """Purge the packages, unless others need them: apt would purge those too."""
        trial = process.run("dpkg", "--no-act", "--purge", *names)
        return packages.run("apt-get", "purge", *names) if trial.ok else trial


def _field(name: str, field: str) -> str:
    return process.run("dpkg-query", "-W", "-f", f"${{{field}}}", name).out


def _is_transitional(name: str, depends: str) -> bool:
    """Return whether this is Debian's or Ubuntu's empty package `etcd`.

    That package only pulls in any version of `etcd-server`.
    """
    return name == "etcd" and re.search(r"\betcd-server\b", depends) is not None


def candidate(package: str) -> str:
    """Return the version that apt-get would install; it is empty if the package is unknown."""
    return first_group(r"^ *Candidate: (.*)$", process.run("apt-cache", "policy", package).out)


def hold_units_back(directory: Path, patterns: Iterable[str]) -> None:
    """Create wrappers that keep Debian's packages from starting units.

    They ignore units whose name matches one of the shell patterns, and pass on all others. They
    only apply to processes with `directory` on their PATH, so nothing is left behind if this run is
    killed.
    """
    text = _WRAPPER.format(interpreter=shlex.quote(sys.executable), patterns=tuple(patterns))
    for name in _WRAPPED:
        if process.exists(name):
            (directory / name).write_text(text, encoding="utf-8")
            (directory / name).chmod(0o755)
