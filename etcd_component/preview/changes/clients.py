"""The rows of `advice.clients` that apply to an update, and their words. Pure."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

from etcd_component.advice import clients as table
from etcd_component.advice.text import Text, join
from etcd_component.etcd_api.auth import CERT_SUFFIX, declared_name
from etcd_component.etcd_api.versions import lists_members_without_login
from etcd_component.model import ROOT, Cluster, backup, defrag
from etcd_component.model.words import join_words
from etcd_component.plan import access, adoption, ca_renewal, restore, revocations, tls_options
from etcd_component.plan.trust import authority_pem
from etcd_component.preview.changes import certificates
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord

_KINDS = frozenset({table.PATRONI, table.VIP_MANAGER, table.GENERIC})
"""What an undeclared client may be. Kubernetes can log in only if it is declared."""
_EVEN_WITHOUT_CLIENTS = (table.ROOT_PASSWORD, table.UNKNOWN_CERTIFICATES, table.LOST_ACCESS)
_Found = tuple[table.Need, Sequence[str]]
"""A row, and the users that it concerns; none stands for all."""


@dataclass(frozen=True, slots=True)
class Notice:
    """One message about the clients of a cluster."""

    need: table.Need
    text: str


def notices(
    previous: ClusterRecord, cluster: Cluster, now: datetime, *, is_preview: bool
) -> Iterator[Notice]:
    """What the update asks of clients. Only a preview has the steps to take before it."""
    declared: dict[str, str] = {each.name: each.kind for each in cluster.settings.clients}
    has_others = _has_undeclared_clients(previous, cluster)
    found = [*_needs(previous, cluster, now), *_of_cert_logins(previous, cluster)]
    is_taken = any(need in table.TAKE_ACCESS_AWAY for need, _ in found)
    if is_taken or access.restricts_roles(previous, cluster):
        found.append((table.LOST_ACCESS, ()))
    for need, logins in found:
        users = [declared_name(name) for name in logins]
        if not (need.interrupts or need in _EVEN_WITHOUT_CLIENTS or declared or has_others):
            continue
        names = [name for name in users or declared if name in declared]
        # Without any declared client, Patroni may well log in as root.
        knows_all = names == [*users] if users else bool(declared) and not has_others
        kinds = {declared[name] for name in names}.union(() if knows_all else _KINDS)
        lines = [
            *(_lines("Before the update", need.before, kinds) if is_preview else ()),
            *_lines("After the update", need.afterwards, kinds),
        ]
        if not lines:
            continue
        if need.changes_files and names:
            files = f"`etcd-cluster client STACK NAME DIR` writes the files of {join_words(names)}"
            lines.append(f"  {files}.")
        if need in {table.LOST_ACCESS, table.RETURNING_LOGIN}:
            count = cluster.settings.snapshot_count + 1
            lines.append(Text("  That edit is {etcd_snapshot_count:{count}}.", count=count))
        head = Text(
            "Clients of cluster {name}: {edit}{users}.",
            name=cluster.name,
            edit=need.edit,
            users=f" ({join_words(users)})" if users else "",
        )
        yield Notice(need, join("\n", [head, *lines]))


def _lines(when: str, steps: Sequence[table.Step], kinds: Collection[str]) -> Iterator[str]:
    if own := [step for step in steps if step.who == table.ALL or step.who in kinds]:
        yield f"  {when}:"
        yield from (Text("    {step}", step=step) for step in own)


def _has_undeclared_clients(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether there are signs of programs whose kind the inventory does not name."""
    settings = cluster.settings
    return bool(settings.users or settings.pigsty_paths or adoption.of(previous, cluster))


def _needs(previous: ClusterRecord, cluster: Cluster, now: datetime) -> Iterator[_Found]:
    settings = cluster.settings
    users = previous.declared.get("users", {})
    before = [declared_name(name) for name in users]
    if new := [client.name for client in settings.clients if client.name not in before]:
        yield table.NEW_CLIENT, new
    if restore.pending(previous, cluster):
        yield table.RESTORE, ()
    if adopting := adoption.pending(previous, cluster):
        if adopting.auth and not lists_members_without_login(settings.version):
            was_lenient = lists_members_without_login(adopting.upgraded_from)
            yield table.STRICTER_LOGINS if was_lenient else table.ADOPTION, ()
        elif settings.requires_login and not adopting.auth:
            yield table.AUTHENTICATION, ()
    elif previous.members:
        yield from ((need, ()) for need in _of_members(previous, cluster))
        yield from _of_certificates(previous, cluster, now)
        yield from _of_users(previous, cluster, before)
    else:
        return
    if settings.unmanaged_access == "remove" and access.switches_pruning(previous, cluster):
        yield table.PRUNING, ()


