"""Faults of options that belong to a feature which is off, or which must stay off."""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.etcd_api import minors
from etcd_component.inventory.building import options
from etcd_component.inventory.option_faults.fault import Config, OptionFault

_UNUSED: Final = {
    # gRPC applies these only on a port of its own. Here Go's HTTP server owns the connections.
    **dict.fromkeys(
        ("grpc-keepalive-interval", "grpc-keepalive-min-time", "grpc-keepalive-timeout"),
        "on a TLS port that also serves HTTP, as Patroni needs",
    ),
    "host-whitelist": "for clients with TLS, and there are no others",
    "self-signed-cert-validity": Text("with issued certificates, which follow {etcd_cert_days}"),
}
"""The options that have no effect in any cluster, each with the end of its message."""

_SWITCH_OF_PREFIX: Final = {
    "distributed-tracing-": "experimental-enable-distributed-tracing",
    "log-rotation-": "enable-log-rotation",
    "compact-hash-check-time": "experimental-compact-hash-check-enabled",
}
_CHECKPOINT: Final = "experimental-enable-lease-checkpoint"


def find(config: Config) -> Iterator[OptionFault]:
    """Yield the options that lack their feature, and the features that cannot be used."""
    for key, value in config.items():
        name = minors.plain_key(key)
        if condition := _find_condition(name, config):
            problem = Coded("option-ignored", "etcd ignores it {condition}", condition=condition)
            yield OptionFault(key, problem, is_ignored=True)
        elif name == "enable-v2" and value:
            problem = Coded("option-api-v2", "it turns off /readyz, without which updates fail")
            yield OptionFault(key, problem, may_run=True)
        elif name == "memory-mlock" and value:
            # The unit cannot lift that limit everywhere: in a container, systemd may not raise it.
            problem = Coded(
                "option-locks-memory",
                "etcd would exit once its database exceeds systemd's limit of locked memory, which"
                " is at most 8 MiB by default",
            )
            yield OptionFault(key, problem, may_run=True)
        for prefix, switch in _SWITCH_OF_PREFIX.items():
            if name.startswith(prefix) and not _is_on(switch, config):
                problem = Coded("option-feature-off", "etcd ignores it while its feature is off")
                fix = f"delete it, or turn on {_name_beside(switch, key)}"
                yield OptionFault(key, problem, fix, is_ignored=True)
    persist = f"{_CHECKPOINT}-persist"
    if _is_on(persist, config) and not _is_on(_CHECKPOINT, config):
        key = persist if persist in config else options.GATES
        problem = Coded(
            "checkpoints-off",
            "etcd would exit, because it cannot persist lease checkpoints that are off",
        )
        yield OptionFault(key, problem, f"also turn on {_name_beside(_CHECKPOINT, key)}")


def _find_condition(name: str, config: Config) -> str:
    """Return the condition under which etcd ignores an option; empty if it does not hold."""
    if name == "auth-token-ttl" and "auth-token" in config:
        return Text("with {etcd_auth_token:jwt}")
    if name == "enable-v2v3":
        return "without the API v2, which must stay off"
    return _UNUSED.get(name, "")


def _is_on(switch: str, config: Config) -> bool:
    """Return whether a switch is on, under its name in etcd 3.5 or a later one."""
    values = options.with_single_gates(config)
    names = switch, minors.plain_key(switch), options.gate_of(switch)
    return any(values.get(name) for name in names)


def _name_beside(switch: str, key: str) -> str:
    """Return the name of a switch in the version that has `key`."""
    if key.startswith("experimental-"):
        return switch
    gate = options.gate_of(switch)
    return f"the feature gate {gate}" if gate else minors.plain_key(switch)
