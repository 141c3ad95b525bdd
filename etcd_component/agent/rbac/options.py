"""The options of the commands for roles and users; see `runtime.options`.

Every command imports this module. To keep their start fast, it imports `permissions` and `auth` as
whole modules, which are loaded only on first use.
"""

from __future__ import annotations

import os
import re
from functools import partial
from typing import Annotated

from etcd_component.agent.runtime.options import NodeOptions, PeerOptions
from etcd_component.etcd_api import auth
from etcd_component.shared.access import permissions
from etcd_component.shared.io.output import refuse


def check_name(what: str, name: str) -> str:
    """Return the name. Raises Refusal if it is not a valid name of a user or role."""
    if not re.fullmatch(r"[A-Za-z0-9_.@][A-Za-z0-9_.@-]*", auth.declared_name(name)):
        refuse(f"`{name}` is not the name of a {what}")
    return name


_role, _user = partial(check_name, "role"), partial(check_name, "user")


def _grant(
    role: str, access: str, scope: str, *keys: str
) -> tuple[str, permissions.RangePermission]:
    if access not in {"read", "write", "readwrite"}:
        refuse(f"the access of a role is read, write or readwrite, not `{access}`")
    if scope not in {"key", "prefix", "range"}:
        refuse(f"a permission is for a key, a prefix or a range, not for a `{scope}`")
    span = auth.key_range(scope, *map(os.fsencode, keys))
    return _role(role), permissions.RangePermission.from_bytes(access, *span)


def _user_role(user: str, role: str) -> tuple[str, str]:
    return _user(user), _role(role)


class _Auth(NodeOptions):
    auth_off: Annotated[bool, "authentication may stay off, as an adoption found it"] = False


class _Declared(_Auth):
    roles: Annotated[tuple[str, ...], "a declared role", "ROLE", _role] = ()
    users: Annotated[tuple[str, ...], "a declared user", "USER", _user] = ()


class AccessOptions(_Declared, PeerOptions):
    """The options of `access`."""


class AccountOptions(_Auth):
    """Commands whose --name is a user or role, not an instance."""

    name: Annotated[str, "the user or the role"] = ""

    @property
    def meant(self) -> str:
        """The instance that the command applies to; empty if none is specified."""
        return self.instance


class DeclareOptions(_Declared, AccountOptions):
    """The options of `declare`."""

    role_grants: Annotated[
        tuple[tuple[str, permissions.RangePermission], ...],
        "read, write or readwrite on key KEY, prefix PREFIX or range FIRST END",
        "ROLE ACCESS SCOPE KEY",
        _grant,
    ] = ()
    user_roles: Annotated[
        tuple[tuple[str, str], ...], "a user's role", "USER ROLE", _user_role
    ] = ()
    remove: Annotated[bool, "remove the roles and users that are not declared"] = False


class RetireOptions(AccountOptions):
    """The options of `retire`."""

    users: Annotated[tuple[str, ...], "delete this user", "USER", _user] = ()
    roles: Annotated[tuple[str, ...], "delete this role", "ROLE", _role] = ()
    interims: Annotated[tuple[str, ...], "delete this user's interim users", "USER", _user] = ()
