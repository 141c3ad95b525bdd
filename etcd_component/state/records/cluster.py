"""The record of a cluster: what was applied to each instance, and what is under way."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.model import Delivery, Instance, releases
from etcd_component.model.decoding import from_json
from etcd_component.model.zones import Zones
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
    """By architecture; empty if the state has none."""


@dataclass(frozen=True)
class ClusterRecord:
    """A cluster after the last update; of a new one, it is empty."""

    name: str
    available: bool = True
    """False for an inventory that is loaded without a state; all else is empty then."""
    instances: Mapping[str, InstanceRecord] = field(default_factory=dict)
    """By name, in the order of their numbers."""
    under_way: frozenset[Operation] = frozenset()
    pki: PkiRecord = field(default_factory=PkiRecord)
    access: AccessRecord = field(default_factory=AccessRecord)
    adoption: AdoptionRecord = field(default_factory=AdoptionRecord)
    owner: str = field(default="", repr=False)
    """The ID of the stack; empty before the first update, or if it cannot be decrypted."""
    founders: Sequence[str] | None = None
    """`NAME=PEER_URL` of each; None before they are recorded, and empty if they are secret."""
    protected: bool = False
    """Whether `etcd_safeguard` protects it."""
    has_protect_option: bool = False
    """Whether its component has `protect=True`."""
    has_lost_credentials: bool = False
    """Whether a destroy has deleted root's password although nodes are still installed."""
    restored: int = 0
    """The number of the last restore that was finished or given up; 0 without one."""
    restored_from: str = ""
    restoring: int = 0
    """The number of a later one that has reached a node; 0 without one."""
    left_behind: tuple[LeftBehind, ...] = ()
    tracks_left_behind: bool = False
    """Whether `left_behind` is complete. Releases up to 0.4 did not record it."""
    declared: Mapping[str, Any] = field(default_factory=dict)
    """The `cluster_document` of the last update, to compare with today's; may be empty."""
    deliveries: Mapping[str, Delivery] = field(default_factory=dict, repr=False)
    """Those of the clients with `hosts`, by name; empty if they cannot be decrypted."""
    endpoints: tuple[str, ...] = ()
    installed_backup: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """The settings of `render.backup`, keys included; empty without backups."""
    backup_key: Sequence[str] = field(default=(), repr=False)
    """The fields of its `AgeKey`; empty without one."""
    proxy_login: str | None = field(default=None, repr=False)
    """`user:password`; empty if the proxy had none, and None if the state does not show that."""
    terms: Terms = Terms.INVENTORY
    """How the last update declared it. Releases up to 0.3 did not record that."""
    is_migrating: bool = False
    """Whether it was converted from release 0.1, and no update of it has finished since."""
    has_former_outputs: bool = False
    """Whether its outputs have the shape of release 0.1."""

    def of(self, instance: str) -> InstanceRecord:
        """The record of an instance; empty if it is new."""
        return self.instances.get(instance) or InstanceRecord(instance, self.name)

    # ---- membership

    @property
    def members(self) -> set[str]:
        """The names of its members, lost ones included."""
        return {name for name, each in self.instances.items() if each.is_member}

    @property
    def present(self) -> list[str]:
        """The names of the members that were not marked lost, by number."""
        return [name for name, each in self.instances.items() if each.is_present]

    @property
    def installed(self) -> list[InstanceRecord]:
        """The instances whose removal has something to remove on their nodes."""
        return [each for each in self.instances.values() if each.is_installed]

    @property
    def is_formed(self) -> bool:
        """Whether it has a member, or may have one because the state is not available."""
        return not self.available or bool(self.members)

    @property
    def peer_urls(self) -> dict[str, str]:
        """Those of its members, by name."""
        return {
            name: each.declared_peer_url
            for name, each in self.instances.items()
            if each.is_member and each.declared_peer_url
        }

    def is_permanent(self, instance: str) -> bool:
        """Whether an instance is bound to its data, so that it cannot simply be corrected.

        It can until it has joined. After an interrupted join it may be a member all the same: its
        node and the other members know, and refuse the change.
        """
        return not self.available or self.of(instance).is_member

    # ---- compared with a declared instance, whose login is chosen before there is a plan

    def reinstalls(self, instance: Instance) -> bool:
        """Whether `etcd_rejoin` was raised since its node was last claimed."""
        claim = self.of(instance.name).claim
        return instance.rejoin > (claim.counters.rejoin if claim else 0)

    def moves(self, instance: Instance) -> bool:
        """Whether a member has another address than when its node was last claimed."""
        recorded = self.of(instance.name)
        stays_member = recorded.is_present and not instance.lost
        return stays_member and recorded.address not in {"", instance.node.address}

    def has_moved(self, instance: Instance) -> bool:
        """Whether it moves now, or has come to its address by a move."""
        return self.moves(instance) or self.of(instance.name).move.address == instance.node.address

    # ---- what it runs with

    @cached_property
    def release(self) -> Release | None:
        """The release that it keeps without `etcd_version`; None if it has no member.

        A change of the version counts once a member has restarted with it.
        """
        members = [each for each in self.instances.values() if each.is_member or each.bootstrapping]
        if not members and Operation.DESTROY in self.under_way:
            # Their data may have been kept.
            members = list(self.instances.values())
        # The record of a lost member is that from when it was lost.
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
        """The version of a member's last rollout, also if a destroy has deleted it; else empty."""
        recorded = self.of(instance.name)
        version = recorded.rollout.version if recorded.rollout else ""
        if version or Operation.DESTROY not in self.under_way:
            return version
        return self.release.version if self.release and recorded.is_present else ""

    def etcd_config(self, voters: Iterable[Instance]) -> str:
        """The configuration of the first of these voters that is not new; empty without one."""
        return next(filter(None, (self.of(voter.name).etcd_config for voter in voters)), "")

    def cert_names(self, instance: str) -> set[str]:
        """The names in a member's certificate besides those that it always has."""
        always = {instance, self.name, self.of(instance).address, "localhost", "127.0.0.1", "::1"}
        return self.pki.certificate(instance).names - always

    @property
    def has_issued_certificates(self) -> bool:
        """Whether a member has got a certificate that this stack has issued."""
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
        """What the state alone can tell the table. Troubles are seen on the machines."""
        irreversible = {Operation.RESTORE} if self.serving_restored_data else set()
        if self.access.root_generation > 1:
            irreversible.add(Operation.PASSWORD_ROTATION)
        if self.has_lost_credentials:
            irreversible.add(Operation.DESTROY)
        return Situation(self.under_way, irreversible=frozenset(irreversible))
