"""The warning that a private SSH key goes into the state, as all do but those of an agent."""

import shlex
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from etcd_component.cli.commands.init.files import Blueprint
from etcd_component.cli.prompts import dialog
from etcd_component.model.words import join_words
from etcd_component.ssh import Login, LoginError, keys


def warn(blueprint: Blueprint, logins: Iterable[Login]) -> None:
    """Warn if one of the logins, or its bastion, has a private key."""
    hops = (hop for login in logins for hop in (login, login.bastion) if hop)
    texts = {each.private_key or "" for hop in hops for each in (hop, *hop.alternatives)} - {""}
    if texts:
        files = {_file_of(text, blueprint.ssh_key) for text in texts}
        _explain(blueprint, "", [] if "" in files else sorted(files))


def warn_unchecked(blueprint: Blueprint) -> None:
    """Warn before it is known which key the machines accept."""
    if blueprint.ssh_key:
        _explain(blueprint, "", [blueprint.ssh_key])
    else:
        _explain(blueprint, "without an SSH agent, ", [])


def _file_of(text: str, named: str | None) -> str:
    """Return the named or default file that has this key; empty if it comes from elsewhere."""
    usual = (Path.home() / ".ssh" / name for name in keys.DEFAULT_IDENTITIES)
    for file in [Path(named)] if named else usual:
        with suppress(LoginError):
            if keys.read_key(file, None).text == text:
                return str(file)
    return ""


def _explain(blueprint: Blueprint, condition: str, files: list[str]) -> None:
    which = f" ({join_words(files)})" if files else ""
    setting = "private_key_file" if blueprint.is_typed else "etcd:sshPrivateKeyFile"
    dialog.explain(
        f"warning: {condition}an update copies your private SSH key{which} into the state. Everyone"
        " who can decrypt the state, such as a colleague with its passphrase, can read the key."
        f" To keep it out, delete any {setting} from {blueprint.file_of_nodes}, and run each update"
        " in a shell with an agent:",
        f'eval "$(ssh-agent)" && ssh-add {shlex.join(files) or "KEY_FILE"}',
    )
