"""Declares the fields of `etcd_backup`, of its targets, and of `etcd_restore`."""

from typing import Final, get_args

from etcd_component.inventory.schema import backup_values
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.access_fields import object_schema
from etcd_component.inventory.schema.declarations import Declaration, with_defaults
from etcd_component.inventory.schema.value_types import choice, integer, interval, secret
from etcd_component.model import Backup, Restore, StoreKind
from etcd_component.model.backup import DIRECTORY, METADATA_URL

_MINUTE, _DAY = 60, 86400

TARGET_FIELDS: Final = (
    Declaration(
        "kind",
        choice(*get_args(StoreKind)),
        "Required. `directory`: on each node, or a mounted file system; `s3`: any S3-compatible"
        " store; `sftp`: a machine over SSH.",
        example="s3",
    ),
    Declaration(
        "directory",
        backup_values.DIRECTORY,
        "For `directory` and `sftp`. Only backups should be in it.",
        example="/mnt/backups/etcd",
    ),
    Declaration(
        "prune",
        types.BOOLEAN,
        "Delete the backups that the `keep_*` fields no longer keep. `false` leaves that to a"
        " lifecycle rule or another program.",
        default=True,
        example=False,
    ),
    Declaration(
        "url",
        backup_values.ENDPOINT,
        "For `s3`: the endpoint.",
        example="https://s3.eu-central-1.amazonaws.com",
    ),
    Declaration("bucket", backup_values.BUCKET, "For `s3`. It must exist.", example="backups"),
    Declaration(
        "prefix",
        types.PREFIX,
        "For `s3`: the start of the objects' names. Clusters and stacks may share it.",
        default="",
        example="etcd/",
    ),
    Declaration(
        "region",
        types.WORD,
        "For `s3`.",
        unset="the one in a `url` of AWS, or `us-east-1`",
        example="eu-central-1",
    ),
    Declaration(
        "style",
        choice("path", "virtual"),
        "For `s3`: whether the bucket is in the path of the URL or in its host name.",
        default="path",
        example="virtual",
    ),
    Declaration(
        "credentials",
        choice("keys", "instance_role", "process"),
        "For `s3`: the source of the [credentials](../operations/backup-targets.md#s3-credentials)."
        " `keys`: `access_key` and `secret_key`; `instance_role`: the role of the machine on AWS;"
        " `process`: `credential_process`. No other source is tried.",
        default="keys",
        example="process",
    ),
    Declaration(
        "credential_process",
        backup_values.COMMAND,
        "For `s3` with `credentials: process`: a command on the nodes that prints credentials as"
        " JSON, as for the setting of that name in AWS's tools. It runs as root, without a shell,"
        " and must not contain a secret.",
        example="/usr/local/bin/s3-credentials --role etcd",
    ),
    Declaration(
        "metadata_url",
        backup_values.METADATA_SERVICE,
        "For `s3` with `credentials: instance_role`: the instance metadata service (IMDSv2).",
        default=METADATA_URL,
        example="http://metadata.invalid:9911",
    ),
    Declaration("access_key", types.WORD, "For `s3`.", example="AKIAIOSFODNN7EXAMPLE"),
    Declaration(
        "secret_key",
        secret(types.WORD),
        "For `s3`. Set it as a secret.",
        example="wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
    ),
    Declaration(
        "ca_cert",
        types.CERTIFICATE,
        "For `s3`: the CA of the endpoint, if the nodes do not trust it.",
        example="-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n",
    ),
    Declaration(
        "storage_class",
        backup_values.STORAGE_CLASS,
        "For `s3`: the storage class of new objects; not `GLACIER` or `DEEP_ARCHIVE`.",
        example="STANDARD_IA",
    ),
    Declaration(
        "lock_days",
        integer(0, 36500, "days"),
        "For `s3`: a backup cannot be deleted or changed for this time, except by users who may"
        " bypass the governance mode of object lock. The bucket must have object lock.",
        default=0,
        example=30,
    ),
    Declaration("host", backup_values.SFTP_HOST, "For `sftp`.", example="backup.example.com"),
    Declaration("port", types.PORT, "For `sftp`.", default=22, example=2222),
    Declaration("user", types.USER_NAME, "For `sftp`.", example="etcd-backup"),
    Declaration(
        "private_key",
        types.PRIVATE_KEY,
        "For `sftp`: the private key of `user`. Set it as a secret.",
        example="-----BEGIN PRIVATE KEY-----\nMA==\n-----END PRIVATE KEY-----\n",
    ),
    Declaration(
        "host_key",
        backup_values.HOST_KEYS,
        "For `sftp`: the server's public keys, as `ssh-keyscan` prints them.",
        example="ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA==",
    ),
)

