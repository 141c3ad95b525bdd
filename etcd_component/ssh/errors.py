"""Errors of SSH logins and connections."""

import contextlib
from collections.abc import Iterator

from etcd_component.model.errors import ReportedError


class LoginError(Exception):
    """No login can be made for a machine. `findings` are pairs of a problem and its fix."""

    def __init__(self, problem: str, fix: str, *more: tuple[str, str]) -> None:
        """Keep the findings."""
        self.findings = ((problem, fix), *more)
        super().__init__(*self.findings)


class InspectionError(ReportedError):
    """A node cannot be inspected; the message is the reason."""


class NoLoginError(ConnectionError):
    """`ssh` could not log in, so no command has started. `log` is what it has printed."""

    def __init__(self, log: str) -> None:
        """Keep the log."""
        self.log = log
        super().__init__(log.strip().rpartition("\n")[2])


@contextlib.contextmanager
def collect_findings(findings: list[tuple[str, str]]) -> Iterator[None]:
    """Append the findings of a LoginError to a list instead of raising it."""
    try:
        yield
    except LoginError as error:
        findings.extend(error.findings)
