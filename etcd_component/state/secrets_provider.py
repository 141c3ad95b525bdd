"""Decode the provider that encrypts the secrets in a state."""

from collections.abc import Mapping
from typing import Any

from etcd_component.state.records.secrets_provider import SecretsProvider


def read(deployment: Mapping[str, Any]) -> SecretsProvider | None:
    """Return the provider of an exported deployment; None if it names none."""
    if not (recorded := deployment.get("secrets_providers")):
        return None
    key = (recorded.get("state") or {}).get("encryptedkey", "")
    return SecretsProvider(recorded["type"] == "passphrase", key)
