"""Values in an exported Pulumi state."""

import json
from collections.abc import Callable, Mapping
from typing import Any, Final

_SIGNATURE_KEY: Final = "4dabf18193072939515e22adb298388d"
_SECRET_SIGNATURE: Final = "1b47061264138c4ac30d75fd1eb44270"  # noqa: S105 - of all secrets
_ASSET_SIGNATURE: Final = "c44067f5952c0a294b673a41bacd8c17"


def is_secret(value: Any) -> bool:
    """Return whether a value is a secret, encrypted (`ciphertext`) or not (`plaintext`)."""
    # Assets and resources have the same key with another signature.
    return isinstance(value, Mapping) and value.get(_SIGNATURE_KEY) == _SECRET_SIGNATURE


def is_revealed(value: Any) -> bool:
    """Return whether a value is a secret in plain text."""
    return is_secret(value) and "plaintext" in value


def has_ciphertext(value: Any) -> bool:
    """Return whether a value contains an encrypted secret, at any depth."""
    if isinstance(value, Mapping):
        return "ciphertext" in value or any(map(has_ciphertext, value.values()))
    return isinstance(value, list) and any(map(has_ciphertext, value))


def replace_secrets(value: Any, convert: Callable[[Any], Any]) -> Any:
    """Return the value with each secret replaced by the result of `convert`, at any depth."""
    if isinstance(value, str):  # Most values are text, and the check for a Mapping is slow.
        return value
    if is_secret(value):
        return convert(value)
    if isinstance(value, Mapping):
        return {key: replace_secrets(item, convert) for key, item in value.items()}
    return [replace_secrets(item, convert) for item in value] if isinstance(value, list) else value


def reveal(value: Any) -> Any:
    """Return the value with its secrets replaced by their plain text, at any depth.

    Encrypted secrets stay as they are.
    """
    return replace_secrets(
        value, lambda each: reveal(json.loads(each["plaintext"])) if is_revealed(each) else each
    )


def as_secret(value: Any) -> dict[str, Any]:
    """Wrap a value as a secret in plain text, which `pulumi stack import` encrypts."""
    return {_SIGNATURE_KEY: _SECRET_SIGNATURE, "plaintext": json.dumps(value)}


def as_file_asset(path: str, sha256: str) -> dict[str, str]:
    """Return a local file as the state records it."""
    return {_SIGNATURE_KEY: _ASSET_SIGNATURE, "hash": sha256, "path": path}


def json_object(text: str) -> Mapping[str, Any]:
    """Return the object in a JSON text, or an empty dict for any other text."""
    try:
        value = json.loads(text)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}
