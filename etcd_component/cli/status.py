"""The command `status`."""

import json
import os
import shutil
import sys

from etcd_component.cli import terminal
from etcd_component.status.formats import as_json, as_text
from etcd_component.status.survey import status

_MAX_WIDTH = 118


def run(stack: str, *, print_json: bool, no_ssh: bool) -> int:
    """Print a report for each cluster; return the worst exit status. Raises ReportedError."""
    reports = status(stack, over_ssh=not no_ssh)
    if print_json:
        terminal.verbatim(json.dumps(as_json(stack, reports), indent=2))
    else:
        colour = sys.stdout.isatty() and not os.environ.get("NO_COLOR")
        width = min(shutil.get_terminal_size((_MAX_WIDTH, 0)).columns, _MAX_WIDTH)
        terminal.verbatim(as_text(reports, width=width, colour=colour), end="")
    return max(report.exit for report in reports)
