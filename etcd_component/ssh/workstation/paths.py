"""Configured paths: checks that never raise an error, and the base of relative paths."""

import os
import re
from pathlib import Path

import yaml

from etcd_component.debug_log.errors import ignoring


def exists(path: Path) -> bool:
    """Return whether the path exists; False also if access is denied or it is too long."""
    return os.path.exists(path)  # noqa: PTH110 - Path.exists raises OSError for these two


def is_file(path: Path) -> bool:
    """Return whether the path is a file; False also if access is denied or it is too long."""
    return os.path.isfile(path)  # noqa: PTH113 - Path.is_file raises OSError for these two


def project_file(start: Path | None = None) -> Path | None:
    """Return the project file that Pulumi finds from `start` or here; None outside a project."""
    start = start or Path.cwd()
    folders = start, *start.parents
    files = (folder / f"Pulumi.{end}" for folder in folders for end in ("yaml", "yml", "json"))
    return next(filter(is_file, files), None)


def program_directory() -> Path:
    """Return the directory in which Pulumi runs the program and its plugins.

    Outside a project, return the current directory.
    """
    if not (file := project_file()):
        return Path.cwd()
    # Ignore an invalid project file, because Pulumi reports that itself.
    with ignoring(OSError, yaml.YAMLError, TypeError, KeyError):
        if re.search(rb'''(?m)^main\s*:|"main"''', content := file.read_bytes()):
            main = file.parent / yaml.safe_load(content)["main"]
            return Path(main if main.is_dir() else main.parent)
    return file.parent


def make_portable(file: Path, project: Path, home: Path) -> Path:
    """Return an absolute path relative to the project, or with `~/`, or else unchanged."""
    if file.is_relative_to(project):
        # Do not normalise the path: a `..` after a symbolic link would change its meaning.
        return file.relative_to(project)
    if file.is_relative_to(home):
        return "~" / file.relative_to(home)
    return file


def to_stack_setting(key: Path) -> str:
    """Convert the absolute path of `--ssh-key` to its form in an OpenSSH stack's settings."""
    project, home = program_directory(), Path.home()
    if project == home and key.is_relative_to(home):
        # The home directory only looks like the project, because the command was typed there. So
        # write `~/` instead of a relative path.
        return f"~/{key.relative_to(home)}"
    return str(make_portable(key, project, home))
