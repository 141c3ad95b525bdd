"""Checks that an adoption takes no login or permission from the cluster's clients."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text, either
from etcd_component.etcd_api.auth import CERT_SUFFIX, NO_END
from etcd_component.shared.adoption.found import OURS, REFUSED, UNTRIED
from etcd_component.shared.machine.finding import MachineFinding

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.shared.access.permissions import RangePermission
    from etcd_component.shared.adoption.found import Found, Wanted

_LEAVE = Text("or delete it from the {inventory}, which leaves it as it is")


def mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    """Yield the part of `adoption.mismatches` about authentication, users and roles."""
    if wanted.removes_unmanaged:
        yield MachineFinding(
            Coded(
                "adopt-removes-unmanaged",
                "{etcd_unmanaged_access:remove} would delete users and roles that clients use",
            ),
            by_hand(
                Action.OTHER,
                either("delete that line", "omit it")
                + " until the cluster is adopted and all of them are declared",
            ),
        )
    if found.has_cert_logins and wanted.cert_logins is False:
        yield MachineFinding(
            Coded(
                "adopt-cert-logins-lost", "clients may log in by certificate, and would be refused"
            ),
            Remedy("set {edit}", edit=Edit("etcd_cert_logins", True)),
        )
    access = found.access
    if access.enabled is None:
        return
    if wanted.auth not in {None, access.enabled}:
        state = "on" if access.enabled else "off, so clients have no login yet"
        later = "" if access.enabled else " until the cluster is adopted"
        yield MachineFinding(
            Coded("adopt-auth-differs", "authentication is {state}", state=state),
            Remedy("delete {edit}{later}", edit=Edit("etcd_auth", EditKind.DELETE), later=later),
        )
    if wanted.users is not None:
        yield from _root_mismatches(found)
        yield from _user_mismatches(found, wanted.users)
        yield from _permission_mismatches(found, wanted)


def _root_mismatches(found: Found) -> Iterator[MachineFinding]:
    access, fix = (
        found.access,
        Remedy(
            "set {root_password} to root's present password, as a secret",
            root_password=Edit("etcd_root_password", EditKind.SET),
        ),
    )
    if access.login == REFUSED:
        source = (
            f"the password in {access.password_file}"
            if access.password_file
            else "the given password"
        )
        problem = Coded(
            "adopt-root-password-wrong", "etcd refuses {source} for root", source=source
        )
        reset = Text("; if it is lost, delete {etcd_root_password}") if found.origin == OURS else ""
        yield MachineFinding(problem, fix + reset)
    elif access.enabled and access.login == UNTRIED and found.origin != OURS:
        yield MachineFinding(
            Coded(
                "adopt-root-password-unknown",
                "authentication is on, and root's password is unknown",
            ),
            fix,
        )


def _user_mismatches(found: Found, is_given: dict[str, bool]) -> Iterator[MachineFinding]:
    access = found.access
    recorded = found.installed.users if found.installed else ()
    for name in sorted(is_given.keys() & (access.users if access.is_listed else recorded)):
        fix = by_hand(
            Action.OTHER, Text("set its present password as a secret, {leave}", leave=_LEAVE)
        )
        if not is_given[name]:
            yield MachineFinding(
                Coded(
                    "adopt-user-password-missing",
                    "the user {name} exists, and would get a generated password",
                    name=name,
                ),
                fix,
            )
        elif name in access.wrong_passwords:
            yield MachineFinding(
                Coded(
                    "adopt-user-password-wrong",
                    "the user {name} has another password than the declared one",
                    name=name,
                ),
                fix,
            )
    for name in sorted(is_given):
        if name + CERT_SUFFIX in (*access.users, *recorded):
            fix = by_hand(
                Action.OTHER, Text("declare it with a login by certificate, {leave}", leave=_LEAVE)
            )
            yield MachineFinding(
                Coded(
                    "adopt-user-cert-login-lost",
                    "the client {name} logs in by certificate, and would lose that",
                    name=name,
                ),
                fix,
            )


def _permission_mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    for name, roles in sorted(wanted.user_roles.items()):
        if lost := sorted({*found.access.users.get(name, ())} - {*roles}):
            problem = Coded(
                "adopt-user-role-lost",
                "the user {name} would lose the role {lost}",
                name=name,
                lost=", ".join(lost),
            )
            yield MachineFinding(
                problem, by_hand(Action.OTHER, Text("add that to its roles, {leave}", leave=_LEAVE))
            )
    for name, declared in sorted(wanted.roles.items()):
        for permission in found.access.roles.get(name, ()):
            if not _is_granted(permission, declared):
                problem = Coded(
                    "adopt-permission-lost",
                    "the role {name} would lose the permission {permission}",
                    name=name,
                    permission=permission,
                )
                yield MachineFinding(
                    problem,
                    by_hand(Action.OTHER, Text("add that to the role, {leave}", leave=_LEAVE)),
                )


def _is_granted(permission: RangePermission, declared: tuple[RangePermission, ...]) -> bool:
    return all(
        any(kind in each.access and _contains(each, permission) for each in declared)
        for kind in ("read", "write")
        if kind in permission.access
    )


def _contains(outer: RangePermission, inner: RangePermission) -> bool:
    (first, end), (inner_first, inner_end) = _range(outer), _range(inner)
    return first <= inner_first and (end == NO_END or NO_END != inner_end <= end)


def _range(permission: RangePermission) -> tuple[bytes, bytes]:
    key, end = permission.span
    return key or b"\0", end or key + b"\0"
