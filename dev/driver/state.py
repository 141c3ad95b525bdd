"""Read a stack's state and its secrets without the Pulumi CLI, which takes most of a second.

Source of the format: `manager.go` in `pkg/secrets/passphrase` and `pkg/secrets/cloud` of Pulumi.
"""

from __future__ import annotations

import base64
import functools
import hashlib
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

_ROUNDS = 1_000_000
_STACK = "pulumi:pulumi:Stack"


class State:
    """The state of one stack, as its last update left it."""

    def __init__(self, file: Path, passphrase: str) -> None:
        self._latest = json.loads(file.read_text())["checkpoint"].get("latest") or {}
        self._passphrase = passphrase

    @property
    def outputs(self) -> dict[str, Any]:
        """The stack's outputs, secrets in the clear."""
        for resource in self._latest.get("resources", []):
            if resource["type"] == _STACK:
                outputs = self._decrypted(resource.get("outputs", {}))
                assert isinstance(outputs, dict)
                return outputs
        return {}

    def changes_since(self, earlier: State) -> dict[str, list[str]]:
        """The fields of an export that differ, by the name of the resource."""
        old, new = earlier._comparable(), self._comparable()
        return {
            urn.rpartition("::")[2]: sorted(key for key in a | b if a.get(key) != b.get(key))
            for urn in old | new
            if (a := old.get(urn, {})) != (b := new.get(urn, {}))
        }

    def _comparable(self) -> dict[str, Any]:
        """The resources by URN, without the random parts: nonces and the order of dependencies."""
        resources = self._decrypted(self._latest.get("resources", []))
        for each in resources:
            by_input = each.get("propertyDependencies", {})
            for urns in filter(None, (each.get("dependencies"), *by_input.values())):
                urns.sort()
        return {each["urn"]: each for each in resources}

    def stashed(self, name: str) -> Any:
        """The value of a Stash, secrets in the clear; None without it."""
        for resource in self._latest.get("resources", []):
            if resource["urn"].endswith(f":Stash::{name}"):
                return self._decrypted(resource["outputs"]["output"])
        return None

    @property
    def has_passphrase(self) -> bool:
        """Whether its key is derived from the passphrase."""
        return bool(self._latest["secrets_providers"]["type"] == "passphrase")

    def secrets(self) -> Iterator[str]:
        """Every text that is encrypted in a resource.

        The stack itself and components are left out: their outputs repeat the secrets of other
        resources, together with much that is not secret.
        """
        for resource in self._latest.get("resources", []):
            if resource["custom"]:
                for ciphertext in _ciphertexts(resource):
                    yield from _texts(self._decrypt(ciphertext))

    def _decrypted(self, value: Any) -> Any:
        if isinstance(value, dict):
            if "ciphertext" in value:
                return self._decrypted(self._decrypt(value["ciphertext"]))
            return {name: self._decrypted(item) for name, item in value.items()}
        if isinstance(value, list):
            return [self._decrypted(item) for item in value]
        return value

    def _decrypt(self, ciphertext: str) -> Any:
        if not ciphertext.startswith("v1:"):
            return json.loads(ciphertext)  # A secret within a secret is not encrypted again.
        _, nonce, text = map(_decoded, ciphertext.split(":"))
        return json.loads(AESGCM(self._key).decrypt(nonce, text, None))

    @functools.cached_property
    def _key(self) -> bytes:
        state = self._latest["secrets_providers"]["state"]
        if self.has_passphrase:
            return _key(self._passphrase, state["salt"].split(":")[1])
        # Encoded once by Pulumi, and once by dev/driver/vault.py.
        return _decoded(_decoded(state["encryptedkey"]).decode())


@functools.cache
def _key(passphrase: str, salt: str) -> bytes:
    return hashlib.pbkdf2_hmac("sha256", passphrase.encode(), _decoded(salt), _ROUNDS)


def _decoded(text: str) -> bytes:
    return b"" if text == "v1" else base64.b64decode(text)


def _ciphertexts(value: Any) -> Iterator[str]:
    if isinstance(value, dict):
        if "ciphertext" in value:
            yield value["ciphertext"]
        else:
            for item in value.values():
                yield from _ciphertexts(item)
    elif isinstance(value, list):
        for item in value:
            yield from _ciphertexts(item)


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict):
        for item in value.values():
            yield from _texts(item)
    elif isinstance(value, list):
        for item in value:
            yield from _texts(item)
