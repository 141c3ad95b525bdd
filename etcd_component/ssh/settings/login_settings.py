"""Logins from the inventory, the stack's settings and OpenSSH's configuration.

A login depends on the stack's transport: the SSH client built into Pulumi's `command` provider, or
the user's OpenSSH. A pinned host key is one that the state records, and the only one accepted
later.
"""

import os
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from etcd_component.advice.text import Text
from etcd_component.debug_log.errors import ignoring
from etcd_component.model.login import Login, Transport
from etcd_component.ssh.credentials import key_format, keys
from etcd_component.ssh.credentials.candidates import Candidates
from etcd_component.ssh.credentials.keys import Key
from etcd_component.ssh.errors import USE_OPENSSH, LoginError, collect_findings
from etcd_component.ssh.settings import config, openssh_logins
from etcd_component.ssh.settings.config import DEFAULT_USER, Bastion, HostConfig
from etcd_component.ssh.trust import host_keys
from etcd_component.ssh.trust.history import History
from etcd_component.ssh.trust.pins import PersonalTrust

_T = TypeVar("_T")
_Expected = tuple[str | None, Sequence[host_keys.KnownKey]]
"""A host key, and the lines of known_hosts from which it was chosen."""


@dataclass(frozen=True, slots=True)
class Hop:
    """A machine or its bastion, before its host key is looked up."""

    config: HostConfig
    known_hosts: Sequence[Path]
    """The known_hosts files. A new key is added to the first."""
    login: Login
    """The login that reaches this hop, including any bastion before it."""
    trust: PersonalTrust | None = None
    """The local user's sources of trusted host keys. None with the built-in transport."""


