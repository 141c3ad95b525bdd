"""The stand-in for the `command` plugin, with OpenSSH's server in its default settings."""

import asyncio
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import grpc  # type: ignore[import-untyped]
import pytest
from standin.command import CommandProvider

from dev.waiting import eventually
from tests.support.servers import sshd

from .support import served, with_sorted_output

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="sshd needs root to log in as root"),
    pytest.mark.slow,
]
URN = "urn:pulumi:s::p::command:remote:Command::c"


@pytest.fixture(scope="module")
def folder() -> Iterator[Path]:
    """A directory with the same path on this machine and in the chroot of sshd."""
    with tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp") as directory:
        yield Path(directory)


@pytest.fixture(scope="module")
def connection(folder: Path, request: pytest.FixtureRequest) -> Iterator[dict[str, Any]]:
    """The `connection` property for the server."""
    with sshd.running(folder, request) as server:
        yield {
            "host": "127.0.0.1",
            "port": server.port,
            "user": "root",
            "privateKey": server.private_key,
            "hostKey": server.host_key,
            "dialErrorLimit": 10,
            "perDialTimeout": 15,
        }


def outputs(*properties: dict[str, Any]) -> list[Any]:
    """Create a Command with each of these properties in parallel; return outputs or errors."""

    async def test() -> list[Any]:
        async with served(CommandProvider) as plugin:
            requests = [{"urn": URN, "properties": each} for each in properties]
            replies = await asyncio.gather(
                *(plugin.call("Create", request) for request in requests), return_exceptions=True
            )
        return [_plain(reply) for reply in replies]

    return asyncio.run(asyncio.wait_for(test(), 240))


def _plain(reply: Any) -> Any:
    if isinstance(reply, grpc.RpcError):
        return reply.details()
    if isinstance(reply, BaseException):
        raise reply
    return reply["properties"]


def test_errors_have_the_recorded_messages(connection: dict[str, Any]) -> None:
    failing = "echo partial; echo bad >&2; exit 3"
    wrong_key = {**connection, "privateKey": None, "password": "nope", "dialErrorLimit": 0}
    wrong_host = {**connection, "hostKey": connection["hostKey"][:30] + _other_key()[30:]}
    unable = "ssh: unable to authenticate, attempted methods [none password]"
    texts = outputs(
        {"connection": connection, "create": failing},
        {"connection": connection, "create": "kill -9 $$"},
        {"connection": connection, "create": "echo $A", "environment": {"A": "b"}},
        {"connection": {**wrong_host, "dialErrorLimit": 0}, "create": "true"},
        {"connection": wrong_key, "create": "true"},
    )
    assert [with_sorted_output(text) for text in texts] == [
        f'Process exited with status 3: running "{failing}":\nbad\npartial\n',
        'Process exited with status 137 from signal KILL: running "kill -9 $$":\n',
        'could not set environment variable "A": ssh: setenv failed',
        "after 0 failed attempts: ssh: handshake failed: ssh: host key mismatch",
        f"after 0 failed attempts: ssh: handshake failed: {unable}, no supported methods remain",
    ]


def _other_key() -> str:
    with tempfile.TemporaryDirectory() as folder:
        sshd.make_key(Path(folder) / "key")
        return (Path(folder) / "key.pub").read_text()


def test_many_commands_with_large_input_run_in_parallel(connection: dict[str, Any]) -> None:
    made = outputs(
        *(
            {"connection": connection, "create": f"sleep 0.2; cat; echo {n}", "stdin": "x" * 100000}
            for n in range(24)
        )
    )
    assert [each["stdout"][-2:].lstrip("x") for each in made] == [str(n) for n in range(24)]


def test_one_megabyte_of_stdin_and_ten_of_stdout_are_transferred(
    connection: dict[str, Any],
) -> None:
    script = "cat >/dev/null; yes | tr -d '\\n' | head -c 10485760"
    [made] = outputs({"connection": connection, "create": script, "stdin": "x" * 1024 * 1024})
    assert len(made["stdout"]) == 10 * 1024 * 1024


def test_a_server_process_killed_during_a_command_is_an_error(connection: dict[str, Any]) -> None:
    [text] = outputs({"connection": connection, "create": "echo begun; kill -9 $PPID; sleep 20"})
    assert text.startswith("wait: remote command exited without exit status or exit signal")


def test_cancel_lets_a_command_go_on(connection: dict[str, Any], folder: Path) -> None:
    marker = folder / "mark"

    async def test() -> None:
        async with served(CommandProvider) as plugin:
            script = f"touch {marker}; while [ -e {marker} ]; do sleep 0.02; done; echo ended"
            request = {"urn": URN, "properties": {"connection": connection, "create": script}}
            task = asyncio.ensure_future(plugin.call("Create", request))
            await asyncio.to_thread(eventually, "it has begun", marker.exists, 240)
            await plugin.call("Cancel", {})
            marker.unlink()
            assert (await task)["properties"]["stdout"] == "ended"

    asyncio.run(asyncio.wait_for(test(), 240))
