"""The choice of the project's state backend, and the lookup of its stack there.

The backend is recorded in Pulumi.yaml, where it overrides `pulumi login` for this project alone.
"""

import json
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from etcd_component.cli import project, terminal
from etcd_component.cli.prompts import dialog
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.state.local.files import read_login_backend
from etcd_component.text.yaml_nodes import read_pulumi_file

_VARIABLE = "PULUMI_BACKEND_URL"
_DIRECTORY = "~/etcd-state"
_PASSWORD = re.compile(r"://[^/@]*:[^/@]*@|[?&]password=")


@dataclass(frozen=True, slots=True)
class StatePlace:
    """What `init` has found out about a stack in the chosen backend."""

    stack: str
    """The stack's name. A bare name gets the organization of a selected stack with that name."""
    has_stack: bool
    needs_passphrase: bool


def choose(stack: str, stack_file: Path, flag: str | None) -> StatePlace:
    """Find or ask for the backend, and record it once it has worked. Raises ReportedError."""
    recorded = (project.settings().get("backend") or {}).get("url")
    url = _url(flag) if flag else recorded or _ask_for_backend()
    for source, other in (
        ("backend.url in Pulumi.yaml", recorded),
        (_VARIABLE, _backend_from_environment()),
    ):
        if other and other != url:
            raise ReportedError(f"{source} names another place for the state; use or remove it")
    parts = project.parse_stack_name(stack)
    if parts.organization and not project.is_cloud(url):
        raise ReportedError(
            f"the stack {stack} names an organization, which only Pulumi Cloud has. Run"
            f" `pulumi login` and keep the state there, or write --stack {parts.name}"
        )
    keys = read_pulumi_file(stack_file)
    was_created = "encryptionsalt" in keys or "encryptedkey" in keys
    if url.startswith("file:///") and not was_created:
        directory = Path(url.removeprefix("file://").partition("?")[0])
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    stack, found = _look_up(url, stack)
    has_stack = _has_own_stack(url, stack, found, was_created=was_created)
    if not recorded and not _PASSWORD.search(url):
        with Path("Pulumi.yaml").open("a", encoding="utf-8") as stream:
            stream.write(f"\nbackend:\n  url: {json.dumps(url, ensure_ascii=False)}\n")
        terminal.show(f"Pulumi.yaml now names {url}.")
    has_key_service = project.is_cloud(url) or "encryptedkey" in keys
    return StatePlace(stack, has_stack, "encryptionsalt" in keys or not has_key_service)


def _look_up(url: str, stack: str) -> tuple[str, Mapping[str, Any] | None]:
    """Return the name of the stack that is meant, and its entry in `pulumi stack ls`.

    The entry is None if the stack does not exist. A bare name means the selected stack if that has
    the same name in some organization.
    """
    listed, wanted = (
        backend.list_stacks(stack, {**os.environ, _VARIABLE: url}),
        project.parse_stack_name(stack),
    )
    found = next(
        (each for each in listed if project.parse_stack_name(each["name"]) == wanted), None
    )
    namesakes = [each for each in listed if "/" not in stack and each["name"].endswith(f"/{stack}")]
    if selected := next((each for each in namesakes if each["current"]), None):
        return selected["name"], selected
    for each in () if found else namesakes:
        terminal.say(
            f"warning: {stack} is a new stack of your default organization, beside {each['name']}."
            f" To work on that one, run `pulumi stack select {each['name']}`."
        )
    return stack, found


def _has_own_stack(
    url: str, stack: str, found: Mapping[str, Any] | None, *, was_created: bool
) -> bool:
    """Return whether the backend already has this project's stack.

    Raises ReportedError if the stack is missing although it was created, or if it may belong to
    another project of the same name.
    """
    if found is None:
        if was_created:
            raise ReportedError(
                f"the stack {stack} was created before, but its state is not in this place. Name"
                " the place that has it, or see `etcd-cluster help lost-state`. If the stack has"
                " no cluster, delete the lines that begin with `encrypt` in its stack file"
            )
        return False
    # A salt or key in the stack file (`was_created`) proves that the stack is this project's, but
    # Pulumi Cloud writes neither. So also accept a stack that the user has selected, if it is in
    # Pulumi Cloud or has no resources.
    if was_created or (
        found["current"] and (project.is_cloud(url) or not found.get("resourceCount"))
    ):
        return True
    way = (
        f"run `pulumi stack select {stack}`" if project.is_cloud(url) else "put its stack file back"
    )
    raise ReportedError(
        f"this place already has a stack {stack} of a project"
        f" {project.parse_stack_name(stack).project},"
        " whose cluster `etcd-cluster up` would change. For a new cluster, change `name` in"
        f" Pulumi.yaml; to work on that one, {way}"
    )


def _ask_for_backend() -> str:
    current = _backend_from_environment() or read_login_backend()
    # A URL with a password must be neither shown nor recorded, so keep using it without asking.
    if _PASSWORD.search(current) or (current and not dialog.has_person()):
        return current
    dialog.explain(
        "Pulumi keeps a record of the cluster, the state, which you must back up. Name a"
        " directory for it, or a shared backend such as s3://BUCKET."
    )
    default = current or _DIRECTORY
    return _url(dialog.ask(f"Place of the state [{default}]:", "--backend PLACE") or default)


def _url(place: str) -> str:
    if _PASSWORD.search(place):
        raise ReportedError(
            "the place of the state has a password, which must not be written into Pulumi.yaml;"
            " run `pulumi login` with it, and name no place here"
        )
    if "://" in place:
        return place
    directory = os.path.abspath(os.path.expanduser(place))  # noqa: PTH100, PTH111 - never raise
    if re.search(r"[?#%]", directory):
        raise ReportedError(f"Pulumi reads {directory} as a URL; choose a path without ?, # and %")
    return f"file://{directory}"


def _backend_from_environment() -> str:
    return os.environ.get(_VARIABLE, "")