BACKUP_FIELDS: Final = with_defaults(
    Backup,
    Declaration(
        "every",
        interval(10 * _MINUTE, 7 * _DAY),
        "Time between two backups. For a target off the nodes one voter takes them, and the next"
        " one takes over if it fails. For a directory on the nodes each voter takes its own.",
        example="15m",
    ),
    Declaration(
        "verify_every",
        interval(0, 30 * _DAY),
        "How often a backup is verified by restoring it beside the member; `0` for never.",
        example="12h",
    ),
    *(
        Declaration(name, integer(lowest, 10_000, unit), text, example=example)
        for name, lowest, unit, text, example in (
            ("keep_last", 1, "", "How many of the newest backups are kept.", 10),
            ("keep_hourly", 0, "hours", "For how many hours one backup of each hour is kept.", 48),
            ("keep_daily", 0, "days", "For how many days one backup of each day is kept.", 14),
            ("keep_weekly", 0, "weeks", "For how many weeks one backup of each week is kept.", 52),
        )
    ),
    Declaration(
        "passphrase",
        types.PASSPHRASE_OR_FALSE,
        "Encrypt backups with it. Nodes only get a public key that is derived from it. Set it as a"
        " secret. An `s3` or `sftp` target needs it or `recipients`. To allow unencrypted backups"
        " there, set it to `false`, or to that word as text.",
        unset="none",
        example="correct horse battery staple",
    ),
    Declaration(
        "recipients",
        types.AGE_RECIPIENTS,
        "Encrypt backups for these public keys of [age](https://age-encryption.org), too. Keep the"
        " private keys off the nodes.",
        unset="none",
        example=["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"],
    ),
    Declaration(
        "password_generation",
        types.GENERATION,
        "Add 1 to change the password with which backups are taken.",
        example=2,
    ),
    Declaration(
        "targets",
        types.object_by_name(
            object_schema(TARGET_FIELDS, ["kind"]), "[targets](#backups-and-targets) by name"
        ),
        "Where backups go.",
        unset=f"`{DIRECTORY}` on the nodes",
        example={"mounted": {"kind": "directory", "directory": "/mnt/backups/etcd"}},
    ),
)

BACKUP_SCHEMA: Final = object_schema(BACKUP_FIELDS, [])
BACKUP: Final = types.ValueType(
    backup_values.switch_or_fields,
    "`true`, `false`, an interval such as `daily`, or a [mapping](#backups-and-targets)",
    {"anyOf": [{"type": ["boolean", "string"]}, {"enum": [0, 1]}, BACKUP_SCHEMA]},
)

RESTORE_FIELDS: Final = with_defaults(
    Restore,
    Declaration(
        "from",
        types.TEXT,
        "Required. `latest`, the name of a backup, the path of a snapshot or of a member's `db`"
        " file on this machine, `member.before-restore-1` to undo restore 1, or an"
        " instance such as `etcd-3`, whose data the cluster gets if its quorum is lost for good.",
        example="latest",
    ),
    Declaration(
        "number",
        types.GENERATION,
        "Required. A restore is done once; add 1 for another one.",
        example=1,
    ),
    Declaration(
        "passphrase",
        types.PASSPHRASE,
        "Passphrase of the backup, if it differs from that in `etcd_backup`. Set it as a secret.",
        example="correct horse battery staple",
    ),
    Declaration(
        "identity",
        types.AGE_IDENTITY,
        "Private key of [age](https://age-encryption.org), for a backup that is encrypted for"
        " `recipients`. Set it as a secret, and delete it afterwards.",
        example="AGE-SECRET-KEY-1QQQ",
    ),
    Declaration(
        "skip_backup",
        types.BOOLEAN,
        "Replace the current data without a backup of it, for when no target can store one. The"
        " nodes still keep the former data.",
        example=True,
    ),
    Declaration(
        "rm_former_data",
        types.BOOLEAN,
        "Delete the data from before the restore, which each node has kept. Set it in a later edit,"
        " once the restored data has turned out to be right. Backups stay.",
        example=True,
    ),
)

RESTORE_SCHEMA: Final = object_schema(RESTORE_FIELDS, ["from", "number"])
