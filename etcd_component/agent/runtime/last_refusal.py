"""Saving the reason why a step of an update was refused, for `etcd-cluster status`.

Pulumi's state has no trace of a failed step, so without this file the status could not tell a
refused update from an interrupted one.
"""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING

from etcd_component.agent.runtime import claim_file
from etcd_component.agent.runtime.frame import describe_os_error
from etcd_component.shared.diagnosis.symptom import SymptomRefusal
from etcd_component.shared.io import files
from etcd_component.shared.io.output import OnlyWaited, Refusal, render_for_reader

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
    """Record why a step of an update or a destroy fails, after deleting an outdated reason."""
    is_step = run.command.limit and (run.has_result or run.command.removes)
    if not (is_step and _is_own_machine(run)):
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
    except OnlyWaited:
        raise  # Not recorded: the cause is on the node that this step has waited for.
    except Refusal as refusal:
        _save(run, str(refusal))
        raise
    except ConnectionError:
        raise  # Not recorded: a step that has lost its connection was only interrupted.
    except OSError as error:
        _save(run, describe_os_error(error))
        raise


def _is_own_machine(run: Run) -> bool:
    """Return whether the machine belongs to the run's stack. No other machine may get a file."""
    return bool(run.options.owner) and claim_file.read_holder(run.paths).owner == run.options.owner


def _save(run: Run, message: str) -> None:
    # Check the owner again, because an uninstall may have released the machine before it failed.
    if _is_own_machine(run):
        text = " ".join(render_for_reader(message).split())[:_MAX_LENGTH]
        with contextlib.suppress(Refusal):
            files.atomic_write(run.paths.last_refusal, f"{run.word}\n{text}", 0o600)
