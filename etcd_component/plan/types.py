"""Values for what an update does. The preview describes them, and the resources register them.

`plan.build` creates them, even for an edit that a check then refuses. Terms:

- A *step* is one command that Pulumi runs on a machine, and records as a resource.
- The *claim* is the step that marks a machine as this stack's, and installs the *agent*, the
  program that the other steps run.
- The *rollout* is the step that restarts a member if its files have changed.
- The *founders* are the voters with which a cluster is created.
- A *service* is an optional part of a node, such as the backup timer.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.advice.message import Message
from etcd_component.model import Cluster, Instance, Node, Restore
from etcd_component.model.adoption import Adoption
from etcd_component.model.errors import ConfigurationError
from etcd_component.plan.access.types import AccessPlan, ClientNeed, DisconnectPlan
from etcd_component.plan.delivery.types import Deferral, DeliveryPlan
from etcd_component.plan.observations import Observations
from etcd_component.plan.pki.types import PkiPlan, TrustChange
from etcd_component.plan.run_context import RunContext
from etcd_component.plan.settings.types import BackupFirstPlan, SettingsPlan, TimersPlan, ZonesPlan
from etcd_component.shared.members.configuration import hides_client_url
from etcd_component.shared.operations.operations import MAY_RECOVER, Operation
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.left_behind import LeftBehind
from etcd_component.state.records.stack import StackRecord

if TYPE_CHECKING:  # The status uses the plan's types, and needs no reader of the inventory.
    from etcd_component.inventory import Configuration

# ---- members


class MemberAction(Enum):
    """What the update does to the membership of a declared instance."""

    FOUND = auto()
    """The instance is part of a new cluster."""
    JOIN = auto()
    ADOPT = auto()
    KEEP = auto()
    """The member stays. It may also restart, rejoin, move or be repaired."""
    SKIP = auto()
    """The member stays, but the update leaves it out because its machine is down."""
    REMOVE_LOST = auto()
    IGNORE_LOST = auto()
    """An earlier update has removed the lost member."""


class MemberFiles(NamedTuple):
    """The `etcd.yaml` and the systemd unit that a member runs with."""

    config: str
    unit: str


@dataclass(frozen=True, slots=True)
class MovePlan:
    """A member's change of address, in this update or an earlier one.

    The steps of an earlier move remain in the state, so that move is still planned.
    """

    begins: bool
    is_pending: bool
    """The cluster may not know the new peer URL yet."""
    expects_data_from: str
    """The member's former address, if the node must find the member's data on the new one.

    Empty if the node need not check for that data.
    """


@dataclass(frozen=True, slots=True)
class NodePlan:
    """How the update claims and prepares the machine of an instance."""

    is_new: bool
    """No update has claimed this machine yet."""
    is_reinstalled: bool
    """The update uploads all files, because the machine may lack any of them."""
    is_half_removed: bool
    """The removal of the instance was begun and then undone.

    The removal may have deleted the agent or left services behind, so the claim runs again.
    """
    prunes: tuple[str, ...]
    """The services that the claim removes, because they are neither declared nor in the state."""
    needs_guard_first: bool
    """The machine may hold a member that lacks its step `guard`, which blocks an uninstall.

    The update then blocks the uninstall before it claims the machine.
    """
    needs_age: bool
    """The machine needs the program `age`, because it encrypts or decrypts backups."""
    claimed_agent: str
    """The checksum of the agent with which the machine was last claimed; empty if it never was."""
    first_address: str
    """The address by which the claim identifies the machine. It stays the same after a move."""
    corrects_address: bool
    """An earlier update tried to install the instance at another address, and it never joined."""
    origin: tuple[str, ...]
    """The address, data directory and role (voter or learner) with which the instance joins.

    The state keeps them, so that later changes can be refused.
    """
    corrects_origin: bool
    """The instance never joined, and gets another address, data directory or role than before."""
    changes_resource_ids: bool
    """The machine comes from other Pulumi resources than in the last update."""
    data_notices: tuple[str, ...]
    """The recorded names of the resources whose names tell a preview what happens to the data.

    The update renames those resources when needed, so that Pulumi does not show them as deleted.
    """


@dataclass(frozen=True, slots=True)
class MemberPlan:
    """The plan for one declared instance."""

    instance: Instance
    action: MemberAction
    node: NodePlan
    files: MemberFiles = field(repr=False)
    """The rendered configuration file and systemd unit."""
    peers: str
    """The members that a join contacts, as `name=peer-url,...`, including those that will leave."""
    rejoin_peers: str
    """The other declared members; during a rejoin, they are repeated with their former ports."""
    former_peer_ports: tuple[int, ...]
    """The other peer ports at which the member may listen until its rollout."""
    resumes_bootstrap: bool
    """The instance was waiting for other founders when the last update ended."""
    is_promoted: bool
    was_hidden: bool
    """Before the update, the member is a learner that hides its client URL from Patroni."""
    changes_only_url_form: bool
    """The learner's files differ from its last rollout only in the form of its client URL."""
    starts_early: bool
    """If the member's etcd is stopped, the update starts it before any join, restart or removal."""
    restarts: bool
    """Whether the member is expected to restart.

    Only checks and messages rely on this, because the agent decides on the node.
    """
    raises_quota: bool
    """The member's installed configuration has a lower quota than the declared one."""
    repeats_rollout: bool
    """Whether the rollout must run again, because an interrupted update installed other files."""
    rejoins: bool
    """The member joins again, to replace lost or corrupt data with that of the others."""
    repairs: bool
    """Whether this update begins a repair, in the step that claims the node."""
    is_rejoin_raised: bool
    """`etcd_rejoin` is higher than when the member last joined.

    This differs from `rejoins`, which after a destroy is also true for an unchanged value.
    """
    is_repair_raised: bool
    """`etcd_repair` has grown since the member joined, so a repair begins or continues."""
    move: MovePlan | None
    move_number: int
    """How often the member has changed its address, including in this update."""

    @property
    def name(self) -> str:
        """The name of the instance."""
        return self.instance.name

    @property
    def is_hidden(self) -> bool:
        """Whether the member's configuration hides its client URL from Patroni."""
        return hides_client_url(self.files.config)

    @property
    def begins_move(self) -> bool:
        """Whether the member has another address than in the last update."""
        return self.move is not None and self.move.begins

    @property
    def is_moving(self) -> bool:
        """Whether the update begins or continues a move of the member."""
        return self.move is not None and self.move.is_pending and not self.instance.lost


