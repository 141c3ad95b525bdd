"""The comparison of the stack file's secrets provider with that of the state.

An update encrypts the state with the stack file's provider, and Pulumi shows no change for that.
"""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.cli import project
from etcd_component.cli.terminal import say
from etcd_component.inventory import stack_file
from etcd_component.model.errors import ReportedError


def require_current(stack: str, deployment: Mapping[str, Any], file: Path | None) -> None:
    """Raise ReportedError if an update would replace the state's key service by a passphrase.

    `file` is the value of `--config-file`. A different key of a key service only causes a warning,
    because after the import of an earlier state the stack file's key is the newer one.
    """
    recorded = deployment.get("secrets_providers")
    declared = stack_file.top_level_keys(stack, Path.cwd(), file)
    if not (recorded and declared):
        return
    if _uses_passphrase(declared):
        if recorded["type"] != "passphrase":
            raise ReportedError(
                Text(
                    "the state of the stack {stack} is encrypted by a key service, but an update"
                    " with your stack file would encrypt it with a passphrase. No changes were"
                    " made. Fix: pull the current stack file. If there is none, or to change the"
                    " provider on purpose, run"
                    " {pulumi:stack change-secrets-provider PROVIDER --stack {stack}}",
                    stack=stack,
                )
            )
    elif declared.get("encryptedkey") != (recorded.get("state") or {}).get("encryptedkey"):
        say(
            "warning: the stack file has another encryption key than the state, and an update"
            " encrypts the state with the file's key. Unless you have imported an earlier state,"
            " pull the current stack file first."
        )


def _uses_passphrase(declared: Mapping[str, str]) -> bool:
    """Return whether Pulumi would choose the passphrase provider, as in `GetSecretsManager`."""
    if declared.get("secretsprovider", "") not in {"", "default", "passphrase"}:
        return False
    if declared.get("encryptionsalt"):
        return True
    fallback = os.environ.get("PULUMI_FALLBACK_TO_STATE_SECRETS_MANAGER", "")
    backend = project.backend_url()
    # If no backend is set, Pulumi logs in to Pulumi Cloud. So treat that case like Pulumi Cloud,
    # whose default is not a passphrase.
    return bool(backend) and not project.is_cloud(backend) and fallback.lower() not in {"1", "true"}
