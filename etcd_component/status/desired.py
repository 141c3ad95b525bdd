"""The desired clusters, members and files of a stack, read from its Pulumi state.

Not from the inventory: an edit that was not applied yet is no drift, and a preview shows it. The
expected files are the texts that were sent to the nodes.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from etcd_component.advice.terms import Terms
from etcd_component.model import resource_names, resource_types
from etcd_component.model.decoding import from_json
from etcd_component.model.errors import ReportedError
from etcd_component.model.zones import Zones
from etcd_component.render import desired_state
from etcd_component.shared.adoption.found import PIGSTY
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.shared.protocol.facts import FormerMember
from etcd_component.shared.space.defrag import rule_in
from etcd_component.ssh import Login
from etcd_component.state import (
    adopted_settings,
    adoption,
    client_certificates,
    given,
    left_behind,
    machines,
)
from etcd_component.state.applied import Applied
from etcd_component.state.clusters import identity, root_passwords
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.record import cluster_record
from etcd_component.state.release_0_1 import has_former_outputs
from etcd_component.status import access
from etcd_component.status.access import UsersAndRoles


@dataclass(frozen=True, slots=True)
class Files:
    """The files on a node, and the login to inspect them."""

    login: Login
    program: str
    """SHA-256 of the agent."""
    owner: str
    """The stack that claims the node."""
    data_dir: str
    settings: str
    """etcd.yaml without the join settings."""
    unit: str
    ca: str
    certificate: str
    revoked: str
    """The revocation list, DER in base64; empty if there is none yet."""
    rolled_out: bool
    """Whether the last update restarted the member with these files where needed."""
    repair: int
    """The applied value of `etcd_repair`."""
    exporter: tuple[str, ...] = ()
    """The systemd units that export node metrics, in the order of their creation."""
    rejoin: int = 0
    """The applied value of `etcd_rejoin`."""
    is_kept: bool = False
    """Whether the certificate is from before an adoption, so that no update renews it."""
    defrag: str = ""
    """The rule of `etcd_defrag` as JSON; empty without one."""
    missed_revocations: tuple[str, ...] = ()
    """The entries that an update was to add to its revocation list, but did not reach it with."""


@dataclass(frozen=True, slots=True)
class DesiredMember:
    """A declared instance."""

    name: str
    client_url: str
    peer_url: str
    version: str
    learner: bool
    files: Files | None = None
    """None until an update has installed them, and after a destroy has deleted their steps."""
    data_dir: str = ""
    login: Login | None = field(default=None, repr=False)
    """None if its node is not claimed."""
    is_installed: bool = True
    """Whether its node is claimed."""
    is_changing: bool = False
    """Whether an unfinished update or destroy lets it join, rejoin, move or leave."""
    is_adopted: bool = False


@dataclass(frozen=True, slots=True)
class DesiredCluster:
    """A declared cluster, with the credentials of a client."""

    name: str
    members: tuple[DesiredMember, ...]
    ca: str
    client_certificate: str
    client_key: str = field(repr=False)
    root_passwords: tuple[str, ...] = field(repr=False)
    """The desired one, then the one before, which is valid until an update has changed it."""
    access: UsersAndRoles | None = None
    """Users and roles; None until an update has created them."""
    terms: Terms = field(default=Terms.INVENTORY, kw_only=True)
    """The words of messages about it."""
    missing: tuple[tuple[str, str], ...] = ()
    """Member and message for each missing step; if there is any, the cluster is not formed."""
    restoring: int = 0
    """The number of a restore that an update began and did not finish; 0 without one."""
    left_behind: tuple[FormerMember, ...] = ()
    """The instances that are marked lost, if the cluster was ever restored."""
    former_outputs: bool = False
    """Whether `status --json` has the keys and values of release 0.1."""
    adopting: bool = False
    """Whether an update has begun to adopt it, and none has finished."""
    is_auth_off: bool = False
    """Whether it was adopted without authentication, which has not been turned on."""
    situation: Situation = Situation()  # noqa: RUF009 - it is frozen
    """What the state shows to be under way."""
    shares_stack: bool = False
    """Whether the stack has other clusters."""
    serves_pigsty: bool = False
    """Whether it was adopted from Pigsty, or provides its files."""
    zones: Zones = field(default_factory=Zones)
    client_kinds: frozenset[str] = frozenset()
    """The kinds of its declared clients."""


def read(state: Mapping[str, Any], stack: str) -> tuple[DesiredCluster, ...]:
    """The clusters of an exported deployment, whose secrets must be in plain text.

    Raises ReportedError when there is none yet.

    Outputs of the stack are not used: Pulumi drops them when an update fails, which is when people
    ask. Those of components stay.
    """
    previous = parse({"deployment": state}, resource_types.CLUSTER)
    formed = {cluster.name: cluster for cluster in formed_clusters(previous)}
    clusters = tuple(
        _partly_adopted(previous, name) or formed.get(name) or _unformed(previous, name)
        for name in sorted(previous.names(resource_types.CLUSTER))
    )
    if not clusters:
        raise ReportedError(f"the stack {stack} has no cluster yet; run `pulumi up`")
    is_shared = len(clusters) > 1
    return tuple(
        replace(each, terms=cluster_record(previous, each.name).terms, shares_stack=is_shared)
        for each in clusters
    )


def _desired(
    previous: LastUpdate, name: str, kind: str = resource_types.INSTANCE
) -> Mapping[str, Any]:
    """The `desired` output of a component; empty if it has none. Raises ReportedError."""
    document: Mapping[str, Any] = previous.output(kind, name, "desired") or {}
    if document and document.get("schema") != desired_state.SCHEMA:
        raise ReportedError(
            f"the state of {name} was written by another version of this program; run `pulumi up`"
        )
    return document


def _instances(previous: LastUpdate, cluster: str, *, lost: bool = False) -> list[str]:
    """The instances of a cluster that are marked lost, or the others, ordered by number."""
    return [
        name
        for name, applied in cluster_record(previous, cluster).applied.items()
        if applied.is_removed_as_lost is lost and _desired(previous, name)
    ]


def formed_clusters(previous: LastUpdate) -> Iterator[DesiredCluster]:
    """The clusters whose members can be queried. Raises ReportedError."""
    for name in sorted({instance.cluster for instance in previous.instances.values()}):
        if cluster := _formed(previous, name):
            yield cluster


def _formed(previous: LastUpdate, cluster: str) -> DesiredCluster | None:
    record = cluster_record(previous, cluster)
    configured = [
        _desired_member(previous, name)["name"]
        for name, applied in record.applied.items()
        if applied.config is not None and not applied.is_removed_as_lost
    ]
    # A destroy deletes the steps that hold files and logins while the members still serve.
    is_destroying = Operation.DESTROY in record.under_way
    names = _instances(previous, cluster) if is_destroying else configured
    members = tuple(_member(previous, name) for name in names)
    passwords = _passwords(next(filter(None, (record.of(name).root_logins for name in names)), ""))
    # During a CA rotation the bundles differ.
    ca = "".join(dict.fromkeys(member.files.ca for member in members if member.files))
    if is_destroying:
        passwords = passwords or root_passwords(previous, cluster)
        ca = ca or previous.text_output(resource_types.PKI, cluster, "bundle")
    certificate, key = identity(previous, resource_names.admin_certificate(cluster))
    if not (members and key and certificate and ca and (passwords or is_destroying)):
        return None
    lost = _instances(previous, cluster, lost=True) if record.restored or record.restoring else ()
    remembered = left_behind.recorded(previous, cluster)
    adopted = adoption.recorded(previous, cluster)
    document = _desired(previous, cluster, resource_types.CLUSTER)
    return DesiredCluster(
        cluster,
        members,
        ca,
        certificate,
        key,
        passwords,
        access.declared(document),
        client_kinds=frozenset(document.get("clients", {}).values()),
        restoring=record.restoring,
        former_outputs=has_former_outputs(previous, cluster),
        left_behind=(
            *(FormerMember(name, _desired(previous, name)["client_url"]) for name in lost),
            *(FormerMember(each.name, each.client_url) for each in remembered),
        ),
        adopting=adoption.is_pending(previous, cluster),
        is_auth_off=adopted_settings.is_auth_off(previous, cluster),
        situation=record.situation,
        zones=given.zones(previous, cluster),
        serves_pigsty=(adopted is not None and adopted.origin == PIGSTY)
        or any(each.has_pigsty_paths for each in record.applied.values()),
    )


def _passwords(logins: str) -> tuple[str, ...]:
    return tuple(str(json.loads(login)["password"]) for login in logins.splitlines())


def _unformed(previous: LastUpdate, name: str) -> DesiredCluster:
    """A cluster that no update has completed, with what is missing."""
    names = _instances(previous, name)
    members = tuple(_member(previous, each) for each in names)
    record = cluster_record(previous, name)
    missing = tuple((each, text) for each in names if (text := _missing(record.of(each))))
    missing = missing or (("", "it has no client certificate yet"),)
    logins = next(filter(None, (record.of(each).logins_before_join for each in names)), "")
    return DesiredCluster(
        name,
        members,
        "",
        "",
        "",
        _passwords(logins),
        missing=missing,
        situation=record.situation,
        adopting=Operation.ADOPTION in record.under_way,
    )


def _partly_adopted(previous: LastUpdate, name: str) -> DesiredCluster | None:
    """A cluster with members that may run as before, and reject this stack's certificates."""
    waiting = sorted({*adoption.returning(previous, name)} - previous.members(name))
    if not waiting:
        return None
    missing = tuple((each, "it is not taken over yet") for each in waiting)
    return replace(_unformed(previous, name), missing=missing, adopting=True)


