"""Saving the reason why a step of an update was refused, for `etcd-cluster status`.

Pulumi's state has no trace of a failed step, so without this file the status could not tell a
refused update from an interrupted one.
"""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING

from etcd_component.agent.runtime import claim_file
from etcd_component.agent.runtime.options import RemovableOptions
from etcd_component.shared.diagnosis.symptom import SymptomRefusal
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, render_for_reader

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.machine.paths import Paths

_SAME_UPDATE_SECONDS = 60
"""Seconds for which other steps do not delete a saved refusal.

A step that runs so soon after the refusal may belong to the same update.
"""
_MAX_LENGTH = 1000


def reason(paths: Paths) -> str:
    """Return the last refusal's message; empty if there was none, or a later update has begun."""
    return files.read_text(paths.last_refusal).partition("\n")[2]


@contextlib.contextmanager
def recording(run: Run) -> Iterator[None]:
    """Record the refusal of a step of an update, after deleting an outdated one."""
    removes = isinstance(run.options, RemovableOptions) and run.options.remove
    is_step = run.has_result and run.command.limit and not removes
    # Record only the steps of an update, and only on a machine that belongs to this stack. No file
    # may be written on any other machine.
    if not (is_step and claim_file.read_holder(run.paths).owner == run.options.owner):
        yield
        return
    file = run.paths.last_refusal
    with contextlib.suppress(OSError):
        is_old = abs(time.time() - file.stat().st_mtime) > _SAME_UPDATE_SECONDS
        if is_old or files.read_text(file).partition("\n")[0] == run.word:
            files.remove(file)
    try:
        yield
    except SymptomRefusal:
        raise  # Not recorded: the status checks the cluster's health itself.
    except Refusal as refusal:
        text = " ".join(render_for_reader(str(refusal)).split())[:_MAX_LENGTH]
        with contextlib.suppress(Refusal):
            files.atomic_write(file, f"{run.word}\n{text}", 0o600)
        raise
