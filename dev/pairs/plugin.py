"""The stand-in plugins, with a Command that fails on request and a clock that may be ahead.

`install` copies this file beside the plugins of one test project, and makes them start here.
"""

from __future__ import annotations

import functools
import os
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NoReturn

STOP = "ETCD_PAIRS_STOP"
"""The variable with `before NAME` or `after NAME`: the Command that fails, and when."""
AHEAD = "ETCD_PAIRS_AHEAD"
"""The variable with the seconds by which the plugins' clock is ahead."""
STOPPED = "stopped by the test"
"""The error of that Command."""
_PAUSE = 0.1
"""Seconds between the attempts to reach a machine that is off."""


def install(pulumi_home: Path) -> None:
    """Wrap the plugins that `dev/plugins/install` has put there."""
    for program in pulumi_home.glob("plugins/*/pulumi-resource-*"):
        for code in program.parent.glob("code-*"):
            shutil.copy(__file__, code / "wrapped.py")
        program.write_text(program.read_text().replace("standin.__main__", "wrapped"))


def main(arguments: list[str]) -> NoReturn:
    """Serve a plugin, as `standin.__main__` does."""
    from standin.lean import skip_sdk_start

    skip_sdk_start()
    from standin.serve import serve

    ahead = int(os.environ.get(AHEAD, "0"))
    if arguments[0] == "tls":
        from standin.tls import TlsProvider

        provider: Any = functools.partial(TlsProvider, now=lambda: time.time_ns() + ahead * 10**9)
    else:
        provider = _command_provider(os.environ.get(STOP, ""), ahead)
    serve(provider, arguments[1:])


def _command_provider(stop: str, ahead: int) -> type:
    from standin import ssh
    from standin.command import CommandProvider
    from standin.provider import Operation
    from standin.wire import Properties, ProviderError

    ssh.LONGEST_PAUSE = _PAUSE

    @contextmanager
    def stopping(call: Operation) -> Iterator[None]:
        if stop == f"before {call.name}":
            raise ProviderError(STOPPED)
        yield
        if stop == f"after {call.name}":
            raise ProviderError(STOPPED)

    def with_clock(call: Operation, outputs: Properties) -> Properties:
        if ahead and not call.preview and outputs.get("create") == "date +%s":
            return {**outputs, "stdout": str(int(outputs["stdout"]) + ahead)}
        return outputs

    class Stopping(CommandProvider):
        async def create(self, call: Operation, inputs: Properties) -> tuple[str, Properties]:
            with stopping(call):
                identity, outputs = await super().create(call, inputs)
            return identity, with_clock(call, outputs)

        async def update(
            self, call: Operation, state: Properties, inputs: Properties
        ) -> Properties:
            with stopping(call):
                outputs = await super().update(call, state, inputs)
            return with_clock(call, outputs)

        async def delete(self, call: Operation, state: Properties) -> None:
            with stopping(call):
                await super().delete(call, state)

    return Stopping
