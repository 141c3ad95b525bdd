"""`etcd-node declare` makes the roles and users in etcd match the inventory."""

from __future__ import annotations

import base64
import json
import subprocess
import threading
import time
from itertools import pairwise
from typing import Any

import pytest

from dev.authority import token_keys
from dev.lab.releases import VERSIONS
from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import VERSION, Done, Members, credentials

MANY = 150
SECRET = "pässwörd \"'\\ $(id) `id` 密码 🔑 %s {}"


@pytest.fixture
def members(three: Members) -> Members:
    """Three members whose cluster has no user and no role but root."""
    token = three.token()
    for user in three.call(1, "auth/user/list", token=token).get("users", []):
        if user != "root":
            three.call(1, "auth/user/delete", {"name": user}, token)
    for role in three.call(1, "auth/role/list", token=token).get("roles", []):
        if role != "root":
            three.call(1, "auth/role/delete", {"role": role}, token)
    three.shell(1, "rm -f /etc/etcd/etcd/declared")
    return three


def role(name: str, *grants: tuple[str, ...]) -> tuple[str, ...]:
    return (
        "--role",
        name,
        *(option for grant in grants for option in ("--role-grant", name, *grant)),
    )


def user(name: str, *roles: str) -> tuple[str, ...]:
    return ("--user", name, *(option for role in roles for option in ("--user-role", name, role)))


APP = role("app", ("readwrite", "prefix", "/app/"))
NO_UNMANAGED = "no unmanaged users or roles"
"""The last line of the output if etcd has no other users and roles."""


def logins(*names: str, password: str = SECRET) -> str:
    lines = (json.dumps({"name": name, "password": password}) + "\n" for name in names)
    return credentials() + "".join(lines)


def declare(
    members: Members, *options: str, password: str = SECRET, check: bool = True
) -> list[str]:
    """Declare roles and users, all with this password; return the lines of the output."""
    names = [name for option, name in pairwise(options) if option == "--user"]
    stdin = logins(*names, password=password)
    done = members.run(1, "declare", *options, stdin=stdin, check=check)
    assert check or done.returncode == 1
    return (done.stdout if check else done.stderr).splitlines()


def drop(members: Members, kind: str, name: str) -> str:
    return members.run(1, f"drop-{kind}", "--name", name, stdin=credentials()).stdout


def revision(members: Members) -> str:
    """The revision of the auth store, which each write of a user or a role increases."""
    result = members.call(1, "auth/status", token=members.token())["authRevision"]
    assert isinstance(result, str)
    return result


def log_in(members: Members, name: str, password: str = SECRET) -> str | None:
    """The token of a login; None when it is refused."""
    answer = members.call(1, "auth/authenticate", {"name": name, "password": password})
    return answer.get("token")


def metric(members: Members, name: str) -> float:
    connection = members.connect(1)
    connection.request("GET", "/metrics")
    output = connection.getresponse().read().decode()
    connection.close()
    (value,) = [line.split()[1] for line in output.splitlines() if line.startswith(f"{name} ")]
    return float(value)


def permissions(members: Members, name: str) -> list[tuple[str, bytes, bytes]]:
    answer = members.call(1, "auth/role/get", {"role": name}, members.token())
    return sorted(
        (
            permission.get("permType", "READ"),
            base64.b64decode(permission["key"]),
            base64.b64decode(permission.get("range_end", "")),
        )
        for permission in answer.get("perm", [])
    )


def roles_of(members: Members, name: str) -> list[str]:
    answer = members.call(1, "auth/user/get", {"name": name}, members.token())
    result = answer.get("roles", [])
    assert isinstance(result, list)
    return result


def test_role_has_exactly_the_permissions_of_the_inventory(members: Members) -> None:
    app = role(
        "app",
        ("readwrite", "prefix", "/app/"),
        ("read", "key", "/a b/ü"),
        ("write", "range", "/c", "/f"),
        ("read", "prefix", "ü"),
    )
    assert declare(members, *app)[0].startswith("role app: created, ")
    assert permissions(members, "app") == [
        ("READ", "/a b/ü".encode(), b""),
        ("READ", "ü".encode(), b"\xc3\xbd"),
        ("READWRITE", b"/app/", b"/app0"),
        ("WRITE", b"/c", b"/f"),
    ]

    # One permission changes, one is new, and the others are revoked.
    output = declare(members, *role("app", ("read", "prefix", "/app/"), ("write", "prefix", "")))
    assert permissions(members, "app") == [("READ", b"/app/", b"/app0"), ("WRITE", b"\0", b"\0")]
    changes = (
        "role app: read on /app/... granted, write on every key granted, /a b/ü revoked, /c to /f"
        " revoked, ü... revoked"
    )
    assert output == [changes, NO_UNMANAGED]


