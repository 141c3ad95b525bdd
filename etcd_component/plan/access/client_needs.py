"""What clients must do because of an update, such as install a new CA or password.

Each such need is a row of the table in `advice.clients`, which has the advice for each kind of
client.
"""

from collections.abc import Iterator, Sequence

from etcd_component.advice import clients as table
from etcd_component.etcd_api.auth import declared_name
from etcd_component.etcd_api.versions import lists_members_without_login
from etcd_component.model import backup, defrag
from etcd_component.plan.access.types import ClientNeed
from etcd_component.plan.delivery import coverage
from etcd_component.plan.types import ClusterPlan, Mode
from etcd_component.shared.patroni.scope import ScopesReading

_KINDS = frozenset({table.PATRONI, table.GENERIC})
"""The kinds that an undeclared client may have. Kubernetes can log in only if it is declared."""
_EVEN_WITHOUT_CLIENTS = (table.ROOT_PASSWORD, table.UNKNOWN_CERTIFICATES, table.LOST_ACCESS)
_Found = tuple[table.Need, Sequence[str]]
"""A row, and the users that it concerns. An empty sequence means all users."""


def build_plan(plan: ClusterPlan) -> Iterator[ClientNeed]:
    """Derive from the rest of the plan what the update asks of which clients."""
    settings = plan.cluster.settings
    declared: dict[str, str] = {each.name: each.kind for each in settings.clients}
    # Plain users, Pigsty's paths and an adoption suggest programs that are not declared as clients,
    # so the advice must also cover programs of an unknown kind.
    has_others = bool(settings.users or settings.pigsty_paths or plan.adoption)
    unknown = _KINDS | {table.VIP_MANAGER} if may_have_vip_manager(plan) else _KINDS
    found = [*_needs(plan), *_cert_login_needs(plan)]
    if _takes_access(plan, {need for need, _ in found}):
        found.append((table.LOST_ACCESS, ()))
    for need, logins in found:
        if not (need.interrupts or need in _EVEN_WITHOUT_CLIENTS or declared or has_others):
            continue
        users = tuple(map(declared_name, logins))
        clients = tuple(name for name in users or declared if name in declared)
        served = {name: coverage.successors(plan, name) for name in users or declared}
        others = {name for name, successors in served.items() if not successors}
        # If no client is declared, Patroni may log in as root, so do not assume that all programs
        # are known.
        knows_all = others <= {*clients} if users else bool(declared) and not has_others
        by_hand = frozenset(declared[name] for name in clients if name in others)
        by_hand |= frozenset() if knows_all else unknown
        delivered = tuple(dict.fromkeys(client for each in served.values() for client in each))
        kinds = by_hand | {each.kind for each in delivered}
        yield ClientNeed(need, users, clients, kinds, delivered, by_hand)


def _takes_access(plan: ClusterPlan, needs: set[table.Need]) -> bool:
    if plan.mode is Mode.CREATE:
        return False
    # A connection of a revoked certificate would get the rights of a login that is declared again.
    returning = {*plan.access.cert_logins.beginning} & {*plan.previous.pki.revocations.ended}
    return bool(
        needs & table.TAKE_ACCESS_AWAY
        or plan.access.restricts_roles
        or plan.pki.revocations.added
        or returning
    )


def may_have_patroni(plan: ClusterPlan, reading: ScopesReading | None = None) -> bool:
    """Return whether there is a sign of Patroni, or nothing has looked for one.

    Even former keys show a scope. A restore has searched the members' data and its source.
    """
    settings = plan.cluster.settings
    is_declared = any(each.kind == table.PATRONI for each in settings.clients)
    if is_declared or settings.pigsty_paths or plan.adoption:
        return True
    if reading and (reading.scopes or reading.skipped):
        return True
    return bool(plan.restore.known_scopes if plan.restore else not reading or reading.error)


def may_have_vip_manager(plan: ClusterPlan) -> bool:
    """Return whether a vip-manager is declared, or may have come with an adoption or Pigsty."""
    settings = plan.cluster.settings
    is_declared = any(each.kind == table.VIP_MANAGER for each in settings.clients)
    return bool(is_declared or settings.pigsty_paths or plan.adoption)


def _needs(plan: ClusterPlan) -> Iterator[_Found]:
    settings = plan.cluster.settings
    before = [declared_name(name) for name in plan.previous.declared.get("users", ())]
    if new := [client.name for client in settings.clients if client.name not in before]:
        yield table.NEW_CLIENT, new
    if plan.restore:
        yield table.RESTORE, ()
    if plan.mode is Mode.CREATE:
        return
    if adopting := plan.adopting:
        if adopting.auth and not lists_members_without_login(settings.version):
            was_lenient = lists_members_without_login(adopting.upgraded_from)
            yield table.STRICTER_LOGINS if was_lenient else table.ADOPTION, ()
        elif settings.requires_login and not adopting.auth:
            yield table.AUTHENTICATION, ()
    else:
        yield from ((need, ()) for need in _member_needs(plan))
        yield from _certificate_needs(plan)
        yield from _revocation_needs(plan)
        yield from _user_needs(plan)
    if settings.unmanaged_access == "remove" and plan.access.switches_pruning:
        yield table.PRUNING, ()


