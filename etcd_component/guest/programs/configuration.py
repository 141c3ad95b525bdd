"""The effective configuration of Patroni or vip-manager, from its files, environment and flags."""

from __future__ import annotations

import contextlib
import errno
import functools
import os
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from etcd_component.guest.files import safe_files, yaml_load
from etcd_component.guest.files.yaml_load import section
from etcd_component.guest.patroni import patroni_variables
from etcd_component.guest.programs import access
from etcd_component.guest.programs.access import ConnectionSettings, TlsPaths
from etcd_component.guest.programs.installations import PATRONI, Installation
from etcd_component.guest.system import accounts
from etcd_component.guest.vip_manager import vip_settings
from etcd_component.shared.io.output import Refusal

ETCD3 = "etcd3"
DCS_SECTIONS = ("consul", "etcd", ETCD3, "exhibitor", "kubernetes", "raft", "zookeeper")
"""Patroni's DCS sections. It uses the first one that is present, even if that is empty."""
_WHOLE = "PATRONI_CONFIGURATION"


class ProgramConfiguration(NamedTuple):
    """The configuration files of one Patroni or vip-manager, and the settings that result."""

    installation: Installation
    texts: dict[Path, str]
    layers: dict[str, dict[str, Any]]
    """The settings of each file, variable and flag. Later ones win."""
    values: dict[str, Any]
    access: ConnectionSettings

    @property
    def is_patroni(self) -> bool:
        """Whether the program is Patroni rather than vip-manager."""
        return self.installation.kind == PATRONI

    @property
    def dcs(self) -> str:
        """The kind of the program's DCS, such as `etcd3`.

        It is empty if the program has no DCS yet, or has `etcd3` without any endpoint or DNS
        discovery.
        """
        if self.is_patroni:
            kind = _dcs_section(self.values)
        else:
            kind = str(self.values.get(vip_settings.TYPE) or ETCD3)
            kind = ETCD3 if kind == "etcd" else kind
        searches = any(map(section(self.values, ETCD3).get, access.DISCOVERY))
        return kind if kind != ETCD3 or self.access.urls or searches else ""

    @property
    def scope_variables(self) -> tuple[str, ...]:
        """The assignments that name Patroni's scope. A shell lacks the unit's environment."""
        names = ("PATRONI_NAMESPACE", "PATRONI_SCOPE", *patroni_variables.CITUS)
        environment = self.installation.environment
        return tuple(f"{name}={environment[name]}" for name in names if name in self.layers)

    @property
    def conflict(self) -> str:
        """The conflicting settings that keep the program from starting, with the fix; or empty."""
        if not self.is_patroni:
            return vip_settings.conflict(self.installation, self.texts)
        etcd = section(self.values, ETCD3)
        if etcd.get("proxy", True) or "hosts" not in etcd:
            return ""
        sources = (name for name, each in self.layers.items() if "proxy" in section(each, ETCD3))
        return (
            "Patroni does not start with an empty `proxy` beside `hosts`."
            f" Fix: delete `proxy` from {', '.join(sources)}"
        )

    @property
    def name(self) -> str:
        """Patroni's member name."""
        return str(self.values.get("name") or section(self.values, "postgresql").get("name") or "")

    @property
    def keys(self) -> str:
        """Patroni's prefix, or the key that vip-manager watches; empty if it has none yet."""
        return prefix(self.values) if self.is_patroni else str(self.values.get("trigger-key") or "")

    @property
    def older_login(self) -> tuple[str, str]:
        """The login that Patroni before 4.1.6 (4.0.12 in the series 4.0) would use.

        Those releases ignore a login variable that is empty, or is set without any other
        `PATRONI_ETCD3_` variable.
        """
        of_login = {"PATRONI_ETCD3_USERNAME", "PATRONI_ETCD3_PASSWORD"} & self.layers.keys()
        if any(name.startswith("PATRONI_ETCD3_") for name in self.layers.keys() - of_login):
            of_login = {name for name in of_login if not self.installation.environment[name]}
        values = _merge_layers(layer for name, layer in self.layers.items() if name not in of_login)
        return access.from_section(etcd_section(self.installation.kind, values)).login

    @property
    def uses_proxies(self) -> bool:
        """Whether Patroni treats its endpoints as proxies."""
        etcd = section(self.values, ETCD3)
        return "proxy" in etcd or bool(etcd.get("use_proxies"))

    @property
    def cache(self) -> Path:
        """The file in which Patroni keeps a copy of the settings from its DCS."""
        return self.directory("postgresql", "data_dir") / "patroni.dynamic.json"

    @property
    def former_uid(self) -> int | None:
        """The ID of the user as which Patroni has run, taken from the owner of `cache`.

        None if that file is missing, as for a Patroni that has never had a DCS.
        """
        with contextlib.suppress(OSError):
            return self.cache.lstat().st_uid
        return None

    def value_of(self, key: str) -> Any:
        """Return a setting of the top level, or else of the section of Patroni's DCS."""
        return self.values.get(key, section(self.values, _dcs_section(self.values)).get(key))

    def source_of(self, key: str) -> str:
        """Return the file, variable or flag whose value of a key is in effect; empty if none is."""
        for path in ((), (_dcs_section(self.values),)):
            if key in section(self.values, *path):
                layers = reversed(self.layers.items())
                return next(name for name, layer in layers if key in section(layer, *path))
        return ""

    def locate(self, key: str) -> str:
        """Describe where a key is set, for a message: its spelling, and the file or unit."""
        source = self.source_of(key) or str(self.installation.config or "its configuration")
        if source.startswith(("PATRONI_", "VIP_", "--")) and source != _WHOLE:
            return f"`{source}` in {self.installation.unit_name or 'its start script'}"
        if not self.is_patroni and Path(source) in self.texts:
            key = vip_settings.find_spelling(self.texts[Path(source)], key)
        return f"`{key}` in {source}"

    def with_slips(self, problem: str) -> str:
        """Add to a problem the paste mistakes in the program's files, which may be its cause.

        The program reads such a file without an error, so a mistake alone is no problem.
        """
        slips = (yaml_load.describe_slip(text, path) for path, text in self.texts.items())
        return problem and ". Also, ".join([problem, *filter(None, slips)])

    def reads(self, file: Path) -> bool:
        """Return whether the program reads this file, directly or through a link."""
        return any(safe_files.is_same(path, file) for path in self.texts)

    def directory(self, part: str, key: str) -> Path:
        """Return the directory that a setting names; the null device if it is not set."""
        return self.installation.directory / str(section(self.values, part).get(key) or os.devnull)


