"""Configured paths: checks that never raise an error, and what relative ones start from."""

import os
import re
from pathlib import Path

import yaml

from etcd_component.debug_log.errors import ignoring


def exists(path: Path) -> bool:
    """Whether the path exists; False also without permission to look, or if it is too long."""
    return os.path.exists(path)  # noqa: PTH110 - Path.exists raises OSError for these two


def is_file(path: Path) -> bool:
    """Whether the path is a file; False also without permission to look, or if it is too long."""
    return os.path.isfile(path)  # noqa: PTH113 - Path.is_file raises OSError for these two


def project_file() -> Path | None:
    """Return the project file that Pulumi finds from here; None outside a project."""
    folders = Path.cwd(), *Path.cwd().parents
    files = (folder / f"Pulumi.{end}" for folder in folders for end in ("yaml", "yml", "json"))
    return next(filter(is_file, files), None)


def program_directory() -> Path:
    """Return where Pulumi runs the program and its plugins; outside a project, the current one."""
    if not (file := project_file()):
        return Path.cwd()
    # Pulumi reports a project file that is not valid.
    with ignoring(OSError, yaml.YAMLError, TypeError, KeyError):
        if re.search(rb'''(?m)^main\s*:|"main"''', content := file.read_bytes()):
            main = file.parent / yaml.safe_load(content)["main"]
            return Path(main if main.is_dir() else main.parent)
    return file.parent


def portable(file: Path, project: Path, home: Path) -> Path:
    """Return an absolute path from the project on, or with `~/`; outside both, as it is."""
    if file.is_relative_to(project):
        return file.relative_to(project)  # This keeps a `..`, which may follow a symbolic link.
    if file.is_relative_to(home):
        return "~" / file.relative_to(home)
    return file


def as_written(key: Path) -> str:
    """Return the absolute path of `--ssh-key` as a stack with OpenSSH's transport writes it."""
    project, home = program_directory(), Path.home()
    if project == home and key.is_relative_to(home):
        return f"~/{key.relative_to(home)}"  # A command that is typed there is in no project.
    return str(portable(key, project, home))
