"""The record of a cluster: what was applied to each instance, and which operations are unfinished.

An update claims a node, which reserves it for this stack, before it installs anything there. A
rollout is the step that restarts a member if its files have changed.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.model import Delivery, Instance, releases
from etcd_component.model.backup import DIRECTORY
from etcd_component.model.decoding import from_json
from etcd_component.model.zones import Zones
from etcd_component.shared.access.removed import RemovedAccess
from etcd_component.shared.machine.node_services import BACKUP
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.state.records.access import AccessRecord
from etcd_component.state.records.adoption import AdoptionRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.state.records.left_behind import LeftBehind
from etcd_component.state.records.pki import PkiRecord


@dataclass(frozen=True, slots=True)
class Release:
    """A release of etcd."""

    version: str
    checksums: Mapping[str, str]
    """The archive's checksum by architecture; empty if the state has none."""


@dataclass(frozen=True)
class ClusterRecord:
    """A cluster after the last update. The record of a new cluster is empty."""

    name: str
    available: bool = True
    """False for an inventory that is loaded without a state. All other fields are empty then."""
    instances: Mapping[str, InstanceRecord] = field(default_factory=dict)
    """The instances by name, in the order of their numbers."""
    under_way: frozenset[Operation] = frozenset()
    pki: PkiRecord = field(default_factory=PkiRecord)
    access: AccessRecord = field(default_factory=AccessRecord)
    adoption: AdoptionRecord = field(default_factory=AdoptionRecord)
    owner: str = field(default="", repr=False)
    """The ID of the stack; empty before the first update, or if it cannot be decrypted."""
    founders: Sequence[str] | None = None
    """The founding members as `NAME=PEER_URL`; None if not yet recorded, and empty if secret."""
    protected: bool = False
    """Whether `etcd_safeguard: true` protects the cluster, its members and its credentials."""
    blocks_destroy: bool = False
    """Whether the engine refuses to delete the cluster, by `etcd_safeguard: true` or by default."""
    has_protect_option: bool = False
    """Whether the cluster's component has `protect=True`."""
    has_lost_credentials: bool = False
    """Whether a destroy has deleted root's password although nodes are still installed."""
    restored: int = 0
    """The number of the last restore that was finished or given up; 0 without one."""
    restored_from: str = ""
    restoring: int = 0
    """The number of a later, unfinished restore that has reached a node; 0 without one."""
    left_behind: tuple[LeftBehind, ...] = ()
    tracks_left_behind: bool = False
    """Whether `left_behind` lists all machines that missed a restore.

    Releases up to 0.4 did not record those machines.
    """
    declared: Mapping[str, Any] = field(default_factory=dict)
    """The settings that the last update recorded for comparisons (`cluster_document`), or empty."""
    deliveries: Mapping[str, Delivery] = field(default_factory=dict, repr=False)
    """The servers and file locations of each client with `hosts`, by name.

    Empty if they cannot be decrypted.
    """
    removed_access: RemovedAccess = field(default_factory=RemovedAccess)
    """The users and roles that updates have removed from etcd, and that a backup may still have."""
    endpoints: tuple[str, ...] = ()
    installed_backup: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """The backup settings as they are installed on the nodes, with keys; empty without backups."""
    declines_backups: bool = False
    """Whether the last update had `etcd_backup: false`. Releases up to 0.11 did not record this."""
    backup_key: Sequence[str] = field(default=(), repr=False)
    """The age recipient and identity that encrypt and decrypt backups; empty without a key."""
    proxy_login: str | None = field(default=None, repr=False)
    """The proxy's `user:password`; empty if it had no login, and None if that is unknown."""
    terms: Terms = Terms.INVENTORY
    """Whether the last update declared the cluster by an inventory or by a program's arguments.

    Releases up to 0.3 did not record this.
    """
    is_migrating: bool = False
    """Whether the cluster was converted from release 0.1, and no update has finished since."""

    def instance(self, instance: str) -> InstanceRecord:
        """Return the record of an instance, which is empty if the instance is new."""
        return self.instances.get(instance) or InstanceRecord(instance, self.name)

    # ---- membership

    @property
    def members(self) -> set[str]:
        """The names of the members, including lost ones."""
        return {name for name, each in self.instances.items() if each.is_member}

    @property
    def may_miss_restore(self) -> set[str]:
        """The names of the members that could still form a cluster with the data that they have.

        A member that was removed from its cluster cannot, because the others reject it. A restore
        removes the lost members only from the new cluster, and records them in `left_behind`.
        """
        if (self.restored or self.restoring) and not self.tracks_left_behind:
            return self.members
        removed = {name for name, each in self.instances.items() if each.has_proof_of_removal}
        return self.members - (removed - {each.name for each in self.left_behind})

    @property
    def present(self) -> list[str]:
        """The names of the members that were not marked lost, by number."""
        return [name for name, each in self.instances.items() if each.is_present]

    @property
    def installed(self) -> list[InstanceRecord]:
        """The instances that are claimed and not lost, so that their removal uninstalls a node."""
        return [each for each in self.instances.values() if each.is_installed]

    @property
    def is_formed(self) -> bool:
        """Whether the cluster has a member, or may have one because the state is unavailable."""
        return not self.available or bool(self.members)

    @property
    def is_new(self) -> bool:
        """Whether the next update creates the cluster or continues its create, unless it adopts."""
        has_existed = self.declared or self.is_migrating or self.adoption.has_begun
        if has_existed or Operation.DESTROY in self.under_way:
            return False
        return not self.members or Operation.CREATE in self.under_way

    @property
    def peer_urls(self) -> dict[str, str]:
        """The peer URLs of the members, by name."""
        return {
            name: each.declared_peer_url
            for name, each in self.instances.items()
            if each.is_member and each.declared_peer_url
        }

    def is_permanent(self, instance: str) -> bool:
        """Return whether an instance has joined, so that its address and data are fixed.

        Until then, a mistake in the instance's declaration can simply be corrected. Without a
        state, return True. After an interrupted join the instance may be a member although this
        returns False. Its node and the other members then refuse the change.
        """
        return not self.available or self.instance(instance).is_member

    # ---- comparisons with a declared instance, which choose its login before there is a plan

    def reinstalls(self, instance: Instance) -> bool:
        """Return whether `etcd_rejoin` was raised since the instance's node was last claimed."""
        claim = self.instance(instance.name).claim
        return instance.rejoin > (claim.counters.rejoin if claim else 0)

    def moves(self, instance: Instance) -> bool:
        """Return whether a member has another address than when its node was last claimed."""
        recorded = self.instance(instance.name)
        stays_member = recorded.is_present and not instance.lost
        return stays_member and recorded.address not in {"", instance.node.address}

    def has_moved(self, instance: Instance) -> bool:
        """Return whether an instance moves now, or got its address by an earlier move."""
        return (
            self.moves(instance)
            or self.instance(instance.name).move.address == instance.node.address
        )

    # ---- what the cluster runs with

    @property
    def accept_demotion(self) -> tuple[str, ...]:
        """The `etcd_accept_demotion` of the last update."""
        return tuple(self.declared.get("accept_demotion", ()))

    @property
    def has_backups(self) -> bool:
        """Whether backups are declared or installed, or an unfinished create was to install them.

        A create records its settings only after the users. Until then, the evidence is the step
        that takes a backup first, which precedes the members.
        """
        instances = [each for each in self.instances.values() if not each.lost]
        if any(BACKUP.name in each.services for each in instances):
            return True
        if self.declared:
            return bool(self.declared.get("backup"))
        return any(each.backed_up_before is not None for each in instances)

    @property
    def keeps_backups_elsewhere(self) -> bool:
        """Whether an installed backup target is not the default directory of the nodes."""
        targets = self.installed_backup.get("targets", {}).values()
        return any(each.get("directory") != DIRECTORY for each in targets)

    @property
    def is_backup_undecided(self) -> bool:
        """Whether the last update left the cluster without backups, and without `false`."""
        return bool(self.declared) and not (self.has_backups or self.declines_backups)

    @cached_property
    def release(self) -> Release | None:
        """The release that the cluster runs; None without a member.

        A change of the version counts once a member has restarted with it.
        """
        members = [each for each in self.instances.values() if each.is_member or each.bootstrapping]
        if not members and Operation.DESTROY in self.under_way:
            # The destroy may have kept the instances' data, so their version still counts.
            members = list(self.instances.values())
        return self._release_of(members)

    @cached_property
    def kept_release(self) -> Release | None:
        """The release that the cluster keeps without `etcd_version`; None for a new cluster.

        A create that was killed may have started etcd without recording a member. So a release
        counts as soon as it is installed.
        """
        installed = [each for each in self.instances.values() if each.binary]
        return self.release or self._release_of(installed)

    def _release_of(self, members: Sequence[InstanceRecord]) -> Release | None:
        # A lost member's record is not updated, so use it only if all members are lost.
        members = [each for each in members if not each.lost] or members
        binaries = [each.binary for each in members if each.binary]
        running = {each.rollout.version for each in members if each.rollout} - {""}
        installed = {binary.version for binary in binaries} - {""}
        declared = {each.declared.version for each in members if each.declared} - {""}
        candidates = (running & installed) or running or installed or declared
        if not candidates and self.adoption.found and self.adoption.has_begun:
            candidates = {self.adoption.found.version} - {""}
        if not candidates:
            return None
        version = max(candidates, key=releases.number)
        checksums = {
            arch: checksum
            for binary in binaries
            if binary.version == version
            for arch, checksum in binary.checksums.items()
        }
        return Release(version, checksums)

    def version_of(self, instance: Instance) -> str:
        """Return the version of a member's last rollout, or an empty string.

        If an unfinished destroy has deleted that rollout, return the cluster's version.
        """
        recorded = self.instance(instance.name)
        version = recorded.rollout.version if recorded.rollout else ""
        if version or Operation.DESTROY not in self.under_way:
            return version
        return self.release.version if self.release and recorded.is_present else ""

    def etcd_config(self, voters: Iterable[Instance]) -> str:
        """Return the installed configuration of the first of these voters that has one, or ""."""
        return next(filter(None, (self.instance(voter.name).etcd_config for voter in voters)), "")

    def cert_names(self, instance: str) -> set[str]:
        """Return the names in a member's certificate, except defaults such as `localhost`."""
        always = {
            instance,
            self.name,
            self.instance(instance).address,
            "localhost",
            "127.0.0.1",
            "::1",
        }
        return self.pki.certificate(instance).names - always

    @property
    def has_issued_certificates(self) -> bool:
        """Whether any member has installed a certificate that this stack issued."""
        issued = (each for name, each in self.instances.items() if name in self.pki.certificates)
        return any(each.revoked is not None and not each.kept_certificate for each in issued)

    @cached_property
    def zones(self) -> Zones:
        """The zones of the instances and of the leader."""
        return from_json(Zones, self.declared.get("zones") or {})

    @property
    def proxy(self) -> Mapping[str, Any]:
        """The proxy's `url`, and the hosts that are `exempt`; empty without a proxy."""
        return self.declared.get("proxy") or {}

    # ---- what is under way

    @property
    def serving_restored_data(self) -> list[str]:
        """The instances that have switched to the data of an unfinished restore."""
        return [
            name for name, each in self.instances.items() if each.restore.switched > self.restored
        ]

    @property
    def situation(self) -> Situation:
        """The unfinished operations, and which operations can no longer be undone.

        The rules in `shared/operations/table.py` decide from this whether another operation may
        begin. Faults such as a lost quorum are not included, because only the machines show them.
        """
        irreversible = {Operation.RESTORE} if self.serving_restored_data else set()
        if self.access.root_generation > 1:
            irreversible.add(Operation.PASSWORD_ROTATION)
        if self.has_lost_credentials:
            irreversible.add(Operation.DESTROY)
        return Situation(self.under_way, irreversible=frozenset(irreversible))
