"""The record of an adoption on a node. Once `claim` has written it, it drives all other steps."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

CLAIMED, SWITCHING, SWITCHED = "claimed", "switching", "switched"
RETURNING, FINISHED = "returning", "finished"


@dataclass(frozen=True)
class NodeAdoption:
    """What is adopted, how far that has come, and what is needed to undo it."""

    cluster_id: str
    """Hexadecimal."""
    stage: str = CLAIMED
    """CLAIMED: the former unit has the member. SWITCHING: either may have it. SWITCHED: ours has.
    RETURNING: it is being put back. FINISHED: all members have switched, and all steps have run."""
    has_finished: bool = False
    """Whether it was ever FINISHED: a hand-back may be interrupted, and undone by a repair."""
    origin: str = "other"
    """`pigsty`, `other`, or `ours` for a member that etcd-node installed for another stack."""
    unit: str = ""
    """The former unit."""
    was_enabled: bool = True
    user: str = ""
    """The user of the former etcd."""
    program: str = ""
    """The path of the former etcd."""
    version: str = ""
    """The release of the former etcd. Our unit may run a later one."""
    cert_file: str = ""
    """Like `key_file` and `ca_file`, what the former member uses on its client port."""
    key_file: str = ""
    ca_file: str = ""
    peer_cert_file: str = ""
    peer_key_file: str = ""
    peer_ca_file: str = ""
    former_files: list[str] = field(default_factory=list)
    """What the former unit reads. `Paths.former` has copies."""
    owners: dict[str, list[int]] = field(default_factory=dict)
    """User, group and mode of the data directory and of /etc/etcd before the adoption, by path."""

    @property
    def is_pending(self) -> bool:
        """Whether the adoption has not finished on this node."""
        return self.stage != FINISHED

    @property
    def is_foreign(self) -> bool:
        """Whether another tool installed the member, so that there is a former unit."""
        return self.origin != "ours"

    @property
    def awaits_switch(self) -> bool:
        """Whether the former unit has the member, or may have it."""
        return self.is_foreign and self.stage not in {SWITCHED, FINISHED}

    def at(self, stage: str) -> NodeAdoption:
        """The record with another stage."""
        has_finished = self.has_finished or stage == FINISHED
        stage = FINISHED if has_finished and stage == SWITCHED else stage
        return replace(self, stage=stage, has_finished=has_finished)
