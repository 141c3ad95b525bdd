"""All patches of the resource monitor, which is the SDK's gRPC client for the engine.

Each preview or update has its own monitor, and so its own `Interceptor`. The interceptor replaces
three methods of the monitor, because Pulumi has no public interface for these needs:

- `RegisterResource` omits our stack traces, which would fill the state. It also reports the
  engine's responses (`on_response`), because the SDK does not tell a program that a step failed.
  And it prepares a step just before it runs (`before_request`), since not every run can have hooks.
- `RegisterResource` and `RegisterResourceOutputs` explain why the engine has stopped
  (`explain_stopped_engine`), because the SDK's own error is misleading. They also run our code
  while the engine works on them (`around_requests`), since a program is not told of a saved state.
- `SignalAndWaitForShutdown` runs our code before and after the engine's deletions
  (`update_end`). This is the last chance to prevent them.

An SDK that used a second client would bypass these patches without any error. So each public
component calls `sdk_check.require_intercepted` before it creates its children.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import Context, copy_context
from functools import partial
from typing import Any

import grpc  # type: ignore[import-untyped]
from pulumi.runtime import settings
from pulumi.runtime.proto.resource_pb2 import RegisterResourceRequest, RegisterResourceResponse

from etcd_component.model import resource_types
from etcd_component.resources.engine.update_end import UpdateEnd
from etcd_component.resources.messages import display

_Listener = Callable[[str, RegisterResourceResponse], None]
_Manager = Callable[[], AbstractContextManager[None]]
_OF_STACK_TRACE = re.compile("stackTrace|sourcePosition", re.IGNORECASE)
"""A part of the name of each field from which the engine builds a resource's stack trace."""


class Interceptor:
    """The patches of one run's monitor. The SDK calls them in its worker threads."""

    def __init__(self, monitor: Any) -> None:
        self.seen_urns: set[str] = set()
        self.preparations: dict[str, Callable[[], None]] = {}
        self.listeners: list[_Listener] = []
        self.request_managers: list[tuple[Context, _Manager]] = []
        self.end = UpdateEnd()
        self.stop_explanation: Callable[[], str | None] = lambda: None
        for name, patch in (
            ("RegisterResource", self._register_resource),
            ("RegisterResourceOutputs", self._register_outputs),
            ("SignalAndWaitForShutdown", self._signal_end),
        ):
            setattr(monitor, name, partial(patch, getattr(monitor, name)))

    def _register_resource(
        self, send: Callable[..., Any], request: RegisterResourceRequest, **options: Any
    ) -> Any:
        if resource_types.PACKAGE in request.parent + request.type:
            for field, _ in request.ListFields():
                if _OF_STACK_TRACE.search(field.name):
                    request.ClearField(field.name)
        if prepare := self.preparations.get(request.name):
            prepare()
        with self._explain_stop():
            response = _call_within_all(self.request_managers, partial(send, request, **options))
        self.seen_urns.add(response.urn)
        for listener in self.listeners:
            listener(request.name, response)
        return response

    def _register_outputs(self, send: Callable[..., Any], request: Any, **options: Any) -> Any:
        with self._explain_stop():
            return _call_within_all(self.request_managers, partial(send, request, **options))

    def _signal_end(self, send: Callable[..., Any], request: Any, **options: Any) -> Any:
        return self.end.run(partial(send, request, **options))

    @contextmanager
    def _explain_stop(self) -> Iterator[None]:
        try:
            yield
        except grpc.RpcError as error:
            if error.code() is grpc.StatusCode.UNAVAILABLE and (text := self.stop_explanation()):
                raise display.run_error(text) from None
            raise


def _call_within_all(managers: Iterable[tuple[Context, _Manager]], call: Callable[[], Any]) -> Any:
    for context, manager in managers:
        # Requests run in parallel, and only one thread at a time can enter a context.
        call = partial(context.copy().run, _call_within, manager, call)
    return call()


def _call_within(manager: _Manager, call: Callable[[], Any]) -> Any:
    with manager():
        return call()


def install() -> Interceptor:
    """Return the interceptor of the current run. Only the first call patches the monitor."""
    monitor = settings.get_monitor()
    attributes: dict[str, Interceptor] = vars(monitor)
    if __name__ not in attributes:
        attributes[__name__] = Interceptor(monitor)
    return attributes[__name__]


def before_request(name: str, prepare: Callable[[], None]) -> None:
    """Call `prepare` once a resource's dependencies have finished, before the engine gets it."""
    install().preparations[name] = prepare


def on_response(listener: _Listener) -> None:
    """Call `listener` after each registration, with the resource's name and the response."""
    install().listeners.append(listener)


def explain_stopped_engine(text: str, applies: Callable[[], bool]) -> None:
    """Set the error that a registration raises once the engine accepts no more resources.

    The SDK's own error is "Resource monitor has terminated", which reads like the cause.
    """
    install().stop_explanation = lambda: text if applies() else None


def around_requests(manager: _Manager) -> None:
    """Enter a context manager before the engine gets a resource or its outputs, and exit it after.

    If exiting it raises an error, the program does not get the response. The manager runs in a
    worker thread, with the caller's context variables.
    """
    install().request_managers.append((copy_context(), manager))


def update_end() -> UpdateEnd:
    """Return the hooks that run before, during and after the engine's deletions in this run."""
    return install().end
