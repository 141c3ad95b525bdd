"""What is known about each test file. It is saved after every trial, so a run can go on later."""

from __future__ import annotations

import json
import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from collections.abc import Callable

Outcome = Literal["passed", "failed", "hung"]


@dataclass
class Record:
    """The results of one test file."""

    inputs: dict[str, str]
    """The digests of the files that these results depend on."""
    seconds: dict[str, float] = field(default_factory=dict)
    """The duration of each test with all guards in place."""
    reaching: dict[str, list[str]] = field(default_factory=dict)
    """The tests that reach each guard."""
    trials: dict[str, tuple[Outcome, str]] = field(default_factory=dict)
    """What those tests did without the guard, and which of them ran last."""
    red: list[str] = field(default_factory=list)
    """The tests that do not pass with all guards in place."""


def load(directory: Path, file: str, digest: Callable[[str], str]) -> Record | None:
    """The record of a test file, unless it is missing, damaged, stale, or has red tests."""
    try:
        record = Record(**json.loads(_path(directory, file).read_text()))
    except (FileNotFoundError, ValueError, TypeError):
        return None
    is_fresh = all(digest(name) == known for name, known in record.inputs.items())
    return record if is_fresh and not record.red else None


def save(directory: Path, file: str, record: Record) -> None:
    """Replace the record of a test file in one step."""
    path = _path(directory, file)
    path.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile("w", dir=path.parent, delete=False) as new:
        new.write(json.dumps(vars(record)))
    Path(new.name).replace(path)


def _path(directory: Path, file: str) -> Path:
    return (directory / file).with_suffix(".json")
