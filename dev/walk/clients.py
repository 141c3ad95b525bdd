"""Clients that write and read during a walk, and the check of their history."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from dev.lab.releases import GO_ENVIRONMENT

_SOURCES = Path(__file__).parent / "client"


def build(directory: Path) -> Path:
    """Build the program of the clients from its Go module; return its path."""
    program = directory / "client"
    subprocess.run(
        ["go", "build", "-o", program, "."],
        cwd=_SOURCES,
        env={**os.environ, **GO_ENVIRONMENT},
        check=True,
    )
    return program


@dataclass(frozen=True)
class Report:
    """What a check of the history found."""

    writes: int
    """Acknowledged writes."""
    reads: int
    unknown: int
    """Writes that were not acknowledged, which may or may not have happened."""
    violations: tuple[str, ...]
    """Keys whose history is not linearizable."""
    undecided: tuple[str, ...]
    """Keys whose check took too long."""
    unread: str
    """Why the keys could not be read at all members; empty if they could."""
    failures: tuple[str, ...]

    @classmethod
    def parse(cls, line: str) -> Report:
        """From what the program prints."""
        values: dict[str, Any] = json.loads(line)
        for name in ("violations", "undecided", "failures"):
            values[name] = tuple(values[name] or ())
        return cls(**values)


def check(program: Path, history: Path) -> Report:
    """Check a recorded history."""
    result = subprocess.run([program, "check", history], capture_output=True, text=True, check=True)
    return Report.parse(result.stdout)


class Clients:
    """Eight clients, half of them over gRPC and half over HTTP, from construction to `stop`."""

    def __init__(self, program: Path, directory: Path, output: Mapping[str, Any]) -> None:
        """`output` is the client's entry in the stack output `clients`."""
        self._access = directory / "access.json"
        self.give(output)
        self._process = subprocess.Popen(
            [program, "record", self._access, directory / "history.jsonl"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def give(self, output: Mapping[str, Any]) -> None:
        """Give the clients new certificates, endpoints and password."""
        new = self._access.with_suffix(".new")
        new.touch(mode=0o600)
        new.write_text(json.dumps(output))
        new.rename(self._access)

    def check(self) -> Report:
        """Read every key at every member, and check the whole history."""
        assert self._process.stdin
        assert self._process.stdout
        self._process.stdin.write("check\n")
        self._process.stdin.flush()
        return Report.parse(self._process.stdout.readline())

    def stop(self) -> None:
        """Stop the clients. The history is complete afterwards."""
        assert self._process.stdin
        self._process.stdin.close()
        self._process.wait()