@dataclass(frozen=True, slots=True)
class UndeclaredMember:
    """A member that is no longer declared, so that Pulumi deletes it at the end of the update."""

    name: str
    node: Node | None
    """The member's node; None if the login in the state cannot be decrypted."""
    is_retained: bool
    """With `retain_on_delete`, Pulumi only forgets the member, which stays in its cluster."""


@dataclass(frozen=True, slots=True)
class Removal:
    """The removal of a member that cannot leave by itself. The instance `through` removes it."""

    name: str
    peer_url: str
    through: str
    is_done: bool = False


@dataclass(frozen=True, slots=True)
class BootstrapPlan:
    """Whether and how the founding members form the cluster, which happens only once."""

    is_allowed: bool
    """Whether the founders may form a cluster.

    They may not if the cluster is adopted or has survived a destroy. Instances can then only join.
    """
    is_first_attempt: bool
    """No earlier update can have started a member of this cluster."""
    is_corrected: bool
    """The update replaces the recorded founders, none of which has joined."""


def names_of(members: Iterable[MemberPlan | UndeclaredMember | Instance]) -> list[str]:
    """Return the names of these members in their order."""
    return [each.name for each in members]


# ---- restore, destroy and adoption


@dataclass(frozen=True, slots=True)
class RestorePlan:
    """A restore, which replaces all data of the cluster."""

    wanted: Restore
    seed: str
    """The instance that restores the data. The others then join it."""
    request: str
    """A digest of `from` in `etcd_restore`.

    A later attempt compares it, to find out whether the user has corrected `from`.
    """
    begun_at: str
    """The seed of an interrupted attempt; empty if there was none."""
    begun_source: str
    """The backup or kept data that an interrupted attempt has prepared; empty if none.

    The restore continues with that source, even if a newer backup exists.
    """
    backs_up_first: bool
    to_fence: tuple[Instance, ...]
    """The lost members, which the restore cannot stop.

    The user must keep their machines from serving the former data.
    """
    declared_scopes: tuple[str, ...]
    """Prefixes of Patroni's clients. Their election is blocked even if the backup lacks them."""
    known_scopes: tuple[str, ...]
    """The prefixes of the scopes that were found, and of the other declared ones."""
    expected_blocks: tuple[str, ...]
    """Those of `known_scopes` whose current keys were not found on most voters."""


