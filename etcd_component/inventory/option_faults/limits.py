"""Faults of durations, numbers and choices."""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.etcd_api import minors
from etcd_component.inventory.building.options import SOCKET_OPTIONS
from etcd_component.inventory.option_faults.fault import Config, OptionFault
from etcd_component.inventory.values import format_value
from etcd_component.inventory.values.quantities import SECOND

_MILLISECOND: Final = SECOND // 1000
_SHORTEST: Final = {
    "backend-batch-interval": _MILLISECOND,
    "compact-hash-check-time": SECOND,
    "compaction-sleep-interval": _MILLISECOND,
    "corrupt-check-time": SECOND,
    "downgrade-check-time": 100 * _MILLISECOND,
    "warning-apply-duration": _MILLISECOND,
    "warning-unary-request-duration": _MILLISECOND,
    "watch-progress-notify-interval": 100 * _MILLISECOND,
}
"""The shortest useful value of each duration. Less is almost always a number without its unit."""

_RANGES: Final = {
    # etcd replaces a lower cost with its default. With a higher one a login takes over ten
    # seconds, which is longer than the agent waits.
    "bcrypt-cost": range(4, 18),
    # With a negative limit, a compaction never ends.
    "compaction-batch-limit": range(2**63),
    "distributed-tracing-sampling-rate": range(1_000_001),
    # A member becomes ready only after a write of its own, which a lower limit may refuse. A higher
    # one overflows when etcd adds gRPC's overhead.
    "max-request-bytes": range(1024, 2**63 - 2**19),
    # etcd adds up to a tenth to it, and panics at the first watch if that overflows.
    "watch-progress-notify-interval": range(2**63 // 11 * 10),
}
_UNBOUNDED: Final = 2**62


def find(config: Config, minor: str) -> Iterator[OptionFault]:
    """Yield the faults of single values in the configuration of a minor version."""
    choices = {
        "backend-bbolt-freelist-type": ("array", "map"),
        "v2-deprecation": minors.record_or_newest(minor).v2_stages,
    }
    for key, value in config.items():
        name = minors.plain_key(key)
        if name in _SHORTEST and value < _SHORTEST[name]:
            yield from _duration_faults(key, value, _SHORTEST[name])
        elif name in _RANGES and value not in _RANGES[name]:
            yield _range_fault(key, value, _RANGES[name])
        elif name in choices and value not in {"", *choices[name]}:
            problem = Coded(
                "option-choice-unknown",
                "etcd {minor} does not implement {value}",
                minor=minor,
                value=format_value(value),
            )
            # etcd 3.5 panics at an unknown stage, once it has a snapshot. Later versions ignore it.
            may_panic = name == "v2-deprecation" and minors.record_or_newest(minor).has_api_v2
            fix = f"delete it, or write {' or '.join(choices[name])}"
            yield OptionFault(key, problem, fix, is_ignored=not may_panic, may_run=True)
    for name in config.get("socket-options", ()):
        if name not in SOCKET_OPTIONS:
            problem = Coded(
                "socket-option-unknown", "etcd has no option {name}", name=format_value(name)
            )
            fix = f"write {' or '.join(SOCKET_OPTIONS)}"
            yield OptionFault("socket-options", problem, fix, is_ignored=True)


def _duration_faults(key: str, value: int, shortest: int) -> Iterator[OptionFault]:
    if value > 0:
        problem = Coded(
            "option-duration-too-short",
            "{value} nanoseconds are too short; that is the unit of a number without one",
            value=value,
        )
        yield OptionFault(
            key,
            problem,
            f'write at least "{shortest // _MILLISECOND}ms", with a unit',
            may_run=True,
        )
    elif value < 0 and key == "corrupt-check-time":
        # etcd 3.5, whose key has a prefix, runs with such a value.
        yield OptionFault(
            key, Coded("option-duration-panics", "etcd panics at a negative duration")
        )
    elif value < 0 or key.endswith("compact-hash-check-time"):
        problem = Coded("option-duration-not-positive", "etcd needs a duration above 0")
        yield OptionFault(key, problem, may_run=not key.endswith("compact-hash-check-time"))


def _range_fault(key: str, value: int, allowed: range) -> OptionFault:
    problem = Coded("option-out-of-range", "etcd cannot use {value}", value=value)
    if allowed.stop < _UNBOUNDED:
        return OptionFault(
            key, problem, f"write a number from {allowed[0]} to {allowed[-1]}", may_run=True
        )
    bound = f"at least {allowed[0]}" if value < allowed[0] else "a lower number"
    return OptionFault(key, problem, f"delete it, or write {bound}", may_run=True)
