"""The secrets provider that a stack file chooses."""

from pathlib import Path

from etcd_component.inventory import stack_file
from etcd_component.state.records.secrets_provider import SecretsProvider


def read_declared(
    stack: str, project: Path, file: Path | None, *, defaults_to_passphrase: bool = False
) -> SecretsProvider | None:
    """Return the provider that Pulumi's `GetSecretsManager` chooses; None for an unreadable file.

    `file` is the value of `--config-file`. `defaults_to_passphrase` applies to a file that names no
    provider. A program can omit it, because Pulumi has written a salt into such a file by then.
    """
    if not (declared := stack_file.top_level_keys(stack, project, file)):
        return None
    if declared.get("secretsprovider", "") not in {"", "default", "passphrase"}:
        return SecretsProvider(is_passphrase=False, encrypted_key=declared.get("encryptedkey", ""))
    return SecretsProvider(bool(declared.get("encryptionsalt")) or defaults_to_passphrase)
