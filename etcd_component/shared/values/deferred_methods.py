"""Compiling the generated methods of this package's dataclasses at their first call.

Up to Python 3.12, `dataclass` compiles six methods of a frozen class, each by itself. That takes
half of the time of our imports, although a run calls few of these methods. Later Pythons compile
them all at once and have no `_create_fn`, so nothing is changed there.
"""

from __future__ import annotations

import contextlib
import dataclasses
from functools import partial
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_PACKAGE = "etcd_component."
_FACTORY = "_create_fn"


@contextlib.contextmanager
def defer_methods() -> Iterator[None]:
    """Defer the methods of each of our dataclasses that is defined within the context.

    This patches `dataclasses` for the whole process, so only an entry point may call it.
    """
    names = vars(dataclasses)
    if _FACTORY not in names:
        yield
        return
    create = names[_FACTORY]
    names[_FACTORY] = partial(_create_later, create)
    try:
        yield
    finally:
        names[_FACTORY] = create


def _create_later(create: Callable[..., Any], name: str, *source: Any, **options: Any) -> Any:
    # A deferred method has no signature, which the owner of another class may need.
    if not (options.get("globals") or {}).get("__name__", "").startswith(_PACKAGE):
        return create(name, *source, **options)
    compiled = None

    def method(*arguments: Any, **keywords: Any) -> Any:
        nonlocal compiled
        if compiled is None:
            compiled = create(name, *source, **options)
            compiled.__qualname__ = method.__qualname__  # A TypeError then names the class.
        return compiled(*arguments, **keywords)

    method.__name__ = name
    return method
