"""The new login for each machine in the state, after a switch of the SSH client (the transport).

The command cannot read a program's arguments, so it leaves user and port to the person's SSH
configuration where that gives the same. If the program names those values, a step keeps its
converted login until it runs anyway.
"""

import os
from dataclasses import dataclass, replace
from pathlib import Path

from etcd_component.advice.text import join
from etcd_component.inventory import Configuration
from etcd_component.model import Node
from etcd_component.model.login import OWN_PORT, OWN_USER, Transport
from etcd_component.ssh import DEFAULT_USER, Bastion, Login, LoginError, LoginSettings
from etcd_component.ssh.credentials import trial
from etcd_component.ssh.settings import own_values
from etcd_component.ssh.settings.config import AGENT_VARIABLE
from etcd_component.ssh.trust.host_keys import HOST_KEY_TYPES
from etcd_component.state.switching import RecordedMachine


@dataclass(frozen=True, slots=True)
class NewLogins:
    """The sources of the new logins.

    A machine that the inventory declares gets the inventory's login. For other machines, the
    recorded login is converted, with the user and key of the flags.
    """

    wanted: Transport
    """The transport to switch to."""
    configuration: Configuration | None = None
    settings: LoginSettings | None = None
    """The stack's SSH settings.

    Set only for a switch to the built-in transport with an inventory.
    """
    user: str = ""
    """The value of `--ssh-user`; empty if the flag is not given."""
    key_file: str = ""
    """The path from `--ssh-key`; empty if the flag is not given or selects the SSH agent."""

    def for_machine(self, machine: RecordedMachine) -> Login:
        """Return a machine's new login, with the recorded host keys.

        If the login cannot work, its field `obstacle` has the problem and the fix.
        """
        if node := self._find_declared_node(machine):
            login = node.login
        elif self.wanted is Transport.OPENSSH:
            login = self._for_openssh(machine)
        else:
            login = self._for_builtin(machine)
        login = _with_recorded_host_keys(login, machine.login)
        if machine.is_in_use and login.has_alternatives and not login.obstacle:
            return trial.narrow_keys(login)
        return login

    def _find_declared_node(self, machine: RecordedMachine) -> Node | None:
        """Return the inventory's node for a recorded machine, if the address is the same.

        A node at another address is another machine until an update has moved the member.
        """
        if self.configuration is None or not machine.is_in_use:
            return None
        named = filter(None, [self.configuration.nodes.get(machine.name)])
        for node in self.configuration.servers if machine.is_server else named:
            if node.address == machine.address and node.login.transport is self.wanted:
                return node
        return None

    def _for_openssh(self, machine: RecordedMachine) -> Login:
        recorded = machine.login
        login = _to_openssh(recorded, self.key_file)
        if self.user:
            login = replace(login, user=self.user, sudo=self.user != DEFAULT_USER)
        if machine.address:
            aliased = replace(login, host=machine.address, user=OWN_USER, port=OWN_PORT)
            if own_values.resolve(aliased)[0] == recorded.host:
                login = replace(login, host=machine.address)
        login = own_values.omit_configured(login)
        # Take the key file, bastion and user that the stack sets for its other machines, so that
        # this login also works for colleagues.
        declared = self.configuration.nodes.values() if self.configuration else ()
        if like := next((each.login for each in declared if each.login.uses_openssh), None):
            bastion = (recorded.bastion and like.bastion) or login.bastion
            login = replace(login, key_file=like.key_file, bastion=bastion)
            if like.user == recorded.user:
                login = replace(login, user=like.user, sudo=like.sudo)
        return login

    def _for_builtin(self, machine: RecordedMachine) -> Login:
        recorded = machine.login
        if not (machine.name or machine.is_server) or machine.is_in_use:
            try:
                return self._resolve_builtin_login(recorded, may_dial=machine.is_in_use)
            except LoginError as error:
                problems, fixes = zip(*error.findings, strict=True)
                obstacle = join(", and ", problems), join("; also ", fixes)
                return replace(_to_builtin(recorded), obstacle=obstacle)
        # Nothing connects to a machine that is no longer in use, so look up no private key for it.
        return _to_builtin(recorded)

    def _resolve_builtin_login(self, recorded: Login, *, may_dial: bool) -> Login:
        """Return the login that the built-in transport makes. Raises LoginError."""
        settings = self.settings or LoginSettings(agent_socket=os.environ.get(AGENT_VARIABLE))
        given = Path(self.key_file).expanduser() if self.key_file else None
        own = given or _existing_file(recorded.key_file)
        # With an inventory, the recorded key file may have come from an Ansible file.
        named = given if self.settings else own
        settings = replace(
            settings,
            check_host_keys=bool(recorded.host_key),
            trust_on_first_use=False,
            private_key_file=named or settings.private_key_file,
            names_machine_keys=False,
        )
        if hop := recorded.bastion:
            bastion = Bastion(
                hop.user or None, hop.host, hop.port or None, _existing_file(hop.key_file)
            )
            settings = replace(settings, bastion=bastion, bastion_host_key=_plain_pin(hop))
        return settings.login(
            recorded.host,
            port=recorded.port or None,
            user=self.user or recorded.user or None,
            sudo=None if recorded.sudo or recorded.user == DEFAULT_USER else False,
            private_key_file=None if named else own,
            host_key=_plain_pin(recorded),
            may_dial=may_dial,
        )