@pytest.mark.slow
def test_empty_prefix_grants_access_to_every_key(members: Members) -> None:
    declare(members, *role("all", ("readwrite", "prefix", "")), *user("app", "all"))
    token = log_in(members, "app")
    for key in (b"\x00", b"/app/a", b"\xff\xff"):
        body = {"key": base64.b64encode(key).decode(), "value": ""}
        assert "header" in members.call(1, "kv/put", body, token)


@pytest.mark.slow
def test_declare_without_differences_writes_nothing(members: Members) -> None:
    declare(members, *APP, *user("app", "app"))
    before = revision(members)
    token = log_in(members, "app")

    output = declare(members, *APP, *user("app", "app"))
    assert output == ["roles and users are up to date", NO_UNMANAGED]
    assert revision(members) == before
    assert "header" in members.call(
        1, "kv/range", {"key": base64.b64encode(b"/app/a").decode()}, token
    )


def test_one_run_creates_all_roles_and_users(members: Members) -> None:
    options = (
        *(*APP, "--role-grant", "app", "read", "key", "/shared", "--role", "empty"),
        *(*user("app", "app"), "--user", "ops"),
    )
    stdin = logins("app") + json.dumps({"name": "ops", "password": "other"}) + "\n"

    def run(*more: str, check: bool = True) -> Done:
        return members.run(1, "declare", *options, *more, stdin=stdin, check=check)

    assert run().stdout.splitlines() == [
        "role app: created, readwrite on /app/... granted, read on /shared granted",
        "role empty: created",
        "user app: created, role app granted",
        "user ops: created",
        NO_UNMANAGED,
    ]
    assert log_in(members, "app")
    assert log_in(members, "ops", "other")
    before = revision(members)
    assert run().stdout.startswith("roles and users are up to date\n")
    assert revision(members) == before

    members.call(1, "auth/role/add", {"name": "by hand"}, members.token())
    assert "unmanaged: role by hand" in run().stdout
    assert "removed unmanaged role by hand" in run("--remove").stdout

    # Errors are reported before any change, or name the user that they are about.
    for more, message in (
        (("--user", "zoe"), "the login of user zoe is missing"),
        (("--user-role", "zoe", "app"), "--user-role zoe needs --user zoe"),
        (("--role-grant", "other", "read", "key", "/a"), "--role-grant other needs --role other"),
        (("--role-grant", "app", "own", "key", "/a"), "read, write or readwrite, not `own`"),
        (("--role", "root"), "role root is built in"),
        (("--user-role", "ops", "gone"), "user ops: etcd refuses auth/user/grant"),
    ):
        assert message in run(*more, check=False).stderr


@pytest.mark.parametrize("password", [SECRET, "a" * 72, " ", "\\", '"', "ü" * 36])
@pytest.mark.slow
def test_any_printable_password_works(members: Members, password: str) -> None:
    declare(members, *user("app"), password=password)
    assert log_in(members, "app", password)
    assert not log_in(members, "app", "x" + password[1:])


def test_changed_password_replaces_the_old_one(members: Members) -> None:
    declare(members, *APP, *user("app", "app"))
    token = log_in(members, "app")
    output = declare(members, *APP, *user("app", "app"), password="new")
    assert output == ["user app: password changed", NO_UNMANAGED]
    assert log_in(members, "app", "new")
    assert not log_in(members, "app", SECRET)
    refused = members.call(1, "kv/range", {"key": "L2FwcC9h"}, token)
    assert "invalid auth token" in refused["message"]


