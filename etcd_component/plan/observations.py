"""What `observe` has found on machines and in files, for the checks to judge.

The observations are made in the *review*, the planning and checking before an update changes
anything. A *claim* is the file that marks a machine as belonging to this stack.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from etcd_component.model import Instance, Login, Node
from etcd_component.plan.patroni.wait_types import Wait
from etcd_component.render.client_files import ClientBundle
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.adoption.found import Found
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import DeliveryReport
from etcd_component.ssh.connections.probe import Answer
from etcd_component.ssh.diagnosis.failures import Failure
from etcd_component.ssh.sudo.sudo_listing import Account, SudoSettings
from etcd_component.state.records.secrets_provider import SecretsProvider
from etcd_component.state.records.shortage import Shortage

Occupants = Mapping[tuple[str, str], str]
"""The instance of the stack that each machine was seen to hold, by cluster and address."""
CLOUD_INIT, NO_CLAIM, NO_DATA = "cloud-init-runs", "no-claim-here", "no-data-here"
"""The markers that a probe prints if cloud-init runs, or the claim or the data is missing."""


@dataclass(frozen=True, slots=True)
class HostingMachine:
    """A machine that hosts an instance, or else the monitor."""

    name: str
    node: Node
    instance: Instance | None
    is_new: bool
    """The update installs the instance or the monitor on this machine from scratch."""
    is_replaced: bool = False
    """Pulumi has replaced a resource that the machine's address comes from."""
    moves: bool = False
    """The machine's member had another address in the last update."""

    def reason_to_wait(self, answer: Answer) -> str:
        """Return the reason to wait for this machine; empty if there is none."""
        may_boot = self.is_replaced or (self.moves and self.node.login.boot_seconds)
        if answer.is_of_password or not (self.is_new or (may_boot and not answer.mismatch)):
            return ""
        is_booting = CLOUD_INIT in answer.output
        return answer.problem or ("cloud-init has not finished" if is_booting else "")


@dataclass(frozen=True, slots=True)
class SnapshotFile:
    """A local file that a restore uploads."""

    path: str
    name: str
    exists: bool = True
    is_readable: bool = True
    is_encrypted: bool = False
    damage: str | None = None
    size: int = 0
    """The size of the database in bytes; 0 if unknown."""


@dataclass(frozen=True, slots=True)
class SilentPort:
    """An SSH port that accepted a connection, but sent no banner within `seconds`."""

    host: str
    port: int
    users: tuple[str, ...]
    """The instances, or the monitor, that are reached through the port."""
    is_bastion: bool
    seconds: float


@dataclass(frozen=True, slots=True)
class UploadTrial:
    """The result of testing whether a machine can take an upload.

    All fields are empty if it can.
    """

    home_fault: str = ""
    home_fix: str = ""
    greeting: str | None = None
    """The line that the login prints before SFTP starts."""
    greeting_source: str = ""
    sftp_fault: str = ""
    is_roots_home: bool = False
    """The unusable home directory is root's for any SSH user, so another login would not help."""
    sudo: SudoSettings | None = field(default=None, compare=False)
    """The settings of the login's sudo, which the test lists too; None if it has not run."""


@dataclass(frozen=True, slots=True)
class OutdatedLogin:
    """A login in the state that fails although its machine is up."""

    login: Login
    needed_by: tuple[str, ...]
    """The resources or members that Pulumi deletes with this login."""
    reason: str


@dataclass(frozen=True, slots=True)
class PatroniView:
    """The Patroni scopes in a cluster. Users and roles are read only if logins may change."""

    reading: ScopesReading
    users: Mapping[str, Collection[str]] = field(default_factory=dict)
    """The roles of each user."""
    roles: Mapping[str, Collection[RangePermission]] = field(default_factory=dict)
    alarms: Collection[str] | None = ()
    """The kinds of the active alarms; None if unknown. They are read only if there is a scope."""
    learners: Sequence[ObservedMember] = ()
    """The learners that advertise a client URL which Patroni can pick.

    They are queried only if the update stops a voter.
    """
    down: frozenset[str] = frozenset()
    """The voters that do not serve. If `lacks_quorum`, only those that do not run."""
    lacks_quorum: bool = False
    """Whether the keys could not be read, and no voter was found to have a quorum."""
    has_healthy_voter: bool = False
    """Whether the keys could not be read, although a voter says that it has a quorum."""
    is_leaderless: bool = False
    """Whether a voter was reached, and each such voter says that it has no quorum."""
    raises_quota: bool = False
    """Whether there may be an alarm, and a member runs with a lower quota than the declared one."""
    lacks_certificate: bool = False
    """Whether a certificate in the state keeps the stack from connecting to etcd."""
    has_new_root_password: bool = False
    """Whether etcd rejects root's recorded password, and accepts the newly declared one."""
    adopted_settings: Sequence[Mapping[str, str]] = ()
    """The configuration of each member that is still to be adopted."""

    @property
    def is_unread(self) -> bool:
        """Whether the current keys could not be read. `reading` may have former ones."""
        return not self.reading.is_current

    @property
    def has_quorum(self) -> bool:
        """Whether a quorum was seen to serve. If that is unknown, `lacks_quorum` is false too."""
        return not self.is_unread or self.has_healthy_voter

    @property
    def write_obstacle(self) -> str:
        """A clause that says why etcd cannot store a pause; empty if no reason was seen."""
        if self.reading.is_stale or self.lacks_quorum:
            return "etcd has no quorum"
        return f"etcd takes no writes under the alarm {min(self.alarms)}" if self.alarms else ""


