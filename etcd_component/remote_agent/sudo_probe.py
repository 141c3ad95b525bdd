"""Asks a machine's sudo for its settings, and holds secrets back until it has answered.

A direct call asks in its own SSH session, before it sends its input (`guard`). Pulumi's steps
cannot, so their senders `ask` beforehand. Both follow `SudoSettings.objection`.
"""

import re
import shlex
from dataclasses import replace
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.debug_log import children
from etcd_component.model import Login
from etcd_component.remote_agent.command_line import command_line, with_sudo, without_sudo
from etcd_component.ssh import DEFAULT_USER, client
from etcd_component.ssh.diagnosis.command_failures import failure_reason, not_run_failure
from etcd_component.ssh.diagnosis.failures import Kind, failure
from etcd_component.ssh.errors import InspectionError, StalledError
from etcd_component.ssh.exchange import HeldInput, Input, ProgramOffer
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudo_listing, sudo_password, sudoers
from etcd_component.ssh.sudo.sudo_listing import SudoSettings

_LISTING_SECONDS: Final = 20
"""The time limit of `sudo -l` on the machine. sudo may wait for a name server or for LDAP."""
SECONDS: Final = 2 * _LISTING_SECONDS
"""The time for the listing once the login has worked. sudo runs twice in it."""
SHORT_SECONDS: Final = 9
"""The time for the login on a machine that may be dead, for which a recovery must not wait."""
_LISTED: Final = re.compile(r"etcd-sudo-listed (\d+)\r?\n")
"""Matches the line after the listing, which has the listing's exit status."""
_TIMED_OUT: Final = frozenset({"124", "137", "143"})
"""The exit statuses of `timeout`, in GNU's version and in BusyBox's, after its time limit."""


def uses_sudo(login: Login) -> bool:
    """Return whether the login's commands pass through sudo. Those of root never do."""
    return login.sudo and route.effective_login(login).user != DEFAULT_USER


def with_listing(line: str, login: Login) -> str:
    """Return a command line that prints `sudo -l` for the login, and then runs `line`.

    The exit status is that of `line`. A login without sudo gets `line` unchanged.
    """
    if not uses_sudo(login):
        return line
    # Root lists the rules, because the login's own `sudo -l` may ask for a password. A setting such
    # as requiretty may keep root from using sudo, so let the login try next. Skip that if its sudo
    # may ask, because sudo-rs before 0.2.9 counts `sudo -n` as a wrong password.
    listing = 'sudo -n -l -U "$0"'
    if not sudo_password.is_usable(login):
        listing += ' || runuser -u "$0" -- sudo -n -l'
    # Pipe through `cat`, because sudo wraps long lines unless it writes to a pipe.
    script = (
        f"(LC_ALL=C PATH=$PATH:/usr/sbin:/sbin timeout {_LISTING_SECONDS} sh -c"
        f" {shlex.quote(listing)} {shlex.quote(route.effective_login(login).user)};"
        ' echo "etcd-sudo-listed $?") </dev/null 2>/dev/null | cat; exec "$@"'
    )
    both = f"{command_line(['sh', '-c', script, 'sh'])} {without_sudo(line)}"
    return children.with_name(children.name_of(line), with_sudo(both, sudo=True))


def extra_time(login: Login) -> int:
    """Return the seconds to add to the timeout of a command line from `with_listing`."""
    return _LISTING_SECONDS if uses_sudo(login) else 0


def guard(
    login: Login, line: str, secret: bytes | ProgramOffer, *, may_wait: bool = True
) -> tuple[str, Input]:
    """Return the command line and the input that send a secret only if sudo has no objection.

    The command then raises InspectionError with the objection. Pass its output through
    `without_listing`. Without `may_wait`, sudo gets no time beyond the command's own timeout.
    """
    if not uses_sudo(login):
        return line, secret

    def check(output: str) -> None:
        if objection := read(login, output).objection:
            raise InspectionError(objection)

    return with_listing(line, login), HeldInput(secret, _LISTED, check, SECONDS * may_wait)


def without_listing(output: str) -> str:
    """Return what the command itself has printed in a command line from `with_listing`."""
    return _LISTED.split(output, maxsplit=1)[-1]


def read(login: Login, output: str) -> SudoSettings:
    """Return the settings in the output of a command line from `with_listing`."""
    if not uses_sudo(login):
        return SudoSettings()
    listed = _LISTED.search(output)
    if listed and listed[1] not in _TIMED_OUT:
        return sudo_listing.parse(route.effective_login(login), output[: listed.start()])
    if not listed:
        return SudoSettings(failure=not_run_failure(""))
    problem = Coded(
        "sudo-lists-slowly",
        "sudo did not list its settings within {seconds} s, so it gets no secrets",
        seconds=_LISTING_SECONDS,
    )
    fix = by_hand(Action.LOOK, sudoers.advise_on_slowness(login))
    return SudoSettings(failure=failure(problem, fix, Kind.SLOW), is_late=True)


def ask(login: Login, seconds: float = SECONDS) -> SudoSettings:
    """Return the settings of the login's sudo. No secret of the stack is sent.

    `seconds` limits only the login. Raises WorkstationError.
    """
    if not uses_sudo(login):
        return SudoSettings()
    line = with_listing(children.with_name("sudo -l", "true"), login)
    nothing = HeldInput(b"", _LISTED, lambda _: None, SECONDS)
    try:
        status, output, log = client.run_once(login, line, nothing, seconds)
    except InspectionError as error:
        return SudoSettings(failure=error.args[0], is_late=isinstance(error, StalledError))
    if status:
        return SudoSettings(failure=failure_reason(login, status, log, output))
    return read(login, output)


def ask_server(login: Login, seconds: float = SECONDS) -> SudoSettings:
    """Like `ask`, for a machine that runs a client of etcd. Its host key need not be pinned yet."""
    login = replace(sudo_password.for_server(login), known_in=())
    return ask(replace(login, obstacle=()) if login.lacks_host_key else login, seconds)
