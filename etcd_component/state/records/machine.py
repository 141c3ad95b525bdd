"""The part of the record that an instance's machine and a monitor's machine have in common.

It consists of a login and a claim. An update claims a machine before it installs anything there, so
that no other stack can change the machine.
"""

from dataclasses import dataclass, field

from etcd_component.model import Login


@dataclass(frozen=True, slots=True)
class Counters:
    """The values of `etcd_rejoin`, `etcd_repair` and the restore's number that a step ran with."""

    rejoin: int = 0
    repair: int = 0
    restored: int = 0


@dataclass(frozen=True, slots=True)
class ClaimRecord:
    """The claim of a node, and what its uninstall will do."""

    agent: str
    """The SHA-256 of the installed agent, our program on the node."""
    counters: Counters
    first_address: str
    """Where the node was claimed, before any move; empty if unknown."""
    data_dir: str
    uninstall_removes: tuple[str, ...]
    """What an uninstall deletes in addition: `data`, `software`, both or neither."""
    skips_final_snapshot: bool
    login: Login | None = field(repr=False)
    """The SSH login with which the node was claimed; None if it cannot be decrypted."""
    prunes: tuple[str, ...] = ()
    """The undeclared optional services that the claim removed, if the node had them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MachineRecord:
    """A machine after the last update."""

    was_reached: bool = False
    """Whether an update has logged in to the machine, which comes before the claim."""
    first_login: Login | None = field(default=None, repr=False)
    """The SSH login of the first step on the machine, which runs before the claim.

    After an interrupted update it may differ from the claim's login.
    """
    claim: ClaimRecord | None = None
    lost: bool = False
    """Whether the machine was marked lost (`etcd_lost`), so that its removal runs nothing."""
    retained: bool = False
    """Whether the program's `retain_on_delete` keeps Pulumi from uninstalling the machine."""
    deleted_with: str = ""
    """The name of the resource in the program's option `deleted_with`, or empty.

    Pulumi skips the uninstall if that resource is deleted too.
    """

    @property
    def is_claimed(self) -> bool:
        """Whether an update has claimed the machine, and so has installed something on it."""
        return self.claim is not None

    @property
    def first_address(self) -> str:
        """The address at which the machine was claimed, before any move; empty if unknown."""
        return self.claim.first_address if self.claim else ""

    @property
    def claimed_with(self) -> Login | None:
        """The login that an uninstall would use; None without a claim, or if it is encrypted."""
        return self.claim.login if self.claim else None

    @property
    def pinned_login(self) -> Login | None:
        """The login with the recorded host key: the claim's, or else `first_login`."""
        return self.claim.login if self.claim else self.first_login

    @property
    def removes_data(self) -> bool:
        """Whether an uninstall deletes the data (`etcd_rm_data` at the last update)."""
        return self.claim is not None and "data" in self.claim.uninstall_removes
