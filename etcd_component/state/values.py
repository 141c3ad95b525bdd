"""Values in an exported Pulumi state."""

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from etcd_component.model import resource_names, resource_types
from etcd_component.model.login import KnownMachine
from etcd_component.ssh import DEFAULT_PORT, Login

_SIGNATURE_KEY: Final = "4dabf18193072939515e22adb298388d"
_SECRET_SIGNATURE: Final = "1b47061264138c4ac30d75fd1eb44270"  # noqa: S105 - of all secrets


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


def login_of(inputs: Mapping[str, Any], known: tuple[KnownMachine, ...] = ()) -> Login:
    """The login of a Command; its `inputs` must have secrets in plain text."""
    script = str(inputs.get("delete") or inputs.get("create") or inputs.get("update") or "")
    login = _login(revealed(inputs["connection"]), sudo=script.startswith("sudo"))
    return replace(login, known_machines=known)


def known_machines(resources: Iterable[Mapping[str, Any]]) -> tuple[KnownMachine, ...]:
    """Return the machines whose claims pin a host key, as far as those can be decrypted."""
    known: list[KnownMachine] = []
    for each in resources:
        urn, inputs = each["urn"], each.get("inputs") or {}
        name = resource_names.owner_of(resource_names.of_urn(urn), "node")
        parents = resource_types.INSTANCE, resource_types.MONITOR
        is_claim = name and any(resource_types.is_within(urn, parent) for parent in parents)
        if is_claim and "host" in (revealed(inputs.get("connection")) or ()):
            known += login_of(inputs).as_known(name)
    return tuple(known)


def _login(connection: Mapping[str, Any], *, sudo: bool) -> Login:
    proxy = connection.get("proxy")
    key = connection.get("privateKey")
    return Login(
        host=connection["host"],
        port=int(connection.get("port") or DEFAULT_PORT),
        user=connection.get("user") or "root",
        sudo=sudo,
        private_key=key,
        private_key_passphrase=connection.get("privateKeyPassword"),
        agent=not key,
        host_key=connection.get("hostKey"),
        bastion=_login(proxy, sudo=False) if proxy else None,
    )


def json_object(text: str) -> Mapping[str, Any]:
    """The object in a JSON text; empty for any other text."""
    try:
        value = json.loads(text)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}
