"""After a failed step, the engine is never told to go on with its deletions."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pulumi
import pytest
from pulumi.runtime.proto import resource_pb2

from etcd_component.resources import provider
from etcd_component.resources.guards import failed_steps


def after_a_step(monkeypatch, answer):
    response = resource_pb2.RegisterResourceResponse(**answer)
    monitor = SimpleNamespace(
        RegisterResource=lambda _: response,
        RegisterResourceOutputs=Mock(),
        SignalAndWaitForShutdown=lambda _: "deleting",
    )
    monkeypatch.setattr(pulumi.runtime.settings, "get_monitor", lambda: monitor)
    failed_steps.watch([], {"recorded"})
    request = resource_pb2.RegisterResourceRequest(name="etcd-1-tls")
    assert monitor.RegisterResource(request) is response
    return monitor


@pytest.mark.parametrize("answer", [{"urn": "recorded"}, {"urn": "new", "unknown": True}])
def test_deletions_follow_a_step_that_succeeded_or_was_no_target(monkeypatch, answer):
    assert after_a_step(monkeypatch, answer).SignalAndWaitForShutdown(None) == "deleting"


@pytest.mark.parametrize("answer", [{"result": "FAIL"}, {"urn": "recorded", "unknown": True}])
def test_the_program_fails_at_its_end_after_any_other_step(monkeypatch, answer):
    monitor = after_a_step(monkeypatch, answer)
    with pytest.raises(pulumi.RunError, match=r"etcd-1-tls did not succeed.*nothing is deleted"):
        monitor.SignalAndWaitForShutdown(None)


def test_a_package_fails_only_when_its_last_component_is_done(monkeypatch):
    monkeypatch.setattr(provider.ProviderServicer, "Construct", lambda *_: asyncio.sleep(0))
    monkeypatch.setattr(provider, "wait_for_rpcs", AsyncMock())
    components = Mock(require_success=lambda: failed_steps.require_none(["one-1-tls"]))
    first, last = AsyncMock(), AsyncMock()

    async def construct():
        servicer = provider._Servicer(components, [], "")
        await asyncio.gather(servicer.Construct(None, first), servicer.Construct(None, last))

    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        runner.run(construct())
    first.abort.assert_not_called()
    assert "nothing is deleted" in last.abort.call_args.args[1]
