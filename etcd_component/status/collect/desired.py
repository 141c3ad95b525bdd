"""The desired clusters, members and files of a stack, read from its Pulumi state.

The inventory is not read, because an edit that was not applied yet is not drift, and a preview
shows it. The expected files are the texts that were sent to the nodes.

A step is one command that an update runs on a machine, and the state records it as a resource. A
node is claimed once it has the file that names its stack, which keeps other stacks from changing
it.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text
from etcd_component.model import Permission, resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.model.zones import Zones
from etcd_component.plan.access import former_files
from etcd_component.plan.delivery.rotations import recorded_access_to_end
from etcd_component.plan.destroy.erased_members import Kept, Remains, find_remains, infer_kept
from etcd_component.render import desired_state
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.access.names import Names
from etcd_component.shared.adoption.found import PIGSTY
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.shared.protocol.facts import FormerMember
from etcd_component.shared.space.defrag import rule_in
from etcd_component.shared.values.parsing import without_port
from etcd_component.ssh import Login
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.credential_rotation import CredentialRotations
from etcd_component.state.records.instance import Declared, InstanceRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.status.collect import access
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.collect.servers import HostedClient, hosted_clients


@dataclass(frozen=True, slots=True)
class Files:
    """The files that the stack has sent to a node, and the login to inspect them."""

    login: Login
    program: str
    """The SHA-256 of the agent, which is the program `etcd-node`."""
    owner: str
    """The stack that claims the node."""
    data_dir: str
    settings: str
    """The text of etcd.yaml, without the settings for joining the cluster."""
    unit: str
    ca: str
    certificate: str
    revoked: str
    """The revocation list, DER in base64; empty if there is none yet."""
    rolled_out: bool
    """Whether the last update restarted the member with these files where needed."""
    repair: int
    """The value of `etcd_repair` at the last update. A user raises it to undo drift on the node."""
    exporter: tuple[str, ...] = ()
    """The systemd units that export node metrics, in the order of their creation."""
    rejoin: int = 0
    """The value of `etcd_rejoin` at the last update. A user raises it to make the member rejoin."""
    is_kept: bool = False
    """Whether the member has kept its certificate from before an adoption. No update renews it."""
    is_preinstalled: bool = False
    """Whether the member runs the machine's own etcd, which no update installs."""
    defrag: str = ""
    """The rule of `etcd_defrag` as JSON; empty without one."""
    missed_revocations: tuple[str, ...] = ()
    """The revocations that the stack has recorded, but no update has delivered to this node."""
    services: tuple[str, ...] = ()
    """The optional services, such as the backup timer, for which the state has a step."""
    hold: Hold = field(default_factory=Hold)
    """The former logins and certificates that unfinished credential rotations keep valid."""


@dataclass(frozen=True, slots=True)
class DesiredMember:
    """A declared instance."""

    name: str
    client_url: str
    peer_url: str
    version: str
    learner: bool
    files: Files | None = None
    """The files that the stack has sent to the member's node.

    None until an update has installed the files, and after a destroy has deleted their steps.
    """
    data_dir: str = ""
    login: Login | None = field(default=None, repr=False)
    """The SSH login for its node; None if the node is not claimed, except during a destroy."""
    is_installed: bool = True
    """Whether its node is claimed."""
    is_changing: bool = False
    """Whether an unfinished update or destroy makes the member join, rejoin, move or leave."""
    may_have_new_login: bool = False
    """Whether the member is moving, and the state may only have the login for its old address."""
    is_adopted: bool = False
    quota: int = 0
    """The quota that the last update declared, in bytes; 0 if unknown or during a restore."""
    awaits_preflight: bool = False
    """Whether an update has installed the agent on the machine, but has not claimed it yet.

    The checks that precede the claim (the preflight) may have failed.
    """
    former_url: str = ""
    """The URL at which it may still serve clients, because a change of its port is half done."""
    former_peer_ports: tuple[int, ...] = ()
    """The peer ports that it may still have, because a change of that port is half done."""


