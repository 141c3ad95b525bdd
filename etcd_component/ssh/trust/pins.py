"""Chooses the pin of an OpenSSH login: the one host key or host CA that the login accepts.

The pin comes from the stack's settings, else from the state, else from what the local user trusts.
The state comes before the user, because a login must be the same for everyone who runs an update.
"""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from etcd_component.advice.text import Text, either
from etcd_component.debug_log.errors import ignoring
from etcd_component.model.login import AUTHORITY, Login
from etcd_component.ssh.credentials.key_format import fingerprint, is_public_key
from etcd_component.ssh.diagnosis.equal_failures import quoted
from etcd_component.ssh.errors import InspectionError, LoginError
from etcd_component.ssh.settings.config import DEFAULT_PORT, HostConfig
from etcd_component.ssh.trust import handshake, host_keys
from etcd_component.ssh.trust.history import History
from etcd_component.ssh.trust.host_keys import KnownKey

_PREFERRED = (*host_keys.HOST_KEY_TYPES, host_keys.RSA, AUTHORITY.strip())
"""The kinds of pins, in order of preference.

A CA is last, because its pattern may cover hosts that have no certificate.
"""


@dataclass(frozen=True, slots=True)
class PersonalTrust:
    """What the local user trusts for one machine or bastion."""

    config: HostConfig
    files: Sequence[Path]
    """The known_hosts files. A new key is to be added to the first."""
    is_own: bool
    """Whether the user's SSH configuration may vouch for a host key that `files` lack.

    An example is KnownHostsCommand. False if the stack names the only known_hosts file to use.
    """
    init_command: str = ""

    def pin(self, login: Login, history: History) -> Login:
        """Return the login with its pin, or without one before a first use.

        The machine is contacted only if neither the state nor a single line of known_hosts decides.
        Raises LoginError.
        """
        known = self._lines(self.config)
        usable, revoked = _usable_pins(known), _revoked_keys(known)
        pin = login.host_key or history.host_key
        key = (pin or "").removeprefix(AUTHORITY)
        if key in revoked and (login.host_key or not usable):
            raise LoginError(
                Text(
                    "{file} has revoked the pinned key {key} of {address}",
                    file=revoked[key],
                    key=fingerprint(key),
                    address=login.host,
                ),
                "give the machine another host key or certificate, and trust that instead",
            )
        if login.host_key:
            return self._with_pin(login, login.host_key, known, history)
        rivals = [each for each in usable if pin and _kind(each) == _kind(pin)]
        if pin and key not in revoked and (pin in rivals or not rivals):
            return self._with_pin(login, pin, known, history)
        if pin and key not in revoked and pin.startswith(AUTHORITY):
            # The state has one CA, but known_hosts has only other CAs for this host. Their patterns
            # may cover the host by chance, so switch to one of them only if it has signed the
            # host's certificate.
            return self._with_pin(
                login, self._find_verifying_pin(login, rivals) or pin, known, history
            )
        candidates = [*dict.fromkeys([*rivals, *usable])]
        if chosen := self._choose_pin(login, candidates):
            return self._with_pin(login, chosen, known, history)
        # Trust on first use applies only if known_hosts has no line for the host, not even a
        # revoked one.
        if login.first_use and history.is_complete and not known:
            return login
        fix = self._login_fix(login)
        raise host_keys.unknown_key_error(self.config, known, self.files[0], fix, self.init_command)

    def knows(self, login: Login) -> bool:
        """Return whether the user already trusts a host key of the machine."""
        return bool(_usable_pins(self._lines(self.config)) or self._choose_pin(login, ()))

    def _lines(self, config: HostConfig) -> list[KnownKey]:
        return [key for file in self.files for key in host_keys.known_keys(config, file)]

    @property
    def _principal(self) -> str:
        """The name for which the user's `ssh` checks a certificate."""
        return self.config.host_key_alias or self.config.host

    def _with_pin(
        self, login: Login, pin: str, known: Sequence[KnownKey], history: History
    ) -> Login:
        if pin.startswith(AUTHORITY):
            # After a change of address, expect a certificate for the machine's new name instead of
            # the recorded one.
            is_outdated = history.has_moved and (login.host_key or pin in _usable_pins(known))
            recorded = "" if is_outdated else history.principal
            return replace(login, host_key=pin, principal=recorded or self._principal)
        files = tuple(dict.fromkeys(str(key.file) for key in known if key.text == pin))
        name = host_keys.name_of(self.config) if files else ""
        return replace(login, host_key=pin, principal="", known_in=files, known_as=name)

    def _choose_pin(self, login: Login, candidates: Sequence[str]) -> str | None:
        """Return the pin that verifies the machine, or else the first candidate."""
        first = next(iter(candidates), None)
        if len(candidates) == 1 or not (candidates or self.is_own):
            return first
        return self._find_verifying_pin(login, candidates) or first

    def _find_verifying_pin(self, login: Login, candidates: Sequence[str]) -> str:
        """Connect, and return the pin that verifies the host key; empty if none is found."""
        first = next(iter(candidates), None)
        offer = replace(
            login, host_key=first, other_host_keys=tuple(candidates[1:]), principal=self._principal
        )
        with ignoring(InspectionError):
            if seen := handshake.fetch_trusted_key(offer):
                return self._pin_for_fingerprint(seen, login, candidates)
        return ""

    def _pin_for_fingerprint(
        self, seen: handshake.Verified, login: Login, candidates: Sequence[str]
    ) -> str:
        """Return the pin for a key of which `ssh` has logged only the fingerprint."""
        # Read known_hosts again, because a proxy command may have added keys during the connection.
        # Also look up the name without its port, as `ssh` does.
        configs = self.config, replace(self.config, port=DEFAULT_PORT)
        lines = candidates or _usable_pins([key for each in configs for key in self._lines(each)])
        wanted = bool(seen.authority), seen.authority or seen.fingerprint
        for line in lines:
            if (line.startswith(AUTHORITY), fingerprint(line)) == wanted:
                return line
        # KnownHostsCommand or DNS has verified the key, so it is in no file. Fetch it from the
        # machine.
        key, _ = handshake.fetch_host_key(login, seen.key_type)
        return key if key and fingerprint(key) == seen.fingerprint else ""

    def _login_fix(self, login: Login) -> str:
        words = ["ssh", "-o", "StrictHostKeyChecking=ask"]
        if not self.is_own or self.config.discards_host_keys:
            words += ["-o", f'UserKnownHostsFile="{self.files[0]}"']
        words += ["-o", login.bastion.as_proxy] if login.bastion else []
        words += ["-p", str(login.port)] if login.port else []
        words += ["-l", login.user] if login.user else []
        return either("", "set `host_key` (for a bastion `ssh.bastion_host_key`), or ") + Text(
            "run `{command}`, and accept the key if"
            " `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` (or `_ecdsa_`, `_rsa_`) prints"
            " the same fingerprint on the machine",
            command=quoted(shlex.join([*words, login.host, "true"]), login.host),
        )


def _kind(pin: str) -> str:
    return pin.split(maxsplit=1)[0]


def _revoked_keys(known: Sequence[KnownKey]) -> dict[str, Path]:
    return {key.text: key.file for key in known if key.marker == "@revoked"}


def _usable_pins(known: Sequence[KnownKey]) -> list[str]:
    """Return the lines that are not revoked, as pins, with the preferred one first."""
    revoked = _revoked_keys(known)
    pins = (
        f"{key.marker} {key.text}" if key.marker else key.text
        for key in known
        if key.text not in revoked and is_public_key(key.text)
    )
    usable = (pin for pin in dict.fromkeys(pins) if _kind(pin) in _PREFERRED)
    return sorted(usable, key=lambda pin: _PREFERRED.index(_kind(pin)))