def _member_needs(plan: ClusterPlan) -> Iterator[table.Need]:
    previous, cluster, settings = plan.previous, plan.cluster, plan.cluster.settings
    if plan.access.turns_on_auth:
        yield table.AUTHENTICATION
    elif settings.requires_login and not lists_members_without_login(settings.version):
        running = filter(None, (previous.version_of(each) for each in cluster.present))
        if any(map(lists_members_without_login, running)):
            yield table.STRICTER_LOGINS
    voters = (each for each in map(previous.instance, previous.members) if not each.is_learner)
    former = {each.client_url for each in voters if not each.is_removed_as_lost} - {""}
    # An unfinished destroy has deleted the records of members that still serve. The recorded
    # endpoints are then incomplete, so do not compare them.
    if former and not plan.unfinished_destroy and former != {*cluster.client_urls}:
        yield table.SOME_ENDPOINTS if former & {*cluster.client_urls} else table.ALL_ENDPOINTS
    if plan.settings.changes_token_kind or plan.pki.token_key.is_replaced:
        yield table.TOKENS
    if plan.settings.narrows_tls:
        yield table.NARROWER_TLS


def _certificate_needs(plan: ClusterPlan) -> Iterator[_Found]:
    if plan.pki.replaces_expired_ca:
        yield table.EXPIRED_CA, ()
        return
    trust = plan.pki.trust
    if trust.added or trust.renewed:
        yield table.NEW_CA, ()
    if trust.removed:
        yield table.REMOVED_CA, ()
    if trust.changes_signer:
        yield table.NEW_SIGNER, ()
    elif reissued := _reissued_clients(plan):
        yield table.CERTIFICATES, reissued
    if any(
        plan.previous.cert_names(each.name) - {*each.dns_names, *each.ip_addresses}
        for each in plan.cluster.present
    ):
        yield table.REMOVED_NAMES, ()


def _reissued_clients(plan: ClusterPlan) -> list[str]:
    """Return the clients that get a new certificate, while the former one keeps working."""
    cut_off = {*plan.pki.revocations.locked_out, *_switching_clients(plan)}
    clients = plan.pki.certificates.clients
    return [name for name, each in clients.items() if each.reissue and name not in cut_off]


def _switching_clients(plan: ClusterPlan) -> list[str]:
    return [client.name for client in plan.access.switching_clients]


def _revocation_needs(plan: ClusterPlan) -> Iterator[_Found]:
    revocations = plan.pki.revocations
    if with_same_login := [
        name for name in revocations.locked_out if name not in _switching_clients(plan)
    ]:
        yield table.LOCKOUT, with_same_login
    if revocations.ending:
        yield table.ENDED_CERTIFICATES, revocations.ending
    labels = (each for each in revocations.added if coverage.unprotected_serials(plan, each))
    if any(label.partition(":")[0] not in revocations.locked_out for label in labels):
        yield table.REVOCATION, ()


def _user_needs(plan: ClusterPlan) -> Iterator[_Found]:
    access, timers = plan.access, {backup.USER, defrag.USER}
    if users := [name for name in access.password_changes if name not in timers]:
        yield table.PASSWORD, users
    if switching := _switching_clients(plan):
        yield table.OTHER_LOGIN, switching
    if access.root.changes:
        yield table.ROOT_PASSWORD, ()
    if access.restricted_users:
        yield table.LOST_PERMISSIONS, access.restricted_users
    staying = {declared_name(user.name) for user in plan.cluster.all_users} | timers
    dropped = dict.fromkeys(declared_name(name) for kind, name in access.dropped if kind == "user")
    if removed := [name for name in dropped if name not in staying]:
        yield table.REMOVED_USER, removed


def _cert_login_needs(plan: ClusterPlan) -> Iterator[_Found]:
    """Yield the needs that warn of a former certificate that may still be able to log in."""
    logins, revocations = plan.access.cert_logins, plan.pki.revocations
    clients = {each.name for each in plan.cluster.settings.clients if each.login == "certificate"}
    revoked = {label.partition(":")[0] for label in revocations.added} & clients
    concerned = {*logins.beginning, *revoked, *logins.ending}
    if concerned and revocations.may_miss_certificates:
        yield table.UNKNOWN_CERTIFICATES, sorted(concerned)
