"""`observe` records here what it finds on machines and in files, and the checks judge it."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from etcd_component.model import Instance, Login, Node
from etcd_component.render.client_files import ClientBundle
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.adoption.found import Found
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.shared.protocol.delivery import DeliveryReport
from etcd_component.shared.protocol.endpoint import Endpoint
from etcd_component.ssh.connections.probe import Answer
from etcd_component.ssh.diagnosis.failures import Failure

Occupants = Mapping[tuple[str, str], str]
"""A machine was seen to hold this instance of the stack. The key is its cluster and address."""
CLOUD_INIT, NO_CLAIM, NO_DATA = "cloud-init-runs", "no-claim-here", "no-data-here"
"""The answer of a machine has each of these words that is true of it."""


@dataclass(frozen=True, slots=True)
class HostingMachine:
    """A machine that hosts an instance, or else the monitor."""

    name: str
    node: Node
    instance: Instance | None
    is_new: bool
    """The update installs it from scratch."""
    is_replaced: bool = False
    """Pulumi has replaced a resource that its address comes from."""
    moves: bool = False
    """Its member had another address."""

    def delay(self, answer: Answer) -> str:
        """Return the reason to wait for this machine; empty if there is none."""
        may_boot = self.is_replaced or (self.moves and self.node.login.boot_seconds)
        if answer.is_of_password or not (self.is_new or (may_boot and not answer.mismatch)):
            return ""
        is_booting = CLOUD_INIT in answer.output
        return answer.problem or ("cloud-init has not finished" if is_booting else "")


@dataclass(frozen=True, slots=True)
class SnapshotFile:
    """A restore uploads this local file."""

    path: str
    name: str
    exists: bool = True
    is_readable: bool = True
    is_encrypted: bool = False
    damage: str | None = None
    size: int = 0
    """The database has so many bytes. It is 0 if that is unknown."""


@dataclass(frozen=True, slots=True)
class SilentPort:
    """An SSH port has accepted a connection, and sent no banner for so many `seconds`."""

    host: str
    port: int
    users: tuple[str, ...]
    """The instances, or the monitor, that are reached through the port."""
    is_bastion: bool
    seconds: float


@dataclass(frozen=True, slots=True)
class UploadTrial:
    """A machine was asked whether it can take an upload. All fields are empty if it can."""

    home_fault: str = ""
    home_fix: str = ""
    greeting: str | None = None
    """The login prints this line before SFTP starts."""
    greeting_source: str = ""
    sftp_fault: str = ""
    is_roots_home: bool = False
    """The faulty home is root's whatever the user, so another login would not help."""


@dataclass(frozen=True, slots=True)
class OutdatedLogin:
    """A login in the state fails although its machine is up."""

    login: Login
    needed_by: tuple[str, ...]
    """Pulumi deletes these resources or members with the login."""
    reason: str


@dataclass(frozen=True, slots=True)
class PatroniView:
    """A cluster has these scopes. Its users and roles are read only if logins may change."""

    reading: ScopesReading
    users: Mapping[str, Collection[str]] = field(default_factory=dict)
    """Each user has these roles."""
    roles: Mapping[str, Collection[RangePermission]] = field(default_factory=dict)
    alarms: Collection[str] | None = ()
    """Alarms of these kinds are raised; None if etcd did not say. Read only with a scope."""
    learners: Sequence[ObservedMember] = ()
    """The learners that are not hidden. They are queried only if the update stops a voter."""

    @property
    def write_obstacle(self) -> str:
        """Return why etcd cannot store a pause, as a clause; empty if no reason was seen."""
        if self.reading.is_stale:
            return "etcd has no quorum"
        return f"etcd takes no writes under the alarm {min(self.alarms)}" if self.alarms else ""

    @property
    def is_paused(self) -> bool:
        """Tell whether each scope that has a member was seen to be paused."""
        scopes = [each for each in self.reading.scopes if each.servers]
        return bool(scopes) and not self.reading.doubt and all(s.stays_paused for s in scopes)

    @property
    def live(self) -> list[Scope]:
        """Return the scopes that have a live member. Without a quorum, keys prove no life."""
        reading = self.reading
        return [] if reading.is_stale else [each for each in reading.scopes if each.is_live]

    @property
    def in_use(self) -> list[Scope]:
        """Return the live scopes, and the paused ones, whose PostgreSQL runs without Patroni."""
        scopes = () if self.reading.is_stale else self.reading.scopes
        return [each for each in scopes if each.is_live or each.has_pause]


