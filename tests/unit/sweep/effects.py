"""Records the effects of a run, and injects a fault at one of them.

A fake calls `effect` around each change that it makes. `file_calls` does so for the file system.
"""

import contextlib
import errno
import os
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple


class Fault(Enum):
    STOP = "stop"
    FAILURE = "failure"
    LOST_ANSWER = "lost-answer"
    REBOOT = "reboot"


class Killed(BaseException):
    """The run is dead. Each further effect raises this again, so no handler changes anything."""


class Effect(NamedTuple):
    text: str
    faults: tuple[Fault, ...]


@dataclass
class Recording:
    """The effects of one run, of which the one with the index `at` gets the fault."""

    fault: Fault | None = None
    at: int = -1
    effects: list[Effect] = field(default_factory=list)
    is_killed: bool = False


_recordings = [None]


@contextlib.contextmanager
def recorded_in(recording):
    _recordings.append(recording)
    try:
        yield
    finally:
        _recordings.pop()


def unrecorded():
    """Return a context for what another process does, such as a server or a unit."""
    return recorded_in(None)


def is_recorded():
    return _recordings[-1] is not None


@contextlib.contextmanager
def effect(text, *, failure=None, lost_answer=None):
    """Record the block as one effect. What it does inside is not recorded again.

    `failure` is the error that replaces the block, and `lost_answer` the error that follows it.
    """
    recording, fault = _recordings[-1], None
    if recording:
        if recording.is_killed:
            raise Killed
        if len(recording.effects) == recording.at:
            fault = recording.fault
        errors = {Fault.FAILURE: failure, Fault.LOST_ANSWER: lost_answer}
        recording.effects.append(Effect(text, tuple(f for f in Fault if errors.get(f, True))))
    if fault in {Fault.STOP, Fault.REBOOT}:
        recording.is_killed = True
        raise Killed
    if fault is Fault.FAILURE:
        raise failure
    with unrecorded():
        yield
    if fault is Fault.LOST_ANSWER:
        raise lost_answer


def disk_error(path):
    return OSError(errno.EIO, os.strerror(errno.EIO), str(path))
