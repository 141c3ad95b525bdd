"""Roles, users and clients of the inventory, and the errors in them."""

from collections.abc import Callable
from typing import Any

import pytest

from etcd_component.model import Client, Cluster, Permission, Role, User
from etcd_component.model.errors import ConfigurationError
from tests.unit.inventory.samples import APP, group

Errors = Callable[..., tuple[ConfigurationError, ...]]
MakeCluster = Callable[..., Cluster]


def test_a_role_has_permissions_for_keys_prefixes_and_ranges(cluster: MakeCluster) -> None:
    model = cluster(
        etcd_roles={
            "app": [
                {"permission": "readwrite", "prefix": "/app/"},
                {"permission": "read", "key": "/a b/ü"},
                {"permission": "write", "range": ["/a", "/b"]},
                {"permission": "read", "prefix": ""},
            ],
            "Idle_1": [],
        }
    )
    assert model.settings.roles == (
        Role("Idle_1", ()),
        Role(
            "app",
            (
                Permission("readwrite", "prefix", "/app/"),
                Permission("read", "key", "/a b/ü"),
                Permission("write", "range", "/a", "/b"),
                Permission("read", "prefix", ""),
            ),
        ),
    )


def test_a_user_has_roles_and_a_configured_or_generated_password(cluster: MakeCluster) -> None:
    model = cluster(
        **APP,
        etcd_clients={"tool": {"kind": "generic", "prefix": "/tool/"}},
        etcd_users={
            "app": {"roles": ["tool", "app"], "password": "wörd {with} 'all' \"of it\" \\"},
            "ops.me@example": {"roles": ["root"], "password_generation": 2},
            "idle": {"roles": []},
        },
    )
    assert model.settings.users == (
        User("app", ("app", "tool"), "wörd {with} 'all' \"of it\" \\"),
        User("idle", ()),
        User("ops.me@example", ("root",), password_generation=2),
    )


@pytest.mark.parametrize(
    ("fields", "permission"),
    [
        ({"kind": "patroni", "prefix": "/pg/main/"}, ("readwrite", "prefix", "/pg/main/")),
        ({"kind": "vip-manager", "key": "/pg/main/leader"}, ("read", "key", "/pg/main/leader")),
        ({"kind": "vip-manager", "prefix": "/pg/main/"}, ("read", "key", "/pg/main/leader")),
        ({"kind": "generic", "prefix": "/tool/"}, ("readwrite", "prefix", "/tool/")),
        (
            {"kind": "generic", "prefix": "/tool/", "permission": "read"},
            ("read", "prefix", "/tool/"),
        ),
    ],
)
def test_a_client_gets_the_least_permission_that_its_kind_needs(
    cluster: MakeCluster, fields: dict[str, Any], permission: tuple[Any, ...]
) -> None:
    (client,) = cluster(etcd_clients={"one": fields}).settings.clients
    assert client == Client("one", fields["kind"], Permission(*permission))


def test_a_client_creates_a_role_and_a_user_of_its_name(cluster: MakeCluster) -> None:
    model = cluster(
        **APP,
        etcd_backup=False,
        etcd_users={"zoe": {"roles": ["app"]}},
        etcd_clients={
            "pg-main": {
                "kind": "patroni",
                "prefix": "/pg/main/",
                "password_generation": 3,
                "cert_generation": 4,
                "revoked": [3, 1, 3],
            }
        },
    )
    (client,) = model.settings.clients
    assert (client.cert_generation, client.revoked) == (4, (1, 3))
    assert [role.name for role in model.all_roles] == ["app", "pg-main"]
    assert model.all_roles[1] == Role("pg-main", (Permission("readwrite", "prefix", "/pg/main/"),))
    assert model.all_users == (
        User("pg-main", ("pg-main",), None, 3),
        User("zoe", ("app",)),
    )


def test_serial_numbers_are_normalised(cluster: MakeCluster) -> None:
    serials = cluster(etcd_revoked=["0A:1B", "a1b", "00ff"]).settings.revoked
    assert serials == ("a1b", "ff")


PERMISSION = "etcd.vars.etcd_roles.app[1]"
USER = "etcd.vars.etcd_users.app"
CLIENT = "etcd.vars.etcd_clients.one"


def generic(**fields: Any) -> dict[str, Any]:
    return {"etcd_clients": {"one": {"kind": "generic", "prefix": "/app/"} | fields}}


def patroni(**fields: Any) -> dict[str, Any]:
    return {"etcd_clients": {"one": {"kind": "patroni"} | fields}}


