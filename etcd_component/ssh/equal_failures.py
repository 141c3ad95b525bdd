"""One message for a failure that several machines share, such as a missing password for sudo."""

import re
from collections.abc import Iterable
from itertools import zip_longest
from typing import NamedTuple

from etcd_component.model.words import join_words


class MachineFailure(NamedTuple):
    """What has failed on one machine."""

    name: str
    host: str
    """The address by which `words` may name the machine."""
    words: str


class SharedFailure(NamedTuple):
    """What has failed on one or more machines, in the words of the first."""

    names: list[str]
    words: str
    likewise: str
    """A remark for the end, if those words name only the first machine."""

    @property
    def place(self) -> str:
        """The names of all these machines."""
        return ", ".join(self.names)


def merged(failures: Iterable[MachineFailure]) -> list[SharedFailure]:
    """Merge the failures that differ in nothing but the addresses of their machines."""
    groups: list[list[MachineFailure]] = []
    for each in dict.fromkeys(failures):
        if group := next((group for group in groups if _are_equal(group[0], each)), None):
            group.append(each)
        else:
            groups.append([each])
    return [*map(_shared, groups)]


def host_in(words: str, hosts: Iterable[str]) -> str:
    """Return the host that the words name first; empty if they name none of these."""
    found = _pattern(hosts).search(words)
    return found[0] if found else ""


def _shared(group: list[MachineFailure]) -> SharedFailure:
    words = group[0].words
    others = join_words(dict.fromkeys(each.host for each in group if each.words != words))
    return SharedFailure([e.name for e in group], words, others and f" (likewise on {others})")


def _are_equal(one: MachineFailure, other: MachineFailure) -> bool:
    """After a refused password, the other machines quote the address of the one that refused it."""
    either = _pattern([one.host, other.host])
    pairs = zip_longest(either.split(one.words), either.split(other.words))
    return all(a == b or (a, b) == (one.host, other.host) for a, b in pairs)


def _pattern(hosts: Iterable[str]) -> re.Pattern[str]:
    choice = "|".join(re.escape(each) for each in hosts if each) or "(?!)"
    return re.compile(rf"(?<![\w.-])({choice})(?!\.?[\w-])")
