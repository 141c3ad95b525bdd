"""Errors of SSH logins and connections."""

import contextlib
from collections.abc import Iterator

from etcd_component.advice.codes import Coded, code_of
from etcd_component.advice.text import parameter
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import Transport

USE_OPENSSH = Coded(
    "use-openssh",
    "set {setting}, so that your own `ssh` connects",
    setting=parameter("etcd:sshTransport", Transport.OPENSSH.value),
)
"""The fix for every feature that the SSH client of Pulumi's `command` provider lacks."""


class LoginError(Exception):
    """No login can be made for a machine. `findings` are pairs of a problem and its fix."""

    def __init__(self, problem: str, fix: str, *more: tuple[str, str]) -> None:
        """Keep the findings."""
        self.findings = ((problem, fix), *more)
        super().__init__(*self.findings)

    @property
    def cured_by_openssh(self) -> str:
        """The first problem whose fix is OpenSSH's transport; empty if there is none."""
        cured = (problem for problem, fix in self.findings if code_of(fix) == USE_OPENSSH.code)
        return next(cured, "")


class InspectionError(ReportedError):
    """A node cannot be inspected; the message is the reason."""


class StalledError(InspectionError):
    """A command has started, but has not ended in time."""


class WorkstationError(ReportedError):
    """A failure of the local machine, which says nothing about the remote machine.

    It is not an InspectionError, because callers may react to an InspectionError by skipping the
    remote machine.
    """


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
