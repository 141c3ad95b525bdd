"""Reading Pulumi's state once per run, in parallel to the program."""

import os
import threading
import time
from collections.abc import Mapping
from typing import Any, Final

from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.state.formats import UnknownFormat
from etcd_component.state.last_update import UNKNOWN, LastUpdate, parse

_SECONDS: Final = 60.0
"""Limit of the export. It usually takes a third of a second; a remote backend may take longer, and
without the state no unsafe change is refused."""

# Variables of the engine for this program, which must not reach another `pulumi`. PULUMI_CONFIG
# holds secrets in plain text.
_ENGINE_VARIABLES: Final = frozenset(
    f"PULUMI_{name}"
    for name in (
        "CONFIG",
        "CONFIG_SECRET_KEYS",
        "DRY_RUN",
        "ENGINE",
        "MONITOR",
        "ORGANIZATION",
        "PARALLEL",
        "PROJECT",
        "PWD",
        "ROOT_DIRECTORY",
        "STACK",
    )
)


class _Reader:
    """Reads in a thread, in parallel to imports and the loading of the configuration."""

    def __init__(self, stack: str) -> None:
        self._stack = stack
        self._result = UNKNOWN
        self._answer: LastUpdate | None = None
        self.exported: Mapping[str, Any] = {}
        # A daemon thread: a program that fails does not wait for it.
        self._thread = threading.Thread(target=self._read, daemon=True)
        self._thread.start()

    def _read(self) -> None:
        environment = {
            name: value for name, value in os.environ.items() if name not in _ENGINE_VARIABLES
        }
        try:
            self.exported = self._export(environment)
            self._result = parse(self.exported)
        except UnknownFormat as error:
            self._result = LastUpdate(available=False, reason=str(error), unknown_format=error)
        except ReportedError as error:
            self._result = LastUpdate(available=False, reason=str(error))
        except OSError as error:
            reason = f"cannot run `pulumi`: {error.strerror}"
            self._result = LastUpdate(available=False, reason=reason)
        except (ValueError, KeyError, TypeError, AttributeError):
            reason = "the exported state cannot be parsed"
            self._result = LastUpdate(available=False, reason=reason)

    def _export(self, environment: Mapping[str, str]) -> Mapping[str, Any]:
        """The state; without secrets if only the engine has the passphrase, from its prompt."""
        start = time.monotonic()

        def export(seconds: float, *, secrets: bool) -> Mapping[str, Any]:
            return backend.export_state(
                self._stack, secrets=secrets, seconds=seconds, environment=environment
            )

        try:
            return export(_SECONDS, secrets=True)
        except UnknownFormat:
            raise
        except ReportedError:
            remaining = _SECONDS - (time.monotonic() - start)
            if remaining <= 0:
                raise
            return export(remaining, secrets=False)

    def result(self) -> LastUpdate:
        """The same in the whole run, even if the state arrives late."""
        if self._answer is None:
            self._thread.join(_SECONDS + 1)
            self._answer = self._result
        return self._answer


_reader: _Reader | None = None


def start_reading(stack: str) -> None:
    """Start to read the state of a stack, given by its full name."""
    global _reader  # noqa: PLW0603 - one program, one stack
    _reader = _Reader(stack)


def last_update() -> LastUpdate:
    """The state after the last update; UNKNOWN if `start_reading` was not called.

    Waits for a minute at most, and never raises.
    """
    return _reader.result() if _reader else UNKNOWN


def exported_state() -> Mapping[str, Any]:
    """The exported state, with secrets in plain text if they can be decrypted.

    Empty if it is not available. Waits like `last_update`.
    """
    return _reader.exported if last_update().available and _reader else {}