def prefix(values: Mapping[str, Any]) -> str:
    """Return the prefix of the keys of a Patroni with these settings; empty without a scope."""
    if not values.get("scope"):
        return ""
    citus = section(values, "citus")
    group = citus["group"] if _is_citus_enabled(citus) else ""
    namespace = {**section(values, _dcs_section(values)), **values}.get("namespace", "service")
    return re.sub("/+", "/", f"/{namespace}/{values['scope']}/{group}/")


def _is_citus_enabled(citus: Mapping[str, Any]) -> bool:
    """Return whether a section `citus` is complete. Patroni ignores any other.

    Only Patroni 5 knows `databases`, so that key is taken to mean this release. Releases disagree
    on a section with `database` too, which `patroni_defects` reports.
    """
    names = citus.get("databases")
    if "database" in citus:
        names = [citus["database"]]
    are_names = isinstance(names, list) and {*map(type, names)} == {str}
    return are_names and isinstance(citus.get("group"), int)


def _dcs_section(values: Mapping[str, Any]) -> str:
    return next((name for name in DCS_SECTIONS if name in values), ETCD3)


def read(installation: Installation) -> ProgramConfiguration:
    """Read a program's files with the rights of its user, and return its configuration.

    Raises Refusal.
    """
    try:
        with accounts.acting_as(installation.account):
            texts = {path: accounts.read(path) for path in files_of(installation.config)}
    except OSError as error:
        other = ""
        if installation.is_user_assumed:
            other = ", or set the client's `owner` to Patroni's user"
        fix = "shorten it" if error.errno == errno.EFBIG else "correct that"
        if isinstance(error, PermissionError):
            fix = f"correct its owner or mode{other}"
        raise Refusal(
            f"{installation.account.name} cannot read {error.filename} ({error.strerror})."
            f" Fix: {fix}"
        ) from None
    return evaluate(installation, texts)


def entries(config: Path) -> list[Path]:
    """Return the paths that Patroni tries if `config` is a directory, even dangling links."""
    paths = config.iterdir() if config.is_dir() else ()
    return sorted(path for path in paths if path.name.endswith((".yml", ".yaml")))


def files_of(config: Path | None) -> list[Path]:
    """Return the files that a program reads from a configuration file or directory."""
    if config and config.is_dir():
        return [path for path in entries(config) if path.is_file()]
    return [config] if config and config.exists() else []


def evaluate(installation: Installation, texts: Mapping[Path, str]) -> ProgramConfiguration:
    """Return the configuration of a program whose files have these texts. Raises Refusal."""
    environment = installation.environment
    if installation.kind != PATRONI:
        layers = vip_settings.layers(installation, texts)
    elif environment.get(_WHOLE) and not (installation.config and installation.config.exists()):
        layers = {_WHOLE: yaml_load.load(environment[_WHOLE], _WHOLE)}
    else:
        layers = {str(path): yaml_load.load(texts[path], path) for path in sorted(texts)}
        layers.update(patroni_variables.layers(environment))
    values = layers.get(_WHOLE) or _merge_layers(layers.values())
    try:
        found = access.from_section(etcd_section(installation.kind, values))
    except ValueError:
        sources = (name for name, each in layers.items() if etcd_section(installation.kind, each))
        raise Refusal(
            f"{installation.title} has an endpoint with an invalid address or port."
            f" Fix: correct it in {' or '.join(sources)}"
        ) from None
    paths = TlsPaths(*(path and str(installation.directory / path) for path in found.paths))
    return ProgramConfiguration(
        installation, dict(texts), layers, values, found._replace(paths=paths)
    )


def etcd_section(kind: str, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings for etcd under Patroni's names."""
    if kind == PATRONI:
        return section(values, ETCD3)
    etcd = {name: values[key] for key, name in vip_settings.IN_PATRONI.items() if key in values}
    # Unlike Patroni, vip-manager converts a number to a string.
    return etcd | {key: str(etcd[key]) for key in ("username", "password") if etcd.get(key)}


def _merge_layers(layers: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    return functools.reduce(_merge, layers, {})


def _merge(earlier: Mapping[str, Any], later: Mapping[str, Any]) -> dict[str, Any]:
    """Merge two layers key by key as Patroni does, where a null deletes a key."""
    merged = {**earlier, **later}
    for key, value in later.items():
        if value is None:
            del merged[key]
        elif isinstance(value, dict) and isinstance(earlier.get(key), dict):
            merged[key] = _merge(earlier[key], value)
    return merged
