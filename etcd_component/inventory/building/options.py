"""`etcd_options`: further keys of etcd's configuration file, checked for each minor version."""

import functools
import json
from collections.abc import Mapping
from importlib import resources
from types import MappingProxyType
from typing import Any, Final

from etcd_component.advice.text import Text, parameter
from etcd_component.etcd_api import minors
from etcd_component.inventory.schema.declarations import Parameter
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.values import (
    Reader,
    as_integer,
    as_list,
    boolean,
    fix_for_text,
    format_value,
    integer,
    mapping,
    require_plain,
)
from etcd_component.inventory.values.characters import find_pasted
from etcd_component.inventory.values.quantities import amount, byte_count, duration
from etcd_component.model.errors import InvalidValue
from etcd_component.text.suggestions import closest, hint

_DECLARED_MEMBERS: Final = Text("the members are those of the {inventory}")
_MANAGED: Final = MappingProxyType(
    {
        "name": "the instance's name",
        "listen-peer-urls": Text("derived from the address and {etcd_peer_port}"),
        "listen-client-urls": Text("derived from the address and {etcd_port}"),
        "listen-client-http-urls": "not set, since Patroni needs HTTP and gRPC on one port",
        "initial-advertise-peer-urls": Text("derived from the address and {etcd_peer_port}"),
        "advertise-client-urls": Text("derived from the address and {etcd_port}"),
        "initial-cluster": "derived from the members",
        "initial-cluster-state": "depends on whether the instance bootstraps or joins",
        "initial-cluster-token": "generated when the cluster bootstraps",
        "client-transport-security": "certificates are issued and renewed automatically",
        "peer-transport-security": "certificates are issued and renewed automatically",
        "strict-reconfig-check": "always on, to protect the quorum",
        "force-new-cluster": "always off, since it would remove all other members at each start",
        "enable-grpc-gateway": "always on, since Patroni needs it",
        "auto-compaction-mode": Text("always periodic; see {etcd_compaction_retention}"),
        "wal-dir": Text("all data of an instance are below {etcd_data}"),
        "discovery": _DECLARED_MEMBERS,
        "discovery-config": _DECLARED_MEMBERS,
        "discovery-proxy": _DECLARED_MEMBERS,
        "discovery-srv": _DECLARED_MEMBERS,
        "discovery-srv-name": _DECLARED_MEMBERS,
    }
)
"""The etcd keys that `etcd_options` must not set, each with the reason for the error message."""


_RENAMED: Final = MappingProxyType(
    {"experimental-snapshot-catch-up-entries": "snapshot-catchup-entries"}
)
"""The later name of each etcd 3.5 key that changed by more than losing `experimental-`."""

_GATE_OF: Final = MappingProxyType(
    {
        "experimental-compact-hash-check-enabled": "CompactHashCheck",
        "experimental-enable-lease-checkpoint": "LeaseCheckpoint",
        "experimental-enable-lease-checkpoint-persist": "LeaseCheckpointPersist",
        "experimental-initial-corrupt-check": "InitialCorruptCheck",
        "experimental-stop-grpc-service-on-defrag": "StopGRPCServiceOnDefrag",
        "experimental-txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
    }
)
"""The feature gate that replaces each of these etcd keys in later versions."""

GATES: Final = "feature-gates"
SOCKET_OPTIONS: Final = ("reuse-address", "reuse-port")


def read(key: str, value: Any, minor: str) -> dict[str, Any]:
    """Convert one option to a key and value of etcd's configuration file in a minor version.

    A key of another supported minor version is renamed, or becomes a feature gate, so that an
    upgrade is a change of the version only. Durations become nanoseconds. Raises InvalidValue for
    unknown keys, invalid values, and keys that this program manages.
    """
    if own := next((row for row in parameters_with_own_field() if row.key == key), None):
        fix = Text("set {own} instead", own=parameter(own.name))
        raise InvalidValue("there is a parameter for it", fix)
    if key.startswith("etcd_"):
        raise InvalidValue(
            "it is a parameter, not an option", Text("move it beside {etcd_options}")
        )
    if key in _MANAGED:
        raise InvalidValue("it is managed by this program: " + _MANAGED[key], "delete it")
    gate = gate_of(key)
    if gate in feature_gates(minor):
        return {GATES: gates_text({gate: boolean(require_plain(value))})}
    if key == GATES:
        return _read_gates(_gates(require_plain(value)), minor)
    name = name_in(key, minor)
    kind = kind_of(minor, name)
    reader = _READER_OF_KEY.get(minors.plain_key(name), _READERS[kind])
    return {name: reader(require_plain(value))}


