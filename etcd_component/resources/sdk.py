"""Workarounds for what the Pulumi SDK has no options for.

They are about speed, the size of the state, and errors that are shown more than once.
"""

import asyncio
import sys
import weakref
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final, NoReturn

import pulumi

from etcd_component.state import reading

_FLAGS = ("-d", "--debug", "-v", "--verbose", "--logflow")
ERROR_WAS_SHOWN: Final = 32
"""The exit code that tells Pulumi's language host not to add an error of its own."""
_VARIABLES = ("PULUMI_OPTION_DEBUG", "PULUMI_OPTION_VERBOSE", "PULUMI_OPTION_LOGFLOW")
_reading: Final[weakref.WeakSet[pulumi.Resource]] = weakref.WeakSet()
"""The root resources of the runs that read their state. The Automation API has many a process."""


def read_state() -> None:
    """Start to read the stack's state in the background. Call it before anything is registered.

    `load` takes from it the version of a cluster whose inventory names none.
    """
    if root := pulumi.runtime.get_root_resource():
        _reading.add(root)
    reading.start_reading(
        f"{pulumi.get_organization()}/{pulumi.get_project()}/{pulumi.get_stack()}"
    )


def ensure_state_is_read() -> None:
    """Call `read_state` if the program has not. Under Pulumi's mocks there is no state."""
    monitor = pulumi.runtime.settings.get_monitor()
    has_engine = monitor is not None and not isinstance(monitor, pulumi.runtime.mocks.MockMonitor)
    if has_engine and pulumi.runtime.get_root_resource() not in _reading:
        read_state()


def disable_debug_log(argv: Sequence[str], environment: Mapping[str, str]) -> None:
    """Send no debug messages to the engine unless `pulumi` shows them.

    `argv` is the command line of `pulumi`. The SDK waits for each message, which takes a tenth of
    a run without changes. Source: `debug` in `pulumi/log.py`.
    """
    flags = any(word.startswith(_FLAGS) for word in argv)
    if not flags and not any(map(environment.get, _VARIABLES)):
        pulumi.log.debug = _ignore


def _ignore(*_: Any, **__: Any) -> None:
    pass


def hide_exit_code() -> None:
    """Have a program that fails end with its own errors alone.

    Pulumi's executor exits with 1 after it has shown a RunError, whether raised in the program or
    in an `apply`. The engine then adds "an unhandled error occurred: program exited with non-zero
    exit code: 1". Source: `sdk/python/cmd/pulumi-language-python-exec` of Pulumi.
    """

    def leave(status: object = None) -> NoReturn:
        raise SystemExit(ERROR_WAS_SHOWN if status == 1 else status)

    sys.exit = leave


def require(resource: pulumi.CustomResource, output: str, check: Callable[[Any], None]) -> None:
    """Have what depends on a resource wait until `check` has accepted one of its outputs.

    `check` raises RunError otherwise. A resource that failed (`--continue-on-error`) or was skipped
    (`--target`) has no output to check. Its URN stays known: Pulumi ignores a dependency without
    one, and dependent resources would be created.
    """
    checked = getattr(resource, output).apply(shown_once(check))

    async def once_checked(urn: str) -> str:
        await checked.future()
        return urn

    # Dependent resources wait for the URN, which has no setter.
    resource.__dict__["urn"] = resource.urn.apply(once_checked)


def shown_once(check: Callable[[Any], None]) -> Callable[[Any], None]:
    """`check` for an `apply`, whose RunError is shown once, however many resources wait for it."""

    def checked(value: Any) -> None:
        try:
            check(value)
        except pulumi.RunError:
            asyncio.get_running_loop().set_exception_handler(_report_once)
            raise

    return checked


def _report_once(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """Suppress the tracebacks of all that waited for a failed resource; Pulumi shows the error."""
    if not isinstance(context.get("exception"), pulumi.RunError):
        loop.default_exception_handler(context)


def wait_for(last: Sequence[pulumi.Resource]) -> None:
    """Wait for these resources, which depend on all others, before the SDK waits.

    The SDK checks all outputs again whenever one is done. Thirty nodes have nine thousand, and a
    fifth of the run's processor time went into that. Errors are left to the SDK. Source:
    `wait_for_rpcs` in `pulumi/runtime/stack.py`.
    """

    async def wait() -> None:
        known = [asyncio.ensure_future(resource.urn.future()) for resource in last]
        if known:
            await asyncio.wait(known, return_when=asyncio.FIRST_EXCEPTION)

    pulumi.run(wait)


@contextmanager
def without_stack_traces() -> Iterator[None]:
    """Register resources without their Python stack traces, which would be in the state.

    The SDK takes them with `traceback.extract_stack`, which honours this limit: one frame has no
    user code, and zero frames fail. An exception still prints its whole traceback, since the limit
    is restored before it gets out. Source: `_get_stack_trace` in `pulumi/runtime/resource.py`.
    """
    missing = object()
    before = getattr(sys, "tracebacklimit", missing)
    sys.tracebacklimit = 1
    try:
        yield
    finally:
        if before is missing:
            del sys.tracebacklimit
        else:
            sys.tracebacklimit = before  # type: ignore[assignment]
