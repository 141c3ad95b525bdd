"""One message for a failure that several machines share, such as a missing password for sudo.

A `Text` is a string that remembers its template and values. Two messages have the same cause if
they have the same template and the same values, except for the machine. So pass a machine's address
as a value of a `Text`: messages that get the address from an f-string are not merged.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

from etcd_component.advice import node_output
from etcd_component.advice.text import Part, Text, join
from etcd_component.text.words import join_words


class MachineFailure(NamedTuple):
    """What has failed on one machine."""

    name: str
    host: str
    """The machine's address. It is ignored when the messages in `words` are compared."""
    words: str
    """The message that describes the failure."""


class SharedFailure(NamedTuple):
    """A failure of one or more machines, with the message of the first."""

    names: list[str]
    words: str
    likewise: str
    """A suffix such as " (likewise on HOST)", if `words` names only the first machine."""

    @property
    def place(self) -> str:
        """The names of all these machines."""
        return ", ".join(self.names)


def merge_failures(failures: Iterable[MachineFailure]) -> list[SharedFailure]:
    """Merge the failures that differ in nothing but the addresses of their machines."""
    groups: list[list[MachineFailure]] = []
    for each in dict.fromkeys(failures):
        if group := next((group for group in groups if _have_one_cause(group[0], each)), None):
            group.append(each)
        else:
            groups.append([each])
    return [*map(_merge_group, groups)]


def quoted(line: str, host: str) -> Text:
    """Return another program's output or command line as a `Text`.

    The host and any commands become values, so that `merge_failures` can recognise the same line
    from other machines.
    """
    whole_host = rf"(?<![\w.-]){re.escape(host)}(?!\.?[\w-])"
    pieces = re.split(whole_host, line) if host else [line]
    return join(host, map(node_output.mark_commands, pieces))


def _merge_group(group: list[MachineFailure]) -> SharedFailure:
    words = group[0].words
    others = join_words(dict.fromkeys(each.host for each in group if each.words != words))
    return SharedFailure([e.name for e in group], words, others and f" (likewise on {others})")


def _have_one_cause(one: MachineFailure, other: MachineFailure) -> bool:
    machines = [(one.host, other.host), (one.name, other.name)]

    def are_alike(first: object, second: object) -> bool:
        if first == second or (first, second) in machines:
            return True
        ours, theirs = _fields(first), _fields(second)
        if not ours or ours.keys() != theirs.keys():
            return False
        return all(are_alike(ours[name], theirs[name]) for name in ours)

    return are_alike(one.words, other.words)


def _fields(value: object) -> dict[str, object]:
    """Return what a message or one of its parts was made from; nothing for a plain value."""
    if isinstance(value, Text):
        return {"": value.template, **value.values}
    return vars(value) if isinstance(value, Part) else {}
