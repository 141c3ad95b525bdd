"""Imports the agent's modules from its archive, and runs each one only when it is first used.

That shortens the start: every step of an update starts the agent again, and most steps use few of
the modules that their command imports. The archive is kept in memory, because an update may replace
the file while this program runs.
"""

import _thread
import marshal
import os
import sys
from importlib.machinery import ModuleSpec
from importlib.util import MAGIC_NUMBER
from types import CodeType, ModuleType

_ENTRY = b"PK\x03\x04"
_ENTRY_HEAD = 30
"""Bytes before the name of an entry of a zip archive."""
_BYTE_CODE_HEAD = 16

_compiled: dict[tuple[str, bytes], CodeType] = {}
_lock = _thread.RLock()
_running: set[int] = set()
"""The `id` of each module whose code is running, so that a nested use does not run it again."""


class Importer:
    """The finder and loader for an archive whose entries are not compressed."""

    def __init__(self, path: str) -> None:
        """Read the archive into memory. Raises OSError."""
        self._path = path
        with open(path, "rb") as file:  # noqa: PTH123
            self._entries = _entries(file.read())

    def find_spec(self, name: str, *_: object) -> "ModuleSpec | None":
        """Return how to load a module; None if it is not in the archive."""
        entry = self._entry(name)
        if not entry:
            return None
        origin, is_package = f"{self._path}/{entry}", entry.endswith("/__init__.py")
        return ModuleSpec(name, self, origin=origin, is_package=is_package)  # type: ignore[arg-type]

    def create_module(self, _spec: ModuleSpec) -> None:
        """Let Python create the module."""

    def exec_module(self, module: ModuleType) -> None:
        """Run a package now, and any other module at its first use."""
        if "__path__" in vars(module):
            exec(self.get_code(module.__name__), vars(module))  # noqa: S102
        else:
            module.__class__ = _Unused

    def get_code(self, name: str) -> CodeType:
        """Return a module's stored byte code if it is for this Python, or compile its source."""
        entry = self._entry(name)
        stored = self._entries.get(f"{entry}c")
        if stored and stored[: len(MAGIC_NUMBER)] == MAGIC_NUMBER:
            code: CodeType = marshal.loads(stored[_BYTE_CODE_HEAD:])  # noqa: S302
            return code
        return compile_module(entry, bytes(self._entries[entry]))

    def get_source(self, name: str) -> str:
        """Return the text of a module, for tracebacks."""
        return bytes(self._entries[self._entry(name)]).decode()

    def _entry(self, name: str) -> str:
        stem = name.replace(".", "/")
        candidates = (f"{stem}/__init__.py", f"{stem}.py")
        return next((entry for entry in candidates if entry in self._entries), "")


def install(path: str) -> None:
    """Use the archive at this path for all further imports of its modules. Raises OSError."""
    sys.meta_path.insert(0, Importer(path))
    # Hold the lock across a fork. A child would otherwise wait forever for a module that another
    # thread of its parent was running.
    os.register_at_fork(
        before=_lock.acquire, after_in_parent=_lock.release, after_in_child=_lock.release
    )


def compile_module(entry: str, source: bytes) -> CodeType:
    """Return the byte code of a module.

    It is cached, because the command `claim` needs it twice: to run the modules, and to install the
    agent with their byte code.
    """
    if (entry, source) not in _compiled:
        # Use a file name that does not exist, so that a traceback gets the source from the loader.
        _compiled[entry, source] = compile(source, f"agent:{entry}", "exec", dont_inherit=True)
    return _compiled[entry, source]


def _entries(archive: bytes) -> dict[str, memoryview]:
    """Return the archive's contents by name. Importing `zipfile` would be too slow."""
    entries, view = {}, memoryview(archive)
    at = archive.find(_ENTRY)
    while archive.startswith(_ENTRY, at):
        size = int.from_bytes(archive[at + 18 : at + 22], "little")
        name_end = at + _ENTRY_HEAD + int.from_bytes(archive[at + 26 : at + 28], "little")
        start = name_end + int.from_bytes(archive[at + 28 : at + 30], "little")
        entries[archive[at + _ENTRY_HEAD : name_end].decode()] = view[start : start + size]
        at = start + size
    return entries


class _Unused(ModuleType):
    """A module whose code has not run yet. It runs at the first access to an attribute.

    Python's own lazy modules are not used, because they are not thread-safe before 3.12.
    """

    def __getattribute__(self, name: str) -> object:
        # Every import statement reads `__spec__`, which must not count as a use.
        if name != "__spec__":
            _run(self)
        return ModuleType.__getattribute__(self, name)

    def __setattr__(self, name: str, value: object) -> None:
        _run(self)
        ModuleType.__setattr__(self, name, value)


def _run(module: ModuleType) -> None:
    """Run a module once; other threads wait for that. If it fails, the next use tries again."""
    with _lock:
        if type(module) is not _Unused or id(module) in _running:
            return
        try:
            _running.add(id(module))
            names = vars(module)
            exec(names["__loader__"].get_code(names["__name__"]), names)  # noqa: S102
            ModuleType.__setattr__(module, "__class__", ModuleType)
        finally:
            _running.discard(id(module))
