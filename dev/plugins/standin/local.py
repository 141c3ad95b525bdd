"""Run a command on this machine, for `command:local:Command`.

As in the official plugin, the process shares the plugin's process group and terminal. When the call
is cancelled, it alone is killed: its children go on, and the call waits until they close its pipes.
"""

import asyncio
import contextlib
import os
import signal

from .engine import Log
from .output import Output, failed
from .wire import Properties, ProviderError

_CHUNK = 64 * 1024
_HANGING_LINE = 64 * 1024
"""The official plugin stops reading at a logged line of so many bytes, and never answers."""
_SHELL = ["/bin/sh", "-c"]


async def run(command: str, inputs: Properties, previous: dict[str, str], log: Log) -> Output:
    """Run `command` as the resource's `inputs` say, with `previous` in its environment.

    Returns:
        its output.

    Raises:
        ProviderError: it did not start, did not end with status 0, or wrote what the official
            plugin cannot take.
    """
    output = Output(log, inputs.get("logging"))
    arguments = [*(inputs.get("interpreter") or _SHELL), command]
    if log.ended.done():
        raise failed(str(log.ended.result()), command, output)
    try:
        process = await asyncio.create_subprocess_exec(
            *arguments,
            stdin=asyncio.subprocess.PIPE if inputs.get("stdin") else asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
            cwd=inputs.get("dir") or None,
            env={**os.environ, **(inputs.get("environment") or {}), **previous},
        )
    except OSError as error:
        message = f"fork/exec {arguments[0]}: {os.strerror(error.errno or 0).lower()}"
        raise failed(message, command, output) from error

    def kill(_: object = None) -> None:
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.kill(process.pid, signal.SIGKILL)

    log.ended.add_done_callback(kill)
    try:
        await asyncio.gather(
            _collect(process.stdout, output, is_stderr=False),
            _collect(process.stderr, output, is_stderr=True),
            _feed(process.stdin, inputs.get("stdin") or ""),
        )
        status = await process.wait()
    except asyncio.CancelledError:
        kill()
        raise
    finally:
        log.ended.remove_done_callback(kill)
        output.finish()
    if output.longest_shown_line >= _HANGING_LINE:
        raise ProviderError(f"the official plugin hangs at a logged line of {_HANGING_LINE} bytes")
    if status:
        raise failed(_ending(status), command, output)
    if not output.is_text:
        raise ProviderError("grpc: error while marshaling: string field contains invalid UTF-8")
    return output


async def _collect(stream: asyncio.StreamReader | None, output: Output, *, is_stderr: bool) -> None:
    while stream and (data := await stream.read(_CHUNK)):
        output.add(data, is_stderr=is_stderr)


async def _feed(stream: asyncio.StreamWriter | None, text: str) -> None:
    if stream:
        with contextlib.suppress(OSError):
            stream.write(text.encode())
            await stream.drain()
        stream.close()


def _ending(status: int) -> str:
    if status > 0:
        return f"exit status {status}"
    return f"signal: {signal.strsignal(-status) or -status}".lower()


def previous_output(inputs: Properties, state: Properties) -> dict[str, str]:
    """Return the variables that hand a command what the resource's last one wrote.

    Empty if `inputs` do not want them or nothing was written.
    """
    if inputs.get("addPreviousOutputInEnv") is False:
        return {}
    names = {"PULUMI_COMMAND_STDOUT": "stdout", "PULUMI_COMMAND_STDERR": "stderr"}
    return {name: state[key] for name, key in names.items() if state.get(key)}
