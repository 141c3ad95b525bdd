"""The check that SELinux lets systemd run a preinstalled etcd.

A program that was moved from a home or temporary directory with `mv` keeps its label, and systemd
may not run files with such a label.
"""

from __future__ import annotations

import os
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING

from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Command, Remedy
from etcd_component.agent.member.installation import software
from etcd_component.shared.io import files
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject

ENFORCE = Path("/sys/fs/selinux/enforce")
_NOT_FOR_SERVICES = ("_home_t", "tmp_t", "tmpfs_t", "unlabeled_t")
"""The suffixes of the SELinux types of files from home and temporary directories."""


def program(subject: Subject) -> Iterator[MachineFinding | Message]:
    """Check that a preinstalled etcd has a label that systemd can run.

    The other installation methods set the label themselves.
    """
    if subject.options.method != "preinstalled" or files.read_text(ENFORCE).strip() != "1":
        return
    etcd = software.system_program("etcd")
    label = _type_of(etcd)
    if not label.endswith(_NOT_FOR_SERVICES):
        return
    real = os.path.realpath(etcd)
    problem = f"{real} has the SELinux type {label}, so systemd cannot start it"
    relabel = Command(f"restorecon -v {quote(str(real))}", subject.options.name)
    fix = Remedy("run {relabel}", relabel=relabel)
    yield (Message(problem, fix) if subject.has_joined else MachineFinding(problem, fix))


def _type_of(path: str) -> str:
    """Return the type in a file's label, such as `bin_t` in `system_u:object_r:bin_t:s0`, or ""."""
    try:
        label = os.getxattr(path, "security.selinux").decode(errors="replace")
    except OSError:
        return ""
    return first_group(r"^[^:]*:[^:]*:(\w+)", label)
