"""Values in an exported Pulumi state."""

import json
from collections.abc import Callable, Mapping
from typing import Any, Final

_SIGNATURE_KEY: Final = "4dabf18193072939515e22adb298388d"
_SECRET_SIGNATURE: Final = "1b47061264138c4ac30d75fd1eb44270"  # noqa: S105 - of all secrets
_ASSET_SIGNATURE: Final = "c44067f5952c0a294b673a41bacd8c17"


def is_secret(value: Any) -> bool:
    """Whether a value is a secret, encrypted (`ciphertext`) or not (`plaintext`)."""
    # Assets and resources have the same key with another signature.
    return isinstance(value, Mapping) and value.get(_SIGNATURE_KEY) == _SECRET_SIGNATURE


def is_revealed(value: Any) -> bool:
    """Whether a value is a secret in plain text."""
    return is_secret(value) and "plaintext" in value


def has_ciphertext(value: Any) -> bool:
    """Whether a value has an encrypted secret, at any depth."""
    if isinstance(value, Mapping):
        return "ciphertext" in value or any(map(has_ciphertext, value.values()))
    return isinstance(value, list) and any(map(has_ciphertext, value))


def replace_secrets(value: Any, convert: Callable[[Any], Any]) -> Any:
    """A value with each secret replaced by what `convert` makes of it, at any depth."""
    if is_secret(value):
        return convert(value)
    if isinstance(value, Mapping):
        return {key: replace_secrets(item, convert) for key, item in value.items()}
    return [replace_secrets(item, convert) for item in value] if isinstance(value, list) else value


def revealed(value: Any) -> Any:
    """A value with its secrets replaced by their plain text, at any depth."""
    return replace_secrets(
        value, lambda each: revealed(json.loads(each["plaintext"])) if is_revealed(each) else each
    )


def as_secret(value: Any) -> dict[str, Any]:
    """A value as a secret in plain text; `pulumi stack import` encrypts it."""
    return {_SIGNATURE_KEY: _SECRET_SIGNATURE, "plaintext": json.dumps(value)}


def as_file_asset(path: str, sha256: str) -> dict[str, str]:
    """Return a local file as the state records it."""
    return {_SIGNATURE_KEY: _ASSET_SIGNATURE, "hash": sha256, "path": path}


def json_object(text: str) -> Mapping[str, Any]:
    """The object in a JSON text; empty for any other text."""
    try:
        value = json.loads(text)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}
