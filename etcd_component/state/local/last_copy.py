"""The copy of the last whole state.

It is a hard link, which takes neither time nor space until Pulumi replaces the state's file. It is
in the stack's history, so it has the readers of Pulumi's own copies, and is deleted with them.
"""

import os
import shutil
import stat
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import copy_context
from pathlib import Path
from typing import Final

from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.state.local import truncation
from etcd_component.state.local.files import FORMATS, StackFiles, format_of

_SECONDS: Final = 0.1
"""The interval at which `watching` looks. Pulumi retries a failed save after a second."""


class CutOffError(Exception):
    """Pulumi has failed to write the whole state."""


def copy_file(files: StackFiles, ending: str) -> Path:
    """Return the place of the copy. `pulumi stack rename` moves only files named STACK-WORD."""
    return files.history / f"{files.name}-last{ending}"


def duplicate(source: Path, target: Path) -> None:
    """Make `target` a hard link of `source`, or else a copy that has no more readers.

    Raises OSError, and then leaves no `target`.
    """
    target.unlink(missing_ok=True)
    # Some file systems have no hard links, and Linux refuses one to a colleague's file.
    with ignoring(OSError):
        os.link(source, target)
        return
    try:
        with source.open("rb") as old, open(target, "xb", opener=_open_privately) as new:
            shutil.copyfileobj(old, new)
            original = os.fstat(old.fileno())
            with ignoring(OSError):  # If the group cannot be kept, the copy stays private.
                os.fchown(new.fileno(), -1, original.st_gid)
                os.fchmod(new.fileno(), stat.S_IMODE(original.st_mode))
    except OSError:
        target.unlink(missing_ok=True)
        raise


def _open_privately(path: str, flags: int) -> int:
    return os.open(path, flags, 0o600)


class Keeper:
    """A keeper renews the copy whenever Pulumi has saved the state. Any thread may call it."""

    def __init__(self, files: StackFiles, on_cut_off: Callable[[], None] = lambda: None) -> None:
        """`on_cut_off` is called once, when `watching` first finds the state cut off."""
        self._files, self._on_cut_off = files, on_cut_off
        self._keeping, self._counting = threading.Lock(), threading.Lock()
        self._kept: object = None
        self._watchers = 0
        self._has_thread = False

    def keep(self) -> None:
        """Make the current state the copy. Raises CutOffError and OSError, and keeps the old copy.

        Nothing is read if Pulumi has saved nothing since the last call.
        """
        with self._keeping:
            if not (state := self._files.state()):
                return
            if (version := _version(state)) != self._kept:
                with self._files.exclusively():
                    self._replace_copy(state)
                self._kept = version

    def try_to_keep(self) -> None:
        """Make the current state the copy, if it is whole and there is room."""
        with ignoring(CutOffError, OSError):
            self.keep()

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Keep each state that Pulumi saves meanwhile. Concurrent calls share one thread."""
        with self._counting:
            self._watchers += 1
            if not self._has_thread:
                self._has_thread = True
                threading.Thread(target=copy_context().run, args=[self._watch], daemon=True).start()
        try:
            yield
        finally:
            with self._counting:
                self._watchers -= 1

    def _watch(self) -> None:
        pause = threading.Event()
        while not pause.wait(_SECONDS):
            with self._counting:
                if not self._watchers:
                    self._has_thread = False
                    return
            try:
                with ignoring(OSError):
                    self.keep()
            except CutOffError:
                log_ignored()
                report, self._on_cut_off = self._on_cut_off, lambda: None
                report()

    def _replace_copy(self, state: Path) -> None:
        copy = copy_file(self._files, format_of(state))
        new = copy_file(self._files, ".tmp")
        try:
            self._files.history.mkdir(parents=True, exist_ok=True)
            duplicate(state, new)
        except OSError:
            _require_complete(state)  # That is the worse news.
            raise
        try:
            # Pulumi may replace the state at any moment, so check the duplicate and not the state.
            _require_complete(new)
            new.replace(copy)
        finally:
            new.unlink(missing_ok=True)  # A rename keeps it if the copy is the same file.
        for other in {copy_file(self._files, ending) for ending in FORMATS} - {copy}:
            other.unlink(missing_ok=True)


def _version(file: Path) -> object:
    found = file.stat()
    return found.st_ino, found.st_size, found.st_mtime_ns


def _require_complete(file: Path) -> None:
    with file.open("rb") as stream:
        if not truncation.is_complete(stream):
            raise CutOffError
