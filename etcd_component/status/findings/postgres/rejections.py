"""Findings on the logins, TLS handshakes and writes of a scope that etcd logs as rejected."""

from collections.abc import Iterator, Sequence

from etcd_component.advice import database_servers
from etcd_component.advice.remedy import UP, Action, Manual, Remedy
from etcd_component.advice.text import Text
from etcd_component.model import ROOT
from etcd_component.shared.diagnosis.finding_type import (
    FindingType,
    Section,
    Severity,
    Trait,
    Urgency,
)
from etcd_component.shared.diagnosis.rejections import (
    HANDSHAKE,
    LOGIN,
    NO_SUITE,
    NO_VERSION,
    PERMISSION,
    Rejection,
)
from etcd_component.shared.patroni.scope import Scope
from etcd_component.status.findings.postgres import leaders
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.findings.postgres.view import PostgresView
from etcd_component.status.results import StatusFinding
from etcd_component.text.words import some_of

_ONLY_A_NOTE = " It is a note if the leader has renewed its lease since."

LOGIN_REJECTED = FindingType(
    "patroni-login",
    Section.POSTGRES,
    "etcd rejects the password of a user that may write the scope, or a user that it does not have."
    " That demotes the primary, before Patroni 5 also in failsafe mode." + _ONLY_A_NOTE,
    traits=Trait.LOCKOUT,
    urgency=Urgency.CAUSE,
    severity=Severity.EITHER,
)
HANDSHAKE_FAILED = FindingType(
    "patroni-handshake",
    Section.POSTGRES,
    "TLS handshakes fail, as when Patroni lacks a CA. The message has addresses and reason."
    + _ONLY_A_NOTE,
    traits=Trait.LOCKOUT,
    urgency=Urgency.CAUSE,
    severity=Severity.EITHER,
)
WRITE_DENIED = FindingType(
    "patroni-permission",
    Section.POSTGRES,
    "etcd denies writes to the scope's keys." + _ONLY_A_NOTE,
    traits=Trait.LOCKOUT,
    urgency=Urgency.CAUSE,
    severity=Severity.EITHER,
)

_TYPES = {LOGIN: LOGIN_REJECTED, HANDSHAKE: HANDSHAKE_FAILED, PERMISSION: WRITE_DENIED}


