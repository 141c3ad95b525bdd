"""The flags that say how to reach an etcd that no stack manages."""

import getpass
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from etcd_component.advice.codes import code_of
from etcd_component.cli.stack import AGENT, check_flag
from etcd_component.inventory.schema import value_types
from etcd_component.inventory.stack_config import KEYS, FlagPath, parse_settings
from etcd_component.inventory.values import rbac
from etcd_component.model import Node
from etcd_component.model.errors import Diagnostics, ReportedError
from etcd_component.model.login import Transport
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh import LoginError
from etcd_component.ssh.errors import USE_OPENSSH
from etcd_component.ssh.sudo import sudo_password
from etcd_component.ssh.workstation import paths
from etcd_component.text.input_text import UndecodableError, decode


def machines(
    place: str,
    hosts: Sequence[str],
    ssh_user: str | None,
    ssh_port: int | None,
    ssh_key: str | None,
    ssh_transport: str | None = None,
) -> tuple[list[Node], dict[str, Any]]:
    """Return the nodes, and the flags as inventory parameters. Raises ReportedError.

    `place` is the name of the hosts' argument, for error messages.
    """
    hosts = [*dict.fromkeys(check_flag(place, value_types.SSH_HOST.read, host) for host in hosts)]
    key = None if ssh_key in {None, AGENT} else str(Path(ssh_key or "").expanduser().absolute())
    settings, login = {}, {}
    for flag, value, setting, parameter in (
        ("--ssh-user", ssh_user, "sshUser", "ansible_user"),
        ("--ssh-port", ssh_port, "sshPort", "ansible_port"),
        ("--ssh-key", key, "sshPrivateKeyFile", "ansible_ssh_private_key_file"),
    ):
        if value is not None:
            settings[setting] = login[parameter] = check_flag(flag, KEYS[setting], str(value))
    if key:
        settings["sshPrivateKeyFile"] = FlagPath(key)
    if sudo_password.is_given():
        ssh_transport = ssh_transport or Transport.OPENSSH.value
    nodes = _nodes(hosts, settings | {"sshTransport": ssh_transport})
    if key and any(node.login.uses_openssh for node in nodes):
        login["ansible_ssh_private_key_file"] = paths.to_stack_setting(Path(key))
    return nodes, login


def _nodes(hosts: Sequence[str], settings: Mapping[str, Any]) -> list[Node]:
    """Return the nodes, with logins from the flags, the site file and OpenSSH's settings."""
    diagnostics = Diagnostics()
    logins = parse_settings(settings.get, os.environ, diagnostics).context.login_settings
    diagnostics.raise_errors()

    def node(host: str) -> Node | str:
        try:
            return Node(host.lower(), logins.login(host))
        except LoginError as error:
            return "".join(
                f"\n  - {host}: {problem}. Fix: {_reword_as_flag(fix)}"
                for problem, fix in error.findings
            )

    found = for_each(node, hosts)
    if errors := "".join(each for each in found if isinstance(each, str)):
        advice = "A file in $ETCD_SITE may hold settings such as those of a stack"
        raise ReportedError(f"no machine was inspected:{errors}\n{advice}")
    return [each for each in found if isinstance(each, Node)]


def _reword_as_flag(fix: str) -> str:
    return "add --ssh-transport openssh" if code_of(fix) == USE_OPENSSH.code else fix


def root_password(file: Path | None, *, ask: bool) -> str | None:
    """Read root's password from a file or the terminal; None if neither is requested.

    Raises ReportedError.
    """
    if file and ask:
        raise ReportedError("use either --root-password-file or --ask-root-password")
    if not (file or ask):
        return None
    flag = "--root-password-file" if file else "--ask-root-password"
    try:
        text = decode(file.read_bytes()) if file else getpass.getpass("Password of root: ")
    except UndecodableError as error:
        raise ReportedError(f"{flag}: {error}; save it as UTF-8") from None
    except (OSError, UnicodeDecodeError, EOFError):
        # Do not print the file's name: the user may have passed the password itself.
        raise ReportedError(f"{flag}: the password cannot be read") from None
    if not (text := text.rstrip("\r\n")):
        raise ReportedError(f"{flag}: the password is empty")
    return str(check_flag(flag, rbac.password, text))
