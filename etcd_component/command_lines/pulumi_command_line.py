"""Parses a command line of `pulumi`, by the rules of its flag library, spf13/pflag."""

import csv
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Self

_UPDATES: Final = frozenset({"up", "update", "preview", "pre", "watch"})
_COMMANDS: Final = _UPDATES | {"refresh", "destroy", "down", "dn"}
"""The commands that can run a program."""
_SHORT: Final = {
    "C": "cwd",
    "c": "config",
    "d": "debug",
    "m": "message",
    "p": "parallel",
    "s": "stack",
    "t": "target",
    "v": "verbose",
    "x": "exclude",
}
_LISTS: Final = frozenset({"exclude", "replace", "target", "target-replace"})
_WITH_VALUE: Final = _LISTS.union(
    ("client", "coherence-window", "color", "config", "config-file", "cwd", "event-log"),
    ("exec-agent", "exec-kind", "import-file", "import-pending-creates", "memprofilerate"),
    ("message", "otel-traces", "output", "override-env", "parallel", "path", "plan"),
    ("policy-pack", "policy-pack-config", "profiling", "save-plan", "secrets-provider", "stack"),
    ("tracing", "tracing-header", "verbose"),
)
"""The flags that take the next word as their value.

All others, such as `--refresh`, take a value only after `=`. The flags of `--remote` are left out,
because the program then runs elsewhere.
"""
_VARIABLE: Final = "PULUMI_OPTION_"


@dataclass(frozen=True, slots=True)
class PulumiCommandLine:
    """A command and its flags. An unknown command counts as a plain `pulumi up`."""

    command: str = "up"
    flags: Sequence[tuple[str, str]] = field(default=(), repr=False)
    """Names and values, in the order in which Pulumi applies them."""

    @classmethod
    def parse(cls, arguments: Sequence[str], environment: Mapping[str, str]) -> Self:
        """Parse `arguments`, which begin with `pulumi`. `environment` may set flags too."""
        commands, flags, words = [], [*_flags_from_environment(environment)], iter(arguments[1:])
        for word in words:
            if word == "--":
                break
            if word.startswith("--"):
                name, has_value, value = word[2:].partition("=")
                if not has_value:
                    value = next(words, "") if name in _WITH_VALUE else "true"
                flags.append((name, value))
            elif word.startswith("-"):
                flags += _parse_short_flags(word[1:], words)
            elif word in _COMMANDS:
                commands.append(word)
        return cls(commands[0] if commands else "up", flags)

    def values(self, *names: str) -> tuple[str, ...]:
        """Return the distinct values of flags that may be repeated."""
        return tuple(dict.fromkeys(value for name, value in self.flags if name in names and value))

    def value(self, name: str) -> str:
        """Return the last value of a flag; empty if it has none."""
        return dict(self.flags).get(name, "")

    def is_on(self, name: str) -> bool:
        """Return whether a Boolean flag is true."""
        return self.value(name).lower() in {"1", "t", "true"}

    @property
    def replaced(self) -> tuple[str, ...]:
        """The URNs, or patterns of URNs, that are to be replaced."""
        return self.values("replace", "target-replace")

    @property
    def is_update(self) -> bool:
        """Whether it is an update or its preview, and not a destroy or a refresh."""
        return self.command in _UPDATES

    @property
    def is_whole_update(self) -> bool:
        """Whether it updates all resources, or previews that."""
        return self.is_update and not self.values("target", "target-replace", "exclude")

    @property
    def is_confirmed_update(self) -> bool:
        """Whether this is `up --yes` without a flag that limits its changes (`limits_changes`)."""
        is_confirmed = self.is_on("yes") or self.is_on("y")
        return self.command in {"up", "update"} and is_confirmed and not self.limits_changes

    @property
    def limits_changes(self) -> bool:
        """Whether Pulumi promises that the update changes only what a plan shows, or nothing."""
        has_plan = self.value("plan") or self.value("save-plan") or self.is_on("strict")
        return bool(has_plan) or self.is_on("expect-no-changes")


def _parse_short_flags(letters: str, following: Iterator[str]) -> Iterator[tuple[str, str]]:
    """Yield the flags in a word such as `-fyt`. The first flag that takes a value ends it."""
    for index, letter in enumerate(letters, 1):
        name, rest = _SHORT.get(letter, letter), letters[index:]
        if rest.startswith("=") and rest != "=":
            yield name, rest[1:]
            return
        if name in _WITH_VALUE:
            yield name, rest or next(following, "")
            return
        yield name, "true"


def _flags_from_environment(environment: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield the flags that environment variables set. Pulumi reads a list as a CSV record."""
    for variable, text in environment.items():
        if variable.startswith(_VARIABLE):
            name = variable.removeprefix(_VARIABLE).lower().replace("_", "-")
            values = next(csv.reader(text.strip().splitlines()), []) if name in _LISTS else [text]
            yield from ((name, value) for value in values)