@pytest.mark.slow
def test_manually_created_users_are_adopted(members: Members) -> None:
    token = members.token()
    roles = [
        option for name in ("own", "other") for option in role(name, ("read", "key", f"/{name}"))
    ]
    declare(members, *roles)
    members.call(1, "auth/user/add", {"name": "app", "password": "of a person"}, token)
    members.call(1, "auth/user/grant", {"user": "app", "role": "other"}, token)
    members.call(1, "auth/user/add", {"name": "nobody", "options": {"no_password": True}}, token)

    assert declare(members, *roles, *user("app", "own"), *user("nobody", "own")) == [
        "user app: password changed, role own granted, role other revoked",
        "user nobody: password changed, created, role own granted",
        NO_UNMANAGED,
    ]
    assert (log_in(members, "app", "of a person"), roles_of(members, "app")) == (None, ["own"])
    assert log_in(members, "app")

    # etcd cannot set a password for a user created without one, so that user is created again.
    assert log_in(members, "nobody")
    assert roles_of(members, "nobody") == ["own"]


@pytest.mark.slow
def test_removal_of_a_role_reports_the_users_that_had_it(members: Members) -> None:
    declare(members, *APP, *user("app", "app"), *user("other", "app"))
    assert drop(members, "user", "app") == "user app is removed\n"
    output = drop(members, "role", "app")
    assert "role app was removed from: other" in output
    assert roles_of(members, "other") == []
    # A second removal succeeds as well.
    assert drop(members, "user", "app") == "user app is removed\n"
    assert drop(members, "role", "app") == "role app is removed\n"


@pytest.mark.slow
def test_unmanaged_users_and_roles_are_reported_or_removed_on_request(members: Members) -> None:
    declared = (*APP, *user("app", "app"))
    assert declare(members, *declared)[-1] == NO_UNMANAGED

    token = members.token()
    for name in ("of a, person", "zoë"):
        members.call(1, "auth/user/add", {"name": name, "password": "p"}, token)
    members.call(1, "auth/role/add", {"name": "by hand"}, token)
    as_declared, output = declare(members, *declared)
    assert as_declared == "roles and users are up to date"
    assert output.startswith("warning: unmanaged: user of a, person, zoë and role by hand; declare")
    assert "etcd_unmanaged_access: remove" in output
    assert log_in(members, "zoë", "p")

    assert declare(members, *declared, "--remove") == [
        "roles and users are up to date",
        "removed unmanaged user of a, person, zoë and role by hand",
    ]
    token = members.token()
    assert sorted(members.call(1, "auth/user/list", token=token)["users"]) == ["app", "root"]
    assert sorted(members.call(1, "auth/role/list", token=token)["roles"]) == ["app", "root"]


@pytest.mark.slow
def test_user_just_deleted_from_the_inventory_is_not_unmanaged(members: Members) -> None:
    declare(members, *APP, *user("app", "app"))
    # Pulumi deletes the user right after this run.
    assert declare(members, *APP)[-1] == NO_UNMANAGED
    assert "unmanaged: user app" in declare(members, *APP)[-1]


@pytest.mark.parametrize(
    ("subcommand", "options", "message"),
    [
        ("declare", role("root"), "role root is built in"),
        ("declare", user("root"), "user root is built in"),
        ("drop-role", ("--name", "root"), "role root is built in"),
        ("drop-user", ("--name", "root"), "user root is built in"),
        ("declare", role(""), "`` is not the name of a role"),
        ("drop-role", (), "`` is not the name of a role"),
        ("declare", user('a"b'), '`a"b` is not the name of a user'),
        ("declare", user("app", "a b"), "`a b` is not the name of a role"),
        ("declare", role("app", ("read", "range", "/a")), "needs key KEY, prefix PREFIX or range"),
        ("declare", role("app", ("read", "keys", "/a")), "not for a `keys`"),
        ("declare", user("other"), "the login of user other is missing"),
    ],
)
@pytest.mark.slow
def test_invalid_roles_users_and_permissions_are_refused(
    members: Members, subcommand: str, options: tuple[str, ...], message: str
) -> None:
    refused = members.run(1, subcommand, *options, stdin=logins("app"), check=False)
    assert refused.returncode == 1
    assert message in refused.stderr


@pytest.mark.slow
def test_grant_of_a_missing_role_fails(members: Members) -> None:
    refused = declare(members, *user("app", "app"), check=False)[-1]
    assert "etcd refuses auth/user/grant: etcdserver: role name not found" in refused
    assert declare(members, *APP, *user("app", "app")) == [
        "role app: created, readwrite on /app/... granted",
        "user app: role app granted",
        NO_UNMANAGED,
    ]


