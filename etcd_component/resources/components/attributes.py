"""The descriptor and the type parameter behind the attributes of `EtcdCluster`."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, Generic, Self, TypeAlias, TypeVar, overload

from etcd_component.model import Cluster
from etcd_component.resources.components.args import EtcdClusterArgs

_Arguments: TypeAlias = EtcdClusterArgs | Mapping[str, object]
if TYPE_CHECKING:
    import typing_extensions

    # With a bound instead, a `dict[str, Any]` would make every attribute Any.
    Args_co = typing_extensions.TypeVar(
        "Args_co",
        Cluster,
        _Arguments,
        _Arguments | Cluster,
        default=_Arguments | Cluster,
        covariant=True,
    )
else:  # `typing.TypeVar` takes a default from 3.13 on.
    Args_co = TypeVar("Args_co", covariant=True)
_OfModel = TypeVar("_OfModel")
_OfArguments = TypeVar("_OfArguments")
OUTPUTS: Final = {
    **{name: name for name in ("endpoints", "client_urls", "members", "ca_cert", "monitoring")},
    **{name: name for name in ("root_password", "user_passwords")},
    "client_cert": "client.certificate",
    "client_key": "client.key",
    "clients": "client_bundles",
}
"""The attribute that each stack output takes its value from."""


class MadeFrom(Generic[Args_co]):
    """A base class of `EtcdCluster`, whose type parameter selects the types of the attributes."""

    def _read(self, attribute: str) -> Any:
        raise NotImplementedError


class Attribute(Generic[_OfModel, _OfArguments]):
    """A descriptor that reads an attribute from the cluster's children.

    The value is an Output if the cluster was made from arguments, because its children are then
    registered later.
    """

    def __set_name__(self, _: type, name: str) -> None:
        self._name = name

    @overload
    def __get__(self, cluster: None, _: type) -> Self: ...
    @overload
    def __get__(self, cluster: MadeFrom[Cluster], _: type) -> _OfModel: ...
    @overload
    def __get__(self, cluster: MadeFrom[_Arguments], _: type) -> _OfArguments: ...
    @overload
    def __get__(self, cluster: MadeFrom, _: type) -> _OfModel | _OfArguments: ...
    def __get__(self, cluster: MadeFrom | None, _: type) -> Any:
        return cluster._read(self._name) if cluster else self  # noqa: SLF001


Always: TypeAlias = Attribute[_OfModel, _OfModel]
"""An attribute that has the same type for a model and for arguments."""