@dataclass(frozen=True, slots=True)
class LoginsView:
    """What is known of Patroni's etcd logins before an update that invalidates its auth tokens."""

    reading: ScopesReading = field(default_factory=ScopesReading)
    down: frozenset[str] = frozenset()
    """The voters that do not serve."""
    is_cure: bool = False
    """Whether an alarm may be stopping etcd's writes, and the update may clear that alarm."""
    bundles: Mapping[str, ClientBundle] = field(default_factory=dict, repr=False)
    """The endpoints, login and certificates in the state, for each client with `hosts`."""
    deliverable: frozenset[str] = frozenset()
    """The clients of Patroni whose recorded files can be written to their servers.

    The state has a certificate for each, and a password that etcd accepts.
    """
    reports: Mapping[str, Mapping[str, DeliveryReport]] = field(default_factory=dict)
    """The reports of the servers, by client and address."""
    is_corrected: bool = False
    """Whether the reports are from after the update's attempt to correct the logins."""
    skipped: str = ""
    """Why no server in `hosts` was asked to try its login; empty if they were asked."""
    prefixes: Mapping[str, str] = field(default_factory=dict)
    """The key prefix of each client whose servers were asked."""
    copied_prefixes: Collection[str] = ()
    """The key prefixes of Patroni's clients without `hosts`, whose files the user copies."""
    listed: Collection[str] = ()
    """The addresses in the `hosts` of all of Patroni's clients, also those that were not asked."""
    may_list_more: bool = False
    """Whether Outputs in `hosts` may name more servers, and no update could record them first."""


@dataclass(frozen=True, slots=True)
class Observations:
    """The observations of a review.

    Each field is empty until it is observed. A review that does not connect reads only local files.
    """

    occupants: Occupants = field(default_factory=dict)
    snapshots: Mapping[str, SnapshotFile] = field(default_factory=dict)
    """The local snapshot files, by the cluster that restores them."""
    state_provider: SecretsProvider | None = None
    """The secrets provider of the state; None if it is unknown."""
    file_provider: SecretsProvider | None = None
    """That of the stack file; None if it is unknown, or `etcd-cluster` has checked it."""
    patroni: Mapping[str, PatroniView] = field(default_factory=dict)
    """The Patroni scopes of each cluster whose edit may concern Patroni.

    They are for checks only: no Pulumi resource may depend on them.
    """
    servers: Mapping[str, Mapping[str, Mapping[str, DeliveryReport]]] = field(default_factory=dict)
    """What the clients with `hosts` have on their servers, by cluster, client and address."""
    logins: Mapping[str, LoginsView] = field(default_factory=dict)
    """Patroni's logins, by cluster, if the update may make a Patroni in `hosts` log in again."""
    restart_pending: Collection[str] = ()
    """The members that the update restarts, although the state shows no reason.

    Either their files were edited by hand, or an interrupted update has joined them without
    recording the join.
    """
    before_replacement: Mapping[str, Sequence[ObservedMember]] = field(default_factory=dict)
    """The members that etcd lists, for each cluster in which Pulumi replaces a member."""
    waits: Mapping[str, Sequence[Wait]] = field(default_factory=dict)
    """The waits for Patroni that a preview predicts, by cluster. An update leaves this empty."""
    clocks: Mapping[str, int] = field(default_factory=dict)
    """The time on each node, by instance, if the CA seems to be expired or not yet valid."""
    machines: Mapping[HostingMachine, Answer] = field(default_factory=dict)
    beside_absent: Mapping[str, Sequence[ObservedMember]] = field(default_factory=dict)
    """etcd's member list, by cluster, if the update skips machines that are down.

    The check of a higher quota uses the list to decide whether the other members can restart.
    """
    silent_ports: Sequence[SilentPort] = ()
    uploads: Mapping[str, UploadTrial] = field(default_factory=dict)
    """The results of the upload tests, by the name of the instance or of the monitor."""
    sudo: Mapping[Account, SudoSettings] = field(default_factory=dict)
    """The settings of sudo on the machines that are about to get secrets."""
    to_adopt: Mapping[str, Mapping[str, Found]] = field(default_factory=dict)
    """The members that still run as before their adoption, by cluster and instance."""
    healthy_in_adoption: Mapping[str, Mapping[str, Found]] = field(default_factory=dict)
    """The healthy members of an interrupted adoption, by cluster and instance."""
    stopped_in_adoption: Collection[str] = ()
    """The instances that an interrupted adoption has left without a running etcd."""
    not_restored: Collection[str] = ()
    """The instances whose nodes report that they have not done the pending restore."""
    other_etcd: Collection[str] = ()
    """The new instances whose ports or data directory a running etcd already uses."""
    outdated_logins: Sequence[OutdatedLogin] = ()
    state_shortage: Shortage | None = None
    """The lack of room for a state in a local directory."""
    damaged_data: Collection[str] = ()
    """The voters that stay while others leave, but could not start again with their data."""
    sound_data: Collection[str] = ()
    """The leaving members whose data is complete.

    They are queried only if all voters that stay have damaged data.
    """
    refused_logins: Mapping[str, Failure] = field(default_factory=dict)
    """Why an SSH login fails on a machine that is up, by the name of its instance or monitor."""
    unanswered_logins: Mapping[str, str] = field(default_factory=dict)
    """The SSH error of each machine that may be down, by the name of its instance or monitor."""
