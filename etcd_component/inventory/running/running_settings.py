"""Converts the settings of a running etcd, which are strings by flag name, to parameters."""

import contextlib
import re
from collections.abc import Mapping
from typing import Any, Final

from etcd_component.etcd_api import minors
from etcd_component.inventory.building import options, promoted
from etcd_component.inventory.option_faults.search import find_faults
from etcd_component.inventory.values.quantities import duration_text, nanoseconds, size_text
from etcd_component.model import Instance, Settings
from etcd_component.model.errors import InvalidValue
from etcd_component.model.etcd_keys import key_of, keys_of
from etcd_component.shared.adoption.settings import NESTED_FLAGS

_QUOTA: Final = key_of(Settings, "quota_bytes")
_RETENTION: Final = key_of(Settings, "compaction_retention")
_SNAPSHOT_COUNT: Final = key_of(Settings, "snapshot_count")
_TOKEN: Final = key_of(Settings, "auth_token")
_DEFAULTS: Final = {
    **{key.name: key.etcd_default for key in keys_of(Settings).values() if key.etcd_default},
    "auto-compaction-mode": "periodic",
    "logger": "zap",
    "log-outputs": "stderr",
    "enable-grpc-gateway": "true",
    "tls-min-version": "TLS1.2",
    "strict-reconfig-check": "true",
    **dict.fromkeys(("client-cert-auth", "peer-client-cert-auth", "force-new-cluster"), "false"),
    **dict.fromkeys(("auto-tls", "peer-auto-tls"), "false"),
}
"""etcd's own defaults (`embed/config.go`) for the settings that this program always decides."""
_KEY_OF_FLAG: Final = {
    "experimental-snapshot-catchup-entries": "experimental-snapshot-catch-up-entries"
}
_FORMER_UNIT: Final = ("log-outputs", "enable-log-rotation", "log-rotation-config-json")
"""Logging settings that are dropped when this program takes over a running etcd.

This program's systemd unit logs to the journal, and cannot write files outside the data directory.
"""
_CHECKS: Final = (
    "experimental-initial-corrupt-check",
    "experimental-compact-hash-check-enabled",
    "InitialCorruptCheck",
    "CompactHashCheck",
)
"""The corruption checks, which are on in every configuration that this program writes."""
_GATE: Final = f"{options.GATES} "


def normalize(settings: Mapping[str, str], minor: str) -> dict[str, str]:
    """Return the settings that etcd knows, with its defaults added and values normalised.

    Each feature gate becomes a setting `feature-gates NAME`. The `initial-cluster*` settings are
    left out.
    """
    defaults = _DEFAULTS | {_SNAPSHOT_COUNT: str(minors.record_or_newest(minor).snapshot_count)}
    values, of_fields = dict(defaults), {row.key for row in options.parameters_with_own_field()}
    for flag, text in settings.items():
        name = _KEY_OF_FLAG.get(flag, flag)
        is_default = text == "default" or (text == "0" and name in of_fields)
        if not (is_default and name in defaults) and not name.startswith("initial-cluster"):
            values |= _normalize_setting(name, text, minor)
    if values["auto-compaction-mode"] == "periodic":
        retention = values[_RETENTION]
        length = nanoseconds(f"{retention}h" if retention.isdigit() else retention)
        if length is not None and length % 10**9 == 0:
            values[_RETENTION] = duration_text(length // 10**9)
    return values


def _normalize_setting(name: str, text: str, minor: str) -> dict[str, str]:
    if name == _QUOTA and text.isdigit():
        return {name: size_text(int(text))}
    if name == _TOKEN:
        return {name: text.partition(",")[0]}
    if name in NESTED_FLAGS or _DEFAULTS.get(name) in {"true", "false"}:
        return {name: _normalize_boolean(text)}
    try:
        kind = options.kind_of(minor, name)
    except InvalidValue:
        # Drop an unknown name, since etcd ignores it too. Keep an experimental one: etcd has flags
        # that its configuration file lacks.
        return {name: text} if name.startswith("experimental-") else {}
    try:
        ((name, value),) = options.read(name, _convert_to_kind(text, kind), minor).items()
    except InvalidValue:
        return {name: text}
    if name == options.GATES:
        return {_GATE + gate: str(on).lower() for gate, on in options.gate_states(value).items()}
    if kind == "duration":
        return {name: _duration(value)}
    return {name: _normalize_boolean(text) if kind == "boolean" else text}


def _normalize_boolean(text: str) -> str:
    """Convert each of Go's spellings of a boolean to `true` or `false`; keep other text."""
    if text.lower() in {"true", "t", "1"}:
        return "true"
    return "false" if text.lower() in {"false", "f", "0"} else text


def _duration(length: int) -> str:
    units = {"h": 3600 * 10**9, "m": 60 * 10**9, "s": 10**9, "ms": 10**6, "ns": 1}
    return next(f"{length // size}{unit}" for unit, size in units.items() if length % size == 0)


def _convert_to_kind(text: str, kind: str) -> Any:
    if kind == "boolean":
        return _normalize_boolean(text) == "true"
    if kind == "list":
        return text.split(",")
    return int(text) if kind in {"integer", "duration"} and re.fullmatch(r"-?\d+", text) else text


def parameters(settings: Mapping[str, str], minor: str) -> dict[str, Any]:
    """Return the parameters that preserve these settings.

    Settings that equal this program's defaults, or that no parameter can express, are left out.
    """
    values = normalize(settings, minor)
    # The data directory is a parameter of each host, not of the cluster.
    values.pop(key_of(Instance, "data_dir"), None)
    if values["auto-compaction-mode"] != "periodic":
        del values[_RETENTION]
    found: dict[str, Any] = {}
    for row in options.parameters_with_own_field():
        value = _convert_to_kind(values.get(row.key, ""), "integer")
        with contextlib.suppress(InvalidValue):
            if row.type.read(value) != row.type.read(row.default):
                found[row.name] = value
    more = _options(values, minor)
    for row in promoted.parameters():
        key = options.name_in(row.key, minor)
        if key in more and promoted.can_replace(row, more[key], minor):
            found[row.name] = more.pop(key)
    return found | ({"etcd_options": more} if more else {})


def _options(values: Mapping[str, str], minor: str) -> dict[str, Any]:
    found: dict[str, Any] = {}
    gates, sockets = {}, {}
    for name, text in sorted(values.items()):
        is_usual = name.removeprefix(_GATE) in _CHECKS and text == "true"
        if is_usual or name in _FORMER_UNIT or text == _DEFAULTS.get(name):
            continue
        if name.startswith(_GATE):
            gates[name.removeprefix(_GATE)] = text == "true"
        elif name.startswith("socket-reuse-") and text == "true":
            sockets[name.removeprefix("socket-")] = True
        else:
            # `options.read` refuses a key that this program manages or that has a parameter. Skip
            # those keys.
            with contextlib.suppress(InvalidValue):
                value = _convert_to_kind(text, options.kind_of(minor, name))
                option = options.read(name, value, minor)
                # Also skip an option that a preview would only advise to delete.
                if all(each.fix for each in find_faults(option, minor, has_ecdsa_keys=False)):
                    found[name] = value
    nested = {options.GATES: options.gates_text(gates), "socket-options": sockets}
    return found | {name: value for name, value in nested.items() if value}
