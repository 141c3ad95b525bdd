"""The record of an instance: whether it is a member, and what updates have applied to it.

An update claims a node, which reserves it for this stack, before it installs anything there. A
rollout is the step that restarts a member if its files have changed. The seed of a restore is the
one instance that restores the backup; the others then join it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from etcd_component import render
from etcd_component.model import Login
from etcd_component.shared.machine.node_services import EXPORTER, PIGSTY_PATHS
from etcd_component.shared.members.configuration import client_url_in
from etcd_component.shared.pki import cert_logins
from etcd_component.shared.protocol.result import Result
from etcd_component.shared.values.parsing import value_in, without_port
from etcd_component.state.records.machine import Counters, MachineRecord


@dataclass(frozen=True, slots=True)
class Binary:
    """The installed release of etcd."""

    version: str
    method: str
    url_digest: str
    checksums: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class RolloutRecord:
    """What a member ran with after its last rollout."""

    version: str
    fingerprint: str
    """A hash of the configuration, unit, CAs and token key; see `render.fingerprint`."""
    counters: Counters
    is_current: bool
    """Whether the most recently started update got as far as this rollout."""
    awaits_repeat: bool
    """Whether a forced repeat of this rollout, with unchanged inputs, is outstanding.

    The most recently started update planned the repeat, and ended before the rollout ran.
    """


@dataclass(frozen=True, slots=True)
class MoveRecord:
    """The changes of a member's address."""

    count: int = 0
    """The number of moves that the node has taken part in."""
    announced: int = 0
    """The number of the last move whose new peer URL was announced to the cluster."""
    former_address: str = ""
    address: str = ""
    """The address that the member last moved to; empty if it never moved."""


@dataclass(frozen=True, slots=True)
class RestoreProgress:
    """The numbers of the last restores that have reached each stage on an instance; 0 for none."""

    begun: int = 0
    prepared: int = 0
    """The number of the last restore whose data was prepared here; set only on the seed."""
    switched: int = 0
    """The number of the last restore whose data this member switched to; set only on the seed."""
    cleaned: int = 0
    """The number of the last restore after which the instance's previous data was deleted."""
    source: str = ""
    """The source that the seed has prepared the restore from."""
    request: str = ""
    """A digest of `from` in `etcd_restore`, as the seed prepared it; empty after release 0.2."""


@dataclass(frozen=True, slots=True)
class Declared:
    """The desired state of an instance, which the last update recorded before it ran anything."""

    schema: int = 0
    owner: str = ""
    version: str = ""
    learner: bool = False
    repair: int = 0
    rejoin: int = 0
    data_dir: str = ""
    client_url: str = ""
    peer_url: str = ""
    program: str = ""
    """The SHA-256 of the agent, our program on the node."""
    quota: int = 0
    """The quota in bytes; 0 after an update by release 0.5 or earlier."""
    access: str = ""
    """A digest of who may log in with which rights; empty after release 0.5 or earlier."""


@dataclass(frozen=True, slots=True)
class Reports:
    """The last results of an instance's steps.

    A run compares its results with these, to tell which steps it has actually run.
    """

    join: Result = field(default_factory=Result)
    rollout: Result = field(default_factory=Result)
    switch: Result = field(default_factory=Result)
    """The result of the switch to restored data, on the seed."""
    reset: Result = field(default_factory=Result)
    """The result of `restore-reset`, in which a member other than the seed sets its data aside."""


