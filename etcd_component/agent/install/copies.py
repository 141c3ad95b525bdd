"""Copying the machine's own etcd programs to a place where no package upgrade changes them."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.install import archive
from etcd_component.agent.member.installation import software
from etcd_component.agent.runtime import disks
from etcd_component.agent.system import process
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths

if TYPE_CHECKING:
    from collections.abc import Mapping


def install(sources: Mapping[str, str], version: str) -> bool:
    """Install copies of programs as this version. `sources` has their paths by name.

    Returns False, and installs nothing, if the copied etcd has another version. Raises Refusal.
    """
    with archive.working_directory() as work:
        if disks.members_on(work):
            size = sum(files.size_of(Path(source)) for source in sources.values())
            disks.require_space(f"a copy of etcd {version}", work, size, "; nothing was installed")
        programs = work / "release" / "bin"
        programs.mkdir(parents=True)
        for name, source in sources.items():
            shutil.copyfile(source, programs / name)
            (programs / name).chmod(0o755)
        # Check the copy's version, because a package upgrade may have replaced the source in the
        # meantime.
        if software.reported_version(programs / "etcd") != version:
            return False
        archive.install_release(programs.parent, paths.VERSIONS / version)
    process.run("restorecon", "-R", str(paths.SOFTWARE))
    return True