def parameters_with_own_field() -> list[Parameter]:
    """Return the parameters that set an etcd key through a field of the model.

    Their keys are refused in `etcd_options`. In contrast, the key of a "promoted" parameter may be
    set either by the parameter or in `etcd_options`.
    """
    return [row for row in PARAMETERS.values() if row.key and not row.is_promoted]


def exists(key: str, minor: str) -> bool:
    """Return whether a minor version has a key, also under another name or as a feature gate."""
    return name_in(key, minor) in known_keys(minor) or gate_of(key) in feature_gates(minor)


def gate_of(key: str) -> str:
    """Return the feature gate that replaces a key in later versions; empty if none does."""
    return _GATE_OF.get(key, "")


def name_in(key: str, minor: str) -> str:
    """Return a key's name in a minor version; unchanged if no supported version has the key."""
    is_known = any(key in known_keys(each) for each in minors.SUPPORTED)
    new_name = _RENAMED.get(key, minors.plain_key(key))
    old_name = {new: old for old, new in _RENAMED.items()}.get(new_name, f"experimental-{new_name}")
    # Prefer the new name, because etcd 3.6 accepts both.
    candidates = [new_name, old_name] if is_known else []
    return next((name for name in candidates if name in known_keys(minor)), key)


def _read_gates(gates: str, minor: str) -> dict[str, Any]:
    states = gate_states(gates)
    if feature_gates(minor):
        _check_gates(gates, minor)
        return {GATES: gates}
    _check_gates(gates, next(filter(feature_gates, minors.SUPPORTED)))
    key_of = {gate: key for key, gate in _GATE_OF.items()}
    for gate in states:
        if key_of.get(gate) not in known_keys(minor):
            problem = f"etcd {minor} has no equivalent of the feature gate {gate}"
            raise InvalidValue(problem, "delete it")
    return {key_of[gate]: state for gate, state in states.items()}


def gate_states(gates: str) -> dict[str, bool]:
    """Parse `A=true,B=false` into a mapping."""
    pairs = (pair.partition("=") for pair in gates.split(",") if pair.strip())
    return {name.strip(): state.strip() == "true" for name, _, state in pairs}