@dataclass(frozen=True, slots=True)
class FencingPlan:
    """The machines that miss a restore, and must not serve their former data."""

    left_behind: tuple[LeftBehind, ...]
    """The machines that may still have data from before a restore, after the update."""
    returning: tuple[Instance, ...]
    """The members that were lost during the last restore, and are no longer marked as lost."""


@dataclass(frozen=True, slots=True)
class UnfinishedDestroy:
    """A destroy that has failed or was interrupted. The update brings the cluster back."""

    uninstalled: tuple[Instance, ...]
    """The instances that the update installs again."""
    survivors: tuple[str, ...]
    """The members that the destroy has not uninstalled. Some may no longer be declared."""


@dataclass(frozen=True, slots=True)
class AdoptionPlan:
    """The takeover of a running cluster, by this update or an earlier one."""

    found: Adoption
    is_pending: bool
    has_begun: bool
    """An earlier update has claimed a node."""
    is_corrected: bool
    """An earlier attempt was recorded but claimed no node, so `found` replaces its record."""
    enables_auth: bool
    """The cluster came without authentication, and has it after the update."""
    orders_guards: bool
    """Whether the members' steps `guard`, which block an uninstall, depend on each other.

    During an adoption, deleting such a step restarts its member, so Pulumi must delete one at a
    time. The dependencies stay after the adoption, unless the update lifts `etcd_safeguard` or
    follows an unfinished destroy.
    """
    notified: frozenset[str]
    """The instances whose nodes already know that the adoption is finished."""


# ---- the whole update


class Mode(Enum):
    """The stage in which an update finds its cluster. A restore can come with any stage."""

    CREATE = auto()
    """The cluster has no member."""
    ADOPT = auto()
    UPDATE = auto()


@dataclass(frozen=True, slots=True)
class OperationRequest:
    """An operation that an update begins, continues or reverts.

    `plan.conflicts` checks it against the table of operations, the rules for which operations must
    wait for others.
    """

    operation: Operation
    denial: str
    """The first words of the operation's refusal, such as "etcd-4 cannot join"."""
    names: tuple[str, ...] = ()
    """The instances, users or roles that the operation concerns; empty for the whole cluster."""


