"""Run a stack with the program of a release."""

import dataclasses
import shutil

from dev import released
from dev.driver.stack import Stack
from dev.lab.releases import FORMER_DEFAULT, PROGRAMS_WITH_FORMER_DEFAULT


def with_release(stack: Stack, release: str) -> Stack:
    """The same stack file and state, run by the program of a release or a commit."""
    project = stack.project
    home = project.home.with_name(f"{project.home.name}-{released.commit_of(release)[:8]}")
    if not home.exists():
        released.unpack(release, home / "program")
        for name in ("pyproject.toml", "uv.lock"):
            shutil.copy(project.program / name, home / "program")
        for name in ("state", "printed", "program/stacks", "program/.venv"):
            (home / name).symlink_to(project.home / name)
    if release in PROGRAMS_WITH_FORMER_DEFAULT or release not in released.COMMITS:
        project.lab.add_release(FORMER_DEFAULT)
    return dataclasses.replace(stack, project=dataclasses.replace(project, home=home))
