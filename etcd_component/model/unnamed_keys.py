"""The rule that keeps a personal SSH key out of the state.

The built-in transport stores a login's private key in each step, and everyone who can decrypt the
state can read it. So a key may be stored only if the stack file, the site file, an argument or
`--ssh-key` names it, or if the state has it already. Any other key is *unnamed*: it was found in
`~/.ssh`, an SSH configuration or an Ansible file. It serves for connections that store nothing.
"""

import shlex
from collections.abc import Iterable
from dataclasses import dataclass, replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import with_fix
from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.advice.text import Text, either, parameter
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import Login, Transport


@dataclass(frozen=True, slots=True)
class UnnamedKey:
    """The file of a private key that must stay out of the state."""

    file: str
    is_of_bastion: bool = False
    """Whether only a bastion needs the key."""

    @property
    def exposure(self) -> Coded:
        """Why a login with this key is refused."""
        return Coded(
            "ssh-key-unnamed",
            "your private SSH key {file} would go into the state, although {source} does not"
            " name it",
            file=self.file,
            source=either("the stack file", "the program"),
        )

    def remedy(self, *, has_flag: bool = False) -> Remedy:
        """Return the three ways out.

        `has_flag` is for a command that reads `--ssh-key`, but not the arguments of a program.
        """
        naming: str = Text("set {etcd:sshPrivateKeyFile} to it")
        if self.is_of_bastion:
            naming = Text("set {etcd:sshBastion}, and {etcd:sshBastionPrivateKeyFile} to it")
        if has_flag:
            naming = either(naming, "pass it as --ssh-key")
        words = Text(
            'run `ssh-add {file}`, after `eval "$(ssh-agent)"` if no agent runs; or use {openssh},'
            " with {etcd-cluster:switch-transport} if the stack has had an update; or, to share"
            " the key with everyone who can decrypt the state, {naming}",
            file=shlex.quote(self.file),
            openssh=parameter("etcd:sshTransport", Transport.OPENSSH.value),
            naming=naming,
        )
        return by_hand(Action.OTHER, words)

    def refusal(self, *, has_flag: bool = False) -> str:
        """Return the problem and its remedy as one message."""
        return with_fix(self.exposure, self.remedy(has_flag=has_flag))


def find(logins: Iterable[Login]) -> list[UnnamedKey]:
    """Return the unnamed keys that storing these logins would put into the state, each once."""
    stored = [login for login in logins if not login.obstacle]
    of_machines = dict.fromkeys(login.unnamed_key for login in stored)
    of_bastions = dict.fromkeys(login.bastion.unnamed_key for login in stored if login.bastion)
    files = filter(None, of_machines | of_bastions)
    return [UnnamedKey(file, is_of_bastion=file not in of_machines) for file in files]


def require_none(logins: Iterable[Login]) -> None:
    """Raise ReportedError if `etcd-cluster` would store an unnamed key with one of these logins."""
    for key in find(logins):
        raise ReportedError(key.refusal(has_flag=True))


def omit(login: Login, recorded: Login | None = None) -> Login:
    """Return the login with the key of `recorded`, or else the agent, for each unnamed key."""
    if login.bastion:
        login = replace(login, bastion=omit(login.bastion, recorded and recorded.bastion))
    if not login.unnamed_key:
        return login
    if recorded and recorded.private_key:
        return login.with_key_of(recorded)
    return login.with_key_of(Login(login.host, login.port, login.user, agent=True))
