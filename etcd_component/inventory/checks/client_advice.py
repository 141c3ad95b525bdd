"""Warnings about valid clients that conflict with each other or with the cluster's settings."""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.inventory.values import format_value
from etcd_component.inventory.values.quantities import nanoseconds
from etcd_component.model import Settings
from etcd_component.text.words import join_words

DEMOTION_ACCEPTED: Final = "demotion-accepted"
_KUBERNETES_HISTORY: Final = 600 * 10**9
"""The history that Kubernetes needs, in nanoseconds.

Every five minutes, an API server compacts what is older than five minutes, so it relies on up to
ten minutes of history.
"""


def warnings(settings: Settings) -> Iterator[str]:
    """Yield the warnings about the clients of one cluster."""
    yield from _open_prefix_warnings(settings)
    if settings.accept_demotion:
        yield Coded(
            DEMOTION_ACCEPTED,
            "{etcd_accept_demotion} lets every update demote the primary of {scopes}. Delete it"
            " after the update that needs it",
            scopes=join_words(settings.accept_demotion),
        )
    if any(client.kind == "kubernetes" for client in settings.clients):
        yield from _kubernetes_warnings(settings)


def _open_prefix_warnings(settings: Settings) -> Iterator[str]:
    """Yield a warning for each prefix that also covers the keys of other clients.

    A prefix without a trailing slash, such as `/app`, includes `/app2/` too.
    """
    keys = {client.name: client.permission.key for client in settings.clients}
    for client in settings.clients:
        prefix = client.permission.key
        if client.permission.scope != "prefix" or prefix.endswith("/"):
            continue
        others = [
            name
            for name, key in keys.items()
            if key.startswith(prefix) and not f"{key}/".startswith(f"{prefix}/")
        ]
        if others:
            yield (
                f"the prefix {format_value(prefix)} of client {client.name} includes the keys of"
                f" {join_words(others)}. Give them other prefixes, or add a trailing slash if the"
                " program allows that, which APISIX does not"
            )


def _kubernetes_warnings(settings: Settings) -> Iterator[str]:
    if others := [client.name for client in settings.clients if client.kind != "kubernetes"]:
        yield (
            f"Kubernetes has the role root, so it can change the keys of {join_words(others)}, and"
            " it drops their history every five minutes. Give it a cluster of its own"
        )
    if settings.backup and not settings.backup.is_encrypted:
        yield Text(
            "the backups are not encrypted, and hold the Secrets of Kubernetes. Set a passphrase"
            " or recipients in {etcd_backup}"
        )
    if 0 < (nanoseconds(settings.compaction_retention) or 0) < _KUBERNETES_HISTORY:
        yield Text(
            "{etcd_compaction_retention} drops history that Kubernetes needs for its watches and"
            " paged lists. Delete it, because the API server compacts by itself"
        )
