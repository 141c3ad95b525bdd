"""Compatibility with programs and inventories of earlier releases: maps old names to current ones.

docs/reference/upgrading.md has the list, and tests/integration/test_deprecated.py compares it with
0.1.
"""

import functools
import warnings
from collections.abc import Callable
from typing import Any, Final, TypeVar, cast

NAMES: Final = {
    "GIVEN": "etcd_component.model.EXTERNAL",
    "Mistake": "etcd_component.model.ConfigurationError",
    "workstation": "etcd_component.toolchain.workstation",
}
"""The current paths of what programs of earlier releases import from `etcd_component.model`."""
KINDS: Final = {"plain": "generic"}
_AUTHORITIES: Final = {"given": "external"}
_VALUES: Final = {"ca_trusted": _AUTHORITIES, "ca_signing": _AUTHORITIES, "kind": KINDS}
"""The renamed values, by the name of their field."""

_Class = TypeVar("_Class", bound=type)
_Function = TypeVar("_Function", bound=Callable[..., None])
_Warn = Callable[[str], None]


def message(former: str, current: str) -> str:
    """Return the warning that `former` is deprecated in favour of `current`."""
    return f"{former} is deprecated; use {current}"


def warn(former: str, current: str, frames: int = 1) -> None:
    """Issue a DeprecationWarning for the program's line, which is `frames` above the caller."""
    warnings.warn(message(former, current), DeprecationWarning, stacklevel=frames + 2)


def _translate_value(field: str, value: Any, report: Callable[[str, str], None]) -> Any:
    if field in _VALUES and isinstance(value, list | tuple):
        return type(value)(_translate_value(field, each, report) for each in value)
    if isinstance(value, str) and (current := _VALUES.get(field, {}).get(value)):
        report(value, current)
        return current
    return value


# ---- classes


def attribute(former: str, current: str) -> Any:
    """Return a property that warns of the name `former`, and reads the attribute `current`."""

    def read(self: object) -> Any:
        warn(f"{type(self).__name__}.{former}", current)
        return getattr(self, current)

    return property(read)


def fields(**renamed: str) -> Callable[[_Class], _Class]:
    """Return a decorator that lets a dataclass accept deprecated field names and values.

    `renamed` maps each deprecated field to the current one.
    """

    def decorate(cls: Any) -> Any:
        initialize, with_values = cls.__init__, _VALUES.keys() & cls.__dataclass_fields__.keys()

        @functools.wraps(initialize)
        def accepting(self: object, *arguments: Any, **named: Any) -> None:
            for former in renamed.keys() & named.keys():
                warn(f"{cls.__name__}.{former}", renamed[former])
                named[renamed[former]] = named.pop(former)
            initialize(self, *arguments, **named)
            for field in with_values:
                value = _translate_value(
                    field, getattr(self, field), functools.partial(warn, frames=2)
                )
                object.__setattr__(self, field, value)

        cls.__init__ = accepting
        for former, current in renamed.items():
            setattr(cls, former, attribute(former, current))
        return cls

    return decorate


def order(fields_: str, *, bool_at: int, or_none: bool = False) -> Callable[[_Class], _Class]:
    """Return a decorator that lets a dataclass take positional arguments in an older order.

    The older order differs from the current one from the index `bool_at` on. `fields_` are the
    older names from that index on, separated by spaces. A call uses the older order if it has a
    bool at that index (with `or_none`, also None), because the current field there has another
    type.
    """

    def decorate(cls: Any) -> Any:
        initialize = cls.__init__

        @functools.wraps(initialize)
        def accepting(self: object, *arguments: Any, **named: Any) -> None:
            rest = arguments[bool_at:]
            if rest and (isinstance(rest[0], bool) or (or_none and rest[0] is None)):
                by_name = dict(zip(fields_.split()[: len(rest)], rest, strict=True))
                initialize(self, *arguments[:bool_at], **by_name, **named)
            else:
                initialize(self, *arguments, **named)

        cls.__init__ = accepting
        return cls

    return decorate


def cluster_call(report: _Warn) -> Callable[[_Function], _Function]:
    """Return a decorator that lets a constructor be called as `EtcdCluster(model, opts)`."""

    def arguments(_self: Any, model: Any, opts: Any = None) -> tuple[Any, ...]:
        report(message("EtcdCluster(model)", "EtcdCluster(model.name, model)"))
        return model.name, model, opts

    return _also_called_with_model(arguments)


def monitor_call(report: _Warn, args: Callable[..., Any]) -> Callable[[_Function], _Function]:
    """Return a decorator that allows the call `Monitor(model, [(model, cluster), ...], opts)`."""

    def arguments(_self: Any, model: Any, clusters: Any, opts: Any = None) -> tuple[Any, ...]:
        current = 'Monitor("monitor", MonitorArgs(settings, clusters))'
        report(message("Monitor(settings, clusters)", current))
        return "monitor", args(model, [cluster for _, cluster in clusters]), opts

    return _also_called_with_model(arguments)


def _also_called_with_model(translate: Callable[..., Any]) -> Callable[[_Function], _Function]:
    def decorate(initialize: _Function) -> _Function:
        @functools.wraps(initialize)
        def accepting(self: object, *arguments: Any, **named: Any) -> None:
            first = arguments[0] if arguments else named.get("model")
            if hasattr(first, "__dataclass_fields__"):
                initialize(self, *translate(self, *arguments, **named))
            else:
                initialize(self, *arguments, **named)

        return cast("_Function", accepting)

    return decorate
