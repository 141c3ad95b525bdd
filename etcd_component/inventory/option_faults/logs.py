"""Faults of the options for etcd's log: see `setupLogging` in `embed/config_logging.go`."""

import json
import posixpath
import re
from collections.abc import Iterator, Sequence
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.inventory.option_faults.fault import Config, OptionFault
from etcd_component.inventory.values import format_value

_OUTPUTS, _ROTATION, _LIMITS = "log-outputs", "enable-log-rotation", "log-rotation-config-json"
_JOURNAL: Final = "systemd/journal"
TO_JOURNAL: Final = frozenset({"default", "stderr", "stdout", _JOURNAL})
"""The outputs that reach the journal under our unit. Any other output is a file."""
_TYPE_OF_LIMIT: Final = {
    **dict.fromkeys(("maxsize", "maxage", "maxbackups"), int),
    **dict.fromkeys(("localtime", "compress"), bool),
}


def find(config: Config) -> Iterator[OptionFault]:
    """Yield the faults of the outputs, the format and the rotation."""
    outputs = config.get(_OUTPUTS) or ()
    files = [output for output in outputs if output not in TO_JOURNAL]
    if config.get("logger") == "":
        yield OptionFault("logger", Coded("logger-empty", "etcd would exit, because it is empty"))
    yield from _output_faults(outputs, files, config.get("data-dir", ""))
    if _JOURNAL in outputs and config.get("log-format") == "console":
        problem = Coded(
            "log-format-loses-log", "etcd drops each line that is not JSON with systemd/journal"
        )
        yield OptionFault("log-format", problem, "delete it or log-outputs", is_ignored=True)
    if config.get(_ROTATION):
        yield from _rotation_faults(files, config.get(_LIMITS))


def _output_faults(
    outputs: Sequence[str], files: Sequence[str], data: str
) -> Iterator[OptionFault]:
    if len(outputs) > 1 and (alone := {"default", _JOURNAL}.intersection(outputs)):
        problem = Coded(
            "log-output-not-alone",
            "etcd would exit, because {output} must be the only output",
            output=min(alone),
        )
        yield OptionFault(_OUTPUTS, problem, "write stderr instead, which also goes to the journal")
    elif closed := [file for file in files if not _is_writable(file, data)]:
        problem = Coded(
            "log-file-outside-sandbox",
            "etcd cannot keep a log in {file}, because its unit may write only to {etcd_data}",
            file=format_value(closed[0]),
        )
        fix = Text(
            "delete it and read the journal, or write [stderr, {data}/etcd.log]",
            data=data,
        )
        yield OptionFault(_OUTPUTS, problem, fix, may_run=True)
    elif any(re.search("%(?![0-9a-fA-F]{2})", file) for file in files):
        problem = Coded(
            "log-file-not-url", "etcd expands no % in a file's name, and may exit at it"
        )
        yield OptionFault(_OUTPUTS, problem, "write a name without it", may_run=True)


def _is_writable(file: str, data: str) -> bool:
    # Nothing creates a subdirectory, and etcd takes the last two names for its own directories.
    directory, name = posixpath.split(file)
    return file == "/dev/null" or (directory == data and name not in {"", "member", "proxy"})


def _rotation_faults(files: Sequence[str], limits: str | None) -> Iterator[OptionFault]:
    if len(files) != 1:
        problem = Coded(
            "log-rotation-without-one-file",
            "it needs exactly one file in log-outputs, but there are {count}",
            count=len(files),
        )
        yield OptionFault(
            _ROTATION,
            problem,
            "list only one file there" if files else "delete it; journald rotates the journal",
        )
    elif limits is not None and not _are_limits(limits):
        problem = Coded(
            "log-rotation-invalid",
            "etcd needs a JSON object with numbers for maxsize, maxage and maxbackups, or booleans"
            " for localtime and compress",
        )
        yield OptionFault(
            _LIMITS,
            problem,
            """write one such as '{"maxsize": 100, "maxbackups": 5}'""",
            may_run=True,
        )


def _are_limits(text: str) -> bool:
    try:
        limits = json.loads(text)
    except ValueError:
        return False
    # etcd panics at an object without any limit.
    if not (isinstance(limits, dict) and limits):
        return False
    return all(
        type(value) is _TYPE_OF_LIMIT.get(name.lower()) and 0 <= value < 2**63
        for name, value in limits.items()
    )
