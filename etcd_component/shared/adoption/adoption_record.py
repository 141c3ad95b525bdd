"""The record of an adoption on a node.

The agent's command `claim`, the first step on a machine, writes the record, and the later steps act
on it. The *former unit* is the systemd unit that ran the member before. A *hand-back* returns the
member to that unit.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

CLAIMED, SWITCHING, SWITCHED = "claimed", "switching", "switched"
RETURNING, FINISHED = "returning", "finished"


@dataclass(frozen=True)
class NodeAdoption:
    """The member that is adopted, the adoption's progress, and what is needed to undo it."""

    cluster_id: str
    """The ID of the adopted cluster, in hex."""
    stage: str = CLAIMED
    """How far the adoption has got on this node.

    - CLAIMED: the former unit runs the member.
    - SWITCHING: either unit may run the member.
    - SWITCHED: this package's unit runs the member.
    - RETURNING: the member is being handed back to the former unit.
    - FINISHED: all members have switched, and all steps have run.
    """
    has_finished: bool = False
    """Whether `stage` has ever been FINISHED.

    A hand-back sets the stage to RETURNING. If the hand-back is interrupted and a repair undoes it,
    this flag makes the stage go back to FINISHED instead of SWITCHED.
    """
    origin: str = "other"
    """Who installed the member: `pigsty`, `other`, or `ours` (etcd-node, for another stack)."""
    unit: str = ""
    """The former unit: the systemd unit that ran the member before the adoption."""
    was_enabled: bool = True
    user: str = ""
    """The system user that ran etcd before the adoption."""
    program: str = ""
    """The path of the etcd binary that the former unit runs."""
    version: str = ""
    """The release of etcd that the former unit ran. This package's unit may run a later one."""
    cert_file: str = ""
    """The path of the certificate that the former unit served on the client port.

    The other `_file` fields are the paths of its key and CA, and of the same files for the peer
    port.
    """
    key_file: str = ""
    ca_file: str = ""
    peer_cert_file: str = ""
    peer_key_file: str = ""
    peer_ca_file: str = ""
    former_files: list[str] = field(default_factory=list)
    """The files that the former unit reads. `Paths.former` holds copies of them."""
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
        """Whether the former unit runs the member, or may run it."""
        return self.is_foreign and self.stage not in {SWITCHED, FINISHED}

    def with_stage(self, stage: str) -> NodeAdoption:
        """Return a copy at `stage`. SWITCHED becomes FINISHED if the adoption finished before."""
        has_finished = self.has_finished or stage == FINISHED
        stage = FINISHED if has_finished and stage == SWITCHED else stage
        return replace(self, stage=stage, has_finished=has_finished)
