"""The form of a step in the state. No other module knows its types, or where its login is.

`resources/engine/transport.py` registers what is read here.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from enum import Enum, auto
from typing import Any, Final

from etcd_component.model import resource_names, resource_types
from etcd_component.model.login import KnownMachine
from etcd_component.ssh import DEFAULT_PORT, Login
from etcd_component.state.values import as_secret, revealed

REMOTE_COMMAND: Final = "command:remote:Command"
_REMOTE_COPY: Final = "command:remote:CopyToRemote"
_CONNECTION_LIMITS: Final = ("dialErrorLimit", "perDialTimeout")

LOGIN_INPUTS: Final = ("connection",)
"""The inputs that change with a step's login, apart from sudo in its scripts."""


class StepKind(Enum):
    """What a step does on its machine."""

    COMMAND = auto()
    UPLOAD = auto()


_KINDS: Final = {REMOTE_COMMAND: StepKind.COMMAND, _REMOTE_COPY: StepKind.UPLOAD}


def kind_of(resource: Mapping[str, Any]) -> StepKind | None:
    """Return the kind of an exported resource, which has `type` and `inputs`; None for no step."""
    return _KINDS.get(resource["type"])


def is_step(urn: str) -> bool:
    """Return whether a resource is a step, for an event of the engine that has only its URN."""
    return resource_types.of_urn(urn) in _KINDS


def keys_of_command(name: str) -> list[tuple[str, str]]:
    """Return each pair of type and name under which a saved plan may list a step with scripts."""
    return [(REMOTE_COMMAND, name)]


def uploaded_file(inputs: Mapping[str, Any]) -> tuple[str, str]:
    """Return the path on the machine and the SHA-256 of an upload; each is empty if unknown."""
    path, source = inputs.get("remotePath"), inputs.get("source")
    sha256 = source.get("hash", "") if isinstance(source, Mapping) else ""
    return path if isinstance(path, str) else "", sha256


def readable_login(
    public: Mapping[str, Any], secrets: Mapping[str, Any], known: tuple[KnownMachine, ...]
) -> Login | None:
    """Return the login in a step's public and decrypted inputs; None if it is still encrypted."""
    return login_of({**public, **secrets}, known) if _is_readable(secrets) else None


def login_of(inputs: Mapping[str, Any], known: tuple[KnownMachine, ...] = ()) -> Login:
    """Return the login of a step, whose `inputs` must have secrets in plain text."""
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
        if is_claim and _is_readable(inputs):
            known += login_of(inputs).as_known(name)
    return tuple(known)


def properties_with_login(resource: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the inputs and the outputs of an exported step, as far as they hold its login."""
    sides = (resource.get("inputs") or {}, resource.get("outputs") or {})
    return [each for each in sides if "connection" in each] if kind_of(resource) else []


def write_login(properties: dict[str, Any], login: Login) -> None:
    """Replace the login in a step's inputs or outputs, whose secrets must be plain text.

    The scripts stay as they are, and with them the use of sudo.
    """
    properties["connection"] = as_secret(_connection(revealed(properties["connection"]), login))


def _is_readable(inputs: Mapping[str, Any]) -> bool:
    return "host" in (revealed(inputs.get("connection")) or ())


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


def _connection(before: Mapping[str, Any], login: Login) -> dict[str, Any]:
    """The `connection` of a Command, as the provider writes it."""
    values = {
        "host": login.host,
        "port": login.port,
        "user": login.user,
        "hostKey": login.host_key,
        "privateKey": login.private_key and as_secret(login.private_key),
        "privateKeyPassword": login.private_key_passphrase
        and as_secret(login.private_key_passphrase),
        "proxy": _connection(before, login.bastion) if login.bastion else None,
        **{name: before.get(name) for name in _CONNECTION_LIMITS},
    }
    return {name: value for name, value in values.items() if value is not None}
