"""Putting the newest whole copy of a local state back, in place of a damaged one."""

import os
import re
import tempfile
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import islice
from pathlib import Path
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.debug_log.errors import expecting
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.state.local import last_copy, truncation
from etcd_component.state.local.files import FORMATS, StackFiles, format_of

_WRITING_NS: Final = 5 * 10**9
"""The longest time that Pulumi is expected to take for a file of the history."""


@dataclass(frozen=True, slots=True)
class WholeCopy:
    """An earlier state of the stack."""

    file: Path
    saved: datetime
    """The time in the state itself, which survives a move of the directory to a larger disk."""
    is_empty: bool


@dataclass(frozen=True, slots=True)
class Repair:
    """What `repair` has done."""

    copy: WholeCopy
    damaged: Path
    """The place of the damaged file."""


def repair(files: StackFiles) -> Repair | None:
    """Replace a damaged state by its newest whole copy; None if the state is whole or absent.

    No run may be active. With hard links this needs no free space, and the stack has a state's file
    at every moment. Raises ReportedError and OSError.
    """
    state = files.state()
    if not state or truncation.is_whole(state):
        return None
    found = state.stat()
    copy = _find_newest(files, state)
    if not os.path.samestat(found, state.stat()):
        raise ReportedError(f"another command has just replaced {state}; repeat this one")
    damaged = files.history / f"{files.name}-damaged.{time.time_ns()}"
    restored = files.directory / f"{files.name}{format_of(copy.file)}"
    new = restored.with_name(f"{restored.name}.0.tmp")
    files.history.mkdir(parents=True, exist_ok=True)
    last_copy.duplicate(copy.file, new)
    last_copy.duplicate(state, damaged)
    # The attributes describe the damaged file, and Pulumi needs none.
    restored.with_name(f"{restored.name}.attrs").unlink(missing_ok=True)
    new.replace(restored)
    new.unlink(missing_ok=True)  # A rename keeps it if both are the same file.
    for other in {*files.states()} - {restored}:
        other.unlink()
    return Repair(copy, damaged)


def _find_newest(files: StackFiles, state: Path) -> WholeCopy:
    def read(paths: Iterable[Path]) -> Iterable[WholeCopy]:
        return filter(None, (_read(files, each) for each in paths))

    history = [each for end in FORMATS for each in files.history.glob(f"*.checkpoint{end}")]
    copies = [
        *read(last_copy.copy_file(files, ending) for ending in FORMATS),
        *read(files.states()[1:]),
        *islice(read(sorted(history, reverse=True)), 1),
    ]
    # An empty `.bak` file is from `pulumi stack init`, and would seem newer than an imported state.
    found = read(files.directory / f"{files.name}{ending}.bak" for ending in FORMATS)
    backups = [each for each in found if not each.is_empty]
    # A `.bak` file outlives its stack. So it counts only beside the stack's own copies, which are
    # newer than any state of a removed stack.
    if not copies:
        raise _no_copy_error(files, state, backups)
    copies += backups
    # `pulumi stack import` keeps the time in the state, also that of an earlier state. So the
    # files' times decide, unless they were lost when the directory was copied.
    if history and _has_original_time(max(history)):
        return max(copies, key=lambda each: (each.file.stat().st_mtime_ns, each.saved))
    return max(copies, key=lambda each: (each.saved, each.file.stat().st_mtime_ns))


def _has_original_time(checkpoint: Path) -> bool:
    """Return whether a file of the history has the time that Pulumi has put into its name."""
    named = re.search(r"-(\d+)\.checkpoint\.", checkpoint.name)
    return bool(named and abs(checkpoint.stat().st_mtime_ns - int(named[1])) < _WRITING_NS)


def _no_copy_error(files: StackFiles, state: Path, backups: Iterable[WholeCopy]) -> ReportedError:
    doubtful = "".join(
        f" {each.file} may be from a removed stack of the same name; if it is not, copy it over"
        " the damaged file."
        for each in backups
    )
    return ReportedError(
        Text(
            "{state} is damaged, and the stack's history has no whole copy.{doubtful} To start"
            " without a state, delete the damaged file and run {pulumi:stack init --stack {stack}}."
            " If the stack had a cluster, then import a copy of yours with"
            " {pulumi:stack import --stack {stack} --file FILE}, or see"
            " {etcd-cluster:help lost-state}",
            state=str(state),
            doubtful=doubtful,
            stack=files.name,
        )
    )


def _read(files: StackFiles, file: Path) -> WholeCopy | None:
    """Return a file as a copy; None if it is missing or damaged, or from before a rename."""
    if not file.exists():
        return None
    with expecting(KeyError, TypeError, AttributeError, ValueError):
        if (deployment := _read_deployment(file)) is None:
            return None
        resources = deployment.get("resources") or ()
        prefix = f"urn:pulumi:{files.name}::{files.project}::"
        if resources and not resources[0]["urn"].startswith(prefix):
            return None
        written = deployment.get("manifest", {}).get("time")
        saved = datetime.fromisoformat(written) if written else datetime.fromtimestamp(0, UTC)
        return WholeCopy(file, saved, is_empty=not resources)
    return None


def _read_deployment(file: Path) -> Mapping[str, Any] | None:
    if not truncation.is_zstd(file):
        content = truncation.parse(file)
        return content and (content["checkpoint"].get("latest") or {})
    if not truncation.is_whole(file):
        return None
    # Python has no zstd before 3.14, so let Pulumi read the file as a stack of another backend.
    with tempfile.TemporaryDirectory() as folder:
        place = StackFiles(Path(folder, ".pulumi"), "copy", "copy")
        place.directory.mkdir(parents=True)
        (place.root / "meta.yaml").write_text("version: 1\n")
        (place.directory / "copy.json.zst").symlink_to(file)
        environment = {**os.environ, "PULUMI_BACKEND_URL": f"file://{folder}"}
        exported = backend.export_state(
            "organization/copy/copy", secrets=False, any_format=True, environment=environment
        )
        return dict(exported["deployment"])
