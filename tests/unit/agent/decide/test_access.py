"""The steps that change roles and users in etcd to those of the inventory."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.decide.access import (
    AccessStep,
    drop_role,
    drop_user,
    find_unmanaged,
    removed_by_update,
    role_steps,
    user_steps,
)
from etcd_component.etcd_api.errors import AlreadyExists, NotFound, NotGranted
from etcd_component.shared.access.names import Names
from etcd_component.shared.access.permissions import RangePermission
from tests.unit.agent.fake_etcd import member

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.etcd_api.members import Member

READ_A = RangePermission.from_bytes("read", b"/a")
WRITE_A = RangePermission.from_bytes("write", b"/a")
READ_B = RangePermission.from_bytes("read", b"/b", b"/c")


@pytest.mark.parametrize("present", [[READ_A, READ_B], [READ_B, READ_A]])
def test_roles_and_users_without_differences_need_no_steps(
    present: Sequence[RangePermission],
) -> None:
    assert role_steps("app", [READ_A, READ_B], present) == []
    assert user_steps("app", ["a", "b"], ["b", "a"]) == []
    assert user_steps("app", [], []) == []


def test_missing_role_is_created_with_its_permissions() -> None:
    create = AccessStep("auth/role/add", {"name": "app"}, "created", AlreadyExists)
    assert role_steps("app", [], None) == [create]
    assert role_steps("app", [READ_A], None) == [
        create,
        AccessStep(
            "auth/role/grant",
            {"name": "app", "perm": {"permType": "READ", "key": "L2E="}},
            "read on /a granted",
        ),
    ]
    # The role exists, but has no permissions.
    assert role_steps("app", [], []) == []


def test_grants_come_before_revocations() -> None:
    assert role_steps("app", [READ_B], [READ_A]) == [
        AccessStep(
            "auth/role/grant",
            {"name": "app", "perm": {"permType": "READ", "key": "L2I=", "range_end": "L2M="}},
            "read on /b... granted",
        ),
        AccessStep("auth/role/revoke", {"role": "app", "key": "L2E="}, "/a revoked", NotGranted),
    ]
    assert user_steps("app", ["new", "kept"], ["kept", "old"]) == [
        AccessStep("auth/user/grant", {"user": "app", "role": "new"}, "role new granted"),
        AccessStep(
            "auth/user/revoke", {"name": "app", "role": "old"}, "role old revoked", NotGranted
        ),
    ]


def test_changed_permission_type_needs_no_revocation() -> None:
    (step,) = role_steps("app", [WRITE_A], [READ_A])
    assert (step.method, step.change) == ("auth/role/grant", "write on /a granted")


def test_removing_a_missing_user_or_role_succeeds() -> None:
    assert drop_user("app") == AccessStep("auth/user/delete", {"name": "app"}, "removed", NotFound)
    assert drop_role("app") == AccessStep("auth/role/delete", {"role": "app"}, "removed", NotFound)


PRESENT = Names(("root", "app", "by hand"), ("root", "app", "loose"))


@pytest.mark.parametrize(
    ("desired", "former", "remove", "expected"),
    [
        (PRESENT, Names(), False, Names()),
        (Names(("app",), ("app",)), Names(), False, Names(("by hand",), ("loose",))),
        (Names(("app",), ("app",)), Names(("by hand",)), False, Names((), ("loose",))),
        (Names(("app",), ("app",)), Names((), ("loose",)), False, Names(("by hand",))),
        # A user in the inventory does not include a role of the same name.
        (Names(("app", "loose"), ()), Names(), False, Names(("by hand",), ("app", "loose"))),
        (Names(("app",), ("app",)), PRESENT, True, Names(("by hand",), ("loose",))),
    ],
)
def test_users_and_roles_missing_from_the_inventory_are_unmanaged(
    desired: Names, former: Names, remove: bool, expected: Names
) -> None:
    assert find_unmanaged(PRESENT, desired, former, remove=remove) == expected


@pytest.mark.parametrize(
    ("names", "text"),
    [
        (Names(("a", "b")), "user a, b"),
        (Names((), ("c",)), "role c"),
        (Names(("a",), ("c", "d")), "user a and role c, d"),
    ],
)
def test_users_and_roles_are_listed_in_messages(names: Names, text: str) -> None:
    assert names
    assert str(names) == text
    assert not Names()


MEMBERS = [member(1), member(2)]


@pytest.mark.parametrize(
    ("members", "kept_files", "desired", "former", "expected"),
    [
        (MEMBERS, ["etcd-1", "etcd-2"], Names(), Names(), []),
        (MEMBERS, ["etcd-1"], Names(), Names(), ["member etcd-2"]),
        # A new member has no name until it starts, and is kept.
        ([member(1), member(2, started=False)], ["etcd-1"], Names(), Names(), []),
        (MEMBERS, ["etcd-1", "etcd-2"], Names(("app",)), Names(("app",)), []),
        (
            MEMBERS,
            ["etcd-1", "etcd-2"],
            Names(),
            Names(("app",), ("app",)),
            ["user app", "role app"],
        ),
        # A user that no longer exists needs no removal.
        (MEMBERS, ["etcd-1", "etcd-2"], Names(), Names(("gone",), ("gone",)), []),
    ],
)
def test_removals_that_need_the_previous_root_password_are_listed(
    members: list[Member], kept_files: list[str], desired: Names, former: Names, expected: list[str]
) -> None:
    assert removed_by_update(members, kept_files, PRESENT, desired, former) == expected