@dataclass(frozen=True, slots=True)
class InstanceRecord(MachineRecord):
    """An instance after the last update.

    A field that no update has applied keeps its default, such as None, False or an empty value.
    """

    name: str
    cluster: str
    is_member: bool = False
    """Whether the instance has joined, and no destroy has uninstalled it.

    After an interrupted join, the cluster may list an instance for which this is false.
    """
    bootstrapping: bool = False
    """Whether the instance is a founder that still waited for others when the update ended."""
    protected: bool = False
    """Whether Pulumi refuses to remove the instance (`etcd_safeguard`)."""
    stays_member: bool = False
    """Whether the program's `retain_on_delete` keeps a removed instance in the cluster."""
    final_snapshot: bool = False
    """Whether a destroy keeps a snapshot of the data that it deletes (`etcd_final_snapshot`)."""
    origin: Sequence[str] | None = None
    """The address, data directory and role (voter or learner) that were first recorded.

    None if they are not recorded yet, and empty if they are secret.
    """
    declared: Declared | None = None
    passwords: str = field(default="", repr=False)
    """A digest of the users' configured passwords at the last update; empty if there are none."""
    declared_peer_url: str = ""
    """The peer URL that the last update declared.

    The URLs are stored outside `declared` too, because a state converted from release 0.1 lacks
    `declared`.
    """
    declared_client_url: str = ""
    former_peer_ports: tuple[int, ...] = ()
    """The other peer ports at which the member may have listened when the last update began."""
    resource_ids: frozenset[str] = frozenset()
    """Digests of the IDs of the Pulumi resources, such as a VM, that provide the machine.

    A changed ID reveals a replaced machine. An update that is refused does not change this field.
    """
    data_notices: tuple[str, ...] = ()
    """The names of the resources that exist only to show in a preview whether the data is kept."""
    has_agent: bool = False
    """Whether the agent, our program on the node, was uploaded. The upload precedes the claim."""
    has_guard: bool = False
    binary: Binary | None = None
    revoked: tuple[str, ...] | None = None
    """The entries of the installed revocation list; None without certificates."""
    pki: Mapping[str, str] = field(default_factory=dict, repr=False)
    """Certificates and keys by file name; empty if the state's secrets are encrypted."""
    kept_certificate: str = ""
    config: Mapping[str, str] | None = None
    """The installed `etcd.yaml` and systemd unit, by file name; None before their installation."""
    services: Mapping[str, Mapping[str, str]] = field(default_factory=dict, repr=False)
    """The files of each optional service, such as the exporter, by service and file name.

    A service is listed if the state has its step, and has no files if the step's input is secret.
    These steps leave the state when a removal begins, even if the uninstall then fails.
    """
    backed_up_before: str | None = None
    """The version and CA settings for which the last backup before an update was taken.

    See `render.backup.risky_settings`.
    """
    defrag_settings: str = field(default="", repr=False)
    preferred_leaders: list[str] | None = None
    """The voters that the node prefers in leader transfers; None without `etcd_leader_zone`."""
    has_tried_to_join: bool = False
    is_learner: bool = False
    joined_with: Counters = field(default_factory=Counters)
    rollout: RolloutRecord | None = None
    move: MoveRecord = MoveRecord()
    restore: RestoreProgress = RestoreProgress()
    is_removed_as_lost: bool = False
    has_proof_of_removal: bool = False
    """Whether the agent has confirmed that it removed this lost member from its cluster."""
    knows_adoption_finished: bool = False
    reports: Reports = field(default_factory=Reports)
    login: Login | None = field(default=None, repr=False)
    """The SSH login with which etcd's configuration was installed; None if unknown or encrypted."""
    root_passwords: tuple[str, ...] = field(default=(), repr=False)
    """The passwords of etcd's user root that the join step last received.

    The desired password comes first. During a password change, the previous password follows.
    """
    early_passwords: tuple[str, ...] = field(default=(), repr=False)
    """The passwords of etcd's user root that the step which installs etcd last received.

    An adopted member already runs before its join step has recorded `root_passwords`. Until then,
    this field supplies the passwords.
    """

    @property
    def seq(self) -> int:
        """The instance's number in its cluster."""
        return int(self.name.rpartition("-")[2])

    @property
    def address(self) -> str:
        """The first address, or the last address that the member moved to; empty if unknown."""
        return self.move.address or (self.origin[0] if self.origin else "")

    @property
    def awaits_move(self) -> bool:
        """Whether the last update declared a new address, and ended before claiming the node."""
        url = self.declared.peer_url if self.declared else ""
        wanted = without_port(url).removeprefix("https://").strip("[]")
        return self.is_present and bool(wanted) and self.address not in {"", wanted}

    @property
    def is_moving(self) -> bool:
        """Whether an update has given the member an address that the cluster does not know yet."""
        return self.awaits_move or self.move.count != self.move.announced

    @property
    def located(self) -> str:
        """The instance's name and address, for use in a message."""
        return f"{self.name} ({self.address or 'address unknown'})"

    @property
    def data_dir(self) -> str:
        """The data directory; empty if unknown."""
        return self.origin[1] if self.origin and len(self.origin) > 1 else ""

    @property
    def is_present(self) -> bool:
        """Whether the instance is a member that was not marked lost."""
        return self.is_member and not self.lost

    @property
    def is_installed(self) -> bool:
        """Whether the node is claimed and not lost, so that a removal uninstalls it."""
        return self.is_claimed and not self.lost

    @property
    def has_pigsty_paths(self) -> bool:
        """Whether the node keeps copies of its certificate files where Pigsty expects them."""
        return PIGSTY_PATHS.name in self.services

    @property
    def exporter_units(self) -> tuple[str, ...]:
        """The texts of the systemd units that export the node's metrics."""
        return tuple(self.services.get(EXPORTER.name, {}).values())

    @property
    def allows_cert_logins(self) -> bool:
        """Whether the installed configuration accepts a certificate's common name as a login."""
        return cert_logins.are_allowed(self.etcd_config)

    @property
    def etcd_config(self) -> str:
        """The text of `etcd.yaml`; empty without one."""
        return (self.config or {}).get("etcd.yaml", "")

    @property
    def client_url(self) -> str:
        """The client URL in the installed configuration; empty without a configuration."""
        return client_url_in(self.etcd_config)

    @property
    def peer_url(self) -> str:
        """The peer URL in its installed configuration; empty without a configuration."""
        return value_in(self.etcd_config, "initial-advertise-peer-urls")

    @property
    def is_rolled_out(self) -> bool:
        """Whether the latest update rolled out the member, and no file has changed since."""
        return self.rollout is not None and self.rollout.is_current and not self.has_other_files

    @property
    def has_other_files(self) -> bool:
        """Whether an interrupted update has installed files after the member's last rollout.

        The member may run with the old or the new files: a reboot loads the new files, and so does
        a rollout that was not recorded. So this stays true after a revert of the files, until the
        next rollout.
        """
        if not (self.rollout and self.rollout.fingerprint):
            return False
        if self.rollout.awaits_repeat:
            return True
        if self.binary and self.binary.version != self.rollout.version:
            return True
        if not (self.config and self.pki):
            return False
        trust = (self.pki.get(name, "") for name in ("ca.crt", "token.pub"))
        return render.fingerprint(*self.config.values(), *trust) != self.rollout.fingerprint
