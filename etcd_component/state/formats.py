"""The format versions of a stack's state.

A state of an unknown format is refused, because it could be misread as a stack without a cluster.
"""

from collections.abc import Mapping
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.model import resource_types
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.render.desired_state import SCHEMA
from etcd_component.state import results
from etcd_component.text.words import join_words

CURRENT: Final = "0.3"
"""The value of the components' output `format`, named after the first release that wrote it."""
WITH_CREDENTIAL_ROTATIONS: Final = "0.7"
"""The format of `Pki` after a credential rotation.

It makes earlier releases refuse the state. They would ignore the hold, which keeps a client's
former credentials valid. They would then invalidate a login that servers still use, or never revoke
a certificate.
"""
WITH_OPENSSH: Final = "0.9"
"""The format of the component Transport, which makes earlier releases refuse the state.

That component is created before the first step that uses OpenSSH, and deleted after the last.
Releases up to 0.6 would delete these steps. Releases 0.7 and 0.8, which wrote 0.7 here, would run a
step's short script (the stub) without installing the launcher file that it needs.
"""
FORMER_FILES: Final = "former_files"
"""The name of the output of `Pki` that records the outdated files which clients may still have.

The output is registered even if it is empty, because a saved plan needs it.
"""
_FIRST: Final = "0.1"
_UNMARKED: Final = "0.2"
_KNOWN: Final = (_UNMARKED, CURRENT, WITH_CREDENTIAL_ROTATIONS, WITH_OPENSSH)
_TYPES_OF_FIRST: Final = ("etcd:index:Cluster$etcd:index:Pki", "etcd:index:Monitor$command:")


class UnknownFormat(InvalidInventory):
    """The state was written by a release whose format this one does not read."""


def require_known(deployment: Mapping[str, Any]) -> None:
    """Raise UnknownFormat if any resource of an exported deployment has an unknown format."""
    unknown = sorted({*map(_format, deployment.get("resources") or ())} - {*_KNOWN})
    if not unknown:
        return
    problem = f"it has format {unknown[0]}, and this release reads only {join_words(_KNOWN)}"
    fix = "run this stack with the release that wrote it: see `etcd-cluster help upgrading/formats`"
    if unknown == [_FIRST]:
        problem = f"it has format {_FIRST}"
        fix = Text(
            "convert it with {etcd-cluster:migrate}, then run {pulumi:up}: see"
            " `etcd-cluster help changelog/migrate-a-stack-of-01`"
        )
    raise UnknownFormat([ConfigurationError("the stack's state", problem, fix)])


def is_from_release_0_1(resource: Mapping[str, Any]) -> bool:
    """Return whether a resource shows that release 0.1 wrote its component.

    See `release_0_1`.
    """
    return any(types in resource.get("urn", "") for types in _TYPES_OF_FIRST)


def _format(resource: Mapping[str, Any]) -> str:
    if is_from_release_0_1(resource):
        return _FIRST
    outputs = resource.get("outputs") or {}
    try:
        results.decode(str(outputs.get("stdout")))
    except ValueError as unknown:
        return f"{CURRENT} with {unknown}"
    if not resource.get("type", "").startswith(resource_types.PACKAGE):
        return _UNMARKED
    found, desired = str(outputs.get("format", _UNMARKED)), outputs.get("desired")
    schema = desired.get("schema", SCHEMA) if isinstance(desired, Mapping) else SCHEMA
    return found if schema == SCHEMA else f"{found} with documents of schema {schema}"
