"""When the nodes defragment their members by themselves."""

from dataclasses import dataclass
from typing import Final

from etcd_component.etcd_api.auth import ROOT
from etcd_component.model.rbac import User

USER: Final = "etcd-defrag"
"""The etcd user with which the nodes' systemd timers for defragmentation log in."""


@dataclass(frozen=True, slots=True)
class Defrag:
    """The rule of `etcd_defrag`."""

    min_free_percent: int = 50
    """The share of a member's database file that must be free for a defragmentation."""
    min_free_size: int = 100 * 1024**2
    """The bytes of a member's database file that must also be free for a defragmentation."""
    window: str = ""
    """When a defragmentation may start, as `HH:MM-HH:MM`; empty for any time.

    The window may cross midnight.
    """
    time_zone: str = "UTC"
    compact: bool = False
    """Whether all history is dropped when data and history fill 80 % of the quota."""
    password_generation: int = 1
    """Counter: a higher value generates a new password for the etcd user `USER`."""

    @property
    def user(self) -> User:
        """The etcd user of the nodes' timers.

        It has the role root, which etcd requires to defragment, compact and disarm alarms.
        """
        return User(USER, (ROOT,), None, self.password_generation)
