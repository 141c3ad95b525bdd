"""Roles and users: one Command creates all of them, and one Command for each removes it."""

import inspect
import itertools
import json
import sys
from typing import Any

import pytest

from etcd_component.model import Client, Permission, Role, User
from tests.unit.helpers.program.recording import (
    OWNER,
    PASSWORD,
    Recording,
    cluster,
    record,
    recorded,
)

SECRET = "s3cret \"of\" a 'üser' 🔑"
APP = Role("app", (Permission("readwrite", "prefix", "/app/"), Permission("read", "key", "/a b")))
RANGE = Role("range", (Permission("write", "range", "/a", "/b"),))
PATRONI = Client("pg-main", "patroni", Permission("readwrite", "prefix", "/pg/main/"))

ORDER = [
    "etcd-access",
    "etcd-role-app",
    "etcd-role-pg-main",
    "etcd-role-range",
    "etcd-user-ops",
    "etcd-user-pg-main",
    "etcd-user-zoe",
    "etcd-declared",
]


def with_access(**settings: Any) -> Recording:
    users = (User("ops", ("root",)), User("zoe", ("app", "pg-main"), SECRET))
    defaults = {"roles": (APP, RANGE), "users": users, "clients": (PATRONI,)}
    return recorded(cluster(1, **{**defaults, **settings}))


@pytest.fixture(scope="module")
def access() -> Recording:
    return with_access()


def test_roles_and_users_add_only_their_own_commands(access: Recording) -> None:
    assert set(access.commands) - set(recorded(cluster(1)).commands) == set(ORDER[1:])


def test_one_command_creates_all_roles_and_users_with_an_option_per_line(access: Recording) -> None:
    subject, *options = access.command("etcd-declared").inputs["create"].split(" \\\n  ")
    assert subject == (
        "sudo -n /usr/local/sbin/etcd-node declare"
        f" --cluster etcd --instance etcd-1 --owner {OWNER}"
    )
    assert options == [
        "--role app",
        "--role-grant app readwrite prefix /app/",
        "--role-grant app read key '/a b'",
        "--role pg-main",
        "--role-grant pg-main readwrite prefix /pg/main/",
        "--role range",
        "--role-grant range write range /a /b",
        "--user ops",
        "--user-role ops root",
        "--user pg-main",
        "--user-role pg-main pg-main",
        "--user zoe",
        "--user-role zoe app",
        "--user-role zoe pg-main",
    ]


def test_any_number_of_users_needs_one_ssh_session(access: Recording) -> None:
    assert [name for name in ORDER[1:] if name in access.node_commands] == ["etcd-declared"]
    # The Commands of single roles and users only delete, so they have nothing to run or log.
    for name in ORDER[1:-1]:
        assert not {"create", "update", "logging"} & access.command(name).inputs.keys()


def test_roles_and_users_are_created_in_order_after_authentication_is_enabled(
    access: Recording,
) -> None:
    for before, after in itertools.pairwise(ORDER):
        assert before in access.command(after).depends_on
    first = access.command("etcd-access").inputs["connection"]
    assert all(access.command(name).inputs["connection"] == first for name in ORDER)


def test_roles_and_users_are_removed_before_the_first_member_leaves(
    access: Recording,
) -> None:
    for name in ORDER[1:]:
        assert "etcd-1-member" in access.command(name).depends_on


def test_a_role_or_user_is_removed_by_deleting_its_command(access: Recording) -> None:
    for name, subcommand in (("role-app", "drop-role"), ("user-zoe", "drop-user")):
        delete = access.command(f"etcd-{name}").inputs["delete"]
        assert f"etcd-node {subcommand} --cluster etcd --instance etcd-1 --owner " in delete
        # Destroying the cluster does not delete its roles and users one by one.
        assert access.command(f"etcd-{name}").deleted_with == "etcd-access"
    assert "delete" not in access.command("etcd-declared").inputs


def test_logins_are_lines_of_json_on_standard_input(access: Recording) -> None:
    command = access.command("etcd-declared")
    assert command.is_secret("stdin")
    root, ops, client, zoe = command.inputs["stdin"]["value"].splitlines()
    assert json.loads(root) == {"name": "root", "password": PASSWORD}
    assert json.loads(zoe) == {"name": "zoe", "password": SECRET}
    assert [json.loads(line)["name"] for line in (ops, client)] == ["ops", "pg-main"]
    assert zoe.isascii()
    for name, resource in access.commands.items():
        assert name not in ORDER or resource.is_secret("stdin")
        for secret in (SECRET, json.dumps(SECRET)[1:-1], "s3cret"):
            assert secret not in resource.script, name


def test_a_password_is_generated_once_per_generation(
    access: Recording,
) -> None:
    stash = access.stash("etcd-password-pg-main-1")
    assert stash.is_secret("input")
    assert stash.ignore_changes == ("input",)
    assert ("pulumi:index:Stash", "etcd-password-zoe-1") not in access.resources

    passwords = access.outputs["etcd"]["user_passwords"]
    assert passwords["zoe"] == SECRET
    assert len(passwords["pg-main"]) == len(passwords["ops"]) == 32
    assert passwords["pg-main"] != passwords["ops"]
    assert "user_passwords" in access.secret_outputs

    later = with_access(users=(User("ops", (), password_generation=2),))
    assert ("pulumi:index:Stash", "etcd-password-ops-2") in later.resources
    assert ("pulumi:index:Stash", "etcd-password-ops-1") not in later.resources


def test_a_preview_shows_changed_roles_and_users_only(access: Recording) -> None:
    roles = (Role("app", APP.permissions[:1]), RANGE, Role("new", ()))
    users = (User("ops", ("app",)), User("zoe", ("app", "pg-main"), "another"))
    later = with_access(roles=roles, users=users)

    def content(recording: Recording, name: str) -> tuple[Any, ...]:
        resource = recording.command(name)
        generated = name == "etcd-user-pg-main"
        return (
            resource.inputs.get("create"),
            resource.inputs["delete"],
            generated or resource.inputs["stdin"],
        )

    rows = ORDER[1:-1]
    changed = {name for name in rows if content(access, name) != content(later, name)}
    assert changed == {"etcd-role-app", "etcd-user-ops", "etcd-user-zoe"}
    assert "etcd-role-new" in later.commands


def test_unmanaged_access_is_removed_only_if_configured() -> None:
    assert "--remove" not in with_access().command("etcd-declared").inputs["create"]
    recording = with_access(unmanaged_access="remove")
    assert "--remove" in recording.command("etcd-declared").inputs["create"]
    # This also applies if the inventory has no roles and users left.
    without_access = recorded(cluster(1, unmanaged_access="remove"))
    assert "--remove" in without_access.command("etcd-declared").inputs["create"]


def test_the_depth_of_the_stack_does_not_grow_with_the_roles() -> None:
    roles = tuple(Role(f"r{number:03}", ()) for number in range(150))
    with_access()  # The first run imports modules, which takes a deep stack.
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(len(inspect.stack(0)) + len(roles))
    try:
        recording = record(cluster(1, roles=roles))
    finally:
        sys.setrecursionlimit(limit)
    assert "etcd-role-r148" in recording.command("etcd-role-r149").depends_on