@dataclass(frozen=True, slots=True)
class DesiredCluster:
    """A declared cluster, with the admin certificate and root passwords to query it."""

    name: str
    members: tuple[DesiredMember, ...]
    ca: str
    client_certificate: str
    client_key: str = field(repr=False)
    root_passwords: tuple[str, ...] = field(repr=False)
    """The desired password, then the previous one, which works until an update changes it."""
    access: UsersAndRoles | None = None
    """Users and roles; None until an update has created them."""
    terms: Terms = field(default=Terms.INVENTORY, kw_only=True)
    """The wording for messages about the cluster: inventory parameters or program arguments."""
    missing: tuple[tuple[str, str], ...] = ()
    """An instance name and a message for each step that no update has completed.

    If there is any such step, the cluster is not formed, and its members are not queried.
    """
    restored: int = 0
    """The number of the last restore, which the user raises to request each new restore."""
    restoring: int = 0
    """The number of a restore that an update began and did not finish; 0 without one."""
    left_behind: tuple[FormerMember, ...] = ()
    """The former members that may still run with the data from before a restore.

    They are the machines that the state records as left behind and, once a restore has begun or
    finished, the instances that are marked lost.
    """
    adopting: bool = False
    """Whether an update has begun to adopt the cluster, and the adoption has not finished."""
    is_auth_off: bool = False
    """Whether it was adopted without authentication, which has not been turned on."""
    situation: Situation = Situation()  # noqa: RUF009 - it is frozen
    """The operations that are in progress according to the state."""
    shares_stack: bool = False
    """Whether the stack has other clusters."""
    blocks_destroy: bool = False
    """Whether a destroy is refused until an update has set `etcd_safeguard: false`."""
    is_backup_undecided: bool = False
    """Whether the cluster has no backups, and no update has recorded `etcd_backup: false`."""
    keeps_backups_elsewhere: bool = False
    """Whether a backup target is not the default directory, and so may outlast the machines."""
    has_final_snapshots: bool = False
    """Whether a destroy leaves a snapshot on each node whose data it deletes."""
    accept_demotion: tuple[str, ...] = ()
    """The `etcd_accept_demotion` of the last update."""
    serves_pigsty: bool = False
    """Whether the cluster was adopted from Pigsty, or provides the files that Pigsty expects."""
    zones: Zones = field(default_factory=Zones)
    clients: Mapping[str, str] = field(default_factory=dict)
    """The kind of each declared client."""
    patroni_clients: Mapping[str, str] = field(default_factory=dict)
    """The key prefix of each declared client of the kind `patroni`."""
    remains: Remains | None = None
    """The members that an unfinished destroy has uninstalled, and those that are left.

    None if no destroy has uninstalled any.
    """
    outdated_files: Mapping[str, former_files.OutdatedFiles] = field(default_factory=dict)
    """The outdated files that each client without `hosts` may still have, by client name."""
    hosted: tuple[HostedClient, ...] = field(default=(), repr=False)
    """The clients with `hosts`, which are the servers to which an update writes their files."""
    removed_access: Names = field(default_factory=Names)
    """The users and roles that the stack has removed."""
    rotations: CredentialRotations = field(default_factory=CredentialRotations)
    ending_access: Mapping[str, Hold] = field(default_factory=dict, kw_only=True)
    """The removed users and revoked certificates that each of `rotations` keeps, by client."""
    pending_disconnects: Mapping[str, int] = field(default_factory=dict)
    """The members that may have connections from before a removal; see `Disconnects.pending`."""

    @property
    def client_kinds(self) -> frozenset[str]:
        """The kinds of its declared clients."""
        return frozenset(self.clients.values())


def read(state: Mapping[str, Any], stack: str) -> tuple[DesiredCluster, ...]:
    """Return the clusters of an exported deployment, whose secrets must be in plain text.

    Raises ReportedError if there is no cluster yet.

    The outputs of components are used, not those of the stack. Pulumi drops the stack's outputs
    when an update fails, which is when users need the status most.
    """
    previous = from_export({"deployment": state}, resource_types.CLUSTER)
    running = {cluster.name: cluster for cluster in formed_clusters(previous)}
    clusters = tuple(
        _build_if_partly_adopted(record) or running.get(name) or _build_unformed(record)
        for name, record in previous.clusters.items()
    )
    if not clusters:
        raise ReportedError(
            Text("the stack {stack} has no cluster yet; run {pulumi:up}", stack=stack)
        )
    is_shared = len(clusters) > 1
    return tuple(
        replace(
            each,
            terms=record.terms,
            shares_stack=is_shared,
            blocks_destroy=record.blocks_destroy,
            remains=find_remains(record),
        )
        for each, record in zip(clusters, previous.clusters.values(), strict=True)
    )


def _require_schema(name: str, schema: object) -> None:
    if schema != desired_state.SCHEMA:
        raise ReportedError(
            Text(
                "the state of {name} was written by another version of this program; run"
                " {pulumi:up}",
                name=name,
            )
        )


