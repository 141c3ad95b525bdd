"""What the runs that take hours have in common: their shards, and the commit of each result."""

from __future__ import annotations

import argparse
import re
import subprocess
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")


@dataclass(frozen=True)
class Shard:
    """One of `count` parts, counted from 1."""

    number: int = 1
    count: int = 1

    @classmethod
    def parse(cls, text: str) -> Shard:
        """Read an argument like `1/2`."""
        match = re.fullmatch(r"(\d+)/(\d+)", text)
        if not match or not 1 <= int(match[1]) <= int(match[2]):
            raise argparse.ArgumentTypeError("write it like 1/2 or 2/2")
        return cls(int(match[1]), int(match[2]))

    def of(self, cases: Iterable[T]) -> list[T]:
        """Return its cases. They are dealt in turn, because neighbours take a similar time."""
        return [*cases][self.number - 1 :: self.count]


def current_commit() -> str:
    """Return the commit of this checkout, with `-dirty` if files differ from it."""
    command = ["git", "describe", "--always", "--dirty"]
    return subprocess.check_output(command, cwd=Path(__file__).parent, text=True).strip()


def by_commit(commits: Iterable[str]) -> list[str]:
    """Return a line for each commit that has results: those outlive a change of the code."""
    return [f"{count:5} ran at {commit}" for commit, count in Counter(commits).most_common()]
