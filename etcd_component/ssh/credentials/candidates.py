"""The private keys and host keys that a login may use, and the choice among them."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from etcd_component.model.login import Login
from etcd_component.ssh.credentials import trial
from etcd_component.ssh.credentials.keys import Key
from etcd_component.ssh.trust import host_keys


@dataclass(frozen=True, slots=True)
class Candidates:
    """What this machine's settings and files say about a login, before any connection."""

    account: Login
    """The login with the preferred host key, and without a private key."""
    keys: Sequence[Key]
    """The private keys to try, in order."""
    known: Sequence[host_keys.KnownKey]
    """The machine's lines in known_hosts; empty if its host key did not come from there."""
    known_as: str
    """The machine's name in known_hosts."""
    may_boot: bool
    """Whether the machine may still be booting, so that no trial login is made."""

    def with_all_keys(self) -> Login:
        """Return the login with all candidate private keys and host keys, without connecting."""
        login = self._login(self.account.host_key)
        others = (key for key in host_keys.usable_keys(self.known) if key != login.host_key)
        return replace(login, other_host_keys=tuple(others))

    def narrow(self) -> Login:
        """Return the login with the machine's host key and the private key that it accepts.

        The machine is contacted only if either key is in doubt. Raises LoginError.
        """
        account, known = self.account, self.known
        login = self._login(
            host_keys.choose_expected(account, known) if known else account.host_key
        )
        first, *others = self.keys
        if (others or first.certificate or first.if_refused) and not self.may_boot:
            return trial.accepted_login(login, self.keys)
        return login

    def _login(self, host_key: str | None) -> Login:
        first, *others = (
            replace(
                self.account,
                private_key=key.text,
                private_key_passphrase=key.passphrase,
                agent=key.text is None,
                unnamed_key=key.name if key.is_unnamed else "",
                host_key=host_key,
            )
            for key in self.keys
        )
        files = tuple(dict.fromkeys(str(key.file) for key in self.known if key.text == host_key))
        name = self.known_as if files else ""
        return replace(first, alternatives=tuple(others), known_in=files, known_as=name)
