"""What the state knows of a machine's SSH server."""

from dataclasses import dataclass, replace

from etcd_component.model.login import Login


@dataclass(frozen=True, slots=True)
class History:
    """What the state knows of a machine."""

    is_complete: bool = False
    """Whether the state could be read well enough to know of any recorded host key.

    If not, trust on first use is disabled, because it could accept a key other than the recorded
    one.
    """
    is_new: bool = False
    """Whether the update installs the machine from scratch, so that it may still be booting."""
    host_key: str | None = None
    """The machine's host key or host CA as recorded in the state; None if there is none."""
    bastions: tuple[Login, ...] = ()
    """All recorded bastions, beginning with this machine's."""
    has_moved: bool = False
    """Whether the machine had another address when its host key was accepted."""
    principal: str = ""
    """The name that the host certificate must have, if `host_key` is a CA."""

    def with_host_key_of(self, login: Login | None) -> "History":
        """Return a copy with the host key of a recorded login, or with none."""
        if login is None:
            return replace(self, host_key=None, principal="")
        return replace(self, host_key=login.host_key, principal=login.principal)

    def for_bastion(self, *places: tuple[str, int]) -> "History":
        """Return the history of the bastion, which may be recorded under any of `places`."""
        pinned = (e for e in self.bastions if e.host_key and (e.host, e.port) in places)
        return replace(self, bastions=(), has_moved=False).with_host_key_of(next(pinned, None))
