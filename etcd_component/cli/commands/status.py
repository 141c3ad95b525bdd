"""The command `status`."""

import json
import shutil
import sys
from dataclasses import replace

from etcd_component.cli import advised_commands, progress, terminal
from etcd_component.cli.project import selected_stack, unreadable_state_error
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.status.output.formats import as_json, as_text
from etcd_component.status.survey import status
from etcd_component.status.triage.fix import steps_of

_MAX_WIDTH = 118


def run(
    stack: str,
    *,
    print_json: bool,
    no_ssh: bool,
    all_scopes: bool = False,
    fail_on_postgres: bool = False,
    fail_on_clients: bool = False,
) -> int:
    """Print a report for each cluster; return the worst exit status. Raises ReportedError."""
    try:
        with progress.show(f"Checking the members of the stack {stack}"):
            reports = status(stack, over_ssh=not no_ssh)
    except backend.NoStackError:
        raise
    except backend.PulumiError as error:
        raise unreadable_state_error(error) from None
    if any(map(steps_of, reports)) and not _is_selected(stack):
        reports = [replace(report, stack=stack) for report in reports]
    counted = {"fail_on_postgres": fail_on_postgres, "fail_on_clients": fail_on_clients}
    if print_json:
        document = as_json(stack, reports, **counted)
        terminal.verbatim(json.dumps(document, indent=2))
    else:
        width = min(shutil.get_terminal_size((_MAX_WIDTH, 0)).columns, _MAX_WIDTH)
        text = as_text(
            reports,
            width=width,
            colour=terminal.has_colours(),
            is_terminal=sys.stdout.isatty(),
            all_scopes=all_scopes,
            spell=advised_commands.typed_arguments().spell,
        )
        terminal.verbatim(text, end="")
    return max(report.exit_status(**counted) for report in reports)


def _is_selected(stack: str) -> bool:
    """Return whether a command that names no stack would act on this stack."""
    try:
        return selected_stack() == stack
    except ReportedError:
        log_ignored()
        return False
