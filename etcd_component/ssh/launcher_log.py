"""Parses the errors of two shell scripts, the launchers. Performs no I/O.

One launcher runs `ssh`, and the other starts Python for the agent, `etcd-node`. Copies from earlier
releases stay in Pulumi states and on nodes, so their formats must remain readable.
"""

import re
from dataclasses import dataclass
from typing import Final

_OWN: Final = "etcd-ssh: "
_ENDING: Final = re.compile(
    _OWN + r"(no login|the connection) as (?P<user>.*)@(?P<host>\S+) port (?P<port>\d+)"
    r"(?P<proxy> through a proxy)?(?P<lost> was lost)?"
)
_CLOSINGS: Final = (
    re.compile(r"Connection (?:closed|reset) by UNKNOWN port|UNKNOWN port \d+: Broken pipe"),
    re.compile(r"(kex|ssh)_exchange_identification: "),
)
"""The two kinds of lines that `ssh` prints when its proxy ends.

Depending on its version, `ssh` prints either or both. "Broken pipe" appears if the proxy ends
before `ssh` has sent its first line.
"""
_NO_FORWARDING: Final = re.compile(r"stdio forwarding (request )?failed", re.IGNORECASE)
GREETED: Final = "debug1: Authenticating to "
"""The start of the log line of `ssh` that shows that an sshd has answered.

The line is missing from logs of the launcher of this package's release 0.7.
"""
_NOISE: Final = re.compile(
    r"UNKNOWN port|_exchange_identification: |^debug\d: |^Warning: Perm|^\*\* "
    r"| line \d+: (Unsupported|Deprecated) option"
)
_UNWRITABLE: Final = re.compile(rf"^{_OWN}this machine cannot write to (.+?)\. Fix: ", re.MULTILINE)
_OF_PASSWORD: Final = re.compile(r"^etcd-sudo: (.*)\. Fix: (.*)", re.MULTILINE)
_NO_PYTHON_STARTS: Final = ": this machine has no working Python"
_INSTALL_PYTHON: Final = "install the package python3"
_LONGEST_QUOTE: Final = 300


@dataclass(frozen=True, slots=True)
class LauncherLog:
    """A failed connection, with the user and the port that `ssh` actually used."""

    user: str
    host: str
    port: int
    is_proxied: bool
    is_lost: bool
    """Whether the connection was lost after the login, so that the command may have started."""
    before: str
    """The output of `ssh`, its hops and its proxy, before the launcher's last line."""

    @property
    def closed_tunnels(self) -> int:
        """The number of `ssh` processes that have lost their proxy.

        When a hop fails, the `ssh` process of each later hop loses its proxy.
        """
        return max(len(each.findall(self.before)) for each in _CLOSINGS) * self.is_proxied

    @property
    def is_not_forwarded(self) -> bool:
        """Whether a hop has accepted the login, but has not connected to the next host."""
        return self.is_proxied and bool(_NO_FORWARDING.search(self.before))

    @property
    def ends_at_last_hop(self) -> bool:
        """Whether the last hop has accepted the login, but has not connected to the machine."""
        return self.is_not_forwarded and self.closed_tunnels <= 1

    @property
    def words(self) -> str:
        """The last lines that may name a cause, joined for a quotation."""
        return quotation(self.before)


def quotation(log: str) -> str:
    """Return the last lines of a log of `ssh` that may name a cause, as one line."""
    lines = (line.strip() for line in log.splitlines() if not _NOISE.search(line))
    return "; ".join([*filter(None, lines)][-3:])[:_LONGEST_QUOTE].rstrip(".")


def read(log: str) -> LauncherLog | None:
    """Return the parts of a log; None unless it ends with a failed or lost connection."""
    before, _, last = log.strip().rpartition("\n")
    # Search anywhere in the last line: a command that is cut off may leave an unfinished line
    # before the launcher's text.
    if not (found := _ENDING.search(last)):
        return None
    user, host, port, proxy, lost = found.group("user", "host", "port", "proxy", "lost")
    return LauncherLog(user, host, int(port), bool(proxy), bool(lost), before)


def own_error(log: str) -> str:
    """Return why the launcher has not even tried to connect; empty if it has tried."""
    *before, last = log.strip().splitlines() or [""]
    if not last.startswith(_OWN) or read(log):
        return ""
    cause = next(filter(None, map(quotation, before)), "")
    return last.removeprefix(_OWN) + (f" ({cause})" if cause else "")


def unwritable_directory(log: str) -> str:
    """Return the local directory in which the launcher could not write; empty if there is none."""
    found = _UNWRITABLE.search(log)
    return found[1] if found else ""


def password_error(log: str) -> tuple[str, str] | None:
    """Return the problem and its fix if sudo asked for a password and got no right one."""
    found = _OF_PASSWORD.search(log)
    return (found[1], found[2]) if found else None


def starts_no_python(log: str) -> bool:
    """Return whether the installed agent has tried every Python, and could start none."""
    return _NO_PYTHON_STARTS in log


def lacks_python(log: str) -> bool:
    """Return whether the log has the advice to install Python that our remote programs print."""
    return _INSTALL_PYTHON in log
