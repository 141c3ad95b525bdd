"""The Patroni scopes whose etcd logins an update cuts off.

Patroni's keys in etcd do not show which user it logs in as. So every etcd user that can write a
scope counts, declared or not. A user that the update creates does not count, because Patroni cannot
have it yet.

The update writes (delivers) the files of a client that has `hosts`. When such a client's login
changes, a credential rotation *holds* the former login until no server uses it. A held login is
therefore not lost.
"""

import itertools
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from enum import Enum
from functools import cached_property

from etcd_component.advice import database_servers
from etcd_component.advice.clients import PATRONI
from etcd_component.advice.codes import Coded
from etcd_component.advice.database_servers import advise_activation
from etcd_component.advice.text import Text
from etcd_component.etcd_api.auth import CERT_SUFFIX, NO_END, prefix_end
from etcd_component.model import ROOT, Delivery, User, backup, defrag
from etcd_component.plan.access.client_commands import ClientCommands
from etcd_component.plan.delivery import coverage
from etcd_component.plan.delivery.early_edits import Evidence
from etcd_component.plan.delivery.verification import member_title
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni.risk import (
    COPY_FIRST,
    RESUME,
    Certain,
    Possible,
    Risk,
    must_show,
)
from etcd_component.plan.types import ClusterPlan
from etcd_component.render.desired_state import access_digest, passwords_digest
from etcd_component.shared.access.hold import lasting_user
from etcd_component.shared.access.permissions import RangePermission, covers
from etcd_component.shared.io.printable import printable
from etcd_component.shared.patroni.scope import Scope, client_prefix
from etcd_component.text.words import join_words, some_of

_EVERYTHING = (RangePermission.from_bytes("readwrite", b"\0", NO_END),)
_LONGEST_PREFIX = 253
_LONGEST_STEM = 24
_Rights = Mapping[str, Collection[RangePermission]]


class _Loss(Enum):
    """The ways in which a user is cut off. Each value is a template that takes the user's name."""

    USER = "user {} is removed"
    RIGHTS = "user {} loses the right to read and write the scope"
    PASSWORD = "the password of {} changes"  # noqa: S105
    CERTIFICATE = "the certificate of {} is revoked"


def may_change(plan: ClusterPlan) -> bool:
    """Return whether the update may take a login or a certificate away."""
    revocations = plan.pki.revocations
    return bool(_applies_users(plan) or revocations.added or revocations.ending)


def finishes_edit(plan: ClusterPlan) -> bool:
    """Return whether a half-done update had the same edits of users and revocations."""
    previous, cluster = plan.previous, plan.cluster
    records = [previous.instance(each.name) for each in plan.present]
    wanted = {(r.declared.access, r.passwords) for r in records if r.declared and r.declared.access}
    if not wanted:
        return bool(previous.under_way) and _has_early_records(plan)
    is_unfinished = previous.under_way or edits_users(plan) or plan.pki.revocations.added
    return bool(is_unfinished) and (access_digest(cluster), passwords_digest(cluster)) in wanted


def _has_early_records(plan: ClusterPlan) -> bool:
    """Return whether the state has this edit's passwords and revocations already.

    Release 0.5 records both before the update reaches a node. So finding them means that an update
    with that release has begun this edit.
    """
    previous, revocations = plan.previous, plan.pki.revocations
    generated = (u for u in plan.cluster.all_users if u.has_password and u.password is None)
    return (
        plan.access.root.is_recorded
        and {(u.name, u.password_generation) for u in generated} <= previous.access.generated
        and {*revocations.ending} <= previous.pki.revocations.ended.keys()
    )


def edits_users(plan: ClusterPlan) -> bool:
    """Return whether a user, a role or a password changes, also by a half-done edit."""
    access = plan.access
    is_edited = access.has_changes or access.password_changes or access.turns_on_auth
    return bool(is_edited or _users_with_pending_password(plan))


def _applies_users(plan: ClusterPlan) -> bool:
    """Return whether etcd gets the declared users again, which also undoes changes made by hand.

    The first voter applies them, so its repair or its replacement has that effect too.
    """
    previous, first = plan.previous, plan.cluster.voters[0].name
    former = next(
        (name for name in previous.present if not previous.instance(name).is_learner), first
    )
    is_repaired = any(each.is_repair_raised for each in plan.staying if each.name == first)
    return edits_users(plan) or is_repaired or first != former