def _require_declared(instance: InstanceRecord) -> Declared:
    """Return what the last update declared for the instance. Raises ReportedError."""
    if instance.declared is None:
        raise ReportedError(
            Text(
                "the state of {name} is incomplete: an update was interrupted, or another version"
                " of this program wrote it; run {pulumi:up}",
                name=instance.name,
            )
        )
    _require_schema(instance.name, instance.declared.schema)
    return instance.declared


def _instances(record: ClusterRecord, *, lost: bool = False) -> list[InstanceRecord]:
    """Return the declared instances that are (or are not) marked lost, ordered by number."""
    instances = record.instances.values()
    return [each for each in instances if each.is_removed_as_lost is lost and each.declared]


def _situation(record: ClusterRecord) -> Situation:
    """Return the operations in progress, adjusted for the status report.

    A destroy is left out during an adoption or a migration, because the advice for a half-done
    destroy does not apply then.
    """
    if record.adoption.is_pending or record.is_migrating:
        return replace(record.situation, under_way=record.under_way - {Operation.DESTROY})
    is_moving = any(each.is_moving for each in _instances(record))
    if is_moving and Operation.DESTROY not in record.under_way:
        # Report the move early. The plan counts a move only once the node is claimed at its new
        # address, but the machine's address has changed before that.
        under_way = (record.under_way - {Operation.RESTART}) | {Operation.MOVE}
        return replace(record.situation, under_way=under_way)
    return record.situation


def formed_clusters(previous: StackRecord) -> Iterator[DesiredCluster]:
    """Yield the clusters whose members can be queried. Raises ReportedError."""
    for record in previous.clusters.values():
        if cluster := build_if_formed(record):
            yield cluster


def build_if_formed(record: ClusterRecord) -> DesiredCluster | None:
    """Return the desired cluster, or None if it cannot be queried. Raises ReportedError."""
    configured = [
        each
        for each in record.instances.values()
        if each.config is not None and not each.is_removed_as_lost
    ]
    # During a destroy, use all declared instances, even without a recorded configuration. Pulumi
    # deletes the steps that record files and logins while the members still serve.
    is_destroying = Operation.DESTROY in _situation(record).under_way
    instances = _instances(record) if is_destroying else configured
    members = tuple(_member(record, each) for each in instances)
    passwords = next((each.root_passwords for each in instances if each.root_passwords), ())
    # Trust the CAs of all members, because their bundles differ during a CA rotation.
    ca = "".join(dict.fromkeys(member.files.ca for member in members if member.files))
    if is_destroying:
        newest_first = sorted(record.access.root_passwords.items(), reverse=True)
        passwords = passwords or tuple(password for _, password in newest_first if password)
        ca = ca or record.pki.bundle
    admin = record.pki.certificate(resource_names.admin_certificate(record.name))
    certificate, key = admin.identity
    if not (members and key and certificate and ca and (passwords or is_destroying)):
        return None
    lost = _instances(record, lost=True) if record.restored or record.restoring else ()
    adopted, document = record.adoption.found, record.declared
    if document:
        _require_schema(record.name, document.get("schema"))
    return DesiredCluster(
        record.name,
        members,
        ca,
        certificate,
        key,
        passwords,
        access.parse_declared(document),
        clients=document.get("clients", {}),
        patroni_clients={
            name: Permission(*permission).key
            for name, kind in document.get("clients", {}).items()
            if kind == "patroni"
            for permission in document["roles"].get(name, ())
        },
        outdated_files=former_files.find_outdated(record),
        hosted=tuple(hosted_clients(record)),
        removed_access=record.removed_access.names,
        rotations=record.access.rotations,
        ending_access=recorded_access_to_end(record),
        pending_disconnects=record.access.disconnects.pending,
        restored=record.restored,
        restoring=record.restoring,
        left_behind=(
            *(FormerMember(each.name, _require_declared(each).client_url) for each in lost),
            *(FormerMember(each.name, each.client_url) for each in record.left_behind),
        ),
        adopting=record.adoption.is_pending,
        is_auth_off=record.adoption.is_auth_off,
        situation=_situation(record),
        zones=record.zones,
        is_backup_undecided=record.is_backup_undecided,
        keeps_backups_elsewhere=record.keeps_backups_elsewhere,
        has_final_snapshots=infer_kept(record) is not Kept.NOTHING,
        accept_demotion=record.accept_demotion,
        serves_pigsty=(adopted is not None and adopted.origin == PIGSTY)
        or any(each.has_pigsty_paths for each in record.instances.values()),
    )


