"""Imports the agent's modules from its archive, and runs each one only when it is first used.

That shortens the start: every step of an update starts the agent again, and most steps use few of
the modules that their command imports. The archive stays open, because an update may replace the
file while this program runs.
"""

import _thread
import fcntl
import marshal
import os
import sys
from importlib.machinery import ModuleSpec
from importlib.util import MAGIC_NUMBER
from types import CodeType, ModuleType

_END = b"PK\x05\x06"
"""The start of the record that ends a zip archive. Only a comment follows that record."""
_END_BYTES = 1024
_LISTING_HEAD, _ENTRY_HEAD = 46, 30
"""Bytes before a name: in the central directory of a zip archive, and in the entry itself."""
_BYTE_CODE_HEAD = 16

_compiled: dict[tuple[str, bytes], CodeType] = {}
_lock = _thread.RLock()
_running: set[int] = set()
"""The `id` of each module whose code is running, so that a nested use does not run it again."""


class Importer:
    """The finder and loader for an archive whose entries are not compressed."""

    def __init__(self, path: str) -> None:
        """Open the archive, and read its table of contents. Raises OSError."""
        self._path = path
        with open(path, "rb") as file:  # noqa: PTH123
            # Leave the descriptors of the standard streams free, even if one of those is closed.
            self._file = fcntl.fcntl(file, fcntl.F_DUPFD_CLOEXEC, 3)
        self._entries = _entries(self._file)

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
        stored = self._read(f"{entry}c") if f"{entry}c" in self._entries else b""
        if stored.startswith(MAGIC_NUMBER):
            code: CodeType = marshal.loads(stored[_BYTE_CODE_HEAD:])  # noqa: S302
            return code
        return compile_module(entry, self._read(entry))

    def get_source(self, name: str) -> str:
        """Return the text of a module, for tracebacks."""
        return self._read(self._entry(name)).decode()

    def _read(self, entry: str) -> bytes:
        # `pread` has no position that threads and forked children would share.
        at, size = self._entries[entry]
        head = os.pread(self._file, _ENTRY_HEAD, at)
        return os.pread(self._file, size, at + len(head) + _number(head, 26) + _number(head, 28))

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


def _entries(file: int) -> dict[str, tuple[int, int]]:
    """Return the offset and the size of each entry. Importing `zipfile` would be too slow."""
    start = max(os.fstat(file).st_size - _END_BYTES, 0)
    tail = os.pread(file, _END_BYTES, start)
    end = tail.rindex(_END)
    size = _number(tail, end + 12, 4)
    listing, entries, at = os.pread(file, size, start + end - size), {}, 0
    while at < size:
        name_end = at + _LISTING_HEAD + _number(listing, at + 28)
        name = listing[at + _LISTING_HEAD : name_end].decode()
        entries[name] = _number(listing, at + 42, 4), _number(listing, at + 20, 4)
        at = name_end + _number(listing, at + 30) + _number(listing, at + 32)
    return entries


def _number(content: bytes, at: int, size: int = 2) -> int:
    return int.from_bytes(content[at : at + size], "little")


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
