"""What the program asks of the engine's own functions."""

import asyncio
import contextlib
from types import SimpleNamespace

import grpc
import pulumi
import pytest
from pulumi.runtime import settings
from pulumi.runtime.proto import provider_pb2

from etcd_component.resources import sdk

URN = "urn:pulumi:test::etcd::cloud:index:Machine::one"


class _RpcError(grpc.RpcError):
    def details(self):
        return self.args[0]


@pytest.fixture
def answers(monkeypatch):
    """The engine's answers or error texts, by function and arguments. It fails for all others."""
    known = {}

    def invoke(request):
        key = (request.tok, *request.args.items())
        if isinstance(answer := known.get(key, "no backend"), str):
            raise _RpcError(answer)
        return provider_pb2.InvokeResponse(**{"return": answer})

    monkeypatch.setattr(settings, "get_monitor", lambda: SimpleNamespace(Invoke=invoke))
    return known


def test_the_state_is_read_or_the_run_ends(answers):
    outputs = {URN: {"type": "cloud:index:Machine"}}
    answers["pulumi:pulumi:readStackResourceOutputs", ("stackName", "test")] = {"outputs": outputs}
    assert sdk.resource_outputs("test") == outputs
    with pytest.raises(pulumi.RunError, match="the state of other cannot be read: no backend"):
        sdk.resource_outputs("other")


@pytest.mark.parametrize("answer", [{}, {"outputs": []}, {"outputs": {URN: {"kind": "Machine"}}}])
def test_a_state_in_another_form_ends_the_run(answers, answer):
    answers["pulumi:pulumi:readStackResourceOutputs", ("stackName", "test")] = answer
    with pytest.raises(pulumi.RunError, match=r"in an unknown form.*use Pulumi 3"):
        sdk.resource_outputs("test")


def test_a_resource_of_another_process_has_its_id_unless_it_was_skipped(answers):
    async def ids(urn):
        return await sdk.ids_of(pulumi.resource.DependencyResource(urn), has_engine=True)

    answers["pulumi:pulumi:getResource", ("urn", URN)] = {"id": "i-1"}
    answers["pulumi:pulumi:getResource", ("urn", f"{URN}-skipped")] = f"unknown resource {URN}"
    with contextlib.closing(asyncio.new_event_loop()) as loop:
        assert loop.run_until_complete(ids(URN)) == ["i-1"]
        assert loop.run_until_complete(ids(f"{URN}-skipped")) == []
        with pytest.raises(pulumi.RunError, match="cannot look up a node's machine: no backend"):
            loop.run_until_complete(ids(f"{URN}-other"))
