"""The command line of the `pulumi` that runs this program, which Pulumi does not pass on."""

import os
import subprocess
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from pathlib import Path

_UPDATES = frozenset({"up", "update", "preview", "pre", "watch"})
_OTHER_COMMANDS = frozenset({"refresh", "destroy", "down", "dn"})
_BEFORE_NAME = frozenset({"-s", "--stack", "-C", "--cwd"})


def pulumi_arguments() -> Sequence[str]:
    """The arguments, `pulumi` itself first; empty if unknown."""
    return nearest_pulumi(line for _, line in _parents())


def config_file(project: Path) -> Path | None:
    """The file of `--config-file`; None without that option.

    A relative path begins where `pulumi` runs; without /proc, `project` is taken for that.
    """
    parents = dict(_parents())
    arguments = nearest_pulumi(parents.values())
    *_, name = os.environ.get("PULUMI_OPTION_CONFIG_FILE"), *_values("config-file", arguments)
    links = (Path(f"/proc/{pid}/cwd") for pid, line in parents.items() if line == arguments)
    return next(filter(os.path.isdir, links), project) / name if name else None


def to_replace(arguments: Sequence[str], environment: Mapping[str, str]) -> tuple[str, ...]:
    """The URNs, or patterns of URNs, in the arguments and variables of `pulumi`."""
    patterns: list[str] = []
    for option in ("replace", "target-replace"):
        variable = environment.get(_variable(option), "")
        patterns += [*_values(option, arguments), *variable.split(",")]
    return tuple(dict.fromkeys(filter(None, patterns)))


def is_whole_update(arguments: Sequence[str], environment: Mapping[str, str]) -> bool:
    """Whether `pulumi` updates all resources, or previews that; true if it is unknown.

    A refresh and a destroy can run the program too.
    """
    words = (word for flag, word in pairwise(arguments) if flag not in _BEFORE_NAME)
    command = next((word for word in words if word in _UPDATES | _OTHER_COMMANDS), "up")
    selects = any(word.startswith("-t") for word in arguments) or any(
        any(_values(option, arguments)) or environment.get(_variable(option))
        for option in ("target", "target-replace", "exclude")
    )
    return command in _UPDATES and not selects


def _variable(option: str) -> str:
    return f"PULUMI_OPTION_{option.upper().replace('-', '_')}"


def _values(option: str, arguments: Sequence[str]) -> Iterator[str]:
    """The value of each `--option value` and `--option=value`."""
    for word, following in pairwise([*arguments, ""]):
        flag, is_joined, value = word.partition("=")
        if flag == f"--{option}":
            yield value if is_joined else following


def nearest_pulumi(command_lines: Iterable[Sequence[str]]) -> Sequence[str]:
    """The first command line of `pulumi`: by its name, or as the language host's parent."""
    child = ""
    for command_line in command_lines:
        name = Path(command_line[0]).stem if command_line else ""
        if name == "pulumi" or child.startswith("pulumi-language-"):
            return command_line
        child = name
    return ()


def _parents() -> Iterator[tuple[int, Sequence[str]]]:
    """ID and command line of the parent processes, the nearest first."""
    pid = os.getppid()
    while pid > 1 and (process := _process(pid)):
        parent, arguments = process
        yield pid, arguments
        pid = parent


def _process(pid: int) -> tuple[int, Sequence[str]] | None:
    """Its parent's ID and its own command line; None if it cannot be read."""
    try:
        arguments = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").split("\0")
        status = Path(f"/proc/{pid}/stat").read_text(errors="replace")
        return int(status.rpartition(")")[2].split()[1]), arguments
    except (OSError, ValueError, IndexError):
        return _process_by_ps(pid)


def _process_by_ps(pid: int) -> tuple[int, Sequence[str]] | None:
    """Without /proc, as on macOS. Splitting at blanks is safe: URNs have none."""
    command = ["ps", "-ww", "-o", "ppid=", "-o", "args=", "-p", str(pid)]
    try:
        printed = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        parent, *arguments = printed.split()
        return int(parent), arguments
    except (OSError, ValueError, subprocess.CalledProcessError):
        return None
