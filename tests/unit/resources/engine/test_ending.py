"""The program waits for its last resources before the SDK checks every output repeatedly."""

import asyncio
import contextlib
from collections.abc import Callable
from typing import Any

import pulumi
import pytest
from pulumi.runtime import mocks, settings, stack

from etcd_component.resources.sdk import wait_for
from etcd_component.testing import EtcdMocks

LENGTH = 30


class _Component(pulumi.ComponentResource):
    def __init__(self, name: str, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("etcd-component:index:Test", name, opts=opts)


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch) -> Callable[[Callable[[], None]], None]:
    """Runs a program to its end, as Pulumi's executor does."""

    async def nothing() -> None:
        pass

    # The mocks do not shut down.
    monkeypatch.setattr(stack, "_wait_for_shutdown", nothing)

    async def run_stack(program: Callable[[], None]) -> None:
        mocks.set_mocks(EtcdMocks(), project="etcd", stack="test")
        # The mocks create a root stack, and `run_in_stack` creates its own.
        settings.ROOT.set(None)
        await pulumi.runtime.run_in_stack(program)

    def run_program(program: Callable[[], None]) -> None:
        # `asyncio.run` would remove the event loop that other tests use.
        with contextlib.closing(asyncio.new_event_loop()) as loop:
            loop.run_until_complete(asyncio.wait_for(run_stack(program), 60))

    return run_program


def chain_of_outputs() -> tuple[list[pulumi.Output[Any]], pulumi.Resource]:
    """Outputs that become known one after another, and a resource that waits for the last one."""

    async def later(value: Any) -> Any:
        await asyncio.sleep(0.001)
        return value

    known = pulumi.Output.from_input("known")
    outputs = []
    for _ in range(LENGTH):
        known = known.apply(later)
        outputs.append(known.apply(str))
    none: pulumi.Output[list[pulumi.Resource]] = known.apply(lambda _: [])
    return outputs, _Component("last", pulumi.ResourceOptions(depends_on=none))


@pytest.mark.parametrize("waits", [True, False])
def test_all_outputs_are_known_before_the_sdk_waits(
    run: Callable[[Callable[[], None]], None], monkeypatch: pytest.MonkeyPatch, waits: bool
) -> None:
    unknown: list[int] = []
    original = stack.wait_for_rpcs

    async def counted() -> None:
        unknown.append(len(settings.SETTINGS.outputs))
        await original()

    monkeypatch.setattr(stack, "wait_for_rpcs", counted)

    def program() -> None:
        _, last = chain_of_outputs()
        if waits:
            wait_for([last])

    run(program)
    assert (unknown[0] < LENGTH) == waits


def test_waiting_for_resources_does_not_hide_errors(
    run: Callable[[Callable[[], None]], None],
) -> None:
    def refuse(_: str) -> str:
        raise pulumi.RunError("no proof")

    def program() -> None:
        (first, *_), last = chain_of_outputs()
        first.apply(refuse)
        wait_for([last])

    with pytest.raises(pulumi.RunError, match="no proof"):
        run(program)
