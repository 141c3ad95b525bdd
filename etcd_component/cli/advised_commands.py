"""The commands in advice, as the person who runs `etcd-cluster` has to type them.

Messages name `pulumi up`, because Pulumi and the agent show them too. They know neither the stack
that the person has named, nor that sudo needs a password.
"""

import contextlib
import re
import shlex
from collections.abc import Iterator
from typing import Final

from etcd_component.cli.command_table import COMMANDS, PASS_ON, PROGRAM
from etcd_component.model.invocation import Invocation

_QUOTED: Final = re.compile(
    r"(?P<past>\b(?:last|last successful|No) )?"
    rf"`(?P<program>pulumi(?= (?:up|preview|destroy)\b)|{PROGRAM}) (?P<name>[a-z-]+)"
    r"(?P<rest>(?: [^`\n&|;<>'\"]*)?)`"
)
"""A single command in backticks. The words before it may show that an earlier run is meant."""
_ELSEWHERE: Final = re.compile(r"(?<![^.;\n])[^.;\n]*the stack that created it[^.;\n]*")
"""The commands in such a clause are for another stack."""
_STACK: Final = re.compile(r" --stack[ =](\S+)")


class _Typed:
    stack = ""
    asks_sudo = False


@contextlib.contextmanager
def with_arguments(stack: str, *, asks_sudo: bool) -> Iterator[None]:
    """Meanwhile, advice repeats these arguments. `stack` is empty for the selected one."""
    _Typed.stack, _Typed.asks_sudo = stack, asks_sudo
    try:
        yield
    finally:
        _Typed.stack, _Typed.asks_sudo = "", False


def typed() -> Invocation:
    """Return the arguments of the running command that advice repeats."""
    return Invocation(_Typed.stack, _Typed.asks_sudo)


def line(name: str, *words: str) -> str:
    """Return the command line with these arguments, and with `-K` if it needs that."""
    return shlex.join([PROGRAM, name, *words, *sudo_flag(name)])


def sudo_flag(name: str) -> list[str]:
    """Return what a command needs to have sudo's password, as the running one has."""
    return ["-K"] if _Typed.asks_sudo and "-K" in COMMANDS[name][1].split() else []


def reworded(text: str) -> str:
    """Return a text whose quoted commands work as they are. Doing it twice changes nothing."""
    return _QUOTED.sub(_reworded, text)


def _reworded(found: re.Match[str]) -> str:
    name, rest = found["name"], found["rest"]
    if name not in COMMANDS:
        return found[0]
    known = COMMANDS[name][1].split()
    if found["program"] == PROGRAM:
        own, _, passed = rest.partition(" -- ")
        words = own.split()
    else:
        options = _STACK.sub("", rest).split()
        words = [*_STACK.findall(rest), *(each for each in options if each in known)]
        passed = " ".join(each for each in options if each not in known)
        if passed and name not in PASS_ON:
            return found[0]
    elsewhere = (e.start() <= found.start() < e.end() for e in _ELSEWHERE.finditer(found.string))
    if not (found["past"] or any(elsewhere)):
        # The stack is optional, and comes before a client's name and a directory.
        given = next((i for i, word in enumerate(words) if word.startswith("-")), len(words))
        if _Typed.stack and "stack" in known and given == len({"name", "directory"} & {*known}):
            words.insert(0, shlex.quote(_Typed.stack))
        words += [each for each in sudo_flag(name) if each not in words]
    command = " ".join([PROGRAM, name, *words, *(["--", passed] if passed else [])])
    return f"{found['past'] or ''}`{command}`"
