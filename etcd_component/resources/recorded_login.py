"""Which login a Command is registered with: today's, or the one in the state.

The provider runs a Command again when its connection changes, and another person's login is no
reason for that. So a Command that differs in nothing else keeps the recorded login; one that runs
takes today's.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pulumi

from etcd_component.inventory.arguments.assumptions import has_placeholder
from etcd_component.remote_agent.command_line import with_sudo, without_sudo
from etcd_component.ssh import Login
from etcd_component.state.last_update import Command

_NAMES = ("create", "update", "delete")


@dataclass(frozen=True, slots=True)
class Scripts:
    """The command lines of a Command."""

    create: pulumi.Input[str] | None = None
    update: pulumi.Input[str] | None = None
    delete: pulumi.Input[str] | None = None

    def for_login(self, keeps: pulumi.Output[bool], before: Login) -> "Scripts":
        """The same as the login `before` runs them, with or without sudo, if `keeps` is true."""

        def line(script: pulumi.Input[str]) -> pulumi.Output[str]:
            return pulumi.Output.all(keeps, script).apply(
                lambda known: with_sudo(known[1], sudo=before.sudo) if all(known) else known[1]
            )

        scripts = (self.create, self.update, self.delete)
        return Scripts(*(None if script is None else line(script) for script in scripts))


def recorded(before: Command | None, today: Login) -> Login | None:
    """The login in the state, if it is for the same machine as today's; else None.

    Another address, port or host key counts as another machine. A login that the program gives is
    the same for all people, so it always replaces the recorded one.
    """
    login = before.login if before else None
    if login is None or (login.host, login.port) != (today.host, today.port):
        return None
    if today.lacks_host_key or not today.is_personal:
        return None
    return login if _same_machine(login.host_key, today.host_key) else None


def _same_machine(recorded: str | None, today: str | None) -> bool:
    """Whether two host keys may be of one machine.

    A machine has a key of each type, and two people's known_hosts may have different ones. A pinned
    key is not given up for a login that pins none.
    """
    if recorded is None or today is None:
        return today is None
    return recorded == today or recorded.split()[0] != today.split()[0]


def keeps(
    before: Command,
    scripts: Scripts,
    stdin: pulumi.Input[str] | None,
    ignored: Sequence[str],
    logging: str | None,
) -> pulumi.Output[bool]:
    """Whether a Command with these inputs differs from the state's in its login alone.

    `ignored` names inputs whose changes are ignored. A value that a preview does not know yet
    counts as a difference. A placeholder may stand for the last value, so the result is unknown.
    """
    compared = [name for name in _NAMES if name not in ignored]

    def same(known: Any) -> Any:
        if has_placeholder(str(known)):
            return pulumi.UNKNOWN
        if pulumi.contains_unknowns(known):
            return False
        *wanted, stdin_today = known
        return (
            stdin_today == before.stdin
            and logging == before.inputs.get("logging")
            and all(
                without_sudo(script or "") == without_sudo(before.text(name))
                for name, script in zip(compared, wanted, strict=True)
            )
        )

    inputs = pulumi.Output.all(*(getattr(scripts, name) for name in compared), stdin)
    # Whether two secrets are equal is not secret.
    return pulumi.Output.unsecret(inputs.apply(same, run_with_unknowns=True))


def keeps_copy(before: Command, source: str, path: pulumi.Input[str]) -> pulumi.Output[bool]:
    """The same for a file that is copied to `path` on a machine. Raises OSError."""
    copied = before.inputs.get("source")
    same = isinstance(copied, dict) and copied.get("hash") == _sha256(source)
    return pulumi.Output.from_input(path).apply(
        lambda wanted: same and wanted == before.text("remotePath")
    )


def _sha256(path: str) -> str:
    with Path(path).open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()