def user(**fields: Any) -> dict[str, Any]:
    return APP | {"etcd_users": {"app": {"roles": ["app"]} | fields}}


def role(*permissions: Any) -> dict[str, Any]:
    return {"etcd_roles": {"app": list(permissions)}}


@pytest.mark.parametrize(
    ("vars_", "location", "problem", "fix"),
    [
        ({"etcd_roles": []}, "etcd.vars.etcd_roles", "it is a list, not a mapping", "one `name:"),
        (
            {"etcd_roles": {"root": []}},
            "etcd.vars.etcd_roles.root",
            "root always exists",
            "root's password is etcd_root_password",
        ),
        (
            {"etcd_users": {"root": {"roles": []}}},
            "etcd.vars.etcd_users.root",
            "root always exists",
            "",
        ),
        (
            {"etcd_users": {"a:b": {"roles": []}}},
            "etcd.vars.etcd_users.a:b",
            "not a valid name",
            "ASCII",
        ),
        (
            {"etcd_users": {"-x": {"roles": []}}},
            "etcd.vars.etcd_users.-x",
            "not a valid name",
            "ASCII",
        ),
        ({"etcd_users": {"a" * 65: {"roles": []}}}, "", "has 65 characters", "at most 64"),
        ({"etcd_users": {12: {"roles": []}}}, "etcd.vars.etcd_users.12", "12 is not text", '"12"'),
        ({"etcd_roles": {"app": None}}, "etcd.vars.etcd_roles.app", "it has no value", ""),
        ({"etcd_roles": {"app": {}}}, "etcd.vars.etcd_roles.app", "a mapping, not a list", "[{"),
        (role("/app/"), PERMISSION, "it is text, not a mapping", "key, prefix and range"),
        (role({"permission": "read"}), PERMISSION, "key, prefix or range is missing", "one of key"),
        (role({"prefix": "/a/"}), PERMISSION, "permission is missing", "read, write or readwrite"),
        (
            role({"permission": "read", "key": "/a", "prefix": "/a/"}),
            PERMISSION,
            "it has key and prefix",
            "one of key, prefix and range",
        ),
        (
            role({"permission": "readwrit", "prefix": "/a/"}),
            f"{PERMISSION}.permission",
            '"readwrit" is not one of read, write, readwrite',
            "did you mean readwrite?",
        ),
        (
            role({"permision": "read", "prefix": "/a/"}),
            f"{PERMISSION}.permision",
            "unknown field",
            "did you mean permission?",
        ),
        (role({"permission": "read", "key": ""}), f"{PERMISSION}.key", "it is empty", ""),
        (
            role({"permission": "read", "key": 0.7}),
            f"{PERMISSION}.key",
            "0.7 is not text",
            "quotes",
        ),
        (
            role({"permission": "read", "key": "/a\nb"}),
            f"{PERMISSION}.key",
            "non-printable characters",
            "printable",
        ),
        (
            role({"permission": "read", "range": ["/b", "/a"]}),
            f"{PERMISSION}.range",
            '"/b" does not come before "/a"',
            "the first key",
        ),
        (
            role({"permission": "read", "range": ["/b"]}),
            f"{PERMISSION}.range",
            "is not a list of two keys",
            "",
        ),
        (
            role({"permission": "read", "key": "/a"}, {"permission": "write", "key": "/a"}),
            "etcd.vars.etcd_roles.app[2]",
            'two permissions for the key "/a"',
            "readwrite is both",
        ),
        (
            role(
                {"permission": "read", "prefix": "/a"},
                {"permission": "write", "range": ["/a", "/b"]},
            ),
            "etcd.vars.etcd_roles.app[2]",
            'two permissions for the range "/a"',
            "readwrite is both",
        ),
        ({"etcd_users": {"app": {}}}, USER, "roles is missing", "roles: [app]"),
        (user(roles=True), f"{USER}.roles", "true is not a list", "[app]"),
        (user(roles=["app", "app"]), f"{USER}.roles", "has a duplicate name", "once"),
        (user(roles=["ap"]), f"{USER}.roles", "role ap does not exist", "did you mean app?"),
        (user(roles=["zzz"]), f"{USER}.roles", "role zzz does not exist", "add it to etcd_roles"),
        (user(pasword="secret"), f"{USER}.pasword", "unknown field", "did you mean password?"),
        (user(password=""), f"{USER}.password", "it is empty", "to have one generated"),
        (user(password="a\tb"), f"{USER}.password", "it has a tab", "printable"),
        (user(password="é" * 37), f"{USER}.password", "it has 74 bytes", "the limit of bcrypt"),
        (
            user(password="a", password_generation=2),
            USER,
            "password and password_gen",
            "keep only one",
        ),
        (generic(password="a", password_generation=2), CLIENT, "password and password_gen", "keep"),
        (user(password=1234), f"{USER}.password", "it is not text", "quotes"),
        (user(password_generation=0), f"{USER}.password_generation", "not between 1 and", ""),
        (generic(cert_generation=101), f"{CLIENT}.cert_generation", "not between 1 and 100", ""),
        (
            APP | {"etcd_clients": {"app": {"kind": "generic", "prefix": "/a/"}}},
            "etcd.vars.etcd_clients.app",
            "the client creates a role app, but etcd.vars.etcd_roles has one too",
            "rename one of them",
        ),
        (
            {
                "etcd_users": {"app": {"roles": []}},
                "etcd_clients": {"app": {"kind": "generic", "prefix": "/a/"}},
            },
            "etcd.vars.etcd_clients.app",
            "the client creates a user app, but etcd.vars.etcd_users has one too",
            "rename one of them",
        ),
        (
            {"etcd_clients": {"one": {}}},
            CLIENT,
            "kind is missing",
            "patroni, vip-manager, kubernetes or generic",
        ),
        (
            generic(kind="patron"),
            f"{CLIENT}.kind",
            "is not one of patroni",
            "did you mean patroni?",
        ),
        (patroni(), CLIENT, "a client of kind patroni needs a prefix", "prefix: /pg/main/"),
        (patroni(prefix="/pg/main"), f"{CLIENT}.prefix", "matches /pg/main2", "/pg/main/"),
        (patroni(prefix="pg/main/"), f"{CLIENT}.prefix", "not begin with a slash", "/pg/main/"),
        (patroni(prefix="/pg//main/"), f"{CLIENT}.prefix", "two slashes in a row", "delete one"),
        (patroni(prefix=""), f"{CLIENT}.prefix", "matches the keys of all clients", "etcd_roles"),
        (patroni(prefix="/"), f"{CLIENT}.prefix", "matches the keys of all clients", "etcd_roles"),
        (
            patroni(prefix="/p/", permission="read"),
            CLIENT,
            "a client of kind patroni has no permission",
            "",
        ),
        (generic(key="/app/x"), CLIENT, "kind generic has no key", "only kind vip-manager has one"),
        (
            {"etcd_clients": {"one": {"kind": "vip-manager", "key": "/a", "prefix": "/a/"}}},
            CLIENT,
            "it has key and prefix",
            "keep only one",
        ),
        (
            generic(revoked=[2], cert_generation=2),
            CLIENT,
            "generation 2 of its certificate is revoked, but in use",
            "such as to 3",
        ),
        (generic(revoked=True), f"{CLIENT}.revoked", "true is not a list", "[1]"),
        ({"etcd_revoked": ["xyz"]}, "etcd.vars.etcd_revoked", "not a serial number", "openssl"),
        ({"etcd_revoked": [12]}, "etcd.vars.etcd_revoked", "not a serial number", "in quotes"),
        ({"etcd_revoked": ""}, "etcd.vars.etcd_revoked", "is not a list", "openssl"),
        ({"etcd_unmanaged_access": "keep"}, "", "is not one of report, remove", ""),
    ],
)
def test_an_invalid_entry_is_reported_with_location_and_fix(
    errors: Errors, vars_: dict[str, Any], location: str, problem: str, fix: str
) -> None:
    (error,) = errors(group(**vars_))
    assert error.location == (location or error.location)
    assert problem in error.problem
    assert fix in error.fix


def test_errors_of_all_entries_are_reported_together(errors: Errors) -> None:
    reported = errors(
        group(
            etcd_roles={
                "app": [{"permission": "x", "prefix": "/a/"}, {"prefix": "/b/"}],
                "root": [],
            },
            etcd_users={"a": {"roles": ["nobody"], "password": "\n"}, "b": {}},
            etcd_clients={"c": {"kind": "patroni", "prefix": "pg", "typo": 1}},
        )
    )
    assert [error.location.removeprefix("etcd.vars.etcd_") for error in reported] == [
        "clients.c.prefix",
        "clients.c.typo",
        "roles.app[1].permission",
        "roles.app[2]",
        "roles.root",
        "users.a.password",
        "users.a.roles",
        "users.b",
    ]


def test_no_message_contains_a_password(errors: Errors) -> None:
    secret = "s3cret-and-far-too-long-" * 4
    for vars_ in (user(password=secret), generic(password=[secret]), user(password={secret: 1})):
        (error,) = errors(group(**vars_))
        assert "s3cret" not in str(error)
