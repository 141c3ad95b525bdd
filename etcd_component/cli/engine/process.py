"""The process of a `pulumi` command that must not be cut short."""

import os
import signal
import subprocess
import threading
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from etcd_component.debug_log import children, handlers
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.model.message_protocol import Request
from etcd_component.state import backend

Reader = Callable[[str], None]


@dataclass(frozen=True, slots=True)
class PulumiExit:
    """How Pulumi has ended. It may succeed although it was interrupted."""

    status: int
    was_interrupted: bool = False


def in_terminal(words: Sequence[str], read_error: Reader | None = None) -> PulumiExit:
    """Run `pulumi` with its own display and questions. Raises ReportedError."""
    return _run(words, None, read_error)


def with_events(
    words: Sequence[str], read_event: Reader, read_error: Reader, request: Request
) -> PulumiExit:
    """Run `pulumi`, and pass on each line of its events and errors. Raises ReportedError.

    The events come through a pipe and reach no file. Pulumi replaces the secrets in them.
    """
    words = [*words, "--json", "--color", "never", "--non-interactive"]
    variables = {
        "PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true",
        # It stands for `--yes`, which Pulumi refuses in the preview of a destroy.
        "PULUMI_SKIP_CONFIRMATIONS": "false",
        handlers.STEPS_VARIABLE: "1",
        **request.environment(),
    }
    return _run(words, read_event, read_error, **variables)


def _run(
    words: Sequence[str], read_output: Reader | None, read_error: Reader | None, **variables: str
) -> PulumiExit:
    output, errors = (subprocess.PIPE if each else None for each in (read_output, read_error))
    with _start(words, output, errors, **variables) as process:
        pairs = (process.stdout, read_output), (process.stderr, read_error)
        readers = [threading.Thread(target=_read, args=pair) for pair in pairs if pair[1]]
        for reader in readers:
            reader.start()
        return _wait(process, readers)


def _start(
    words: Sequence[str], output: int | None, errors: int | None, **variables: str
) -> subprocess.Popen[str]:
    # Otherwise Pulumi's Python connects to its own engine through an HTTP proxy.
    direct = os.environ.get("no_proxy") or os.environ.get("NO_PROXY") or "localhost"
    variables["no_proxy"] = direct if direct == "*" else f"{direct},127.0.0.1"
    try:
        return children.start(
            ["pulumi", *words],
            env=os.environ | variables,
            stdout=output,
            stderr=errors,
            encoding="utf-8",
            errors="replace",
        )
    except FileNotFoundError:
        raise ReportedError(backend.NOT_INSTALLED) from None


def _read(lines: Iterable[str], read: Reader) -> None:
    """Read to the end, even after an error: a full pipe would halt the update."""
    failure = None
    for line in lines:
        try:
            read(line.rstrip("\n"))
        except OSError:
            log_ignored()
            continue  # The terminal is gone, or the reader of our output, such as `head`.
        except Exception as error:  # noqa: BLE001 - raised below
            failure = failure or error
    if failure:
        raise failure


def _wait(process: subprocess.Popen[str], readers: Sequence[threading.Thread]) -> PulumiExit:
    was_interrupted = False
    while True:
        try:
            status = process.wait()
            for reader in readers:
                reader.join()
        except KeyboardInterrupt:
            pass  # The terminal sends Ctrl-C to Pulumi, too, which then ends its steps in order.
        except SystemExit:
            process.send_signal(signal.SIGINT)
        else:
            return PulumiExit(status, was_interrupted)
        was_interrupted = True
