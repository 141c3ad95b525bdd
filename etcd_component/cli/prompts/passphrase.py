"""The stack's passphrase, for the `pulumi` commands of `init`, `preview`, `up` and `destroy`."""

import contextlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

from etcd_component.cli import project, terminal
from etcd_component.cli.prompts import dialog
from etcd_component.model.errors import ReportedError

FILE_VARIABLE = "PULUMI_CONFIG_PASSPHRASE_FILE"
_VARIABLE = "PULUMI_CONFIG_PASSPHRASE"
_FLAG = "--passphrase-file FILE, with a file that has the passphrase"


class PaddedError(ReportedError):
    """A typed passphrase begins or ends with a space, which Pulumi would drop from a file."""


def is_in_shell() -> bool:
    """Return whether the environment gives Pulumi a passphrase."""
    return _VARIABLE in os.environ or bool(os.environ.get(FILE_VARIABLE))


@contextlib.contextmanager
def provide(stack: str, file: Path | None, *, is_new: bool) -> Iterator[Path | None]:
    """Provide the passphrase to Pulumi while the context is open.

    Yields the file that stores the passphrase, if there is one. A new stack's passphrase is saved
    in `file` if that does not exist. Raises ReportedError, OSError.
    """
    if file and _VARIABLE in os.environ:
        raise ReportedError(f"{_VARIABLE} would override --passphrase-file; use only one of them")
    if file and (file.exists() or not is_new):
        text = file.read_bytes()
        if is_new and not text.strip():
            raise ReportedError(f"{file} is empty; write a passphrase into it")
    elif is_new:
        text = _ask_new_passphrase().encode()
        if file := file or _offer_to_save(stack):
            _save(file, text)
    else:
        text = dialog.ask(f"Passphrase of the stack {stack}:", _FLAG, secret=True).encode()
        if text != text.strip():
            raise PaddedError(
                f"the passphrase begins or ends with a space; if that is right, set {_VARIABLE}"
            )
    with _private_file(text) as name:
        before = os.environ.get(FILE_VARIABLE, "")
        os.environ[FILE_VARIABLE] = name
        try:
            yield file
        finally:
            os.environ[FILE_VARIABLE] = before


def _ask_new_passphrase() -> str:
    dialog.explain("A passphrase encrypts the secrets in the state. Keep it, or the state is lost.")
    while True:
        text = dialog.ask("New passphrase:", _FLAG, secret=True)
        # Refuse surrounding spaces. Pulumi strips them from a passphrase in a file, but not from a
        # typed one, so the passphrase would work in only one of the two ways.
        if not text or text != text.strip():
            terminal.show("It must not be empty, nor begin or end with a space.")
        elif text == dialog.ask("The same again:", _FLAG, secret=True):
            return text
        else:
            terminal.show("The two differ.")


def _offer_to_save(stack: str) -> Path | None:
    name = f".config/etcd-cluster/{project.parse_stack_name(stack).file_stem}.passphrase"
    file = Path.home() / name
    if os.path.lexists(file):
        terminal.show(f"It is not saved, because ~/{name} exists already.")
        return None
    return file if dialog.agrees(f"Save it in ~/{name}?", _FLAG) else None


def _save(file: Path, text: bytes) -> None:
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    file.touch(mode=0o600, exist_ok=False)
    with file.open("wb", buffering=0) as stream:
        stream.write(text + b"\n")
        os.fsync(stream.fileno())


@contextlib.contextmanager
def _private_file(text: bytes) -> Iterator[str]:
    """Yield a path from which only this user can read the text.

    On Linux the text never reaches a disk.
    """
    if hasattr(os, "memfd_create") and Path("/proc/self/fd").exists():
        with os.fdopen(os.memfd_create("passphrase"), "wb", buffering=0) as memory:
            memory.write(text)
            yield f"{Path('/proc/self').resolve()}/fd/{memory.fileno()}"
    else:
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(text)
            yield file.name