def _users_with_pending_password(plan: ClusterPlan) -> set[str]:
    """Return the users whose new password a half-done update has recorded, but may not have set."""
    record, users = plan.previous.access, plan.cluster.all_users
    wanted = dict(record.generated & {(u.name, u.password_generation) for u in users})
    given = (u for u in users if u.password and u.password == record.given_passwords.get(u.name))
    return {
        *(name for name, generation in record.generated if generation < wanted.get(name, 0)),
        *(u.name for u in given if record.applied_passwords.get(u.name) not in {None, u.password}),
    }


class Logins:
    """A comparison of the users that etcd has with those that it has after the update."""

    def __init__(
        self, plan: ClusterPlan, seen: PatroniView, commands: ClientCommands, servers: Evidence
    ) -> None:
        """Prepare the comparison. `seen` must include the users and roles."""
        self._plan, self._seen, self._settings = plan, seen, plan.cluster.settings
        self._commands, self._servers, self._verified = (
            commands,
            servers,
            servers.scopes_with_own_login(),
        )
        self._prefixes = {scope.prefix for scope in seen.reading.scopes}
        self._pending, self._has_begun = _users_with_pending_password(plan), finishes_edit(plan)
        self._changes_root = plan.access.root.changes and not seen.has_new_root_password
        self._before = _rights(seen.users, seen.roles)
        self._after = self._planned_rights() if _applies_users(plan) else self._before

    def risks(self, scope: Scope) -> Iterator[Risk]:
        """Yield what the update does to the logins and certificates that a scope may use."""
        plan = self._plan
        writers, is_verified = self._writers(scope), scope.prefix in self._verified
        delivering = [each.name for each in coverage.delivering_clients(plan, scope.prefix)]
        if is_verified:
            writers = [name for name in writers if name in delivering]
        lost = {name: loss for name in writers if (loss := self._loss(name, scope))}
        staying = [name for name in writers if name not in lost]
        if not self._settings.requires_login:
            yield from self._revocation_risks(scope, ())
        elif plan.access.turns_on_auth or (plan.adopting and not plan.adopting.auth):
            yield self._authentication_risk(scope, staying)
            yield from self._revocation_risks(scope, ())
        elif lost and (not staying or self._was_given_only(scope, lost, staying)):
            yield self._last_logins_risk(scope, lost)
        elif in_use := self._login_in_use_risk(scope, lost):
            yield in_use
        else:
            if lost:
                condition = Coded(
                    "login-may-end",
                    "it logs in as {users}, because {causes}",
                    users=_any_of(lost),
                    causes=_causes(lost),
                )
                risk = self._risk_unless_using(
                    staying, scope, condition + self._remark_on_prefixes(scope, lost)
                )
                yield replace(risk, unverified=self._why_unverified(scope, lost))
            taken_over = [each.name for each in self._newly_declared if each.name in staying]
            # An adoption tries the declared passwords itself, so it needs no warning about them.
            if taken_over and not plan.adopting:
                yield Possible(
                    Coded(
                        "declared-password-may-differ",
                        "the declared password of {users} is not the one in use",
                        users=_any_of(taken_over),
                    ),
                    "On each database server, compare it with `password` below `etcd3` in"
                    " $PATRONICTL_CONFIG_FILE",
                    afterwards="",
                )
            if self._changes_root and not is_verified:
                yield self._root_password_risk(scope, staying)
            yield from self._revocation_risks(scope, writers)

    def _was_given_only(
        self, scope: Scope, lost: Collection[str], staying: Collection[str]
    ) -> bool:
        """Return whether a scope's servers were delivered a lost login, and none that stays."""
        given = set()
        hosts = {host for each in scope.servers for host in each.hosts}
        for name, delivery in self._plan.previous.deliveries.items():
            if any(each.address in hosts for each in delivery.servers):
                given.add(name)
        return not given.isdisjoint(lost) and given.isdisjoint(staying)

    def _login_in_use_risk(self, scope: Scope, lost: Mapping[str, _Loss]) -> Certain | None:
        """Return the risk if a server in `hosts` was seen to use a login that no rotation holds."""
        plan, in_use = self._plan, self._servers.logins_in_use(scope.prefix)
        # Leave out revoked certificates, because `early_edits` checks which certificates the
        # servers have.
        ending = {name: loss for name, loss in lost.items() if loss is not _Loss.CERTIFICATE}
        if self._changes_root:
            ending[ROOT] = _Loss.PASSWORD
        if not (cut_off := sorted((user, server) for user, server in in_use if user in ending)):
            return None
        name, server = cut_off[0]
        is_pending = (
            plan.previous.access.is_root_changing if name == ROOT else name in self._pending
        )
        way: str = Text(
            "take back this edit, run {pulumi:up} until it names no server, and repeat the edit"
        )
        if name in self._settings.deliveries:
            way = f"give client {name} its present password and the prefix {self._prefix(scope)}"
        return Certain(
            Coded(
                "login-in-use-ends",
                "Patroni on {server} logs in as {user}, and {cause}",
                server=server,
                user=name,
                cause=_causes({name: ending[name]}),
            ),
            self._advise_repair(scope),
            way,
            self._has_begun or is_pending,
            locked_out=tuple(sorted({server for _, server in cut_off})),
        )

    def _why_unverified(self, scope: Scope, lost: Mapping[str, _Loss]) -> tuple[str, ...]:
        """Return why the servers in `hosts` may still use a login that this update would end."""
        ending = {name for name, loss in lost.items() if loss is not _Loss.CERTIFICATE}
        if self._has_begun or ending <= self._pending:
            return ()
        return self._servers.unverified_logins(scope.prefix)

    def _risk_unless_using(self, users: Collection[str], scope: Scope, condition: str) -> Possible:
        if coverage.delivering_clients(self._plan, scope.prefix):
            check = "After an update without this edit, " + database_servers.ASK_STATUS
            return Possible(condition, check, is_local=True, afterwards="")
        return Possible(condition, _advise_login_check(users), afterwards="")

    def _writers(self, scope: Scope) -> list[str]:
        """Return the etcd users that the Patronis of a scope may be logged in as.

        A Citus coordinator (group 0) reads all groups in each cycle, so prefer the users that may
        read them all. A Citus worker can run with only its own keys, although it then cannot report
        a failover to the coordinator.
        """
        able = [name for name, rights in self._before.items() if _can_run(rights, scope)]
        wide = [name for name in able if self._reads_all_groups(self._before[name], scope)]
        return wide if wide and scope.prefix.endswith("/0/") else able

    def _reads_all_groups(self, rights: Collection[RangePermission], scope: Scope) -> bool:
        return _can_read(rights, client_prefix(scope.prefix, self._prefixes))

    def _can_run_afterwards(self, user: str, scope: Scope) -> bool:
        """Return whether a user can run a scope after the update, and loses no Citus group."""
        after = self._after[user]
        before = self._before.get(user, ())
        did_without = _can_run(before, scope) and not self._reads_all_groups(before, scope)
        return _can_run(after, scope) and (
            self._reads_all_groups(after, scope) or (did_without and user in self._writers(scope))
        )

    def _planned_rights(self) -> _Rights:
        cluster, dropped = self._plan.cluster, self._plan.access.dropped
        users: dict[str, Collection[str]] = {}
        roles: dict[str, Collection[RangePermission]] = {}
        if self._settings.unmanaged_access != "remove":
            users = {k: v for k, v in self._seen.users.items() if ("user", k) not in dropped}
            roles = {k: v for k, v in self._seen.roles.items() if ("role", k) not in dropped}
        hold = self._plan.delivery.hold
        users |= {k: v for k, v in self._seen.users.items() if k in hold.users}
        roles |= {k: v for k, v in self._seen.roles.items() if k in hold.roles}
        for role in cluster.all_roles:
            roles[role.name] = [
                RangePermission.from_bytes(each.access, *each.span) for each in role.permissions
            ]
        return _rights(users | {user.name: user.roles for user in cluster.all_users}, roles)

    def _loss(self, user: str, scope: Scope) -> _Loss | None:
        is_held = user in self._plan.delivery.hold.users
        if user not in self._after or (is_held and self._is_abandoned(user, scope)):
            return _Loss.USER
        if not self._can_run_afterwards(user, scope):
            return _Loss.RIGHTS
        if user in self._new_passwords and not is_held:
            return _Loss.PASSWORD
        if user in self._settings.deliveries:
            return None  # `early_edits` checks the certificates of a client with `hosts`.
        return (
            _Loss.CERTIFICATE
            if self._plan.previous.pki.issued_to(user).current in self._revoked
            else None
        )

    def _is_abandoned(self, user: str, scope: Scope) -> bool:
        """Return whether this edit removes a client, and no replacing client can run the scope."""
        plan = self._plan
        heirs = (each.name for each in coverage.successors(plan, user))
        return ("user", user) in plan.access.dropped and not any(
            name in self._after and self._can_run_afterwards(name, scope) for name in heirs
        )

    @cached_property
    def _newly_declared(self) -> list[User]:
        """The declared users that no update has managed yet, although etcd may have them."""
        previous = self._plan.previous
        known = {*previous.declared.get("users", ()), *previous.access.applied_passwords}
        known |= {name for name, _ in previous.access.generated}
        return [each for each in self._plan.cluster.all_users if each.name not in known]

    @cached_property
    def _new_passwords(self) -> set[str]:
        generated = (each.name for each in self._newly_declared if each.password is None)
        applied, users = self._plan.previous.access.applied_passwords, self._plan.cluster.all_users
        kept = {u.name for u in users if u.password and u.password == applied.get(u.name)}
        return {*self._plan.access.password_changes, *self._pending, *generated} - kept

    @cached_property
    def _revoked(self) -> dict[str, str]:
        """The serial numbers that the update revokes at once, each with its client if known."""
        return coverage.serials_revoked_at_once(self._plan)

    def _last_logins_risk(self, scope: Scope, lost: Mapping[str, _Loss]) -> Certain:
        pki, deliveries = self._plan.previous.pki, self._plan.previous.deliveries
        # A half-done removal counts as begun once it has revoked the client's certificate, because
        # reverting the edit does not bring that certificate back.
        has_begun = self._has_begun or any(
            name in self._pending
            or pki.issued_to(name).current in pki.revocations.ended.get(name, ())
            for name in lost
        )
        way = self._advise_other_client(
            scope, "a second client", "Then delete the first client, or repeat the edit"
        )
        if {*lost.values()} == {_Loss.CERTIFICATE}:
            way = Text(
                "leave the revocation out, raise the client's cert_generation, and run {pulumi:up}."
                " Then {install}. Revoke the former certificate in the next update. With `hosts` on"
                " the client, one update does all that",
                install=self._commands.install_advice([*lost]),
            )
        elif not edits_users(self._plan):
            way = (
                "this update takes back what was granted by hand, so declare that too. A user that"
                " is not declared yet needs its present password"
            )
        elif hosted := [each for name, each in deliveries.items() if name in lost]:
            way = (
                f"keep a client of kind patroni with `hosts` and the prefix {self._prefix(scope)}."
                " To replace a client, add the new client and delete the old client in one edit."
                f" To go on without `hosts`, keep it, and delete its {_name_fields(hosted)}"
            )
        elif hint := self._recommend_hosts(scope, lost):
            way = Text("{hint}. Otherwise, {way}", hint=hint, way=way)
        if {*lost.values()} == {_Loss.USER} and edits_users(self._plan):
            way += ". " + _advise_retiring(scope)
        if prefixes := self._remark_on_prefixes(scope, lost):
            way = "correct that if it is a typo. Otherwise, " + way
        cause = Coded(
            "last-login-ends", "{causes}{prefixes}", causes=_causes(lost), prefixes=prefixes
        )
        return Certain(
            cause,
            self._advise_repair(scope),
            way,
            has_begun,
            locked_out=self._hosted_members(scope, lost),
        )

    def _hosted_members(self, scope: Scope, lost: Collection[str] = ()) -> tuple[str, ...]:
        """Return the members of a scope whose client has `hosts`, or had them before this edit."""
        former = (each for name, each in self._plan.previous.deliveries.items() if name in lost)
        present = (each.delivery for each in coverage.delivering_clients(self._plan, scope.prefix))
        if not (deliveries := [*former, *filter(None, present)]):
            return ()
        hosts = sorted({server.address for each in deliveries for server in each.servers})
        return tuple(map(member_title, scope.servers)) or tuple(hosts)

    def _recommend_hosts(self, scope: Scope, lost: Mapping[str, _Loss]) -> str:
        """Return advice to give a client `hosts` if the edit would then pass; else ""."""
        former = self._plan.previous.declared.get("clients", {})
        clients = (c for c in self._settings.clients if c.kind == PATRONI and not c.delivery)
        able = [each.name for each in clients if self._can_run_afterwards(each.name, scope)]
        if not able or _Loss.RIGHTS in lost.values() or {*map(former.get, lost)} != {PATRONI}:
            return ""
        return (
            f"the easy way is to give client {able[0]} its `hosts`, with which this update changes"
            " the login without a gap"
        )

    def _remark_on_prefixes(self, scope: Scope, lost: Collection[str]) -> str:
        """Return a remark on the needed prefix and the declared ones, to reveal a typo."""
        needed = client_prefix(scope.prefix, self._prefixes)
        declared = {c.name: c.permission.key for c in self._settings.clients if c.kind == PATRONI}
        others = [
            f"{name} has {printable(key)}"
            for name, key in declared.items()
            if not needed.startswith(key)
            and (name in lost or not any(each.startswith(key) for each in self._prefixes))
        ]
        if not others:
            return ""
        return Coded(
            "scope-prefix-not-granted",
            " (it needs the prefix {needed}, but {granted})",
            needed=self._prefix(scope),
            granted=some_of(others),
        )

    def _authentication_risk(self, scope: Scope, staying: Collection[str]) -> Risk:
        cause = Text("{etcd_auth} turns authentication on")
        if staying:
            pause = "Keep the pause" if scope.has_pause else "First run `patronictl pause --wait`"
            before = (
                f" {_advise_user_check(staying)}. Run `systemctl reload patroni` there, and"
                " then this"
                " update."
            )
            restart = advise_activation("restart")
            if coverage.delivering_clients(self._plan, scope.prefix):
                before, restart = "", _advise_after_delivery("restart")
            return Possible(
                Coded("auth-may-lack-login", "it has no login, because {cause}", cause=cause),
                Text(
                    "{pause}, because some releases crash even with a login.{before} After the"
                    " update, {restart}. {resume}",
                    pause=pause,
                    before=before,
                    restart=restart,
                    resume=RESUME,
                ),
                needs_writes=True,
                afterwards=Text("{restart}. {resume}", restart=restart, resume=RESUME),
            )
        repair = self._advise_repair(scope, "restart")
        too_early = Coded("auth-before-user", "{cause} before it has a user", cause=cause)
        return Certain(too_early, repair, has_begun=self._has_begun)

    def _root_password_risk(self, scope: Scope, others: Collection[str]) -> Risk:
        if others:
            condition = Coded("root-login-may-end", "it logs in as root, whose password changes")
            return self._risk_unless_using(others, scope, condition)
        repair = f"give each Patroni the new password; {advise_activation('reload')}"
        return Certain(
            Coded(
                "only-root-login-ends",
                "root's password changes, and no other user can write the scope",
            ),
            _advise_after_delivery("reload")
            if coverage.delivering_clients(self._plan, scope.prefix)
            else repair,
            self._advise_other_client(scope, "a client", "Then repeat the edit"),
            self._has_begun or self._plan.previous.access.is_root_changing,
            locked_out=self._hosted_members(scope),
        )

    def _revocation_risks(self, scope: Scope, writers: Collection[str]) -> Iterator[Possible]:
        """Yield the risk that the scope still uses a revoked certificate.

        A user that is not a declared client may have borrowed the certificate of any client.
        """
        clients = self._plan.previous.pki.clients
        may_borrow = not writers or not {*writers} <= clients.keys()
        # Pad each serial number to whole bytes, as openssl prints it.
        serials = [
            serial.upper().zfill(len(serial) + len(serial) % 2)
            for serial, holder in self._revoked.items()
            if may_borrow or not holder or holder in writers
        ]
        if serials and not coverage.delivering_clients(self._plan, scope.prefix):
            other = f"a serial other than {_any_of(serials)}"
            yield Possible(
                Coded("certificate-may-be-revoked", "it still has a certificate that is revoked"),
                f"{must_show(database_servers.certificate_command('serial'), other)}. {COPY_FIRST}",
                renews_files=True,
                afterwards="" if self._plan.trust_change.tries_new_files else None,
            )

    def _advise_other_client(self, scope: Scope, client: str, last_step: str) -> str:
        if delivering := coverage.delivering_clients(self._plan, scope.prefix):
            name = delivering[0].name
            if name not in self._before:
                return f"to avoid that, first add client {name} in an update of its own"
        return Text(
            "to avoid that, undo this edit, {declare}. {last_step}",
            declare=self._advise_declaring(scope, client),
            last_step=last_step,
        )

    def _advise_repair(self, scope: Scope, action: str = "reload") -> str:
        retired = {*self._plan.delivery.hold.users} - {u.name for u in self._plan.cluster.all_users}
        able = {
            name for name in self._after.keys() - retired if self._can_run_afterwards(name, scope)
        }
        if able & self._settings.deliveries.keys():
            return _advise_after_delivery(action)
        if clients := sorted(able & {each.name for each in self._settings.clients}):
            return self._advise_installing(clients[0], action)
        if able:
            users = _any_of(sorted(able))
            return f"give each Patroni the login of {users}; {advise_activation(action)}"
        return self._advise_declaring(scope, "a client", action)

    def _advise_declaring(self, scope: Scope, client: str, action: str = "reload") -> str:
        name, plan = self._free_name(scope), self._plan
        writers = self._writers(scope)
        if any(each in writers for each in (*plan.previous.deliveries, *self._settings.deliveries)):
            return Text(
                "declare {client} {name} of kind patroni with `hosts` and the prefix {prefix}, and"
                " run {pulumi:up}",
                client=client,
                name=name,
                prefix=self._prefix(scope),
            )
        return Text(
            "declare {client} {name} of kind patroni with the prefix {prefix}, and run {pulumi:up}."
            " Next, {install}",
            client=client,
            name=name,
            prefix=self._prefix(scope),
            install=self._advise_installing(name, action),
        )

    def _advise_installing(self, client: str, action: str) -> str:
        return self._commands.install_advice([client]) + "; " + advise_activation(action)

    def _prefix(self, scope: Scope) -> str:
        return printable(client_prefix(scope.prefix, self._prefixes)[:_LONGEST_PREFIX])

    def _free_name(self, scope: Scope) -> str:
        """Return a name for a new client of the scope, which no user or role has."""
        words = re.findall("[a-z0-9]+", self._prefix(scope).split("/")[-2].lower())
        stem = "-".join(dict.fromkeys(["pg", *words]))[:_LONGEST_STEM].rstrip("-")
        taken = {*self._seen.users, *self._seen.roles, *self._after}
        taken |= {each.name for each in self._plan.cluster.all_roles}
        return next(name for n in itertools.count(2) if (name := f"{stem}-{n}") not in taken)