@dataclass(frozen=True, slots=True)
class LoginSettings:
    """The stack's settings for SSH. The inventory can override them for a machine."""

    user: str | None = None
    """The login name. None means the user in `~/.ssh/config`, or else root."""
    port: int | None = None
    """The SSH port. None means the port in `~/.ssh/config`, or else 22."""
    sudo: bool | None = None
    """Whether to use sudo. None means yes, unless the user is root."""
    private_key: str | None = field(default=None, repr=False)
    private_key_file: Path | None = None
    """A key file that overrides `private_key`. Without both, `ssh`'s usual keys are used."""
    passphrase: str | None = field(default=None, repr=False)
    agent_socket: str | None = None
    home: Path = field(default_factory=Path.home)
    known_hosts: Path | None = None
    """The only known_hosts file to read.

    None means the files in `~/.ssh/config` or else `~/.ssh/known_hosts`, plus the system's files.
    """
    check_host_keys: bool = True
    bastion: Bastion | None = None
    """The stack's bastion. None means the ProxyJump in `~/.ssh/config`, if there is one."""
    trust_on_first_use: bool = False
    boot_seconds: int = 0
    """How long an update waits for a new machine to accept a login."""
    is_personal: bool = True
    """Whether the private key and the bastion may differ between the people who run updates."""
    _shared: dict[Hashable, Future[Any]] = field(
        default_factory=dict, init=False, repr=False, compare=False
    )
    bastion_host_key: str | None = None
    """The bastion's host key. None means the key in known_hosts."""
    bastion_private_key: str | None = field(default=None, repr=False)
    init_command: str = ""
    """The `init` command line that errors advise for trusting an unknown host key; may be empty."""
    transport: Transport = Transport.BUILTIN
    """The SSH client. With OPENSSH, keys are only named by their paths, and never given as text."""
    stored_keys: frozenset[str] = field(default=frozenset(), repr=False)
    """The private keys that the state has already, which it may therefore get again."""
    names_machine_keys: bool = True
    """Whether the `private_key_file` of a machine may go into the state.

    False if it comes from an Ansible file, whose author did not choose it for this stack.
    """

    @property
    def uses_openssh(self) -> bool:
        """Whether the system's `ssh` connects by each person's own configuration."""
        return self.transport is Transport.OPENSSH

    def login(  # noqa: PLR0913 - one for each parameter of a login
        self,
        host: str,
        *,
        port: int | None = None,
        user: str | None = None,
        sudo: bool | None = None,
        private_key_file: Path | None = None,
        private_key: str | None = None,
        host_key: str | None = None,
        history: History | None = None,
        may_dial: bool = True,
    ) -> Login:
        """Return the login on a machine. Arguments override the stack's settings.

        Without `may_dial`, the login keeps all candidate private keys and host keys, and none is
        tried. OpenSSH's transport ignores `may_dial`, because it must choose one pinned host key
        for all users.

        Raises LoginError with all findings about private keys and host keys, including the
        bastion's.
        """
        history = history or History()
        if self.uses_openssh:
            self._require_no_own_key(private_key, private_key_file)
            own = {"port": port, "user": user, "sudo": sudo, "private_key_file": private_key_file}
            given = {name: value for name, value in own.items() if value is not None}
            return self._pin_host_keys(
                self.declared_login(given | {"host": host, "host_key": host_key}), history
            )
        host_config = self._host_config(host, port or self.port, user or self.user)
        choose = Candidates.narrow if may_dial else Candidates.with_all_keys
        private_keys, bastion = list[Key](), None
        findings: list[tuple[str, str]] = []
        expected: _Expected = None, ()
        with collect_findings(findings):
            file = None if private_key else private_key_file or self.private_key_file
            is_named = self.names_machine_keys or not private_key_file
            text = private_key or self.private_key
            private_keys = self._keys(host_config, file, text, is_named=is_named)
        with collect_findings(findings):
            bastion_config = self._bastion_config(host_config)
            with collect_findings(findings):
                expected = self._host_key(host_key, host_config, bastion_config, history)
            if bastion_config:
                hop = (
                    bastion_config,
                    history.for_bastion((bastion_config.host, bastion_config.port)),
                )
                bastion = self._look_up_once(
                    (hop, choose), lambda: choose(self._bastion_candidates(*hop))
                )
        if findings:
            first, *more = dict.fromkeys(findings)
            raise LoginError(*first, *more)
        login = choose(self._candidates(host_config, private_keys, expected, history, bastion))
        use_sudo = self.sudo if sudo is None else sudo
        return replace(
            login,
            sudo=login.user != DEFAULT_USER and use_sudo is not False,
            is_personal=self.is_personal and not private_key,
        )

    def declared_login(self, options: Mapping[str, Any]) -> Login:
        """Return a login from the settings and `options` alone, without any lookup.

        `options` are the arguments of `login`.
        """
        user = options.get("user") or self.user or DEFAULT_USER
        key = options.get("private_key") or self.private_key
        bastion = None
        if self.bastion:
            bastion = replace(self, bastion=None, port=None, sudo=False).declared_login(
                asdict(self.bastion)
                | {"private_key": self.bastion_private_key, "host_key": self.bastion_host_key}
            )
        if self.uses_openssh:
            login = openssh_logins.build_login(
                options["host"],
                options.get("port") or self.port,
                options.get("user") or self.user,
                options.get("private_key_file") or self.private_key_file,
                options.get("host_key"),
            )
            use_sudo = login.sudo and options.get("sudo", self.sudo) is not False
            return replace(login, sudo=use_sudo, bastion=bastion)
        return Login(
            host=options["host"].lower(),
            port=options.get("port") or self.port or config.DEFAULT_PORT,
            user=user,
            sudo=user != DEFAULT_USER and options.get("sudo", self.sudo) is not False,
            private_key=key,
            private_key_passphrase=self.passphrase,
            agent=key is None,
            host_key=options.get("host_key"),
            bastion=bastion,
        )

    def host_name(self, login: Login) -> str:
        """Return the host that a login connects to, with either transport. Raises LoginError."""
        if not login.uses_openssh:
            return login.host
        return self._host_config(login.host, login.port or None, login.user or None).host

    def hops(self, host: str, port: int | None, user: str | None) -> Iterator[Hop]:
        """Yield a machine's bastion if it has one, then the machine. Raises LoginError.

        The caller must make the bastion's host key known before it takes the next hop.
        """
        if self.uses_openssh:
            yield from self._openssh_hops(
                self.declared_login({"host": host, "port": port, "user": user})
            )
            return
        host_config = self._host_config(host, port or self.port, user or self.user)
        login = None
        if bastion := self._bastion_config(host_config):
            yield self._builtin_hop(bastion, None)
            login = self._bastion_candidates(bastion, History()).narrow()
        yield self._builtin_hop(host_config, login)

    def _builtin_hop(self, host: HostConfig, bastion: Login | None) -> Hop:
        login = Login(host.host, host.port, host.user or DEFAULT_USER, bastion=bastion)
        return Hop(host, self._known_hosts(host), login)

    def _openssh_hops(self, login: Login, passed: tuple[str, ...] = ()) -> Iterator[Hop]:
        """Yield the stack's bastion or the first hop of the ProxyJump, then the machine."""
        trust = self._personal_trust(login)
        if login.bastion:
            yield from self._openssh_hops(login.bastion)
            login = replace(login, bastion=self._pin_host_keys(login.bastion, History()))
        elif (jumps := trust.config.jumps) and login.host not in passed:
            jump = openssh_logins.build_login(
                jumps[0].host, jumps[0].port, jumps[0].user, None, None
            )
            # The stack's known_hosts does not apply to a hop from the user's own configuration.
            own = replace(self, known_hosts=None)
            yield from own._openssh_hops(jump, (*passed, login.host))  # noqa: SLF001
        yield Hop(trust.config, trust.files, login, trust)

    def _require_no_own_key(self, text: str | None, file: Path | None) -> None:
        """Raise LoginError for a machine's or bastion's key that OpenSSH cannot take."""
        findings = [openssh_logins.secret_refusal("`ssh_private_key`")] if text else []
        if self.bastion_private_key:
            findings.append(openssh_logins.secret_refusal("`ssh.bastion_private_key`"))
        if file:
            name = Text("{ansible_ssh_private_key_file}")
            findings += openssh_logins.key_file_refusals(name, file)
        if findings:
            raise LoginError(*findings[0], *findings[1:])

    def _pin_host_keys(self, login: Login, history: History) -> Login:
        """Return an OpenSSH login with the pinned host keys of the machine and its bastion."""
        login = replace(login, first_use=self.trust_on_first_use, boot_seconds=self.boot_seconds)
        if bastion := login.bastion:
            # Also look for the bastion in the state under its HostName, because the built-in
            # transport records that name instead of the alias.
            own = self._personal_trust(bastion).config
            of_bastion = history.for_bastion((bastion.host, bastion.port), (own.host, own.port))
            pinned = self._look_up_once(
                (bastion, of_bastion), partial(self._pin_host_keys, bastion, of_bastion)
            )
            login = replace(login, bastion=pinned)
        if login.host_key or self.check_host_keys:
            return self._personal_trust(login, history).pin(login, history)
        return login

    def _personal_trust(self, login: Login, history: History | None = None) -> PersonalTrust:
        own = self._host_config(login.host, login.port or None, login.user or None)
        files = self._known_hosts(own, history)
        return PersonalTrust(own, files, not self.known_hosts, self.init_command)

    def _host_config(self, host: str, port: int | None, user: str | None) -> HostConfig:
        read = partial(config.read_host_config, host, port=port, user=user, home=self.home)
        return self._look_up_once((host, port, user), read)

    def _bastion_config(self, host_config: HostConfig) -> HostConfig | None:
        """Return the configuration of the stack's bastion, or else of the ProxyJump.

        Raises LoginError for several bastions and for a ProxyCommand, because the command provider
        supports only a single bastion.
        """
        jumps = host_config.jumps
        if self.bastion:
            # `sshUser` applies to the bastion too.
            jumps = (replace(self.bastion, user=self.bastion.user or self.user),)
        elif host_config.proxy_command:
            raise _proxy_command_error(host_config)
        if not jumps:
            return None
        *outer, last = jumps
        bastion = self._host_config(last.host, last.port, last.user)
        if outer_bastions := [jump.host for jump in outer or bastion.jumps]:
            raise _several_bastions_error(host_config, bastion, outer_bastions)
        if bastion.proxy_command:
            raise _proxy_command_error(bastion)
        return bastion

    def _bastion_candidates(self, bastion: HostConfig, history: History) -> Candidates:
        """Return the candidates for the login on the bastion. Raises LoginError."""
        file, text = None, self.bastion_private_key
        if not text and (self.bastion or not bastion.identity_files):
            own_key_file = self.bastion.private_key_file if self.bastion else None
            file, text = own_key_file or self.private_key_file, self.private_key
        private_keys = self._keys(bastion, file, text)
        expected = self._host_key(self.bastion_host_key, bastion, None, history)
        return self._candidates(bastion, private_keys, expected, history)

    def _keys(
        self, host_config: HostConfig, file: Path | None, text: str | None, *, is_named: bool = True
    ) -> list[Key]:
        """Return the configured key, or else the keys that `ssh` would try."""
        source, agent = file or text, self.agent_socket

        def look_up() -> list[Key]:
            if source:
                found = keys.named_keys(source, host_config, agent, self.passphrase)
            else:
                found = keys.default_keys(host_config, agent, self.home, self.passphrase)
            if source and is_named:
                return found
            return keys.restrict_unnamed(found, self._storable_keys(), agent)

        # With an SSH agent the lookup runs several programs, so do it once for all hosts that have
        # the same configuration.
        if agent and source:
            shared = source, is_named, host_config.certificate_files, host_config.identity_agent
            return self._look_up_once(shared, look_up)
        if agent and not host_config.identity_agent:
            return self._look_up_once(replace(host_config, name="", host=""), look_up)
        return look_up()

    def _storable_keys(self) -> set[str]:
        """Return the `key_format.identify` of each key that the state has or a setting names."""
        texts = [*self.stored_keys, self.private_key, self.bastion_private_key]
        files = self.private_key_file, self.bastion.private_key_file if self.bastion else None
        for file in filter(None, files):
            # Only a login that uses the file reports that it is unusable.
            with ignoring(LoginError):
                texts.append(keys.read_key(file, None).text)
        return {key_format.identify(text) for text in texts if text}

    def _host_key(
        self,
        given: str | None,
        host_config: HostConfig,
        bastion: HostConfig | None,
        history: History,
    ) -> _Expected:
        for refusal in host_keys.refusals(given or ""):
            raise LoginError(*refusal)
        if given or not self.check_host_keys:
            return given or None, ()
        files = self._known_hosts(host_config, history)
        known = [key for file in files for key in host_keys.known_keys(host_config, file)]
        # Trust on first use applies only if known_hosts has no line for the host, not even an
        # unusable one.
        may_learn = self.trust_on_first_use and history.is_complete
        if not known and (may_learn or (history.has_moved and history.host_key)):
            return history.host_key, ()
        return host_keys.select(host_config, known, files[0], bastion, self.init_command), known

    def _known_hosts(
        self, host_config: HostConfig, history: History | None = None
    ) -> Sequence[Path]:
        """Return the known_hosts files of a host. A new key is added to the first."""
        if self.known_hosts:
            return [self.known_hosts]
        configured = host_config.known_hosts
        is_pinned = history and history.host_key and self.uses_openssh
        may_learn = history and history.is_complete and self.trust_on_first_use
        # If the user's UserKnownHostsFile is /dev/null, read the default known_hosts instead. Do
        # not do so if the key is pinned or may be learned on first use: such a login needs no file,
        # and the default file may be outdated, because the user's `ssh` ignores it.
        if not (is_pinned or may_learn):
            configured = tuple(file for file in configured if file != Path(os.devnull))
        user_files = configured or config.default_known_hosts(self.home)
        return [*user_files, *host_config.global_known_hosts]

    def _candidates(
        self,
        host_config: HostConfig,
        private_keys: Sequence[Key],
        expected: _Expected,
        history: History,
        bastion: Login | None = None,
    ) -> Candidates:
        host_key, known = expected
        account = Login(
            host=host_config.host,
            port=host_config.port,
            user=host_config.user or DEFAULT_USER,
            host_key=host_key,
            bastion=bastion,
            first_use=self.trust_on_first_use,
            boot_seconds=self.boot_seconds,
        )
        may_boot = history.is_new and bool(self.boot_seconds)
        return Candidates(account, private_keys, known, host_keys.name_of(host_config), may_boot)

    def _look_up_once(self, key: Hashable, look_up: Callable[[], _T]) -> _T:
        """Call `look_up` once for each key, and share its result or error among threads."""
        own = Future[_T]()
        shared: Future[_T] = self._shared.setdefault(key, own)
        if shared is own:
            try:
                own.set_result(look_up())
            except BaseException as error:  # noqa: BLE001 - raised below, also in waiting threads
                own.set_exception(error)
        return shared.result()


def _proxy_command_error(host_config: HostConfig) -> LoginError:
    return LoginError(
        host_config.title + " has a ProxyCommand, which the built-in SSH client cannot use",
        USE_OPENSSH,
    )


def _several_bastions_error(
    host_config: HostConfig, bastion: HostConfig, outer_bastions: Sequence[str]
) -> LoginError:
    names = " and ".join([*outer_bastions, bastion.name])
    return LoginError(
        Text(
            "{name} is behind several bastions ({names}), but the built-in SSH client"
            " supports only one",
            name=host_config.name,
            names=names,
        ),
        USE_OPENSSH,
    )
