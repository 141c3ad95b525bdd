"""Parsing a command line into the options of its command, with argparse."""

from __future__ import annotations

import argparse
import re
from functools import partial
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar, get_args, get_origin, get_type_hints

from etcd_component.shared.io.output import refuse

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

_T = TypeVar("_T")
_MARK = "\0"
"""The separator before each value of an option. No argument of a process can contain it."""


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        refuse(message)


def parse(kind: type[_T], program: str, argv: Sequence[str], about: str = "") -> _T:
    """Parse `COMMAND OPTIONS...` into a class of `runtime.options`.

    Raises Refusal, or SystemExit after printing the help.
    """
    parser = _Parser(
        f"{program} {argv[0]}", "%(prog)s [options]", about, argument_default=argparse.SUPPRESS
    )
    counts = {"-h": 0, "--help": 0}
    for name, hint in get_type_hints(kind, include_extras=True).items():
        value_type, text, *form = get_args(hint)
        repeats, default = get_origin(value_type) is tuple, getattr(kind, name)
        flag = "--" + (name.removesuffix("s") if repeats else name).replace("_", "-")
        if value_type is bool:
            counts[flag] = 0
            parser.add_argument(flag, action="store_true", help=text)
            continue
        words, read = form or (
            ("N", partial(_number, flag)) if value_type is int else ("TEXT", str)
        )
        counts[flag] = len(words.split())
        parser.add_argument(
            flag,
            dest=name,
            action="append" if repeats else "store",
            type=partial(_read, read),
            metavar=words,
            help=text
            + (" (repeatable)" if repeats else f" (default: {default})" if default else ""),
        )
    values = vars(parser.parse_args([*_attach_values(argv, counts)]))
    return kind(**{name: tuple(v) if isinstance(v, list) else v for name, v in values.items()})


def _attach_values(argv: Sequence[str], counts: Mapping[str, int]) -> Iterator[str]:
    """Yield each option joined with its values into one word.

    This lets a value be any text. As a separate word, argparse would take `-x` for an option, and
    drop `--`.
    """
    command, *rest = argv
    while rest:
        word = rest.pop(0)
        flag, equals, first = word.partition("=")
        if flag not in counts:
            refuse(f"`{command}` has no option `{word}`")
        count, needed = counts[flag], "a value"
        if not count:
            yield word
            continue
        if equals:
            rest.insert(0, first)
        # --role-grant is the only option with a varying number of values: a range takes two keys
        # instead of one.
        if flag == "--role-grant":
            count += rest[2:3] == ["range"]
            needed = "key KEY, prefix PREFIX or range FIRST END"
        if len(rest) < count:
            refuse(f"the option {flag} needs {needed}")
        yield _MARK.join([f"{flag}=", *rest[:count]])
        del rest[:count]


def _read(read: Callable[..., Any], marked: str) -> Any:
    return read(*marked.split(_MARK)[1:])


def _number(flag: str, value: str) -> int:
    if not re.fullmatch("[0-9]+", value):
        refuse(f"{flag} needs a number, not `{value}`")
    return int(value)
