"""Configured paths: checks that never raise an error, and the base of relative paths."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from etcd_component.debug_log.errors import ignoring
from etcd_component.text import yaml_nodes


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
    files = (folder / f"Pulumi.{end}" for folder in folders for end in ("json", "yaml", "yml"))
    return next(filter(is_file, files), None)


def project_settings(start: Path | None = None) -> dict[str, Any]:
    """Return the content of `project_file`; empty without one. Raises InvalidInventory."""
    nodes = yaml_nodes.read_pulumi_file(file) if (file := project_file(start)) else {}
    return {key: yaml_nodes.value_of(node, []) for key, node in nodes.items()}


def as_in_shell(directory: Path, environment: Mapping[str, str] = os.environ) -> Path:
    """Return a working directory as Pulumi names it: by `$PWD`, if that leads there.

    Pulumi removes a `..` from the text of a path, so a symbolic link in `$PWD` changes its meaning.
    """
    named = Path(environment.get("PWD", ""))
    with ignoring(OSError):
        if named.is_absolute() and named.samefile(directory):
            return named
    return directory


def program_directory() -> Path:
    """Return the directory in which Pulumi runs the program and its plugins.

    Outside a project, return the current directory.
    """
    if not (file := project_file()):
        return Path.cwd()
    if not (declared := project_settings().get("main")):
        return file.parent
    main = file.parent / str(declared)
    return main if os.path.isdir(main) else main.parent  # noqa: PTH112 - Path.is_dir may raise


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
