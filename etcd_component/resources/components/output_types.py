"""The types of a cluster's attributes."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Generic, TypeAlias, TypedDict, TypeVar

import pulumi

from etcd_component.resources.steps.pki import Identity

_T = TypeVar("_T")
_Item = TypeVar("_Item")


@dataclass(frozen=True)
class KeyPair:
    """The certificate and key of an `Identity`, in a form that is safe to export.

    The `Identity` also holds its resource, whose outputs include the key of the CA.
    """

    certificate: pulumi.Output[str]
    key: pulumi.Output[str]
    serial: pulumi.Output[str]


def make_exportable(value: Any) -> Any:
    """Return the value with each `Identity` replaced by a `KeyPair`."""
    if isinstance(value, Identity):
        return KeyPair(value.certificate, value.key, value.serial)
    if isinstance(value, dict):
        return {name: make_exportable(each) for name, each in value.items()}
    return value


class _StrictOutput(pulumi.Output[_T]):
    """An Output type for annotations only. At run time the objects are ordinary Outputs.

    A type checker allows iterating over any Output and reading any attribute of it, although both
    fail at run time. With this type it reports those mistakes.
    """

    if TYPE_CHECKING:
        __iter__: None  # type: ignore[assignment]
        __getattr__: None  # type: ignore[assignment, misc]


class ListOutput(_StrictOutput[list[_T]]):
    """An Output of a list."""

    if TYPE_CHECKING:

        def __getitem__(self, key: int) -> pulumi.Output[_T]: ...


class MapOutput(_StrictOutput[dict[str, _T]], Generic[_T, _Item]):
    """An Output of a dict by name. A lookup gives an `_Item`, which is an Output of `_T`."""

    if TYPE_CHECKING:

        def __getitem__(self, key: str) -> _Item: ...  # type: ignore[override]


class KeyPairOutput(_StrictOutput[KeyPair]):
    """An Output of a certificate and its key."""

    certificate: pulumi.Output[str]
    key: pulumi.Output[str]
    serial: pulumi.Output[str]


TextOutput: TypeAlias = _StrictOutput[str]
PasswordsOutput: TypeAlias = MapOutput[str, pulumi.Output[str]]
DocumentOutput: TypeAlias = MapOutput[Any, pulumi.Output[Any]]
BundlesOutput: TypeAlias = MapOutput[dict[str, Any], DocumentOutput]


class Exports(TypedDict):
    """The type of `EtcdCluster.outputs`."""

    endpoints: ListOutput[str]
    client_urls: TextOutput
    members: ListOutput[dict[str, str]]
    ca_cert: pulumi.Output[str]
    client_cert: pulumi.Output[str]
    client_key: pulumi.Output[str]
    root_password: pulumi.Output[str]
    user_passwords: PasswordsOutput
    clients: BundlesOutput
    monitoring: DocumentOutput
