"""Both sides of every limit: the last value that is accepted, and the first that is refused."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import pytest

from etcd_component.inventory.building import monitor, promoted
from etcd_component.inventory.schema import access_fields, backup_fields
from etcd_component.inventory.schema.declarations import Declaration
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import SETTINGS
from etcd_component.model import Cluster
from etcd_component.model.errors import ConfigurationError, InvalidValue
from tests.unit.conftest import Read
from tests.unit.helpers.model.unsupported import NEXT_RELEASE

Sides = tuple[Iterable[Any], Iterable[Any]]
"""Values that are accepted, and values beside them that are refused."""


def by_name(prefix: str, declarations: Iterable[Declaration]) -> dict[str, Declaration]:
    return {f"{prefix}{declaration.name}": declaration for declaration in declarations}


DECLARATIONS = {
    **by_name("", (*PARAMETERS.values(), *SETTINGS)),
    **by_name("etcd_monitor.", monitor.DECLARATIONS),
    **by_name("permission.", access_fields.PERMISSION_FIELDS),
    **by_name("user.", (*access_fields.USER_FIELDS, *access_fields.PASSWORD_FIELDS)),
    **by_name("client.", (*access_fields.CLIENT_FIELDS, *access_fields.PASSWORD_FIELDS)),
    **by_name("backup.", backup_fields.BACKUP_FIELDS),
    **by_name("target.", backup_fields.TARGET_FIELDS),
    **by_name("restore.", backup_fields.RESTORE_FIELDS),
}


def between(lowest: int, highest: int) -> Sides:
    return (lowest, highest), (lowest - 1, highest + 1)


def dns_name(first: int, last: int) -> str:
    """A name of four labels; two of them have 63 characters, the most that DNS allows."""
    return ".".join("a" * length for length in (first, 63, 63, last))


MIB, GIB = 1024**2, 1024**3
PORT = between(1, 65535)
GENERATION = between(1, 999_999)
DAYS = between(1, 36500)
PASSWORD: Sides = ("x", "x" * 72, "é" * 36), ("", "x" * 73, "é" * 36 + "x")
TEXT: Sides = ("x",), ("",)
AGE = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
LIMITS: dict[str, Sides] = {
    "etcd_adopt": (("f", "f" * 16), ("", "f" * 17)),
    "etcd_cluster": (("e", "e" * 50), ("", "e" * 51)),
    **dict.fromkeys(("etcd_zone", "etcd_leader_zone"), (("z", "z" * 63), ("", "z" * 64))),
    "etcd_seq": between(1, 999_999_999),
    "etcd_rejoin": between(0, 999_999),
    "etcd_repair": between(0, 999_999),
    "etcd_port": PORT,
    "etcd_peer_port": PORT,
    "etcd_exporter_port": between(0, 65535),
    "etcd_version": (("3.5.26", "3.7.0"), ("3.5.25", "3.4.99", NEXT_RELEASE)),
    "etcd_archive_sha256": (("a" * 64,), ("a" * 63, "a" * 65)),
    "etcd_election_timeout": between(10, 50_000),
    "etcd_heartbeat_interval": between(1, 10_000),
    "etcd_quota": between(16 * MIB, 100 * GIB),
    "etcd_compaction_retention": ((0, "0h"), (-1, "-1h")),
    "etcd_snapshot_count": between(100, 10_000_000),
    "etcd_root_password": PASSWORD,
    "etcd_root_password_generation": GENERATION,
    "etcd_auth_token_generation": GENERATION,
    "etcd_revoked": ((["a" * 40],), (["a" * 41], ["0"])),
    "etcd_ca_trusted": (([1], [999_999]), ([], [0], [1_000_000])),
    "etcd_ca_signing": GENERATION,
    "etcd_cert_generation": GENERATION,
    "etcd_cert_days": DAYS,
    "etcd_cert_renew_days": between(0, 36500),
    "etcd_ca_days": DAYS,
    "ansible_host": ((dns_name(63, 61), dns_name(63, 1)), (dns_name(63, 62), dns_name(64, 1))),
    "ansible_port": PORT,
    "sshPort": PORT,
    "sshBootTimeout": (("0s", "1h"), ("3601s",)),
    "sshBastion": (("a:1", "a:65535"), ("a:0", "a:65536")),
    "etcd_monitor.listen": (("10.0.0.1:1", "10.0.0.1:65535"), ("10.0.0.1:0", "10.0.0.1:65536")),
    "etcd_monitor.retention": (("1d", "99999d"), ("0d", "100000d")),
    "etcd_monitor.ansible_port": PORT,
    "permission.key": (("x",), ("",)),
    "permission.range": ((["a", "b"],), (["a"], ["a", "b", "c"], ["a", "a"])),
    "user.password": PASSWORD,
    "user.password_generation": GENERATION,
    "client.key": (("x",), ("",)),
    "client.cert_generation": between(1, 100),
    "client.revoked": (([], [1], [999_999]), ([0], [1_000_000])),
    "client.password": PASSWORD,
    "client.password_generation": GENERATION,
    "backup.every": (("10m", "168h"), ("9m", "169h")),
    "backup.verify_every": (("0h", "720h"), ("721h",)),
    "backup.keep_last": between(1, 10_000),
    "backup.keep_hourly": between(0, 10_000),
    "backup.keep_daily": between(0, 10_000),
    "backup.keep_weekly": between(0, 10_000),
    "backup.password_generation": GENERATION,
    "backup.recipients": (([AGE],), ([], [AGE[:-1]])),
    **{f"target.{name}": TEXT for name in ("access_key", "bucket", "region", "storage_class")},
    "target.lock_days": between(0, 36500),
    "target.port": PORT,
    "restore.from": TEXT,
    "restore.number": GENERATION,
}


def has_limit(declaration: Declaration) -> bool:
    """Whether the reference or the JSON Schema names a limit of the value."""
    value_type = declaration.type
    if "enum" in value_type.schema or "'object'" in str(value_type.schema):
        return False  # choices, and mappings whose fields have rows of their own
    in_schema = re.search("'(min|max)(imum|Length|Items)'", str(value_type.schema))
    return bool(in_schema or re.search(r"\d", value_type.text))


def test_every_declared_limit_is_in_the_table() -> None:
    limited = {name for name, declaration in DECLARATIONS.items() if has_limit(declaration)}
    # A promotion needs no new test: tests/docs tries both ends of each number's range.
    limited -= {row.name for row in promoted.parameters()}
    # A setting of the stack that has the name of a parameter shares its row.
    assert limited - LIMITS.keys() == set(), "add both sides of each limit to LIMITS"


@pytest.mark.parametrize("name", LIMITS)
def test_a_value_is_accepted_up_to_its_limit(name: str) -> None:
    read = DECLARATIONS[name].type.read
    accepted, refused = LIMITS[name]
    for value in accepted:
        read(value)
    for value in refused:
        with pytest.raises(InvalidValue):
            read(value)


# --- limits that depend on several parameters


Errors = Callable[..., tuple[ConfigurationError, ...]]


@pytest.mark.parametrize(
    ("accepted", "refused"),
    [
        (
            {"etcd_heartbeat_interval": 100, "etcd_election_timeout": 500},
            {"etcd_heartbeat_interval": 100, "etcd_election_timeout": 499},
        ),
        (
            {"etcd_cert_days": 100, "etcd_cert_renew_days": 99},
            {"etcd_cert_days": 100, "etcd_cert_renew_days": 100},
        ),
        (
            {"etcd_cert_days": 1000, "etcd_ca_days": 1000},
            {"etcd_cert_days": 1000, "etcd_ca_days": 999},
        ),
    ],
)
def test_parameters_are_checked_against_each_other(
    errors: Errors, accepted: Mapping[str, int], refused: Mapping[str, int]
) -> None:
    hosts = {"10.10.10.10": {"etcd_seq": 1}}
    assert errors({"etcd": {"hosts": hosts, "vars": accepted}}) == ()
    assert len(errors({"etcd": {"hosts": hosts, "vars": refused}})) == 1


def members(count: int, **more: Any) -> dict[str, Any]:
    return {f"10.10.10.{number}": {"etcd_seq": number, **more} for number in range(1, count + 1)}


def test_a_cluster_may_have_one_learner(errors: Errors) -> None:
    def learners(count: int) -> dict[str, Any]:
        hosts = members(3 + count)
        for number in range(count):
            hosts[f"10.10.10.{number + 1}"]["etcd_learner"] = True
        return {"etcd": {"hosts": hosts}}

    assert errors(learners(1)) == ()
    assert len(errors(learners(2))) == 1


@pytest.mark.parametrize(
    ("silent", "warned"),
    [
        ({"hosts": members(7)}, {"hosts": members(9)}),
        ({"vars": {"etcd_quota": 8 * GIB}}, {"vars": {"etcd_quota": 8 * GIB + 1}}),
    ],
)
def test_a_value_just_outside_the_recommendation_gets_a_warning(
    read: Read, silent: dict[str, Any], warned: dict[str, Any]
) -> None:
    def warnings(group: dict[str, Any]) -> tuple[str, ...]:
        defaults = {"etcd_archive_sha256": "a" * 64, "etcd_backup": True}
        etcd = {"hosts": members(1), **group, "vars": {**defaults, **group.get("vars", {})}}
        result: tuple[tuple[Cluster, ...], tuple[str, ...]] = read({"etcd": etcd})
        return result[1]

    assert warnings(silent) == ()
    assert len(warnings(warned)) == 1
