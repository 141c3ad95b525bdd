"""The changed options of etcd's configuration."""

from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import urlsplit

from etcd_component.advice.text import parameter
from etcd_component.etcd_api import hidden_urls
from etcd_component.model import Instance
from etcd_component.render import yaml_text

# The options with URLs are left out of the general comparison. `_port_changes` and
# `_listener_changes` report their changes in the inventory's terms.
_ADDRESSES = frozenset(
    {
        "listen-peer-urls",
        "listen-client-urls",
        "initial-advertise-peer-urls",
        "advertise-client-urls",
    }
)
_EXPERIMENTAL = "experimental-"
_MAX_VALUE = 60
"""The most characters of a value that is shown. Longer values are omitted."""


def differences(before: str, after: str, instance: Instance, *, same_minor: bool) -> list[str]:
    """Return the differences of two configuration files, such as `snapshot-count 10000 -> 20000`.

    Unless both are for the `same_minor` version, options that were only renamed are ignored.
    """
    old, new = _parse_options(before), _parse_options(after)
    names = [
        name for name in {**old, **new} if name not in _ADDRESSES and old.get(name) != new.get(name)
    ]
    if not same_minor:
        names = [name for name in names if not _is_only_renamed(name, old, new)]
    return [
        *_port_changes(old, instance),
        *_listener_changes(old, new),
        *(_difference(name, old, new) for name in names),
    ]


def _listener_changes(old: Mapping[str, Any], new: Mapping[str, Any]) -> Iterator[str]:
    """Yield the change of the addresses that serve clients, if there is one."""
    before, after = (
        [urlsplit(url).hostname or "" for url in str(each.get("listen-client-urls", "")).split(",")]
        for each in (old, new)
    )
    if any(before) and before != after:
        yield f"listen addresses {','.join(before)} -> {','.join(after)}"


def _port_changes(old: Mapping[str, Any], instance: Instance) -> Iterator[str]:
    """Yield the changed ports of an instance, such as `etcd_port 2379 -> 3379`."""
    for name, key, port in (
        ("etcd_port", "advertise-client-urls", instance.client_port),
        ("etcd_peer_port", "initial-advertise-peer-urls", instance.peer_port),
    ):
        if (former := urlsplit(hidden_urls.reveal(str(old.get(key, "")))).port) not in (None, port):
            yield parameter(name) + f" {former} -> {port}"


def _parse_options(text: str) -> Mapping[str, Any]:
    options = yaml_text.load(text)
    if not isinstance(options, dict):
        return {}
    # `client-cert-auth` is the only setting of that section that can change, so keep it and drop
    # the rest of the section.
    client_port = options.pop("client-transport-security", None) or {}
    return {**options, "client-cert-auth": client_port.get("client-cert-auth", False)}


def _is_only_renamed(name: str, old: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    if name in old and name in new:
        return False
    return (
        name == "feature-gates" or name.startswith(_EXPERIMENTAL) or f"{_EXPERIMENTAL}{name}" in old
    )


def _difference(name: str, old: Mapping[str, Any], new: Mapping[str, Any]) -> str:
    if name not in new:
        return f"{name} no longer set"
    if not (value := _format_short(new[name])):
        return name
    if name not in old:
        return f"{name} {value}"
    former = _format_short(old[name])
    return f"{name} {former} -> {value}" if former else f"{name} -> {value}"


def _format_short(value: Any) -> str:
    """Return a value as text; empty if it is too long, unprintable or a mapping."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, list):
        return _format_short(",".join(map(str, value)))
    text = "" if isinstance(value, dict) else str(value)
    return text if len(text) <= _MAX_VALUE and text.isprintable() else ""
