"""Shortcuts in Pulumi's SDK, which makes some fifty Outputs for each resource.

Each omits work that has no effect under mocks. `test_recording.py` compares runs with and without.
"""

import asyncio
import contextlib
import functools

import pulumi
import pytest
from pulumi import _types, _utils, output
from pulumi.runtime import resource, stack
from pulumi.runtime.proto import source_pb2
from pulumi.runtime.settings import SETTINGS

_SCALARS = {str, bool, int, float, type(None)}


def _call_at_once(loop, _executor, function, *arguments):
    """The SDK waits for each answer of the engine in a thread. The mocks answer at once."""
    done = loop.create_future()
    try:
        done.set_result(function(*arguments))
    except Exception as error:  # noqa: BLE001 - the future raises it
        done.set_exception(error)
    return done


def _contains_unknowns(value, search=output.contains_unknowns):
    return type(value) not in _SCALARS and search(value)


def _from_input(value, unwrap=pulumi.Output.from_input):
    """The Output of a scalar cannot fail or be late, so the end of the run need not await it."""
    if type(value) not in _SCALARS:
        return unwrap(value)
    known = object.__new__(pulumi.Output)
    known._data = asyncio.Future()
    known._data.set_result(output._OutputData(set(), value, is_known=True, is_secret=False))
    return known


def _track(self):
    """The SDK also schedules a callback for each Output, only to forget it after a success."""
    SETTINGS.outputs.add(self._data)


async def _wait_for_rpcs(*arguments, wait=stack.wait_for_rpcs, **options):
    ended = (each for each in SETTINGS.outputs if each.done() and not each.cancelled())
    SETTINGS.outputs.difference_update([each for each in ended if not each.exception()])
    await wait(*arguments, **options)


def _setting(self, settings, _):
    value = self.fget()
    return self if settings is None or isinstance(value, dict) else value


_NO_STACK_TRACE = (
    (resource, "_get_stack_trace_and_source_position", lambda: (source_pb2.StackTrace(), None))
    if hasattr(resource, "_get_stack_trace_and_source_position")
    else (resource, "_get_stack_trace", source_pb2.StackTrace)  # Older SDKs.
)
_SHORTCUTS = (
    (asyncio.BaseEventLoop, "run_in_executor", _call_at_once),
    (output, "contains_unknowns", _contains_unknowns),
    (pulumi.Output, "from_input", staticmethod(_from_input)),
    (pulumi.Output, "_track", _track),
    (stack, "wait_for_rpcs", _wait_for_rpcs),
    (_utils.ContextProperty, "__get__", _setting),
    (_types, "unwrap_type", functools.cache(_types.unwrap_type)),
    (_types, "is_input_type", functools.cache(_types.is_input_type)),
    # The program does the same: see `disable_debug_log` and `omit_stack_traces`.
    (pulumi.log, "debug", lambda *_, **__: None),
    _NO_STACK_TRACE,
)


@contextlib.contextmanager
def shortcuts():
    with pytest.MonkeyPatch.context() as patch:
        for shortcut in _SHORTCUTS:
            patch.setattr(*shortcut)
        yield
