"""The check of the stack file's secrets provider, before Pulumi can save the state with it."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.cli import project
from etcd_component.cli.terminal import say
from etcd_component.inventory.secrets_provider import read_declared
from etcd_component.model.errors import ReportedError
from etcd_component.plan.engine.secrets_provider import compare
from etcd_component.state import secrets_provider


def require_current(stack: str, deployment: Mapping[str, Any], file: Path | None) -> None:
    """Raise ReportedError if an update would replace the state's key service by a passphrase.

    `file` is the value of `--config-file`.
    """
    declared = read_declared(
        stack, Path.cwd(), file, defaults_to_passphrase=_defaults_to_passphrase()
    )
    if not (problem := compare(stack, secrets_provider.read(deployment), declared)):
        return
    if problem.is_refusal:
        raise ReportedError(Text("{problem}. No changes were made", problem=str(problem)))
    say(Text("warning: {problem}.", problem=str(problem)))


def _defaults_to_passphrase() -> bool:
    """Return whether Pulumi chooses a passphrase for a stack file that names no provider."""
    fallback = os.environ.get("PULUMI_FALLBACK_TO_STATE_SECRETS_MANAGER", "")
    backend = project.backend_url()
    # If no backend is set, Pulumi logs in to Pulumi Cloud. So treat that case like Pulumi Cloud,
    # whose default is not a passphrase.
    return bool(backend) and not project.is_cloud(backend) and fallback.lower() not in {"1", "true"}
