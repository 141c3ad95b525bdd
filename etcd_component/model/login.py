"""An SSH login on one machine.

A "step" is one command that an update runs on a machine, and is a Pulumi resource. The "servers" of
a client are the machines that run a program that uses etcd, such as Patroni.
"""

import shlex
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Final

from etcd_component.advice.text import Text

OWN_USER: Final = ""
OWN_PORT: Final = 0
"""With `Transport.OPENSSH`, `OWN_USER` and `OWN_PORT` defer to each person's SSH configuration."""
AUTHORITY: Final = "@cert-authority "
"""The prefix of a `host_key` that is the key of an SSH host CA, not of the machine itself."""
DIAL_SECONDS: Final = 2
DIAL_ATTEMPTS: Final = 10
"""The number of connection attempts of `Transport.BUILTIN`, each limited to `DIAL_SECONDS`.

The delay between attempts grows. Altogether, a booting machine has 11 seconds to open its SSH port,
and a machine that does not answer delays a run by about 30 seconds.
"""


def host_and_port(host: str, port: int) -> str:
    """Describe an SSH server for a message, without the port if that is `OWN_PORT`."""
    return Text("{address} port {port}", address=host, port=port) if port else host


class Transport(StrEnum):
    """The SSH client that runs the steps."""

    BUILTIN = "builtin"
    """The SSH client in Pulumi's `command` provider.

    It reads no SSH configuration, so the `Login` has everything, including the private key.
    """
    OPENSSH = "openssh"
    """The system's `ssh`, with the configuration of the person who runs the update.

    The `Login` has only the stack's settings, so it is the same for everyone.
    """


class SudoAttempt(StrEnum):
    """A group of machines on which a run tries a wrong sudo password only once.

    After sudo has refused the password on one machine, it is not tried on the others of the group.
    The servers of clients are a separate group, so that a refusal there does not block the steps on
    etcd's nodes.
    """

    ETCD = "etcd"
    SERVERS = "servers"
    NONE = "none"
    """No password is tried.

    The step's wrapper script for `ssh`, which the state has from release 0.7, cannot pass one.
    """


@dataclass(frozen=True, slots=True)
class KnownMachine:
    """A machine of the stack, with the host key that it had at an SSH host and port."""

    name: str
    host: str
    port: int
    host_key: str


@dataclass(frozen=True, slots=True)
class Login:
    """An SSH login.

    With the built-in transport, it is complete: no SSH configuration is read later. `private_key`
    is PEM or OpenSSH text, or None to use the SSH agent. `host_key` is the expected host key as
    `ssh-ed25519 AAAA…`. It is None if host keys are not checked, or if the key is yet to be learned
    (see `first_use`).
    """

    host: str
    port: int
    user: str
    sudo: bool = False
    private_key: str | None = field(default=None, repr=False)
    private_key_passphrase: str | None = field(default=None, repr=False)
    agent: bool = False
    host_key: str | None = None
    bastion: "Login | None" = None
    first_use: bool = field(default=False, compare=False)
    """Whether a missing `host_key` is learned at the first login (trust on first use)."""
    boot_seconds: int = field(default=0, compare=False)
    """How many seconds an update waits for a new machine to boot."""
    is_personal: bool = field(default=True, compare=False)
    """Whether the private key and the bastion may differ between the people who run updates.

    If so, a step may keep the login that the state has recorded, instead of changing with each
    person. False if the program passes the key or the bastion as an argument, and with OpenSSH.
    """
    unnamed_key: str = field(default="", compare=False)
    """The file of `private_key` if the key must stay out of the state; see `unnamed_keys`."""
    alternatives: "tuple[Login, ...]" = field(default=(), compare=False)
    """The same login with other private keys, to try in turn until the machine accepts a key."""
    known_in: tuple[str, ...] = field(default=(), compare=False)
    """The known_hosts files that have `host_key`, if it was looked up."""
    known_as: str = field(default="", compare=False)
    """The name under which the known_hosts files list the machine."""
    known_machines: tuple[KnownMachine, ...] = field(default=(), compare=False, repr=False)
    """All machines of the stack, to find out which one an unexpected host key belongs to."""
    other_host_keys: tuple[str, ...] = field(default=(), compare=False)
    """Further host keys that `ssh` accepts besides `host_key`, such as others in known_hosts."""
    obstacle: tuple[str, ...] = ()
    """Why no connection to this client's server is made, as (problem, fix); empty if allowed."""
    transport: Transport = Transport.BUILTIN
    """The SSH client.

    With OPENSSH, `host` is the name that is passed to `ssh`, `bastion` is set only if the stack
    sets one, and there is no private key. `sudo` is skipped for a person who logs in as root.
    """
    key_file: str = ""
    """For OPENSSH, the stack's key file as it is written: relative to the project, or with `~/`."""
    principal: str = ""
    """The name that the machine's certificate must have, if `host_key` is that of a CA."""
    sudo_attempt: SudoAttempt = field(default=SudoAttempt.ETCD, compare=False, repr=False)

    @property
    def uses_openssh(self) -> bool:
        """Whether the system's `ssh` connects by each person's own configuration."""
        return self.transport is Transport.OPENSSH

    @property
    def as_proxy(self) -> str:
        """The login as the `ssh` option for a bastion.

        It is a ProxyCommand, because ProxyJump refuses a bastion that is also the target machine.
        """
        port = ["-p", str(self.port)] if self.port else []
        hop = shlex.join([*port, f"{self.user}@{self.host}" if self.user else self.host])
        return f'ProxyCommand=ssh -W "[%h]:%p" {hop.replace("%", "%%")}'

    def with_key_of(self, other: "Login") -> "Login":
        """Return a copy that offers the private key of another login, or the agent's keys."""
        return replace(
            self,
            private_key=other.private_key,
            private_key_passphrase=other.private_key_passphrase,
            agent=other.agent,
            unnamed_key=other.unnamed_key,
        )

    def as_known(self, name: str) -> tuple[KnownMachine, ...]:
        """Return the login's machine under this name; an empty tuple if it has no host key."""
        return (KnownMachine(name, self.host, self.port, self.host_key),) if self.host_key else ()

    @property
    def lacks_host_key(self) -> bool:
        """Whether its host key, or its bastion's, is yet to be learned."""
        return any(hop and hop.first_use and not hop.host_key for hop in (self, self.bastion))

    @property
    def has_alternatives(self) -> bool:
        """Whether it, or its bastion's login, has several private keys to offer."""
        return any(hop and hop.alternatives for hop in (self, self.bastion))

    @property
    def first_hop(self) -> tuple[str, int]:
        """Host and port of the first connection: those of the bastion if there is one."""
        first = self.bastion or self
        return first.host, first.port