def _existing_file(key_file: str) -> Path | None:
    path = Path(key_file).expanduser()
    return path if path.is_file() else None


def _to_openssh(login: Login, key_file: str) -> Login:
    """Convert a built-in login to an OpenSSH login with an explicit user and port.

    The result names a key file, and holds no private key.
    """
    return Login(
        login.host,
        login.port,
        login.user,
        sudo=login.sudo,
        host_key=login.host_key,
        key_file=key_file,
        bastion=_to_openssh(login.bastion, key_file) if login.bastion else None,
        is_personal=False,
        transport=Transport.OPENSSH,
    )


def _to_builtin(login: Login) -> Login:
    """Convert an OpenSSH login to a built-in login that uses the SSH agent.

    The pinned host key is kept even if the built-in transport cannot use it: the login then fails
    instead of trusting any host.
    """
    host, port, user = own_values.resolve(login)
    bastion = _to_builtin(login.bastion) if login.bastion else None
    sudo = login.sudo and user != DEFAULT_USER
    return Login(host, port, user, sudo, agent=True, host_key=login.host_key, bastion=bastion)


def _plain_pin(login: Login) -> str | None:
    """Return the host key that the login expects; None if that is an RSA key or a CA.

    The built-in transport can use neither.
    """
    return login.host_key if (login.host_key or "").startswith(HOST_KEY_TYPES) else None


def _with_recorded_host_keys(new: Login, recorded: Login) -> Login:
    """Return the new login with the recorded host keys, as far as its transport can use them."""
    is_checked = bool(new.host_key or new.first_use)
    if (
        new.bastion
        and recorded.bastion
        and _host_and_port(new.bastion) == _host_and_port(recorded.bastion)
    ):
        new = replace(new, bastion=_with_recorded_host_keys(new.bastion, recorded.bastion))
    if is_checked and (pin := _plain_pin(recorded)):
        others = recorded.other_host_keys
        return replace(new, host_key=pin, principal="", other_host_keys=others)
    if is_checked and recorded.host_key and not (new.uses_openssh or _plain_pin(new)):
        problem = f"the built-in transport needs an Ed25519 or ECDSA host key of {new.host}"
        obstacle = new.obstacle or (problem, "add one to known_hosts")
        return replace(new, host_key=recorded.host_key, obstacle=obstacle)
    return new


def _host_and_port(login: Login) -> tuple[str, int]:
    return own_values.resolve(login)[:2] if login.uses_openssh else (login.host, login.port)