def _build_unformed(record: ClusterRecord) -> DesiredCluster:
    """Describe a cluster that no update has completed, including what is missing."""
    instances = _instances(record)
    members = tuple(_member(record, each) for each in instances)
    missing = tuple(
        (each.name, text) for each in instances if (text := _describe_missing_step(each))
    )
    missing = missing or (("", "it has no client certificate yet"),)
    passwords = next((each.early_passwords for each in instances if each.early_passwords), ())
    return DesiredCluster(
        record.name,
        members,
        "",
        "",
        "",
        passwords,
        missing=missing,
        situation=_situation(record),
        adopting=Operation.ADOPTION in record.under_way,
    )


def _build_if_partly_adopted(record: ClusterRecord) -> DesiredCluster | None:
    """Describe a cluster whose adoption has not reached all members; else return None.

    The remaining members may still run with their old configuration, and reject this stack's
    certificates. They are therefore listed in `missing`, so that no member is queried.
    """
    waiting = sorted({*record.adoption.returning} - record.members)
    if not waiting:
        return None
    missing = tuple((each, "it is not taken over yet") for each in waiting)
    return replace(_build_unformed(record), missing=missing, adopting=True)


def _describe_missing_step(applied: InstanceRecord) -> str:
    """Describe the first step of an update that the instance lacks; empty if it lacks none."""
    if applied.claim is None:
        return "its node is not claimed yet"
    if applied.revoked is None:
        return "it has no certificate yet"
    if applied.config is None:
        return "it has no configuration yet"
    return "" if applied.has_tried_to_join else "it has not joined yet"


def _member(record: ClusterRecord, applied: InstanceRecord) -> DesiredMember:
    declared = _require_declared(applied)
    is_rejoining = applied.claim and applied.claim.counters.rejoin > applied.joined_with.rejoin
    return DesiredMember(
        applied.name,
        declared.client_url,
        declared.peer_url,
        declared.version,
        declared.learner,
        files=_files(record, applied),
        data_dir=declared.data_dir,
        login=_login(applied) or _login_after_uninstall(record, applied),
        is_installed=applied.claim is not None,
        is_changing=bool(applied.rollout is None or is_rejoining or applied.is_moving),
        may_have_new_login=applied.awaits_move and applied.first_login == applied.login,
        is_adopted=applied.knows_adoption_finished,
        quota=0 if record.restoring else int(declared.quota),
        awaits_preflight=applied.has_agent and applied.claim is None,
        former_url="" if applied.is_rolled_out else _former_url(record, declared.client_url),
        former_peer_ports=() if applied.is_rolled_out else applied.former_peer_ports,
    )


def _login(applied: InstanceRecord) -> Login | None:
    """Return the last login that has worked, if any."""
    if applied.lost and not (applied.claim and applied.claim.agent):
        return None  # The steps of a lost instance never ran, so no login has worked.
    if applied.is_moving and applied.first_login:
        return applied.first_login
    return applied.login or applied.claimed_with


def _login_after_uninstall(record: ClusterRecord, applied: InstanceRecord) -> Login | None:
    """Return the login with which a node can confirm that a destroy has uninstalled it."""
    is_destroying = Operation.DESTROY in _situation(record).under_way
    return applied.first_login if is_destroying and not applied.lost else None


def _former_url(record: ClusterRecord, url: str) -> str:
    """Return the client URL that the host of `url` had after the last finished update.

    The result is empty if the host had no other URL than `url`.
    """
    host = without_port(url)
    former = (f"https://{each}" for each in record.endpoints)
    return next((each for each in former if each != url and each.startswith(f"{host}:")), "")


def _files(record: ClusterRecord, applied: InstanceRecord) -> Files | None:
    declared = _require_declared(applied)
    config, pki, login = applied.config, applied.pki, _login(applied)
    if not (applied.claim and pki and config and login):
        return None
    (unit,) = (text for name, text in config.items() if name.endswith(".service"))
    has_agent = declared.program == applied.claim.agent
    labels = record.pki.revocations.labels
    return Files(
        login,
        declared.program,
        declared.owner,
        declared.data_dir,
        config["etcd.yaml"],
        unit,
        pki["ca.crt"],
        pki.get("server.crt") or applied.kept_certificate,
        pki.get("revoked.crl", "").strip(),
        has_agent and applied.is_rolled_out,
        int(declared.repair),
        applied.exporter_units,
        int(declared.rejoin),
        is_kept="server.crt" not in pki,
        is_preinstalled=applied.binary is not None and applied.binary.method == "preinstalled",
        services=tuple(applied.services),
        hold=record.access.rotations.hold,
        defrag=rule_in(applied.defrag_settings),
        missed_revocations=tuple(each for each in labels if each not in (applied.revoked or ())),
    )