def rejection_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Report each kind of request that etcd has rejected: login, handshake or write.

    A finding is only a note if Patroni's leader has renewed its lease since the rejection.
    """
    scope, view = servers.scope, servers.view
    if not view.rejections:
        return
    writers, is_cut_off = view.access.writers(scope.prefix), leaders.is_cut_off(servers)
    own = [each for each in view.rejections if _is_own(each, scope, writers)]
    found, label = _recent_rejections(own, scope), "the cause"
    if is_cut_off and not found:
        others = [each for each in view.rejections if _may_be_own(each, writers, view)]
        found, label = _recent_rejections(others, scope) or own or others, "a possible cause"
    for kind in dict.fromkeys(each.kind for each in found):
        alike = [each for each in found if each.kind == kind]
        age, leader = alike[0].age, scope.leading
        has_renewed = not is_cut_off and leader is not None and (leader.lease_age or 0) < age
        problem = f"{_describe(alike, scope, view)} (etcd's log, {age:.0f} s ago)"
        remedy = _remedy(alike[0], scope, view)
        if is_cut_off:
            problem = f"Patroni is silent, and {label} is that {problem}"
        elif has_renewed:
            problem += ", but the leader has reached etcd since"
            remedy = Remedy("only if this note stays, {remedy}", remedy=remedy)
        # Until Patroni has written a key, a failed handshake or write may be any other program's.
        is_stranger = kind != LOGIN and not (scope.servers or scope.system_id)
        is_critical = not (has_renewed or is_stranger)
        yield StatusFinding(
            _TYPES[kind], problem, remedy, scope.name, note=has_renewed, is_critical=is_critical
        )


def _recent_rejections(rejections: Sequence[Rejection], scope: Scope) -> list[Rejection]:
    """Return the rejections from Patroni's last cycle.

    Patroni retries in each cycle, so an older rejection means that it has since succeeded or
    stopped.
    """
    return [each for each in rejections if each.age <= scope.loop_wait + scope.retry_timeout]


def _is_own(rejection: Rejection, scope: Scope, writers: Sequence[str]) -> bool:
    if rejection.kind == HANDSHAKE:
        return any(rejection.client in each.hosts for each in scope.servers)
    if rejection.kind == PERMISSION:
        return rejection.detail.startswith(scope.prefix)
    return rejection.client in writers


def _may_be_own(rejection: Rejection, writers: Sequence[str], view: PostgresView) -> bool:
    """Return whether a rejection may concern a scope, although nothing links the two.

    The link can be missing: expired keys leave no addresses, and a removed user has no role that
    names the scope.
    """
    if rejection.kind != LOGIN:
        return rejection.kind == HANDSHAKE
    roles = {ROOT} if rejection.client == ROOT else view.access.users.get(rejection.client)
    return roles is None or (ROOT in roles and not writers)


def _describe(alike: Sequence[Rejection], scope: Scope, view: PostgresView) -> str:
    last = alike[0]
    if last.kind == HANDSHAKE:
        addresses = some_of(sorted({each.client for each in alike if each.detail == last.detail}))
        return f"TLS handshakes from {addresses} fail, because {last.detail}"
    if last.kind == PERMISSION:
        return f"the user {last.client} may not write the scope's keys"
    if last.client == ROOT or last.client in view.access.users:
        return f"logins of {last.client} are rejected, because the password is wrong"
    # Print the user name only if it contains the scope's name. Any other name may be a password
    # that was put into the wrong field.
    is_name = scope.name in last.client.split("-") or scope.name == last.client
    user = f"the unknown user {last.client}" if is_name else "an unknown user"
    return f"logins of {user} are rejected, as after a client was renamed or removed"


def _remedy(rejection: Rejection, scope: Scope, view: PostgresView) -> Remedy:
    clients = view.clients(view.needed_prefix(scope)) or view.clients(scope.prefix)
    if rejection.kind == HANDSHAKE and rejection.detail in {NO_VERSION, NO_SUITE}:
        undo = Manual(Action.UNDO_EDIT, "allow the former TLS versions and cipher suites again")
        up = view.command(UP.line)
        return Remedy("{undo}, and run {up}", undo=undo, up=up)
    if not clients:
        words = Text(
            "give Patroni of {scope} a working login and certificate, as from a client in"
            " {etcd_clients}; `etcd-cluster help patroni/1-declare-the-client` is the first step",
            scope=scope.name,
        )
        return Remedy("{connect}", connect=Manual(Action.OTHER, words))
    name = rejection.client if rejection.client in clients else clients[0]
    if any(each.client.name == name for each in view.etcd.cluster.hosted):
        rest = f"follow any finding on the client {name} that remains, and start a stopped Patroni"
        return Remedy(
            "run {up}, which delivers its files; then {follow}",
            up=view.command(UP.line),
            follow=Manual(Action.LOOK, rest),
        )
    write = view.command(f"etcd-cluster client {name} ./{name} --at {database_servers.DIRECTORY}")
    copy = (
        f"on each server of {scope.name}, the last primary first, replace Patroni's certificates"
        " and login with these files, and run `systemctl reload patroni`, or start it. If"
        " the paths of its certificates change, it needs a restart, which stops PostgreSQL unless"
        " the scope is paused"
    )
    if rejection.kind == HANDSHAKE and "vip-manager" in view.etcd.cluster.client_kinds:
        copy += ". vip-manager connects from there too: if its files are outdated, replace them"
        copy += f" and restart it, but {database_servers.AFTER_LEADER}"
    return Remedy("run {write}; {copy}", write=write, copy=Manual(Action.OTHER, copy))
