"""`etcd_backup` and `etcd_restore`: the settings that they configure, and the errors in them."""

from collections.abc import Callable
from typing import Any

import pytest

from etcd_component.model import Backup, Cluster
from etcd_component.model.errors import ConfigurationError
from etcd_component.render import desired_state

Errors = Callable[..., tuple[ConfigurationError, ...]]
MakeCluster = Callable[..., Cluster]

LOCATION = "etcd.vars.etcd_backup"
S3 = {"kind": "s3", "url": "https://s3.example.com", "bucket": "b", "access_key": "a"}
SFTP = {"kind": "sftp", "host": "nas", "user": "etcd-backup", "directory": "/srv/etcd"}
SPARE_RECIPIENT = "age1ugfh6qx9uff90tnne7ux2zft9nkstqat5tsaefwe5znxmuxwua6qjkmy4r"
KEYS = {"private_key": "x", "host_key": "ssh-ed25519 AAAA"}


def test_etcd_backup_true_uses_the_defaults_and_false_disables_backups(
    cluster: MakeCluster,
) -> None:
    assert cluster(etcd_backup=True).settings.backup == Backup()
    assert cluster(etcd_backup={}).settings.backup == Backup()
    assert cluster(etcd_backup=False).settings.backup is None


@pytest.mark.parametrize("interval", ["daily", "@daily", "1d", "24 hours"])
def test_an_interval_is_short_for_every(cluster: MakeCluster, interval: str) -> None:
    assert cluster(etcd_backup=interval).settings.backup == Backup(every=86400)


def test_etcd_backup_reads_durations_and_targets(cluster: MakeCluster) -> None:
    targets = {
        "nas": {"kind": "directory", "directory": "/mnt/etcd"},
        "aws": {**S3, "secret_key": "s", "lock_days": 30},
    }
    backup = cluster(
        etcd_backup={"every": "15m", "verify_every": 0, "keep_last": 9, "targets": targets}
    ).settings.backup
    assert backup is not None
    assert (backup.every, backup.verify_every, backup.keep_last) == (900, 0, 9)
    assert [(target.name, target.kind) for target in backup.targets] == [
        ("aws", "s3"),
        ("nas", "directory"),
    ]
    assert backup.targets[0].options["lock_days"] == 30
    assert "secret_key" not in repr(backup)


def test_a_passphrase_encrypts_backups_and_decrypts_them(cluster: MakeCluster) -> None:
    model = cluster(
        etcd_backup={"passphrase": "correct horse battery staple", "recipients": [SPARE_RECIPIENT]},
        etcd_restore={"from": "latest", "number": 1},
    )
    backup, restore = model.settings.backup, model.settings.restore
    assert backup
    assert backup.key
    assert restore
    assert restore.keys == (backup.key,)
    assert backup.encrypted_for == (SPARE_RECIPIENT, backup.key.recipient)
    exported = str(desired_state.cluster_document(model))
    assert backup.key.recipient in exported
    assert backup.key.identity not in exported


def test_backups_use_the_user_etcd_backup_with_the_role_root(cluster: MakeCluster) -> None:
    (user,) = cluster(etcd_backup={"password_generation": 2}).all_users
    assert (user.name, user.roles, user.password_generation) == ("etcd-backup", ("root",), 2)


@pytest.mark.parametrize(
    ("value", "location", "problem", "fix"),
    [
        ("often", "", '"often" is not a mapping, nor true or false', "{ every: daily }"),
        ("1m", ".every", "is out of range", "use 10m to 168h"),
        ("s3://key:secret@backups", "", "it is text, not a mapping", "{ targets: "),
        ({"evry": "1h"}, ".evry", "unknown field", "every"),
        ({"every": "often"}, ".every", "is not a duration", '"15m"'),
        ({"every": "9m"}, ".every", "is out of range", "use 10m to 168h"),
        ({"every": "169h"}, ".every", "is out of range", "use 10m to 168h"),
        ({"keep_last": 0}, ".keep_last", "0", "1"),
        ({"recipients": []}, ".recipients", "is not a list of keys", "age1"),
        ({"recipients": ["AGE-SECRET-KEY-1"]}, ".recipients", "not a public key", "age-keygen -y"),
        ({"targets": {}}, ".targets", "it has no target", "delete `targets`"),
        ({"targets": {"x": {}}}, ".targets.x", "kind is missing", "directory, s3 and sftp"),
        ({"targets": {"x": "s3"}}, ".targets.x", "not a mapping", "write a mapping"),
        ({"targets": {"x": {"kind": "ftp"}}}, ".targets.x.kind", "ftp", "sftp"),
        (
            {"targets": {"x": {"kind": "directory"}}},
            ".targets.x",
            "a target of kind directory needs directory",
            "add it",
        ),
        ({"targets": {"x": S3}}, ".targets.x", "of kind s3 needs secret_key", "add it"),
        (
            {"targets": {"x": {**S3, "secret_key": "s", "port": 22}}},
            ".targets.x",
            "a target of kind s3 has no port",
            "delete it",
        ),
        (
            {"targets": {"x": {**S3, "secret_key": "s", "url": "https://a@b"}}},
            ".targets.x.url",
            "it has an @",
            "without a login",
        ),
        (
            {"targets": {"x": {**SFTP, **KEYS, "host_key": "AAAA"}}},
            ".targets.x.host_key",
            "is not a host key",
            "ssh-keyscan",
        ),
    ],
)
def test_an_invalid_field_is_reported_with_location_and_fix(
    errors: Errors, value: Any, location: str, problem: str, fix: str
) -> None:
    inventory = {"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": {"etcd_backup": value}}}
    reported = [error for error in errors(inventory) if error.location == f"{LOCATION}{location}"]
    assert reported, errors(inventory)
    assert problem in reported[0].problem
    assert fix in reported[0].fix


def test_the_user_name_etcd_backup_is_reserved(errors: Errors) -> None:
    users: dict[str, Any] = {"etcd_users": {"etcd-backup": {"roles": []}}}
    (error,) = errors({"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": users}})
    assert error.location == "etcd.vars.etcd_users.etcd-backup"


@pytest.mark.parametrize(
    ("value", "problem", "fix"),
    [
        ("latest", "not a mapping", "{ from: latest, number: 1 }"),
        ({"from": "latest"}, "number is missing", "{ from: latest, number: 1 }"),
        ({"from": "latest", "number": 1}, "is looked for in no target", "set etcd_backup"),
    ],
)
def test_an_incomplete_etcd_restore_is_refused_with_a_fix(
    errors: Errors, value: Any, problem: str, fix: str
) -> None:
    vars_ = {"etcd_backup": False, "etcd_restore": value}
    (error,) = errors({"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": vars_}})
    assert problem in error.problem
    assert fix in error.fix


KEPT = "member.before-restore-1-20261221-074121"


@pytest.mark.parametrize(
    ("source", "kept"),
    [
        ("member.before-restore-1", "member.before-restore-1"),
        (KEPT, KEPT),
        (f"/data/etcd/{KEPT}", KEPT),
        (f"/data/etcd/{KEPT}/snap/db", KEPT),
        (f"./{KEPT}/snap/db", ""),
    ],
)
def test_kept_data_is_named_as_messages_print_it(cluster, source, kept):
    restore = cluster(etcd_restore={"from": source, "number": 2}).settings.restore
    assert (restore.kept, bool(restore.file), restore.survivor) == (kept, not kept, "")