def _of_members(previous: ClusterRecord, cluster: Cluster) -> Iterator[table.Need]:
    settings = cluster.settings
    if settings.requires_login and previous.adoption.is_auth_off:
        yield table.AUTHENTICATION
    elif settings.requires_login and not lists_members_without_login(settings.version):
        running = filter(None, (previous.version_of(each) for each in cluster.present))
        if any(map(lists_members_without_login, running)):
            yield table.STRICTER_LOGINS
    members = previous.members
    voters = (previous.of(name) for name in members if not previous.of(name).is_learner)
    former = {each.client_url for each in voters if not each.is_removed_as_lost} - {""}
    # A destroy that is taken back has deleted the records of members that still serve.
    is_known = former and Operation.DESTROY not in previous.under_way
    if is_known and former != {*cluster.client_urls}:
        yield table.SOME_ENDPOINTS if former & {*cluster.client_urls} else table.ALL_ENDPOINTS
    configs = filter(None, (previous.of(each.name).etcd_config for each in cluster.present))
    is_signed = settings.auth_token == "jwt"  # noqa: S105 - the name of a kind
    is_other_kind = any(("\nauth-token:" in config) != is_signed for config in configs)
    if is_other_kind or certificates.token_keys(previous, cluster):
        yield table.TOKENS
    if tls_options.are_narrowed(previous, cluster):
        yield table.NARROWER_TLS


def _of_certificates(previous: ClusterRecord, cluster: Cluster, now: datetime) -> Iterator[_Found]:
    if ca_renewal.replaces_expired(previous, cluster):
        yield table.EXPIRED_CA, ()
        yield from _of_revocations(previous, cluster)
        return
    settings, cas = cluster.settings, certificates.changed_authorities(previous, cluster)
    if cas.added or cas.renewed:
        yield table.NEW_CA, ()
    if cas.removed:
        yield table.REMOVED_CA, ()
    signing = [
        authority_pem(previous, cluster, each) for each in (settings.signer, settings.issuer)
    ]
    if any(
        pem not in signing and not any(ca_renewal.is_renewal(pem, new) for new in signing)
        for pem in previous.pki.signers
    ):
        yield table.NEW_SIGNER, ()
    elif reissued := certificates.reissued_clients(previous, cluster, now):
        yield table.CERTIFICATES, reissued
    if any(
        previous.cert_names(each.name) - {*each.dns_names, *each.ip_addresses}
        for each in cluster.present
    ):
        yield table.REMOVED_NAMES, ()
    yield from _of_revocations(previous, cluster)


def _of_revocations(previous: ClusterRecord, cluster: Cluster) -> Iterator[_Found]:
    locked_out = certificates.locked_out_clients(previous, cluster)
    switching = {each.name for each in access.switching_clients(previous, cluster)}
    if with_same_login := [name for name in locked_out if name not in switching]:
        yield table.LOCKOUT, with_same_login
    ending, revoked = revocations.pending(previous, cluster)
    if ending:
        yield table.ENDED_CERTIFICATES, ending
    if any(label.partition(":")[0] not in locked_out for label in revoked):
        yield table.REVOCATION, ()


def _of_users(previous: ClusterRecord, cluster: Cluster, before: Sequence[str]) -> Iterator[_Found]:
    timers, changed = {backup.USER, defrag.USER}, access.changed_passwords(previous, cluster)
    if users := [name for name in changed if name not in {ROOT, *timers}]:
        yield table.PASSWORD, users
    if switching := access.switching_clients(previous, cluster):
        yield table.OTHER_LOGIN, [client.name for client in switching]
    if ROOT in changed:
        yield table.ROOT_PASSWORD, ()
    if restricted := access.restricted_users(previous, cluster):
        yield table.LOST_PERMISSIONS, restricted
    staying = {declared_name(user.name) for user in cluster.all_users} | timers
    if removed := [name for name in before if name not in staying]:
        yield table.REMOVED_USER, removed


def _of_cert_logins(previous: ClusterRecord, cluster: Cluster) -> Iterator[_Found]:
    """The ways in which a former certificate may log in despite the revocation list."""
    users = previous.declared.get("users", ())
    logins = [each.name for each in cluster.settings.clients if each.login == "certificate"]
    new = [name for name in logins if name + CERT_SUFFIX not in users]
    recorded = previous.pki.revocations.ended
    if returning := [name for name in new if name in recorded]:
        yield table.RETURNING_LOGIN, returning
    _, entries = revocations.pending(previous, cluster)
    revoked = {entry.partition(":")[0] for entry in entries} & {*logins}
    concerned = {*new, *revoked, *access.ended_cert_logins(previous, cluster)}
    if concerned and revocations.may_miss_certificates(previous, cluster):
        yield table.UNKNOWN_CERTIFICATES, sorted(concerned)
