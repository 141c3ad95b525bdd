"""The Pulumi project of the current directory."""

import os
from collections.abc import Collection
from pathlib import Path
from typing import Any

import yaml

from etcd_component.model.errors import ReportedError
from etcd_component.state import backend


def file() -> Path | None:
    """The project file that Pulumi finds from here; None outside a project."""
    folders = Path.cwd(), *Path.cwd().parents
    files = (folder / f"Pulumi.{end}" for folder in folders for end in ("yaml", "yml", "json"))
    return next(filter(Path.is_file, files), None)


def settings() -> dict[str, Any]:
    """The content of the project file; empty without a valid one, which Pulumi reports."""
    path = file()
    try:
        return dict(yaml.safe_load(path.read_bytes())) if path else {}
    except (OSError, yaml.YAMLError, TypeError, ValueError):
        return {}


def stacks() -> list[str]:
    """The stacks that have a file in the project, which needs neither backend nor passphrase."""
    if not (path := file()):
        return []
    folder = path.parent / str(settings().get("stackConfigDir", ""))
    files = folder.glob(f"Pulumi.*{path.suffix}")
    return sorted(each.stem.removeprefix("Pulumi.") for each in files)


def name_of(stack: str) -> str:
    """The project of a stack, from its full name or else the project file; empty if unknown."""
    return "".join(stack.split("/")[1:-1]) or settings().get("name", "")


def selected_stack() -> str:
    """The stack that `pulumi` would act on. Raises ReportedError."""
    try:
        return os.environ.get("PULUMI_STACK") or backend.selected_stack()
    except backend.PulumiError as error:
        if isinstance(error, backend.NoAccessError) and file():
            raise ReportedError(error.reason) from None
        reason = error.reason if file() else "there is no Pulumi project here"
        fix = "Name a stack after the command; `pulumi stack ls --all` lists them"
        raise ReportedError(f"{reason}. {fix}") from None


def require_cluster(stack: str, name: str | None, names: Collection[str]) -> None:
    """Raises ReportedError if `--cluster` is set, and none of the stack's."""
    if name is not None and name not in names:
        known = ", ".join(names)
        raise ReportedError(f"the stack {stack} has no cluster {name}; its clusters are: {known}")
