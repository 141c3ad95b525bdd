"""Applies `@dataclass` to a class only when that class is first used.

The decorator compiles six methods for each class, which takes a fifth of a short run, and a run
uses fewer than half of the classes that it imports. The standard decorator still does all the work.
Until then, a `field(...)` is still an attribute of its class.
"""

from __future__ import annotations

import dataclasses
from functools import partial
from typing import TYPE_CHECKING, Any

from etcd_component.agent.system import importer

if TYPE_CHECKING:
    from collections.abc import Callable

_standard: Callable[..., type] = dataclasses.dataclass


def install() -> None:
    """Defer the decorator in all modules that are run from now on."""
    dataclasses.dataclass = _dataclass


def _dataclass(kind: type | None = None, /, **options: bool) -> Any:
    if kind is None:
        return partial(_dataclass, **options)
    new: object = kind.__new__
    # The standard library also has dataclasses, and they may have slots or their own `__new__`.
    is_plain = new is object.__new__ or isinstance(getattr(new, "__self__", None), _Deferred)
    if not (is_plain and kind.__module__.startswith("etcd_component.")):
        return _standard(kind, **options)
    deferred = _Deferred(kind, options)
    kind.__new__ = staticmethod(deferred.new)  # type: ignore[assignment, method-assign]
    kind.__dataclass_fields__ = deferred  # type: ignore[attr-defined]
    return kind


class _Deferred:
    """A decoration that is due at the first instance of a class, or at a request for its fields.

    `dataclasses.fields` requests them, and so does the decoration of a subclass.
    """

    def __init__(self, kind: type, options: dict[str, bool]) -> None:
        self._kind, self._options = kind, options
        self._is_done = False

    def new(self, kind: type, /, *_: object, **__: object) -> object:
        # This stays in place, because Python cannot return a class to the default `__new__`.
        if not self._is_done:
            self._decorate()
        return object.__new__(kind)

    def __get__(self, *_: object) -> object:
        self._decorate()
        return vars(self._kind)["__dataclass_fields__"]

    def _decorate(self) -> None:
        with importer.lock:
            if self._is_done:
                return
            before = dict(vars(self._kind))
            try:
                _standard(self._kind, **self._options)
                self._is_done = True
            except BaseException:
                # A time limit can interrupt this, and the clean-up may need the same class.
                _restore(self._kind, before)
                raise


def _restore(kind: type, attributes: dict[str, object]) -> None:
    for name in vars(kind).keys() - attributes.keys():
        delattr(kind, name)
    for name, value in attributes.items():
        if name not in vars(kind) or vars(kind)[name] is not value:
            setattr(kind, name, value)
