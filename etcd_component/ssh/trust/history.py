"""What the state knows of a machine's SSH server."""

from dataclasses import dataclass, replace

from etcd_component.model.login import Login


@dataclass(frozen=True, slots=True)
class History:
    """What the state knows of a machine."""

    is_complete: bool = False
    """False if it may have a pinned host key that cannot be read: then no use is the first."""
    is_new: bool = False
    """Whether the update installs it from scratch, so that it may still boot."""
    host_key: str | None = None
    bastions: tuple[Login, ...] = ()
    """All recorded bastions, its own first."""
    has_moved: bool = False
    """Whether it had another address before, for which its host key was accepted."""
    principal: str = ""
    """The name that its certificate must have, if `host_key` is that of a CA."""

    def pinning(self, login: Login | None) -> "History":
        """Return the same with the host key of a recorded login, or without one."""
        if login is None:
            return replace(self, host_key=None, principal="")
        return replace(self, host_key=login.host_key, principal=login.principal)

    def of_bastion(self, *places: tuple[str, int]) -> "History":
        """Return the same for its bastion, which may be recorded under several hosts and ports."""
        pinned = (e for e in self.bastions if e.host_key and (e.host, e.port) in places)
        return replace(self, bastions=(), has_moved=False).pinning(next(pinned, None))
