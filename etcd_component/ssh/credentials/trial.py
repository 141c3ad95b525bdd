"""A trial login that finds which of several private keys a machine accepts."""

import re
from collections.abc import Sequence
from dataclasses import replace

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.login import Login, host_and_port
from etcd_component.ssh import client
from etcd_component.ssh.credentials.keys import Key
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.errors import USE_OPENSSH, InspectionError, LoginError

_SECONDS = 6
_ACCEPTED = "debug1: Server accepts key: "
_NO_TUNNEL = re.compile(r"(?m)^(\w+_exchange_identification|Connection closed by UNKNOWN port)")
"""What `ssh` logs after the bastion has refused the login, so that the machine was not reached."""


def accepted_login(login: Login, keys: Sequence[Key]) -> Login:
    """Return the login with the key that the machine accepts.

    If the machine is unreachable, the first key is used. `keys` are the keys of the login and of
    its alternatives. Raises LoginError if all are refused.
    """
    if accepted := _find_accepted_key(login):
        return accepted
    names = ", ".join(key.name for key in keys)
    problem = (
        f"{login.user}@" + host_and_port(login.host, login.port) + f" refuses every key: {names}"
    )
    if any(key.certificate for key in keys):
        problem += " (the built-in SSH client offers no certificate from a file)"
    raise LoginError(problem, _refusal_fix(keys))


def narrow_keys(login: Login) -> Login:
    """Reduce a working login to the keys that the machine and its bastion accept."""
    login = replace(login, bastion=narrow_keys(login.bastion) if login.bastion else None)
    return (_find_accepted_key(login) or login) if login.alternatives else login


def _find_accepted_key(login: Login) -> Login | None:
    """Return the login with the accepted key; None if the machine refuses all keys.

    The first key is used if the attempt shows nothing. All keys are offered in one connection,
    because sshd may block a client after failed logins.
    """
    logins = [
        replace(login.with_key_of(each), alternatives=()) for each in (login, *login.alternatives)
    ]
    try:
        with client.open_temporary(login) as ssh_client:
            status, _, log = client.run_command(ssh_client, "exit 0", b"", _SECONDS, verbose=True)
    except InspectionError:
        log_ignored()
        return logins[0]
    if status == client.UNREACHABLE and _is_refusal(log):
        return None
    # The log of a bastion comes first, so the last accepted key is the machine's.
    _, accepted, rest = log.rpartition(_ACCEPTED)
    if not accepted or (status == client.UNREACHABLE and logins[0].bastion):
        return logins[0]
    key_line = rest.partition("\n")[0]
    for number, each in enumerate(logins):
        if each.private_key and f"{client.key_file(ssh_client.directory, number)} " in key_line:
            return each
    return next((each for each in logins if each.agent), logins[0])


def _is_refusal(log: str) -> bool:
    """Return whether the log shows that the machine, and not its bastion, has refused the keys."""
    return failures.is_denial(log) and not _NO_TUNNEL.search(log)


def _refusal_fix(keys: Sequence[Key]) -> str:
    if fix := next((key.if_refused for key in keys if key.if_refused), ""):
        return fix
    if any(key.certificate for key in keys):
        return USE_OPENSSH
    return "add a public key to its authorized_keys (`ssh-copy-id`), or set another user"