@dataclass(frozen=True, slots=True)
class LoginsView:
    """What is known of Patroni's logins before an update that ends its tokens."""

    reading: ScopesReading = field(default_factory=ScopesReading)
    down: frozenset[str] = frozenset()
    """The voters that do not serve."""
    is_cure: bool = False
    """Whether etcd is not seen to take writes, and the update may change that."""
    bundles: Mapping[str, ClientBundle] = field(default_factory=dict, repr=False)
    """The recorded files of each client with `hosts`."""
    deliverable: frozenset[str] = frozenset()
    """The clients of Patroni whose bundle has a certificate, and a password that etcd accepts."""
    reports: Mapping[str, Mapping[str, DeliveryReport]] = field(default_factory=dict)
    """By client and address."""
    is_corrected: bool = False
    """Whether the reports are from after the update's attempt to correct the logins."""
    skipped: str = ""
    """Why no server was asked."""


@dataclass(frozen=True, slots=True)
class Observations:
    """Each field is empty until it is observed, and stays so in a preview that does not connect."""

    occupants: Occupants = field(default_factory=dict)
    snapshots: Mapping[str, SnapshotFile] = field(default_factory=dict)
    """The key is the cluster that restores the file."""
    patroni: Mapping[str, PatroniView] = field(default_factory=dict)
    """The key is a cluster whose edit may concern Patroni. No resource may depend on the value."""
    servers: Mapping[str, Mapping[str, Mapping[str, DeliveryReport]]] = field(default_factory=dict)
    """What the clients with `hosts` have on their servers, by cluster, client and address."""
    logins: Mapping[str, LoginsView] = field(default_factory=dict)
    """The key is a cluster whose update may make a Patroni in `hosts` log in again."""
    restart_pending: Collection[str] = ()
    """The members that a rollout restarts for other files, although the state does not show it."""
    before_replacement: Mapping[str, Sequence[ObservedMember]] = field(default_factory=dict)
    """The members that etcd lists, for each cluster in which `--replace` names one."""
    endpoints: Mapping[str, Mapping[str, Endpoint]] = field(default_factory=dict)
    """A preview has asked these members, by cluster, because Patroni may have to rely on them."""
    clocks: Mapping[str, int] = field(default_factory=dict)
    """The nodes of these instances, whose CA seems out of date, have told their time."""
    machines: Mapping[HostingMachine, Answer] = field(default_factory=dict)
    beside_absent: Mapping[str, Sequence[ObservedMember]] = field(default_factory=dict)
    """A cluster that gets a higher quota without some of its machines lists these members."""
    silent_ports: Sequence[SilentPort] = ()
    uploads: Mapping[str, UploadTrial] = field(default_factory=dict)
    """The key is the name of an instance or of the monitor."""
    to_adopt: Mapping[str, Mapping[str, Found]] = field(default_factory=dict)
    """The members that still run as before their adoption, by cluster and instance."""
    stopped_in_adoption: Collection[str] = ()
    """An interrupted adoption has left these instances without a running etcd."""
    not_restored: Collection[str] = ()
    """The nodes of these instances have answered that they have not done the pending restore."""
    other_etcd: Collection[str] = ()
    """A running etcd has the ports or the data directory of these new instances."""
    outdated_logins: Sequence[OutdatedLogin] = ()
    damaged_data: Collection[str] = ()
    """The voters that stay while others leave, but could not start again with their data."""
    sound_data: Collection[str] = ()
    """The members that leave with complete data; queried only if all voters are damaged."""
    refused_logins: Mapping[str, Failure] = field(default_factory=dict)
    """The machines of these instances, or of the monitor, answer but would run no step."""
    unanswered_logins: Mapping[str, str] = field(default_factory=dict)
    """The machines of these instances, or of the monitor, may be down. The value is the reason."""