def with_single_gates(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options with one entry for each feature gate instead of `feature-gates`."""
    others = {key: value for key, value in options.items() if key != GATES}
    return others | gate_states(options.get(GATES, ""))


def gates_text(states: Mapping[str, bool]) -> str:
    """Format feature gates as `A=true,B=false`, sorted by name."""
    return ",".join(f"{gate}={str(state).lower()}" for gate, state in sorted(states.items()))


def merge(options: Mapping[str, Any], more: Mapping[str, Any]) -> dict[str, Any]:
    """Merge two sets of options, feature gates included. Raises InvalidValue for duplicates."""
    states = gate_states(options.get(GATES, ""))
    for gate, state in gate_states(more.get(GATES, "")).items():
        if gate in states:
            raise InvalidValue(f"the feature gate {gate} is set twice", "keep only one of them")
        states[gate] = state
    for key in set(options) & set(more) - {GATES}:
        raise InvalidValue(f"it is the same option as {key}", "keep only one of them")
    return {**options, **more, **({GATES: gates_text(states)} if states else {})}


def _duration(value: Any) -> int:
    """Return a duration in nanoseconds.

    As in etcd's file, a bare number is in nanoseconds. `option_faults` finds small numbers.
    """
    number = None if isinstance(value, str) else as_integer(value)
    return duration(value, '"5m" or "500ms"') if number is None else int(_signed(number))


def _bytes(value: Any) -> int:
    return int(_unsigned(byte_count(value)))


def _one_of(*choices: str) -> Reader:
    """Return a reader that accepts only `choices`, or an empty string for etcd's default.

    etcd would not start with any other value.
    """
    spelling = {"": "", **{choice.lower(): choice for choice in choices}}

    def read_choice(value: Any) -> str:
        if (word := _text(value).lower().replace(" ", "").replace("tlsv", "tls")) in spelling:
            return spelling[word]
        raise InvalidValue(
            f"etcd does not start with {format_value(value)}", f"use {' or '.join(choices)}"
        )

    return read_choice


def _socket_options(value: Any) -> dict[str, Any]:
    return {
        key: boolean(require_plain(setting)) if key in SOCKET_OPTIONS else require_plain(setting)
        for key, setting in mapping(value).items()
    }


def _gates(value: Any) -> str:
    if isinstance(value, Mapping):
        return gates_text({gate: boolean(state) for gate, state in mapping(value).items()})
    return _comma_separated(value)


def _comma_separated(value: Any) -> str:
    """Read a list or a string as the comma-separated string that etcd expects."""
    return ",".join(_list(value)) if isinstance(value, list | tuple) else _text(value)


def _tls_version(value: Any) -> Any:
    return _one_of("TLS1.2", "TLS1.3")(f"TLS{value}" if str(value) in {"1.2", "1.3"} else value)


def _list(value: Any) -> list[str]:
    if isinstance(value, str) and (entries := as_list(value)):
        return entries
    if isinstance(value, list | tuple) and all(isinstance(item, str) for item in value):
        return list(value)
    raise InvalidValue(
        f"{format_value(value)} is not a list of text", 'write one such as ["a", "b"]'
    )


def _text(value: Any) -> str:
    if isinstance(value, str):
        return value
    raise InvalidValue(f"{format_value(value)} is not text", fix_for_text(value))


_signed: Final = integer(-(2**63), 2**63 - 1)
_unsigned: Final = integer(0, 2**63 - 1)
_READERS: Final[Mapping[str, Reader]] = MappingProxyType(
    {
        "text": _text,
        "integer": _unsigned,
        "boolean": boolean,
        "duration": _duration,
        "list": _list,
        "object": mapping,
    }
)
_READER_OF_KEY: Final[Mapping[str, Reader]] = MappingProxyType(
    {
        "auth-token-ttl": amount(0, 2**63 - 1, "seconds"),
        "backend-batch-limit": _signed,
        "compaction-batch-limit": _signed,
        "cors": _comma_separated,
        "distributed-tracing-sampling-rate": _signed,
        "host-whitelist": _comma_separated,
        "listen-metrics-urls": _comma_separated,
        "log-format": _one_of("json", "console"),
        "logger": _one_of("zap"),
        "max-concurrent-streams": integer(0, 2**32 - 1),
        "max-learners": _signed,
        "max-request-bytes": _bytes,
        "socket-options": _socket_options,
        "tls-max-version": _tls_version,
        "tls-min-version": _tls_version,
    }
)
"""The readers of keys that need other parsing or limits than `_READERS` has for their type.

The source is `embed/config.go` of etcd. The keys are listed without `experimental-`.
"""


def _check_gates(gates: str, minor: str) -> None:
    known = feature_gates(minor)
    for gate in gates.split(","):
        name, _, state = gate.partition("=")
        if name.strip() not in known or state.strip() not in {"true", "false"}:
            example = closest(name, known) or known[0]
            fix = f'write "{example}=true"; the gates are {", ".join(known)}'
            raise InvalidValue(f"etcd {minor} has no feature gate {format_value(gate)}", fix)


def kind_of(minor: str, key: str) -> str:
    """Return the type of an etcd configuration key in a minor version.

    The type is `text`, `integer`, `boolean`, `duration` (in nanoseconds), `list` (of text) or
    `object`. Raises InvalidValue for unknown keys, which etcd would silently ignore.
    """
    keys = known_keys(minor)
    if key in keys:
        return keys[key]
    if pasted := find_pasted(str(key)):
        raise pasted
    # The key may have been pasted from a command line or from the environment, so strip `--` and
    # `ETCD_` before looking for a similar key.
    meant = str(key).lstrip("-").removeprefix("ETCD_")
    raise InvalidValue(f"etcd {minor} has no such option", hint(meant, keys, "delete it"))


def feature_gates(minor: str) -> tuple[str, ...]:
    """Return the feature gates of a minor version."""
    return minors.SUPPORTED[minor].feature_gates


@functools.cache
def known_keys(minor: str) -> Mapping[str, str]:
    """Return the configuration keys of a supported minor version, each with its type."""
    file = resources.files("etcd_component").joinpath("data", "options", f"{minor}.json")
    if not file.is_file():
        raise KeyError(f"add {file} with the configuration keys of etcd {minor}")
    return MappingProxyType(json.loads(file.read_text())["keys"])