@dataclass(frozen=True, slots=True)
class ClusterPlan:
    """What the update does to one cluster."""

    cluster: Cluster
    previous: ClusterRecord
    """The record of the last update.

    Checks and messages may read it, but the steps in `resources` must not.
    """
    now: float
    """The time for which the plan holds, in seconds since 1970."""
    mode: Mode
    bootstrap: BootstrapPlan
    members: Mapping[str, MemberPlan]
    """The plan of each declared instance, by name, in the order of their numbers."""
    undeclared: tuple[UndeclaredMember, ...]
    lost_removals: tuple[Removal, ...]
    unjoined_removals: tuple[Removal, ...]
    """The instances that never joined, but that the cluster may list under an outdated peer URL."""
    deletes_instances: bool
    """Pulumi deletes the resources of an instance, which need not be a member."""
    restore: RestorePlan | None
    restore_number: int
    """The number of the last restore, pending or not; 0 without one.

    The number is an option of the steps' commands, so a new restore makes Pulumi run the steps
    again.
    """
    abandoned_restore: int
    """The number of the unfinished restore that the update gives up; 0 without one."""
    deletes_former_data: bool
    """The nodes delete the data that they have kept from before the last restore."""
    fencing: FencingPlan
    unfinished_destroy: UnfinishedDestroy | None
    adoption: AdoptionPlan | None
    pki: PkiPlan
    access: AccessPlan
    settings: SettingsPlan
    zones: ZonesPlan
    timers: TimersPlan
    backup_first: BackupFirstPlan
    delivery: DeliveryPlan
    operations: tuple[OperationRequest, ...] = ()
    """The operations to check against the table of operations.

    This field and those below it, except `deferral`, are derived from the fields above.
    """
    client_needs: tuple[ClientNeed, ...] = ()
    disconnects: DisconnectPlan = field(default_factory=DisconnectPlan)
    trust_change: TrustChange = field(default_factory=TrustChange)
    reads_clock: bool = False
    """A step needs the present time of the machine that runs Pulumi."""
    hides_learners_first: bool = False
    """Whether the learners that are hidden from Patroni restart before the voters.

    `plan.members.hidden_learners` says when they restart after the voters.
    """
    deferral: Deferral | None = None
    """What the update leaves pending because a Patroni may be unable to log in again.

    A preview does not set this field, and so shows all steps.
    """

    @property
    def place(self) -> str:
        """The place of a problem that concerns the whole cluster."""
        return f"cluster {self.cluster.name}"

    @property
    def has_operation(self) -> bool:
        """Whether the update begins an operation, or meets one that is half done."""
        return bool(self.operations or self.previous.under_way)

    @property
    def may_recover_cluster(self) -> bool:
        """Whether the update restores, ends an unfinished restore or destroy, or has an expired CA.

        `plan.recovery` decides from observations whether that is a recovery.
        """
        return bool(
            self.restore or self.abandoned_restore or self.unfinished_destroy or self.pki.expired_ca
        )

    @property
    def may_recover(self) -> bool:
        """Whether the update may be needed to bring back a member, writes or the quorum.

        This follows from the edit alone, so the order of resources may depend on it. Refusals for
        Patroni's sake use `plan.recovery`.
        """
        asked = {each.operation for each in self.operations} | self.previous.under_way
        return bool(
            self.may_recover_cluster or asked & MAY_RECOVER or self.members_to(MemberAction.SKIP)
        )

    def members_to(self, *actions: MemberAction) -> list[MemberPlan]:
        """Return the members that have one of these actions."""
        return [each for each in self.members.values() if each.action in actions]

    @property
    def present(self) -> list[MemberPlan]:
        """The instances that are not lost."""
        return [each for each in self.members.values() if not each.instance.lost]

    @property
    def joining(self) -> list[MemberPlan]:
        """The instances that become members."""
        return self.members_to(MemberAction.FOUND, MemberAction.JOIN, MemberAction.ADOPT)

    @property
    def staying(self) -> list[MemberPlan]:
        """The instances that are members before and after the update."""
        return self.members_to(MemberAction.KEEP, MemberAction.SKIP)

    @property
    def restart_order(self) -> list[MemberPlan]:
        """All instances, in the order of their rollouts."""
        hidden = [each for each in self.members.values() if each.is_hidden]
        others = [each for each in self.members.values() if not each.is_hidden]
        # An update with a `deferral` only repairs the cluster. A broken learner must not block that
        # repair, so put the hidden learners last.
        is_first = self.hides_learners_first and not self.deferral
        return [*hidden, *others] if is_first else [*others, *hidden]

    @property
    def restarting(self) -> list[MemberPlan]:
        """The members that restart, in the order of their restarts."""
        return [each for each in self.restart_order if each.restarts]

    @property
    def rejoining(self) -> list[MemberPlan]:
        """The members that get the data of the others if their own is lost or corrupt."""
        return [each for each in self.staying if each.rejoins]

    @property
    def lost(self) -> list[MemberPlan]:
        """The instances that are lost, including those that were removed before."""
        return self.members_to(MemberAction.REMOVE_LOST, MemberAction.IGNORE_LOST)

    @property
    def leaving(self) -> list[UndeclaredMember]:
        """The undeclared members that really leave, because Pulumi does not retain them."""
        return [each for each in self.undeclared if not each.is_retained]

    @property
    def moving(self) -> list[MemberPlan]:
        """The members whose move the update begins or continues."""
        return [each for each in self.members.values() if each.is_moving]

    @property
    def adopting(self) -> Adoption | None:
        """The adoption that the update begins or continues, or None."""
        return self.adoption.found if self.adoption and self.adoption.is_pending else None


@dataclass(frozen=True, slots=True)
class StackPlan:
    """What the update does to the clusters of one configuration."""

    configuration: "Configuration"
    previous: StackRecord
    now: float
    clusters: tuple[ClusterPlan, ...]
    run: RunContext = field(default_factory=RunContext)
    observed: Observations = field(default_factory=Observations, repr=False)
    refusals: tuple[Message, ...] = ()
    """The refusals from the stages of checks that `checks.run_stages` has run."""
    warnings: tuple[Message, ...] = ()

    @property
    def errors(self) -> list[ConfigurationError]:
        """The refusals in their public form."""
        return [ConfigurationError(each.place, each.text, each.remedy) for each in self.refusals]

    def cluster(self, name: str) -> ClusterPlan:
        """Return the plan of a cluster that the configuration declares."""
        (found,) = (each for each in self.clusters if each.cluster.name == name)
        return found
