"""Previews and status reports, which have time limits that a busy machine can exceed."""

from dev.driver.stack import Stack
from dev.waiting import eventually
from tests.live.status import StatusReport, read_status

_SECONDS = 180
_OF_LOAD = {"not-probed", "not-inspected", "disk-slow", "no-list", "not-healthy"}
"""Findings that a stalled process or an unplanned election causes for a moment."""
_RELAYED = "via-node"
"""A late member causes this note too. Behind proxies it is permanent."""


def preview_when(stack: Stack, is_complete, *argv: str) -> str:
    """Return the first preview that `is_complete` accepts. Each gives the nodes four seconds."""

    def complete():
        text = stack.preview(*argv).text
        print(text)
        return is_complete(text) and text

    return eventually("a preview has the answers of the nodes", complete, _SECONDS)


def _shows_load(report: StatusReport, silent: tuple[str, ...] = ()) -> bool:
    return any(
        key in _OF_LOAD or (key == "no-answer" and member not in silent)
        for member, key in report.findings
    )


def calm_status(stack: Stack, *argv: str, silent: tuple[str, ...] = ()) -> StatusReport:
    """Return the first report without findings of load. Members in `silent` need not answer."""

    def calm():
        report = read_status(stack, *argv)
        print(report.findings)
        is_relayed = any(key == _RELAYED for _, key in report.findings)
        return not (is_relayed or _shows_load(report, silent)) and report

    return eventually("the status has all answers in time", calm, _SECONDS)


def assert_status_is_healthy(stack: Stack) -> None:
    """Require the exit status 0. Only a report with findings of load is read again."""

    def is_healthy():
        report = read_status(stack)
        print(report.findings)
        assert report.exit == 0 or _shows_load(report), report.document
        return report.exit == 0

    eventually("the status has all answers in time", is_healthy, _SECONDS)
