"""The list of everything that runs at the end of an update, around the engine's deletions.

The entries of `Before`, `During` and `After` run in the order in which they stand here. A module
adds a hook to its entry through `interceptor.update_end()`, at any time before the program ends.
Each component may add its own hook, and all hooks of an entry run before the next entry.

The engine starts to delete when the SDK signals the program's success, and responds when it is
done. With a delete hook instead, Pulumi would refuse `pulumi destroy` without `--run-program`.
The plugin for other languages sends no such signal, so no hook runs there.
"""

from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from contextvars import copy_context
from enum import Enum, auto
from functools import partial
from typing import Any, TypeVar

from etcd_component.advice.text import join
from etcd_component.resources.messages import display

_Result = TypeVar("_Result")


class Before(Enum):
    """What runs before the deletions.

    The first error fails the update, and skips the remaining entries, `During` and the deletions.
    """

    DROPPED_CLUSTERS = auto()
    """Refuse to delete an undeclared cluster that a Patroni uses (`review/phases.py`).

    It comes first, because the next entry may wait for minutes and then announces the deletions.
    """
    REACHED_VOTER = auto()
    """Refuse to remove the last voter that a Patroni reaches (`guards/last_reached_voter.py`)."""
    LAUNCHER = auto()
    """Install the launcher that the deletions run (`engine/local_files.py`).

    It follows the wait, during which /tmp may be cleaned.
    """
    FAILED_STEPS = auto()
    """Refuse all deletions after a failed step (`guards/failed_steps.py`).

    It follows REACHED_VOTER, which must show the summaries that it has withheld also in that case.
    """


class During(Enum):
    """The context managers around the deletions. Each encloses the later ones.

    An error fails the update, and counts as an error of the deletions.
    """

    JOURNALS = auto()
    """Show the warnings that the nodes log meanwhile (`messages/node_warnings.py`)."""
    STATE_COPY = auto()
    """Copy each state that the engine saves (`guards/last_whole_state.py`).

    It is innermost, so that the last state is copied without delay.
    """


class After(Enum):
    """What runs after the deletions, or in their place if they were skipped.

    Every entry runs, whatever has failed before it. A hook returns its reasons to fail the update,
    and all of those are shown together, unless an error came first. Such a failure keeps the
    deletions. One in `Before` would skip them, and so leave removed users valid.
    """

    DELIVERY = auto()
    """Wait for a delivery that runs beside the deletions (`delivery/after_steps.py`)."""
    LASTING_ACCESS = auto()
    """Fail if access that was to end still works (`delivery/after_steps.py`)."""
    PRIMARIES = auto()
    """Fail if a scope has lost or changed its primary (`messages/primaries.py`).

    It follows everything that may affect a Patroni, such as the reloads of a delivery.
    """


class UpdateEnd:
    """The hooks of one run. Each runs in a worker thread, with its caller's context variables."""

    def __init__(self) -> None:
        """Start with no hook for any entry."""
        self._hooks: dict[Enum, list[Callable[..., Any]]] = {
            entry: [] for entry in (*Before, *During, *After)
        }

    def before(self, entry: Before, hook: Callable[[], None]) -> None:
        """Call `hook` before the deletions. It prevents them by raising RunError."""
        self._add(entry, hook)

    def during(self, entry: During, manager: Callable[[], AbstractContextManager[None]]) -> None:
        """Enter a context manager before the deletions, and exit it after them."""

        def enclose(call: Callable[[], _Result]) -> _Result:
            with manager():
                return call()

        self._add(entry, enclose)

    def after(self, entry: After, hook: Callable[[bool], Iterable[str]]) -> None:
        """Call `hook` after the deletions, with whether the update was applied without an error.

        A failed deletion is no such error, because the engine responds as after a success. The hook
        returns its reasons to fail the update, each with a remedy.
        """
        self._add(entry, lambda is_applied: [*hook(is_applied)])

    def run(self, delete: Callable[[], _Result]) -> _Result:
        """Run the hooks around `delete`, and return its result. Raises RunError."""
        for enclose in reversed(self._hooks_of(During)):
            delete = partial(enclose, delete)
        errors: list[Exception] = []
        reasons: list[str] = []
        try:
            for hook in self._hooks_of(Before):
                hook()
            result = delete()
        except Exception as error:  # noqa: BLE001 - raised below
            errors.append(error)
        for hook in self._hooks_of(After):
            try:
                reasons += hook(not errors)
            except Exception as error:  # noqa: BLE001 - raised below
                errors.append(error)
        if errors:
            raise errors[0]
        if reasons:
            raise display.run_error(join("\n", reasons))
        return result

    def _add(self, entry: Enum, hook: Callable[..., Any]) -> None:
        self._hooks[entry].append(partial(copy_context().run, hook))

    def _hooks_of(self, entries: type[Enum]) -> list[Callable[..., Any]]:
        return [hook for entry in entries for hook in self._hooks[entry]]
