"""Parsers that turn etcd's flags, environment or configuration file into settings by flag name.

They perform no I/O. Sources: `server/etcdmain/config.go` and `server/embed/config.go` of etcd.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

_TLS = ("cert-file", "key-file", "client-cert-file", "client-key-file", "trusted-ca-file")
_BOTH_PORTS = (*_TLS, "client-cert-auth", "auto-tls")
_NESTED = {
    "client-transport-security": {
        **{key: key for key in _BOTH_PORTS},
        "allowed-hostname": "client-cert-allowed-hostname",
    },
    "peer-transport-security": {
        **{key: f"peer-{key}" for key in _BOTH_PORTS},
        "allowed-cn": "peer-cert-allowed-cn",
        "allowed-hostname": "peer-cert-allowed-hostname",
        "skip-client-san-verification": "peer-skip-client-san-verification",
    },
    "ClientTLSInfo": {"CRLFile": "client-crl-file"},
    "PeerTLSInfo": {"CRLFile": "peer-crl-file"},
    "socket-options": {"reuse-port": "socket-reuse-port", "reuse-address": "socket-reuse-address"},
}
"""The flag that each key stands for, by section of the configuration file."""
NESTED_FLAGS = frozenset(flag for section in _NESTED.values() for flag in section.values())
"""The flags that etcd ignores at the top level of a configuration file."""
_SECRET = re.compile("pass|secret|^discovery")
"""Names of settings that are omitted because they may hold a secret.

An environment file may have passwords of other programs, and the `discovery` settings may contain a
login.
"""


def from_process(arguments: Sequence[str], environment: Mapping[str, str]) -> dict[str, str]:
    """Return the settings in a process's flags and `ETCD_*` variables.

    If they include `config-file`, etcd ignores all the others.
    """
    settings = {
        name.removeprefix("ETCD_").lower().replace("_", "-"): value
        for name, value in environment.items()
        if name.startswith("ETCD_")
    }
    for word, following in zip(arguments, (*arguments[1:], "-")):
        if word.startswith("-"):
            name, has_value, value = word.lstrip("-").partition("=")
            # etcd takes no other arguments than flags, so a word that follows is the value.
            is_switch = following.startswith("-")
            settings[name] = value if has_value else "true" if is_switch else following
    return _drop_secret_and_empty(settings)


def from_file(document: Mapping[str, Any]) -> dict[str, str]:
    """Return the settings in a parsed configuration file."""
    settings = {}
    for key, value in document.items():
        if isinstance(value, dict):
            flags = _NESTED.get(key, {})
            settings.update({flags[name]: _text(value[name]) for name in flags if name in value})
        elif key not in NESTED_FLAGS:
            settings[key] = _text(value)
    return _drop_secret_and_empty(settings)


def _text(value: Any) -> str:
    if isinstance(value, (list, tuple)):
        return ",".join(map(_text, value))
    return str(value).lower() if isinstance(value, bool) else str(value)


def _drop_secret_and_empty(settings: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in settings.items() if value and not _SECRET.search(name)}
