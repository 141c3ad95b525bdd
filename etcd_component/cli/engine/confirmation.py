"""Makes a confirmation count only for the configuration and the state that it was given for."""

import contextlib
import os
import tempfile
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from etcd_component.cli import project
from etcd_component.inventory import stack_file
from etcd_component.ssh.workstation import loaded_files, local_failures
from etcd_component.state import backend


def read_deployment(stack: str) -> Any:
    """Return the stack's state without secrets. Raises ReportedError."""
    return backend.export_state(stack, secrets=False, any_format=True)["deployment"]


@contextlib.contextmanager
def noting_loaded_files() -> Iterator[None]:
    """Have each Pulumi program that starts in this block note the files that it loads.

    The program of an update then refuses a file that differs from that of its preview.
    """
    with local_failures.translate_errors(local_failures.temporary_directory()):
        journal = tempfile.NamedTemporaryFile(prefix="etcd-loaded-")  # noqa: SIM115 - closed below
    with journal:
        os.environ[loaded_files.VARIABLE] = journal.name
        try:
            yield
        finally:
            del os.environ[loaded_files.VARIABLE]


def remember_basis(stack: str, deployment: Mapping[str, Any]) -> Callable[[], None]:
    """Return a function that raises ReportedError if the stack or a loaded file has changed.

    A plain `pulumi up` holds the stack's settings and state fixed while it asks. Our preview is a
    separate run, so call this before the preview, and the function after the confirmation.
    """
    basis = _read_basis(stack, deployment)

    def require_unchanged() -> None:
        if _read_basis(stack, read_deployment(stack)) != basis:
            raise loaded_files.changed_error(f"the configuration or the state of the stack {stack}")
        loaded_files.note_again()
        loaded_files.require_same()

    return require_unchanged


def _read_basis(stack: str, deployment: Mapping[str, Any]) -> object:
    # Compare values and not bytes, because a preview may add the stack's salt to its file.
    here = Path.cwd()
    settings = stack_file.settings(stack, here), stack_file.environments(stack, here)
    return repr((settings, project.settings())), deployment.get("resources")
