"""Calls to a served `command` plugin."""

import asyncio
from collections.abc import Coroutine
from typing import Any

import grpc  # type: ignore[import-untyped]
import pytest

from .support import Served

REMOTE, LOCAL, COPY = (
    "command:remote:Command",
    "command:local:Command",
    "command:remote:CopyToRemote",
)


def run(test: Coroutine[Any, Any, None], seconds: float = 240) -> None:
    """Run a test with a time limit."""
    asyncio.run(asyncio.wait_for(test, seconds))


async def create(
    plugin: Served, properties: dict[str, Any], token: str = REMOTE, name: str = "c", **more: Any
) -> dict[str, Any]:
    request = {"urn": urn(token, name), "properties": properties, **more}
    reply = await plugin.call("Create", request)
    outputs: dict[str, Any] = reply["properties"]
    return outputs


def urn(token: str, name: str = "c") -> str:
    return f"urn:pulumi:s::p::my:Component${token}::{name}"


async def failure(work: Coroutine[Any, Any, Any]) -> tuple[grpc.StatusCode, str]:
    with pytest.raises(grpc.RpcError) as caught:
        await work
    return caught.value.code(), caught.value.details()
