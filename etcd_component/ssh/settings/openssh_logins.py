"""The logins of a stack that connects with OpenSSH.

They hold only the stack's settings and the one host key to accept (the pin). Everything else comes
from each user's own SSH configuration.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text, either, parameter
from etcd_component.model.login import AUTHORITY, OWN_PORT, OWN_USER, Login, Transport
from etcd_component.ssh.settings.config import DEFAULT_USER

_SETTING: Final = parameter("etcd:sshTransport", Transport.OPENSSH.value)


def build_login(
    host: str, port: int | None, user: str | None, key_file: Path | None, host_key: str | None
) -> Login:
    """Return the login that the stack declares, with sudo unless its user is root."""
    return Login(
        host=host,
        port=port or OWN_PORT,
        user=user or OWN_USER,
        sudo=user != DEFAULT_USER,
        host_key=host_key,
        is_personal=False,
        transport=Transport.OPENSSH,
        key_file=str(key_file or ""),
        principal=host.lower() if host_key and host_key.startswith(AUTHORITY) else "",
    )


def without_pin(login: Login) -> Login:
    """Return the login without its pinned host key. A bastion keeps its own."""
    return replace(login, host_key=None, other_host_keys=(), principal="")


def secret_refusal(name: str) -> tuple[str, str]:
    """Return the problem and fix for the setting `name`, a private key or a passphrase."""
    return (
        Coded(
            "secret-with-openssh",
            "{name} cannot apply with {setting}, which keeps private keys out of the state",
            name=name,
            setting=_SETTING,
        ),
        Text(
            "{delete} it, and `ssh-add` the key to an agent; a key without a passphrase may"
            " instead be the IdentityFile in ~/.ssh/config",
            delete=either("delete", "omit"),
        ),
    )


def key_file_refusals(name: str, file: Path) -> Iterator[tuple[str, str]]:
    """Yield the problem and fix if `ssh` would misread the path in the setting `name`."""
    if found := re.search(r'["%\\]|\$\{', str(file)):
        yield (
            Coded(
                "misread-key-file",
                "{name} has {characters} in its path, which `ssh` would misread",
                name=name,
                characters=found[0],
            ),
            "rename the file or its directory, or `ssh-add` the key to an agent instead",
        )
