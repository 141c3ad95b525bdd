"""Resources are registered without Python stack traces."""

from types import SimpleNamespace
from typing import Any

import pulumi
from pulumi.runtime import mocks
from pulumi.runtime.proto import resource_pb2

from etcd_component.resources.engine import interceptor
from etcd_component.testing import EtcdMocks


class _Monitor(mocks.MockMonitor):
    def __init__(self) -> None:
        super().__init__(EtcdMocks())
        self.frames: dict[str, int] = {}

    def RegisterResource(  # noqa: N802 - the engine's name
        self, request: resource_pb2.RegisterResourceRequest
    ) -> Any:
        self.frames[request.name] = len(request.stackTrace.frames)
        return super().RegisterResource(request)  # type: ignore[no-untyped-call]


class _Component(pulumi.ComponentResource):
    def __init__(self, name: str) -> None:
        super().__init__("etcd-component:index:Test", name)
        pulumi.Stash(f"{name}-child", input="kept", opts=pulumi.ResourceOptions(parent=self))


def test_only_our_resources_lose_their_stack_frames():
    monitor = _Monitor()
    mocks.set_mocks(EtcdMocks(), project="etcd", stack="test", monitor=monitor)

    @pulumi.runtime.test
    def run():
        interceptor.install()
        _Component("ours")
        pulumi.Stash("theirs", input="kept")

    run()
    assert monitor.frames["ours"] == monitor.frames["ours-child"] == 0 < monitor.frames["theirs"]


def test_every_field_of_a_stack_trace_is_cleared():
    """The SDK sets `parentStackTraceHandle` only from 3.283 on, so the test sets it itself."""
    sent = []
    monitor = SimpleNamespace(
        RegisterResource=lambda request: sent.append(request) or SimpleNamespace(urn=""),
        RegisterResourceOutputs=print,
        SignalAndWaitForShutdown=print,
    )
    interceptor.Interceptor(monitor)
    kept = {"type": "etcd-component:index:Test", "name": "ours"}
    traces = {
        "parentStackTraceHandle": "1",
        "sourcePosition": {"line": 1},
        "stackTrace": {"frames": [{"pc": {"line": 1}}]},
    }
    monitor.RegisterResource(resource_pb2.RegisterResourceRequest(**kept, **traces))
    assert sent == [resource_pb2.RegisterResourceRequest(**kept)]