@pytest.mark.slow
def test_killed_run_is_completed_by_the_next_run(members: Members) -> None:
    declare(members, *APP)
    for path, body in (
        ("auth/user/add", {"name": "app", "password": SECRET}),
        ("auth/role/add", {"name": "half"}),
    ):
        members.call(1, path, body, members.token())
    half = role("half", ("read", "key", "/a"), ("read", "key", "/b"))
    assert declare(members, *APP, *half, *user("app", "app")) == [
        "role half: read on /a granted, read on /b granted",
        "user app: role app granted",
        NO_UNMANAGED,
    ]
    assert len(permissions(members, "half")) == 2

    # Kill a run while it grants permissions.
    many = role("many", *(("read", "key", f"/k{n}") for n in range(MANY)))
    declared = (*many, *user("app", "many"))
    before = metric(members, "etcd_debugging_auth_revision")
    running = members.begin(1, "declare", *declared, stdin=logins("app"))
    # Read the revision from the metrics, because a login may fail during the changes.
    eventually(
        "the run has started", lambda: metric(members, "etcd_debugging_auth_revision") > before + 5
    )
    members.kill_program(1, "declare")
    running.wait(timeout=20)
    assert 3 < len(permissions(members, "many")) < MANY
    assert roles_of(members, "app") == ["app"]
    declare(members, *declared)
    assert len(permissions(members, "many")) == MANY
    assert roles_of(members, "app") == ["many"]


@pytest.mark.slow
@pytest.mark.default_election_timeout
def test_declare_succeeds_during_elections_and_concurrent_changes(members: Members) -> None:
    done = threading.Event()
    moves: list[float] = []

    def disturb() -> None:
        token: Any = members.token(2)
        while not done.is_set():
            members.call(2, "auth/role/add", {"name": "noise"}, token)
            members.call(2, "auth/role/delete", {"role": "noise"}, token)
            members.make_leader(2 + len(moves) % 2)
            moves.append(time.monotonic())

    disturber = threading.Thread(target=disturb)
    disturber.start()
    try:
        for turn in range(10):
            app = role("app", ("readwrite", "prefix", f"/app{turn}/"))
            declare(members, *app, *user("app", "app"), password=f"{SECRET}{turn}")
    finally:
        done.set()
        disturber.join()
    assert len(moves) > 3
    assert permissions(members, "app") == [("READWRITE", b"/app9/", b"/app90")]
    assert log_in(members, "app", f"{SECRET}9")


@pytest.mark.slow
def test_declare_succeeds_while_the_local_etcd_restarts(members: Members) -> None:
    restart = subprocess.Popen(
        members.lab.exec_command(members.node(1), ["systemctl", "restart", "etcd"])
    )
    declare(members, *APP, *user("app", "app"))
    restart.wait(timeout=30)
    eventually("the user can log in", lambda: log_in(members, "app"))


@pytest.mark.parametrize("version", [each for each in VERSIONS if each != VERSION])
@pytest.mark.slow
def test_declare_works_with_other_releases_and_signed_tokens(
    cluster: Cluster, version: str
) -> None:
    single = cluster(1, version=version, token_keys=token_keys()).bootstrap(access=True)
    many = role(
        "app",
        ("readwrite", "prefix", "/app/"),
        ("read", "key", "/a"),
        ("write", "range", "/c", "/f"),
    )
    declare(single, *many, *user("app", "app"))
    assert len(permissions(single, "app")) == 3
    assert declare(single, *many, *user("app", "app")) == [
        "roles and users are up to date",
        NO_UNMANAGED,
    ]

    declare(single, *APP, *user("app"), password="new")
    single.call(1, "auth/user/add", {"name": "zoë", "password": "p"}, single.token())
    output = declare(single, *APP, *user("app"), password="new")
    assert output[0] == "roles and users are up to date"
    assert "unmanaged: user zoë;" in output[1]
    assert permissions(single, "app") == [("READWRITE", b"/app/", b"/app0")]
    assert (roles_of(single, "app"), log_in(single, "app", SECRET)) == ([], None)
    assert log_in(single, "app", "new")
    assert "is removed" in drop(single, "user", "app") + drop(single, "role", "app")