def _rights(users: Mapping[str, Collection[str]], roles: _Rights) -> _Rights:
    """Return the permissions of each user that Patroni may log in as, except root."""
    roles = {**roles, ROOT: _EVERYTHING}
    return {
        name: [permission for role in own for permission in roles.get(role, ())]
        for name, own in sorted(users.items())
        # Skip the users that log in by certificate. Patroni uses etcd's HTTP gateway, which accepts
        # no such login.
        if name not in {ROOT, backup.USER, defrag.USER}
        and not name.endswith(CERT_SUFFIX)
        # Skip interim users, with which a client logs in while its password changes. Each has the
        # rights of the user that it stands in for.
        and name == lasting_user(name)
    }


def _can_run(rights: Collection[RangePermission], scope: Scope) -> bool:
    """Return whether a user can read the whole scope in one request, and hold its leader's key."""
    leader = scope.prefix.encode(errors="surrogateescape") + b"leader"
    return _can_read(rights, scope.prefix) and covers(rights, "write", leader, leader + b"\0")


def _can_read(rights: Collection[RangePermission], prefix: str) -> bool:
    first = prefix.encode(errors="surrogateescape")
    return covers(rights, "read", first, prefix_end(first))


def _name_fields(deliveries: Collection[Delivery]) -> str:
    """Name `hosts`, and the fields of these clients that are refused without it."""
    fields = ("directory", "owner", "unit", "config")
    used = (name for name in fields if any(getattr(each, name) for each in deliveries))
    return join_words([f"`{name}`" for name in ("hosts", *used)])


def _advise_retiring(scope: Scope) -> str:
    """Return how to take a scope out of use, after which its client may go."""
    resume = "end its pause, " if scope.has_pause else ""
    return (
        f"If the scope is to be retired, {resume}run `systemctl stop patroni` on its servers, the"
        f" primary last, which stops PostgreSQL too. Repeat this update after {scope.ttl} s, when"
        " its keys have expired"
    )


def _advise_after_delivery(action: str) -> str:
    restart = "; then run `systemctl restart patroni` there" if action == "restart" else ""
    return database_servers.ASK_STATUS + restart


def _advise_user_check(users: Iterable[str]) -> str:
    return f"{must_show(database_servers.value_command('username'), _any_of(users))}. {COPY_FIRST}"


def _advise_login_check(users: Iterable[str]) -> str:
    reload = advise_activation("reload")
    return f"{_advise_user_check(users)}. Even correct files may not be loaded yet: {reload}"


def _causes(lost: Mapping[str, _Loss]) -> str:
    return join_words(loss.value.format(printable(name)) for name, loss in lost.items())


def _any_of(names: Iterable[str]) -> str:
    return " or ".join(map(printable, names))
