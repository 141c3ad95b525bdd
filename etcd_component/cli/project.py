"""The Pulumi project of the current directory."""

import os
from collections.abc import Collection
from pathlib import Path
from typing import Any

from etcd_component.command_lines.stack_name import StackName
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.ssh.workstation import paths
from etcd_component.state import backend
from etcd_component.state.local import files


def file() -> Path | None:
    """Return the project file that Pulumi finds from here; None outside a project."""
    return paths.project_file()


def settings() -> dict[str, Any]:
    """Return the project file's content; empty outside a project. Raises InvalidInventory."""
    return paths.project_settings()


def stacks() -> list[str]:
    """Return the stacks that have a file in the project. Needs no backend or passphrase."""
    if not (path := file()):
        return []
    folder = path.parent / str(settings().get("stackConfigDir", ""))
    found = folder.glob(f"Pulumi.*{path.suffix}")
    return sorted(each.stem.removeprefix("Pulumi.") for each in found)


def parse_stack_name(stack: str) -> StackName:
    """Return the parts of a stack's name. Its project is by default that of the project file."""
    return StackName.parse(stack, str(settings().get("name", "")))


def is_own(stack: str) -> bool:
    """Return whether a stack's name belongs to this project, which then has its configuration."""
    return bool(file()) and parse_stack_name(stack).project == settings().get("name")


def has_stack(stack: str) -> bool:
    """Return whether Pulumi finds a stack of this name."""
    try:
        return bool(backend.full_name(stack))
    except ReportedError:
        log_ignored()
        return False


def backend_url() -> str:
    """Return the backend that Pulumi would use here; empty if none is set."""
    return files.backend_url(settings(), os.environ)


def is_cloud(url: str) -> bool:
    """Return whether a backend is Pulumi Cloud, the only one that has organizations."""
    return url.startswith(("https://", "http://"))


def selected_namesake(stack: str) -> str:
    """Return the selected stack's name if it is ORG/`stack` for a non-default organization.

    The bare name `stack` then means another stack than the selected one. Return an empty string
    otherwise, or if `stack` names an organization.
    """
    if "/" not in stack and is_cloud(backend_url()):
        with ignoring(ReportedError):
            if (selected := _shorten_stack_name(backend.full_name(""))).endswith(f"/{stack}"):
                return selected
    return ""


def _shorten_stack_name(full_name: str) -> str:
    """Return the shortest name that Pulumi expands to this full stack name.

    Pulumi is asked, because only it knows the default organization.
    """
    parts = StackName.parse(full_name)
    if parts.project != settings().get("name"):
        return full_name
    if not (parts.organization or is_cloud(backend_url())):
        return parts.name
    with ignoring(backend.PulumiError):
        if backend.full_name(parts.name) == full_name:
            return parts.name
    return f"{full_name.partition('/')[0]}/{parts.name}"


def selected_stack() -> str:
    """Return the stack that `pulumi` would act on, as `--stack` takes it.

    Raises ReportedError.
    """
    if named := os.environ.get("PULUMI_STACK"):
        # In PULUMI_STACK, a bare name such as `prod` may mean a stack of another organization than
        # `--stack prod` does. In that case return the name with its organization.
        return selected_namesake(named) or named
    try:
        return _shorten_stack_name(backend.full_name(""))
    except backend.PulumiError as error:
        if file() and not isinstance(error, backend.NoStackError):
            raise unreadable_state_error(error) from None
        reason = error.reason if file() else "there is no Pulumi project here"
        fix = "Name a stack after the command; `pulumi stack ls --all` lists them"
        raise ReportedError(f"{reason}. {fix}") from None


def unreadable_state_error(error: backend.PulumiError) -> ReportedError:
    """Return the error for a state that cannot be fetched from the backend or decrypted."""
    return ReportedError(
        f"cannot read the state: {error.reason}\n"
        "etcd runs without the state. To see its health, run `etcd-node status` as root on a node."
    )


def require_cluster(stack: str, name: str | None, names: Collection[str]) -> None:
    """Raise ReportedError if `--cluster` names a cluster that the stack does not have."""
    if name is not None and name not in names:
        known = ", ".join(names)
        raise ReportedError(f"the stack {stack} has no cluster {name}; its clusters are: {known}")
