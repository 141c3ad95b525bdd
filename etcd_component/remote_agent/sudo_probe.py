"""Asks a machine's sudo for its settings, alone or in the SSH session of another command."""

import shlex
from dataclasses import replace
from typing import Final

from etcd_component.advice.text import Text
from etcd_component.debug_log import children
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Login, Node
from etcd_component.remote_agent.command_line import command_line, with_sudo, without_sudo
from etcd_component.ssh import DEFAULT_USER, client
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.diagnosis.failures import Failure, Kind, kind_of
from etcd_component.ssh.errors import InspectionError, StalledError
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudo_listing, sudo_password
from etcd_component.ssh.sudo.sudo_listing import SudoSettings

_LISTING_SECONDS: Final = 20
"""The time limit of `sudo -l` on the machine. sudo may wait for a name server or for LDAP."""
SECONDS: Final = 2 * _LISTING_SECONDS
"""The timeout of `ask`, in which sudo runs twice."""


def uses_sudo(login: Login) -> bool:
    """Return whether the login's commands pass through sudo. Those of root never do."""
    return login.sudo and route.effective_login(login).user != DEFAULT_USER


def with_listing(line: str, login: Login) -> str:
    """Return a command line that also prints `sudo -l` for the login, after `line` has succeeded.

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
        f'"$@" || exit; LC_ALL=C PATH=$PATH:/usr/sbin:/sbin timeout {_LISTING_SECONDS} sh -c'
        f" {shlex.quote(listing)} {shlex.quote(route.effective_login(login).user)}"
        " </dev/null 2>/dev/null | cat"
    )
    both = f"{command_line(['sh', '-c', script, 'sh'])} {without_sudo(line)}"
    return children.with_name(children.name_of(line), with_sudo(both, sudo=True))


def extra_time(login: Login) -> int:
    """Return the seconds to add to the timeout of a command line from `with_listing`."""
    return _LISTING_SECONDS if uses_sudo(login) else 0


def read(login: Login, output: str) -> SudoSettings:
    """Return the settings in the output of a command line from `with_listing`."""
    if not uses_sudo(login):
        return SudoSettings()
    return sudo_listing.parse(route.effective_login(login), output)


def ask(login: Login, seconds: float = SECONDS) -> SudoSettings:
    """Return the settings of the login's sudo. No secret of the stack is sent.

    The settings are empty if sudo does not list them in time. Raises WorkstationError.
    """
    if not uses_sudo(login):
        return SudoSettings()
    line = with_listing(children.with_name("sudo -l", "true"), login)
    try:
        status, output, log = client.run_once(login, line, b"", seconds)
    except StalledError:
        log_ignored()
        return SudoSettings()
    except InspectionError as error:
        return SudoSettings(failure=error.args[0])
    if not status:
        return read(login, output)
    reason = failure_reason(login, status, log, output)
    is_shut_out = status == client.UNREACHABLE or kind_of(reason) is Kind.SUDO
    return SudoSettings(failure=reason if is_shut_out else "")


def ask_server(login: Login, seconds: float = SECONDS) -> SudoSettings:
    """Like `ask`, for a machine that runs a client of etcd. Its host key need not be pinned yet."""
    login = replace(sudo_password.for_server(login), known_in=())
    return ask(replace(login, obstacle=()) if login.lacks_host_key else login, seconds)


def block_if_unsafe(server: Node, settings: SudoSettings) -> Node:
    """Return a server with an `obstacle` if its sudo records input, or if the login has failed.

    The state keeps the obstacle, so no later command sends secrets there, and the next update asks
    the server's sudo again.
    """
    again = Text("; then run {pulumi:up}")
    if (found := settings.recording) and found.records_input:
        return server.with_obstacle("it gets no files, because " + found.problem, found.fix + again)
    if not (failed := settings.failure):
        return server
    problem, fix = (failed.problem, failed.remedy) if isinstance(failed, Failure) else (failed, "")
    return server.with_obstacle(
        "the update could not log in: " + problem,
        (fix or "check that it runs and that SSH reaches it") + again,
    )
