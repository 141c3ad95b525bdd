"""The choice of the SSH transport for a new project. An existing project keeps its transport.

The transport is the SSH client of updates: either the one built into Pulumi's `command` provider,
or the user's own OpenSSH.
"""

import os
from collections.abc import Iterable, Sequence
from dataclasses import replace

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.cli.stack import Stack
from etcd_component.inventory.stack_config import FlagPath, StackSettings, parse_settings
from etcd_component.inventory.values.network import address
from etcd_component.model import unnamed_keys
from etcd_component.model.errors import Diagnostics, ReportedError
from etcd_component.model.login import Transport
from etcd_component.ssh import Login, LoginError
from etcd_component.ssh.sudo import sudo_password


def why_openssh(
    nodes: Sequence[str], user: str | None, key: str | None, written_key: str | None
) -> str:
    """Return why a new project needs OpenSSH's transport; empty if it does not.

    No machine is contacted. `key` is the absolute path of `--ssh-key`, and `written_key` is that
    path as the project would record it for OpenSSH.
    """
    refusals = Diagnostics()
    _settings(user, written_key, Transport.OPENSSH, refusals)
    if refusals.errors:
        # The settings would be invalid with OpenSSH, for example because the file in $ETCD_SITE
        # holds a private key. So do not choose OpenSSH.
        return ""
    settings = _settings(user, key and FlagPath(key), None, Diagnostics()).context.login_settings
    if settings.uses_openssh:
        return "your site file has it"
    if sudo_password.is_given():
        return "a password for sudo needs it"
    # Try without host key checks first: an unknown host key raises an error before the login's
    # private keys can be seen.
    unchecked = replace(settings, check_host_keys=False)
    lacks_key = False
    for each in unchecked, settings:
        for node in nodes:
            try:
                if _has_private_key(each.login(address(node), may_dial=False)):
                    return "your private SSH key would otherwise go into the state"
            except LoginError as error:
                if problem := error.cured_by_openssh:
                    return problem
                lacks_key |= each is unchecked
    if lacks_key:
        return "no usable SSH key was found yet, and a later one must stay out of the state"
    return ""


def announcement(reason: str, *, is_typed: bool, is_example: bool) -> str:
    """Return the line that tells the user why the project uses OpenSSH's transport.

    `is_example` means that the stack file has example addresses. A user who adopts a cluster
    replaces that file, so the line then says to set the transport again.
    """
    setting = _terms(is_typed=is_typed).setting("etcd:sshTransport", Transport.OPENSSH.value)
    more = " If you replace the example, set that again." if is_example else ""
    return f"The project has {setting}, because {reason}.{more}"


def require_no_unnamed_key(stack: Stack, logins: Iterable[Login], *, is_typed: bool) -> None:
    """Raise ReportedError if the first update would be refused for a key that it must not store."""
    # A running cluster may need `init` for a recovery, so leave its refusal to the update.
    if (keys := unnamed_keys.find(logins)) and not stack.previous.instances:
        raise ReportedError(render(keys[0].refusal(), _terms(is_typed=is_typed)))


def _terms(*, is_typed: bool) -> Terms:
    return Terms.ARGUMENTS if is_typed else Terms.INVENTORY


def _settings(
    user: str | None, key: str | None, transport: Transport | None, diagnostics: Diagnostics
) -> StackSettings:
    given = {"sshUser": user, "sshPrivateKeyFile": key, "sshTransport": transport}
    return parse_settings(given.get, os.environ, diagnostics)


def _has_private_key(login: Login) -> bool:
    hops = filter(None, (login, login.bastion))
    return any(each.private_key for hop in hops for each in (hop, *hop.alternatives))
