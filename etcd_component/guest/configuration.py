"""The configuration that Patroni or vip-manager makes of its files, environment and flags."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from etcd_component.guest import access, accounts, safe_files, yaml_edit
from etcd_component.guest.access import ConnectionSettings, TlsPaths
from etcd_component.guest.installations import PATRONI, Installation
from etcd_component.guest.yaml_edit import section
from etcd_component.shared.io.output import Refusal

ETCD3 = "etcd3"
_DCS = ("consul", "etcd", "exhibitor", "kubernetes", "raft", "zookeeper", ETCD3)
_WHOLE = "PATRONI_CONFIGURATION"
_VARIABLE = re.compile(
    rf"patroni_(?:(name|namespace|scope)|({'|'.join(_DCS)}|citus|log|postgresql)_(\w+))"
)
VIP_KEYS = {
    "dcs-endpoints": "hosts",
    "etcd-user": "username",
    "etcd-password": "password",
    "etcd-ca-file": "cacert",
    "etcd-cert-file": "cert",
    "etcd-key-file": "key",
}
"""Patroni's names for the keys of vip-manager."""


class ProgramConfiguration(NamedTuple):
    """What a program reads."""

    installation: Installation
    texts: dict[Path, str]
    layers: dict[str, dict[str, Any]]
    """The settings of each file, variable and flag. Later ones win."""
    values: dict[str, Any]
    access: ConnectionSettings

    @property
    def is_patroni(self) -> bool:
        """Else it is vip-manager's."""
        return self.installation.kind == PATRONI

    @property
    def dcs(self) -> str:
        """The kind of its DCS; empty if it has none yet."""
        if self.is_patroni:
            return next((name for name in _DCS if self.values.get(name)), "")
        kind = str(self.values.get("dcs-type", "etcd"))
        return kind if kind != "etcd" else ETCD3 * bool(self.access.urls)

    @property
    def name(self) -> str:
        """Patroni's member name."""
        return str(self.values.get("name") or section(self.values, "postgresql").get("name") or "")

    @property
    def keys(self) -> str:
        """Patroni's prefix, or the key that vip-manager watches; empty if it has none yet."""
        return prefix(self.values) if self.is_patroni else str(self.values.get("trigger-key") or "")

    @property
    def uses_proxies(self) -> bool:
        """Whether Patroni takes its endpoints for proxies."""
        etcd = section(self.values, ETCD3)
        return bool(etcd.get("proxy")) or str(etcd.get("use_proxies")).lower() in {
            "true",
            "on",
            "yes",
            "1",
        }

    @property
    def cache(self) -> Path:
        """Patroni's copy of the settings in its DCS."""
        return self.directory("postgresql", "data_dir") / "patroni.dynamic.json"

    @property
    def former_uid(self) -> int | None:
        """The user as which Patroni has run; None if it has never had a DCS."""
        with contextlib.suppress(OSError):
            return self.cache.lstat().st_uid
        return None

    def reads(self, file: Path) -> bool:
        """Return whether one of its files is this one, or a link to it."""
        return any(safe_files.is_same(path, file) for path in self.texts)

    def directory(self, part: str, key: str) -> Path:
        """Return the directory that a setting names; the null device if it is not set."""
        return self.installation.directory / str(section(self.values, part).get(key) or os.devnull)


def prefix(values: Mapping[str, Any]) -> str:
    """Return the prefix of the keys of a Patroni with these settings; empty without a scope."""
    if not values.get("scope"):
        return ""
    group = section(values, "citus").get("group", "")
    return re.sub("/+", "/", f"/{values.get('namespace', 'service')}/{values['scope']}/{group}/")


def read(installation: Installation) -> ProgramConfiguration:
    """Read the files with the rights of the program's user. Raises Refusal."""
    try:
        with accounts.acting_as(installation.account):
            texts = {path: accounts.read(path) for path in _files(installation.config)}
    except OSError as error:
        other = ", or set the client's `owner` to Patroni's user" * installation.is_user_assumed
        raise Refusal(
            f"{installation.account.name} cannot read {error.filename} ({error.strerror})."
            f" Fix: correct its owner or mode{other}"
        ) from None
    return evaluated(installation, texts)


def _files(config: Path | None) -> list[Path]:
    if config and config.is_dir():
        named = (path for path in config.iterdir() if path.name.endswith((".yml", ".yaml")))
        return sorted(path for path in named if path.is_file())
    return [config] if config and config.exists() else []


def evaluated(installation: Installation, texts: Mapping[Path, str]) -> ProgramConfiguration:
    """Return the configuration of a program whose files have these texts. Raises Refusal."""
    layers = {str(path): yaml_edit.load(texts[path], path) for path in sorted(texts)}
    environment = installation.environment
    if installation.kind != PATRONI:
        layers.update(_vip_overrides(installation))
    elif environment.get(_WHOLE) and not (installation.config and installation.config.exists()):
        layers = {_WHOLE: yaml_edit.load(environment[_WHOLE], _WHOLE)}
    else:
        layers.update(_patroni_overrides(environment))
    values: dict[str, Any] = {}
    for layer in layers.values():
        values = _merged(values, layer)
    try:
        found = access.of_section(etcd_section(installation.kind, values))
    except ValueError:
        raise Refusal(f"{installation.title} has an invalid endpoint. Fix: correct it") from None
    paths = TlsPaths(*(path and str(installation.directory / path) for path in found.paths))
    return ProgramConfiguration(
        installation, dict(texts), layers, values, found._replace(paths=paths)
    )


def etcd_section(kind: str, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings for etcd under Patroni's names."""
    if kind == PATRONI:
        return section(values, ETCD3)
    return {name: values[key] for key, name in VIP_KEYS.items() if key in values}


def _merged(earlier: Mapping[str, Any], later: Mapping[str, Any]) -> dict[str, Any]:
    """Merge key by key as Patroni does, for which a null deletes a key."""
    merged = {**earlier, **later}
    for key, value in later.items():
        if value is None:
            del merged[key]
        elif isinstance(value, dict) and isinstance(earlier.get(key), dict):
            merged[key] = _merged(earlier[key], value)
    return merged


def _patroni_overrides(environment: Mapping[str, str]) -> Iterator[tuple[str, dict[str, Any]]]:
    for name, text in environment.items():
        if text and name.isupper() and (match := _VARIABLE.fullmatch(name.lower())):
            top, part, key = match.groups()
            value: Any = text
            if key == "hosts":
                is_list = text.lstrip().startswith("-") or "[" in text
                value = yaml_edit.load(
                    f"list:\n {text if is_list else f'[{text}]'}".replace("\n-", "\n -"), name
                )["list"]
            yield name, {top: value} if top else {part: {key: value}}


def _vip_overrides(installation: Installation) -> Iterator[tuple[str, dict[str, Any]]]:
    for key in (*VIP_KEYS, "dcs-type", "trigger-key"):
        name = "VIP_" + key.upper().replace("-", "_")
        if value := installation.environment.get(name):
            yield name, {key: value}
        if value := installation.flags.get(key):
            yield f"--{key}", {key: value}
