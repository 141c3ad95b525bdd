"""The decision on the users and roles that a stack has removed, and that a restore would revive.

etcd does not record who has created a user. So a name in the restored data counts as the removed
one, unless the backup is newer than the removal. If the current data has that name too, it was
created again by hand, and the current user replaces the restored one.

Patroni's keys do not show its login. A removed login therefore stays if it can write a scope, and
nothing shows that the scope's Patroni has another one.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from etcd_component.shared.access.hold import interim_users
from etcd_component.shared.access.names import Names, excluding
from etcd_component.shared.patroni.keys import MEMBERS
from etcd_component.shared.restore.login import EtcdLogin, writers

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from etcd_component.agent.decide.current_scopes import Current, MemberReading
    from etcd_component.shared.restore.access_rules import AccessRules


@dataclass(frozen=True)
class RestoredAccess:
    """What the restored data had before its edit. It holds no password."""

    taken: int = 0
    """The time of the backup, in seconds since 1970; 0 for any other source."""
    users: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The roles of each user except root."""
    roles: Mapping[str, Sequence[Mapping[str, str]]] = field(default_factory=dict)
    """The permissions of each role, as etcd's API takes them."""
    password_users: Sequence[str] = ()
    members: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The member keys of each of Patroni's scopes, by prefix."""


@dataclass(frozen=True)
class Revival:
    """What happens to the undeclared users and roles of the restored data."""

    deleted: Names = field(default_factory=Names)
    replaced: Names = field(default_factory=Names)
    """The names that were created again by hand, which become as they are in the current data."""
    spared: Names = field(default_factory=Names)
    """The removed users and roles that stay, because Patroni may need them."""
    needed_in: tuple[str, ...] = ()
    """The prefixes of the scopes for which they stay."""
    returning: tuple[str, ...] = ()
    """The users that the current data lacks, although the stack has no record of their removal."""

    def without_deleted(self, logins: Iterable[EtcdLogin]) -> Iterator[EtcdLogin]:
        """Yield these logins without the deleted users and roles."""
        for login in logins:
            if login.name not in self.deleted.users:
                kept = excluding(login.roles, self.deleted.roles)
                yield replace(login, roles={role: login.roles[role] for role in kept})


def decide(rules: AccessRules, restored: RestoredAccess, chosen: Current | None) -> Revival:
    """Decide on the restored users and roles. `chosen` is the newest reading of a member."""
    removed = rules.removed.removed_since(restored.taken)
    revived = removed.among(Names(tuple(restored.users), tuple(restored.roles)))
    # A member that has missed writes may have missed the removal too, so its names prove nothing.
    is_current = bool(chosen and chosen.is_confirmed and not chosen.is_behind_source)
    current = chosen.reading if chosen and is_current else None
    present = current.names if current else Names()
    unwanted = revived.excluding(present)

    needed = _find_needed(rules, restored, chosen.reading if chosen else None, current)
    needs = {prefix: unwanted.among(_names(logins)) for prefix, logins in needed.items()}
    spared = unwanted.among(_names([each for logins in needed.values() for each in logins]))
    known = (*present.users, *revived.users, *rules.users, *interim_users(restored.users))
    return Revival(
        deleted=unwanted.excluding(spared),
        replaced=revived.among(present),
        spared=spared,
        needed_in=tuple(prefix for prefix, names in needs.items() if names),
        returning=tuple(excluding(restored.users, known)) if current and not rules.prunes else (),
    )


def _find_needed(
    rules: AccessRules,
    restored: RestoredAccess,
    newest: MemberReading | None,
    current: MemberReading | None,
) -> dict[str, list[EtcdLogin]]:
    """Return, by prefix, the undeclared logins that the Patroni of a scope may need."""
    logins = [
        EtcdLogin(name, {}, {role: restored.roles.get(role, ()) for role in restored.users[name]})
        for name in restored.password_users
    ]
    excluded = {*rules.users, *rules.timer_users}
    if current:
        # The current data shows that no user of such a name exists, and a Patroni with the files of
        # a removed client cannot even connect.
        excluded.update(rules.former_clients)
        prefixes = [
            each for each in restored.members if _may_be_locked_out(each, restored, current)
        ]
    else:
        prefixes = [*restored.members, *(newest.scopes if newest else ())]
        logins += (each for each in (newest.all_logins if newest else ()) if each.secret)
    logins = [each for each in logins if each.name not in excluded]
    # Keep all roles of a writer, because another role may let it read the scope.
    return {
        prefix: [each for each in logins if any(writers([each], [prefix]))]
        for prefix in sorted({*prefixes})
        if not rules.has_declared_login(prefix)
    }


def _may_be_locked_out(prefix: str, restored: RestoredAccess, current: MemberReading) -> bool:
    """Return whether a scope has lost its leader and a member, as it does with its login.

    Those keys expire, whereas the others stay until somebody removes the scope.
    """
    keys = current.scopes.get(prefix)
    return bool(keys and "leader" not in keys and excluding(restored.members[prefix], keys))


def list_members(scopes: Mapping[str, Iterable[str]]) -> dict[str, list[str]]:
    """Return the member keys of each scope, for `RestoredAccess`."""
    return {
        prefix: [key for key in keys if key.startswith(MEMBERS)] for prefix, keys in scopes.items()
    }


def _names(logins: Sequence[EtcdLogin]) -> Names:
    roles = (role for login in logins for role in login.roles)
    return Names(tuple(login.name for login in logins), tuple(roles))