def _missing(applied: Applied) -> str:
    """The first thing that an instance lacks, in the order of an update; empty if nothing."""
    if applied.claim is None:
        return "its node is not claimed yet"
    if applied.revoked is None:
        return "it has no certificate yet"
    if applied.config is None:
        return "it has no configuration yet"
    return "" if applied.has_tried_to_join else "it has not joined yet"


def _desired_member(previous: LastUpdate, name: str) -> Mapping[str, Any]:
    document = _desired(previous, name)
    if not document:
        raise ReportedError(
            f"the state of {name} is incomplete: an update was interrupted, or another version of"
            " this program wrote it; run `pulumi up`"
        )
    return document


def _member(previous: LastUpdate, name: str) -> DesiredMember:
    document = _desired(previous, name)
    applied = cluster_record(previous, document["cluster"]).of(name)
    is_rejoining = applied.claim and applied.claim.counters.rejoin > applied.joined_with.rejoin
    is_moving = applied.move.count != applied.move.announced
    return replace(
        from_json(DesiredMember, document),
        files=_files(previous, document),
        login=applied.login or machines.claimed_with(previous, name),
        is_installed=applied.claim is not None,
        is_changing=bool(applied.rollout is None or is_rejoining or is_moving),
        is_adopted=applied.knows_adoption_finished,
    )


def _files(previous: LastUpdate, document: Mapping[str, Any]) -> Files | None:
    applied = cluster_record(previous, document["cluster"]).of(document["name"])
    config, pki = applied.config, applied.pki
    if not (applied.claim and pki and config and applied.login):
        return None
    (unit,) = (text for name, text in config.items() if name.endswith(".service"))
    has_agent = document["program"] == applied.claim.agent
    labels = client_certificates.revocations(previous, document["cluster"]).labels
    return Files(
        applied.login,
        document["program"],
        document["owner"],
        document["data_dir"],
        config["etcd.yaml"],
        unit,
        pki["ca.crt"],
        pki.get("server.crt") or applied.kept_certificate,
        pki.get("revoked.crl", "").strip(),
        has_agent and applied.is_rolled_out,
        int(document["repair"]),
        tuple((applied.exporter or {}).values()),
        int(document["rejoin"]),
        is_kept="server.crt" not in pki,
        defrag=rule_in(applied.defrag_settings),
        missed_revocations=tuple(each for each in labels if each not in (applied.revoked or ())),
    )
