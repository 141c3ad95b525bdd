"""An update keeps the last whole state, and uses no result that is missing from it.

The engine answers a registration after it has saved the resource. The program gets that answer only
once the copy has the resource too. So no machine gets a generated secret that a full disk can take.
"""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from etcd_component.command_lines import message_protocol
from etcd_component.observe.pulumi_arguments import Invocation
from etcd_component.resources import sdk
from etcd_component.resources.engine import interceptor
from etcd_component.resources.engine.update_end import During
from etcd_component.resources.messages import display
from etcd_component.ssh.workstation import local_failures
from etcd_component.state.local import damage, files
from etcd_component.state.local.files import StackFiles
from etcd_component.state.local.last_copy import CutOffError, Keeper


def find_files(stack: str, invoked: Invocation, *, is_inline: bool) -> StackFiles | None:
    """Return the files of the stack with this full name; None unless its state is a local file."""
    directory, variables = _workspace(invoked, is_inline=is_inline)
    with sdk.as_run_error():
        found = files.locate(stack, directory, os.environ if variables is None else variables)
    # If the variables are unknown, only the engine's lock shows that this is its backend.
    return found if found and found.state() and (variables is not None or found.locks()) else None


def warn_of_unknown_backend(invoked: Invocation, *, is_inline: bool) -> None:
    """Warn if `find_files` cannot tell whether the state is a local file."""
    directory, variables = _workspace(invoked, is_inline=is_inline)
    if files.is_backend_unknown(directory, os.environ if variables is None else variables):
        display.warn(
            "Pulumi's credentials are encrypted, and Pulumi did not name its backend when asked"
            " without a terminal. So a state in a directory gets no copy, and a full disk can"
            " destroy it. Set PULUMI_BACKEND_URL to the backend's URL"
        )


def _workspace(invoked: Invocation, *, is_inline: bool) -> tuple[Path, dict[str, str] | None]:
    """Return the engine's working directory and its variables, which may be unknown."""
    # An inline program lacks the variables of its workspace, and any other has its own `PWD`.
    variables = invoked.variables(files.VARIABLES if is_inline else {"PWD"})
    if not is_inline:
        variables = {**os.environ, **(variables or {})}
    return Path(os.path.realpath(invoked.directory)), variables


class CopyGuard:
    """The guard renews the copy from its creation until the end of the update."""

    def __init__(self, found: StackFiles, stack: str) -> None:
        """Keep the state with which the update begins. `stack` is named in the advice."""
        self._files, self._stack = found, stack
        self._keeper = Keeper(found, self._report_failed_save)
        self._is_required = False
        self._keeper.try_to_keep()
        sdk.show_errors_once()
        interceptor.around_requests(self._keeping)
        interceptor.update_end().during(During.STATE_COPY, self._keeping)

    def require_copy(self) -> None:
        """Stop from now on if the copy cannot be made."""
        self._is_required = True

    @contextmanager
    def _keeping(self) -> Iterator[None]:
        with self._keeper.watching():
            yield
        try:
            self._keeper.keep()
        except CutOffError:
            raise display.run_error(self._describe()) from None
        except OSError as error:
            if not self._is_required:
                return
            if error.errno in {errno.ENOSPC, errno.EDQUOT}:
                raise display.run_error(self._describe()) from None
            problem = local_failures.unwritable_error(self._files.history, error)
            raise display.run_error(str(problem)) from None

    def _report_failed_save(self) -> None:
        # The engine retries for half a minute, and then blames the resource that it was saving.
        if message_protocol.runs_under_cli():  # That command rewords the engine's error.
            display.progress(f"the disk of the state in {self._files.root.parent} is full")
        else:
            display.error(self._describe())

    def _describe(self) -> str:
        return damage.describe_failed_save(self._files, self._stack)
