"""The start of a command: Pulumi reads the stack while Python imports the command's module."""

import contextlib
import gc
import importlib
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from etcd_component.cli import project
from etcd_component.state import backend
from etcd_component.state.backend import StackQuery

_QUERIES: Final[Mapping[str, tuple[StackQuery, ...]]] = {
    **dict.fromkeys(
        ("outputs", "etcdctl", "client", "monitoring", "dashboards", "status", "defrag"),
        (StackQuery.STATE,),
    ),
    **dict.fromkeys(
        ("backup", "backups", "backup-verify", "backup-key"),
        (StackQuery.STATE, StackQuery.CONFIGURATION),
    ),
    **dict.fromkeys(("removal", "preview", "up"), (StackQuery.ENCRYPTED_STATE,)),
}
"""What each command reads first.

A command must never write back a state that was read before its check of the stack's locks, because
that state may be outdated. So of the commands that may write the state, only `preview` and `up` are
listed: `recover` reads the state again before it changes it.
"""


@contextlib.contextmanager
def prepare(name: str, function: str, arguments: Mapping[str, Any]) -> Iterator[Callable[..., Any]]:
    """Yield the function of a command, which must run within the context.

    `function` is its `module.function` in the package `commands`.
    """
    module, _, function = function.partition(".")
    queries = _find_queries(name, arguments)
    with backend.read_ahead(arguments.get("stack") or "", queries):
        with _without_garbage_collection():
            imported = importlib.import_module(f"{__package__}.commands.{module}")
        yield getattr(imported, function)


def _find_queries(name: str, arguments: Mapping[str, Any]) -> list[StackQuery]:
    if arguments.get("passphrase_file"):  # `backup-key` then needs no stack.
        return []
    return [
        each
        for each in _QUERIES.get(name, ())
        if each is not StackQuery.CONFIGURATION or project.is_own(arguments["stack"])
    ]


@contextlib.contextmanager
def _without_garbage_collection() -> Iterator[None]:
    """Exempt the objects that exist after the block from all collections, also that at exit.

    Modules live until the end, so searching them for garbage only costs time.
    """
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()
