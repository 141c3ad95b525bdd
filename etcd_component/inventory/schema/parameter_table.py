"""Every parameter of the inventory, grouped as in `docs/reference/configuration.md`.

A parameter applies to the whole cluster and changes without a restart, unless it declares another
`level` or `effect`. After a change run `make docs`.
"""

from typing import Final, get_args

from etcd_component.etcd_api import minors
from etcd_component.inventory.building import defrag
from etcd_component.inventory.schema import access_fields, backup_fields
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.declarations import Effect, Level, Parameter, with_defaults
from etcd_component.inventory.schema.login_fields import LOGIN
from etcd_component.inventory.schema.value_types import (
    choice,
    integer,
    object_by_name,
)
from etcd_component.inventory.values.quantities import MAX_ELECTION_MS, TICKS_PER_ELECTION
from etcd_component.model import EXTERNAL, Instance, Settings, releases
from etcd_component.model.settings import Install, Metrics, Token, Unmanaged

_HOST, _BOTH = Level.INSTANCE, Level.EITHER
_RESTART, _REFUSED = Effect.RESTART, Effect.REFUSED

_IDENTITY: Final = (
    Parameter(
        "etcd_cluster",
        types.CLUSTER_NAME,
        "Name of the cluster, and prefix of its instances' names. It cannot be changed later.",
        default="etcd",
        example="events",
        effect=_REFUSED,
    ),
    Parameter(
        "etcd_seq",
        integer(1, 999_999_999),
        "Number of the instance. Required, and unique in the cluster. Never change it, and never"
        " reuse it for another machine.",
        example=1,
        level=_HOST,
        effect=_REFUSED,
    ),
    Parameter(
        "etcd_learner",
        types.BOOLEAN,
        "Keep the member a learner, without a vote. `false` promotes it, which restarts a learner"
        " that hides from Patroni. A voter cannot become a"
        f" learner. etcd {minors.OLDEST.name} to {minors.NEWEST.name} allow one learner, unless an"
        " option increases the limit.",
        example=True,
        level=_BOTH,
        effect=_RESTART,
    ),
    Parameter(
        "etcd_zone",
        types.ZONE,
        "Availability zone, site or rack of the machine. [Zones](../plan/sizing.md#zones).",
        example="eu-central-1a",
        level=_BOTH,
    ),
    Parameter(
        "etcd_leader_zone",
        types.ZONE,
        "Zone in which the leader should be. Each update moves it there."
        " [Zones](../plan/sizing.md#the-leaders-zone).",
        example="eu-central-1a",
    ),
    Parameter(
        "etcd_rejoin",
        types.COUNTER,
        "Add 1 to rejoin a member that lost its data. It gets the data of the others, and"
        " keeps a copy of its own. A healthy member is left alone.",
        example=1,
        level=_HOST,
        effect=Effect.MAY_RESTART,
    ),
    Parameter(
        "etcd_repair",
        types.COUNTER,
        "Add 1 to undo drift on the node. The member restarts only if the running process does"
        " not match its files.",
        example=1,
        level=_BOTH,
        effect=Effect.MAY_RESTART,
    ),
    Parameter(
        "etcd_lost",
        types.BOOLEAN,
        "The machine will never come back. Its member is removed without connecting to it, which"
        " needs a quorum. Delete the host's line afterwards.",
        example=True,
        level=_HOST,
    ),
    Parameter(
        "etcd_adopt",
        types.CLUSTER_ID,
        "ID of a running cluster to take over in place, which restarts its members one after"
        " another. Delete it afterwards. [Adoption](../move-in/adoption.md).",
        example="cdf818194e3a8c32",
        effect=Effect.MAY_RESTART,
    ),
    Parameter(
        "etcd_init",
        choice("new", "existing"),
        "Ignored; accepted for Pigsty's inventories.",
        example="new",
        level=_BOTH,
    ),
)

_NODE: Final = (
    Parameter(
        "etcd_data",
        types.DATA_DIRECTORY,
        "Data directory, used by this instance alone. It is deleted with the instance, and cannot"
        " be changed later.",
        example="/srv/etcd",
        level=_BOTH,
        in_model="data_dir",
        effect=_REFUSED,
    ),
    Parameter(
        "etcd_port",
        types.PORT,
        "Port for clients.",
        example=12379,
        level=_BOTH,
        in_model="client_port",
        effect=_RESTART,
    ),
    Parameter(
        "etcd_peer_port",
        types.PORT,
        "Port for peers.",
        example=12380,
        level=_BOTH,
        effect=_RESTART,
    ),
    Parameter(
        "etcd_listen_address",
        types.LISTEN_ADDRESS,
        "Further address on which clients are served, besides the member's own and `127.0.0.1`."
        " `0.0.0.0` opens both ports on all addresses, as a member behind NAT needs. A member with"
        " a DNS name binds both ports to this address, so the name must lead to it.",
        unset="none; all for a member with a DNS name",
        example="0.0.0.0",  # noqa: S104
        level=_BOTH,
        effect=_RESTART,
    ),
    Parameter(
        "etcd_exporter_port",
        types.PORT_OR_NONE,
        "Port of the [node metrics](metrics.md#node-metrics), `0` for none. They are"
        " served over plain HTTP without authentication. In a stack with an `etcd_monitor` the"
        " default is `etcd_peer_port` plus 1, such as `2381`.",
        example=2381,
        level=_BOTH,
    ),
    Parameter(
        "etcd_textfile_dir",
        types.NODE_PATH,
        "Directory of node_exporter's textfile collector, for the node metrics. It must exist; the"
        " file is `etcd-CLUSTER.prom`.",
        example="/var/lib/prometheus/node-exporter",
        level=_BOTH,
    ),
    Parameter(
        "etcd_pigsty_paths",
        types.BOOLEAN,
        "Provide the files that Pigsty's other modules use on etcd's nodes. These are `ca.crt`,"
        " `server.crt` and `server.key` in `/etc/etcd`, and `etcdctl`. One cluster of a machine can"
        " have them.",
        unset="`true` for a cluster adopted from Pigsty, else `false`",
        example=True,
    ),
)

_RELEASE: Final = (
    Parameter(
        "etcd_version",
        types.VERSION,
        "Release of etcd. Without it, an existing cluster keeps the release that it runs. Before"
        " 3.5.26, removed members can come back in an upgrade."
        " [Versions](../operations/versions.md).",
        default=releases.default(),
        example="3.7.1",
        effect=_RESTART,
    ),
    Parameter(
        "etcd_install",
        choice(*get_args(Install)),
        "Source of etcd's programs. `archive`: each node downloads it; `upload`: copied from this"
        " machine over SSH; `package`: the distribution's package, whose own service is disabled"
        " (those of Debian 12 and 13 are too old); `preinstalled`: already on the node.",
        example="upload",
    ),
    Parameter(
        "etcd_arch",
        choice(*releases.ARCHITECTURES),
        "Architecture of the node. Used only with `etcd_install: upload`; otherwise detected.",
        example="arm64",
        level=_BOTH,
    ),
    Parameter(
        "etcd_archive_url",
        types.ARCHIVE_URL,
        "Download address with `etcd_install: archive`. `{version}` (without v) and `{arch}` are"
        " replaced.",
        unset="`archiveUrl`, else etcd's releases on GitHub",
        example="https://mirror.example.com/etcd-v{version}-linux-{arch}.tar.gz",
    ),
    Parameter(
        "etcd_archive_file",
        types.ARCHIVE_FILE,
        "Archive on this machine with `etcd_install: upload`. `{version}` and `{arch}` are"
        " replaced.",
        example="etcd-v{version}-linux-{arch}.tar.gz",
    ),
    Parameter(
        "etcd_archive_sha256",
        types.SHA256,
        "Checksum of the archive. Every archive is verified.",
        unset="the project's table, if it has the release;"
        " see `etcd-cluster help versions/checksums`",
        example={"amd64": "0123456789abcdef" * 4},
    ),
)

_PROXY: Final = (
    Parameter(
        "etcd_proxy",
        types.PROXY,
        "HTTP [proxy](../plan/closed-networks.md#a-proxy) through which nodes download the"
        " archive and reach S3.",
        unset="direct connections",
        example="http://proxy.example.com:3128",
    ),
    Parameter(
        "etcd_proxy_login",
        types.PROXY_LOGIN,
        "Login for the proxy's Basic authentication. Set it as a secret.",
        example="etcd:velvet-anchor-tundra",
    ),
    Parameter(
        "etcd_no_proxy",
        types.NO_PROXY,
        "Mirrors and S3 endpoints that nodes reach without the proxy. A domain includes its"
        " subdomains.",
        example=["internal.example.com", "10.0.0.0/8"],
    ),
)

_ETCD: Final = (
    Parameter(
        "etcd_election_timeout",
        integer(10, MAX_ELECTION_MS, "ms"),
        "Time without a heartbeat after which a member starts an election. At least"
        f" {TICKS_PER_ELECTION} heartbeats, better 10; etcd recommends 10 round trips.",
        example=2000,
        effect=_RESTART,
    ),
    Parameter(
        "etcd_heartbeat_interval",
        integer(1, 10000, "ms"),
        "Interval of the leader's heartbeats. Use at least one round trip between voters.",
        example=200,
        effect=_RESTART,
    ),
    Parameter(
        "etcd_quota",
        types.SIZE,
        "Database size at which etcd stops accepting writes. etcd's own default is 2 GiB; its"
        " documentation recommends at most 8.",
        example="4GiB",
        in_model="quota_bytes",
        effect=_RESTART,
    ),
    Parameter(
        "etcd_compaction_retention",
        types.RETENTION,
        "How much history is kept at least. After a restart of the leader, nothing is dropped for"
        " this long. etcd's own default is all, until the quota is reached.",
        example="90m",
        effect=_RESTART,
    ),
    Parameter(
        "etcd_defrag",
        defrag.TYPE,
        "Let a timer on the nodes defragment members and disarm NOSPACE."
        " [Defragmentation](../operations/defrag.md).",
        unset="`false`",
        example=True,
    ),
    Parameter(
        "etcd_snapshot_count",
        integer(100, 10_000_000),
        "Number of Raft entries in memory before the log is truncated.",
        example=20000,
        effect=_RESTART,
    ),
    Parameter(
        "etcd_metrics",
        choice(*get_args(Metrics)),
        "Level of detail of `/metrics`.",
        example="basic",
        effect=_RESTART,
    ),
    Parameter(
        "etcd_log_level",
        choice("debug", "info", "warn", "error", "panic", "fatal"),
        "Level of the messages in the journal.",
        example="debug",
        effect=_RESTART,
    ),
    Parameter(
        "etcd_options",
        types.MAPPING,
        "Any other key of etcd's configuration file. Keys are renamed as the release requires."
        " Unknown keys, those that this program sets, and new values that cannot work are refused.",
        example={"max-request-bytes": 3145728},
        effect=_RESTART,
    ),
)

_ACCESS: Final = (
    Parameter(
        "etcd_root_password",
        types.PASSWORD,
        "Password of etcd's user root. Set it as a secret. To change it, add 1 to"
        " `etcd_root_password_generation` in the same edit.",
        unset="generated, 32 characters",
        example="correct horse battery staple",
    ),
    Parameter(
        "etcd_root_password_generation",
        types.GENERATION,
        "Add 1 to change root's password. The new one is generated. If"
        " `etcd_root_password` is set, change or delete that in the same edit.",
        example=2,
    ),
    Parameter(
        "etcd_roles",
        object_by_name(access_fields.ROLE_SCHEMA, "[roles](#roles-users-and-clients)"),
        "Roles by name, each a list of permissions.",
        example={"app": [{"permission": "readwrite", "prefix": "/app/"}]},
    ),
    Parameter(
        "etcd_users",
        object_by_name(access_fields.USER_SCHEMA, "[users](#roles-users-and-clients)"),
        "Users by name, with their roles.",
        example={"app": {"roles": ["app"]}},
    ),
    Parameter(
        "etcd_clients",
        object_by_name(access_fields.CLIENT_SCHEMA, "[clients](#roles-users-and-clients)"),
        "Programs that use etcd, by name. Each gets a role, a user, a certificate, and by default"
        " a password.",
        example={"pg-main": {"kind": "patroni", "prefix": "/pg/main/"}},
    ),
    Parameter(
        "etcd_accept_demotion",
        types.SCOPES,
        "Scopes of [Patroni](../clients/patroni.md) whose primary an update, `defrag` or"
        " `destroy` may demote. Otherwise they refuse or stop. It also ends old credentials that a"
        " server in `hosts` still needs, as after a leak. Every update warns until you delete it.",
        example=["/pg/main/"],
    ),
    Parameter(
        "etcd_unmanaged_access",
        choice(*get_args(Unmanaged)),
        "What happens to users and roles that are missing from the inventory. root and its role are"
        " always kept.",
        example="remove",
    ),
    Parameter(
        "etcd_auth",
        types.BOOLEAN,
        "Require a user and a password from clients. Only a cluster that was adopted without"
        " authentication can have it off. `true` turns it on for good.",
        unset="`true`, unless an adoption found it off",
        example=True,
    ),
    Parameter(
        "etcd_cert_logins",
        types.CERT_LOGINS,
        "Allow clients that log in by their certificate alone. All others still need a password."
        " Set it when you create the cluster: an existing one first needs `prepare` and a new CA."
        " [Logins by certificate](../clients/certificate-logins.md).",
        example=True,
        effect=_RESTART,
    ),
    Parameter(
        "etcd_auth_token",
        choice(*get_args(Token)),
        "Type of the token that a login returns. `simple` tokens are stored by the members, `jwt`"
        " tokens are signed. [Which one to use](../clients/access.md#tokens).",
        example="jwt",
        effect=_RESTART,
    ),
    Parameter(
        "etcd_auth_token_generation",
        types.GENERATION,
        "Add 1 to replace the keys that sign tokens. Used only with `etcd_auth_token: jwt`.",
        example=2,
        effect=_RESTART,
    ),
    Parameter(
        "etcd_revoked",
        types.SERIALS,
        "Serial numbers of further revoked certificates, besides the `revoked` ones of clients."
        " Both ports refuse them. Write them in quotes, as openssl prints them."
        " [Revocation](../clients/access.md#revoke-a-clients-access).",
        example=["0A1B2C"],
    ),
    Parameter(
        "etcd_ca_cert",
        types.CERTIFICATE,
        "Certificate of your own CA. For an intermediate CA, add those above it. Its name"
        " constraints must allow all names of members; see `etcd_cert_names`."
        " [Certificates](../operations/certificates.md).",
        unset="a generated CA",
        example="-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n",
        effect=_RESTART,
    ),
    Parameter(
        "etcd_ca_key",
        types.PRIVATE_KEY,
        "Private key of that CA. Set it as a secret. An adopted cluster works without it, but its"
        " members then keep their certificates.",
        unset="a generated CA",
        example="-----BEGIN PRIVATE KEY-----\nMA==\n-----END PRIVATE KEY-----\n",
    ),
    Parameter(
        "etcd_ca_trusted",
        types.AUTHORITIES,
        f"CAs that members and clients trust. A number is a generated CA, `{EXTERNAL}` the one of"
        " `etcd_ca_cert`. [Rotate the CA](../operations/certificates.md#rotate-the-ca).",
        unset=f"`[1]`, or `[{EXTERNAL}]` with `etcd_ca_cert`",
        example=[1, 2],
        effect=_RESTART,
    ),
    Parameter(
        "etcd_ca_signing",
        types.AUTHORITY,
        "CA that signs all certificates. Required if several are trusted.",
        unset="the trusted one",
        example=1,
    ),
    Parameter(
        "etcd_cert_names",
        types.CERTIFICATE_NAMES,
        "Further names in a member's certificate, such as that of a load balancer. It always has"
        " the member's address and name, the cluster's name, `localhost`, `127.0.0.1` and `::1`."
        " A host's list replaces the cluster's.",
        example=["etcd.example.com"],
        level=_BOTH,
    ),
    Parameter(
        "etcd_cert_generation",
        types.GENERATION,
        "Add 1 to replace all keys and certificates. That includes those of clients, whose"
        " earlier certificates stay valid until they expire or are revoked.",
        example=2,
    ),
    Parameter(
        "etcd_cert_days",
        types.DAYS,
        "Validity of the certificates of members and clients.",
        example=730,
    ),
    Parameter(
        "etcd_cert_renew_days",
        integer(0, 36500, "days"),
        "Remaining validity below which an update renews a certificate.",
        example=90,
    ),
    Parameter(
        "etcd_ca_days",
        types.DAYS,
        "Validity of a generated CA. An existing CA is kept as it is.",
        example=3650,
    ),
)

_BACKUP: Final = (
    Parameter(
        "etcd_backup",
        backup_fields.BACKUP,
        "Back up the cluster. `true` takes a snapshot every hour, into a directory of the nodes."
        " [Backups](../operations/backup.md).",
        unset=(
            "`true` if the cluster is new or has the default backups; without backups `false`, with"
            " a warning"
        ),
        example=True,
    ),
    Parameter(
        "etcd_restore",
        types.entry(
            backup_fields.RESTORE_SCHEMA,
            "a [mapping](#backups-and-targets)",
            "write it like { from: latest, number: 1 }",
        ),
        "Restore the whole cluster from a backup. What was written since the backup is lost; every"
        " member keeps a copy of its former data. [Restore](../emergencies/restore.md).",
        example={"from": "latest", "number": 1},
        effect=Effect.RESTORE,
    ),
)

_REMOVAL: Final = (
    Parameter(
        "etcd_safeguard",
        types.BOOLEAN,
        "`true` refuses to remove an instance or to destroy the cluster, and `false` allows both."
        " To remove what is protected, first apply `false` in an update of its own.",
        unset="only a destroy is refused, if the cluster has clients, users or"
        " `etcd_pigsty_paths`, or was adopted",
        example=True,
    ),
    Parameter(
        "etcd_rm_data",
        types.BOOLEAN,
        "Delete the data of an instance that is removed. Backups stay.",
        example=False,
    ),
    Parameter(
        "etcd_final_snapshot",
        types.BOOLEAN,
        "When the cluster is destroyed, keep a snapshot in `/var/backups/etcd/final` on each node.",
        example=False,
    ),
    Parameter(
        "etcd_rm_pkg",
        types.BOOLEAN,
        "Delete etcd's programs with the instance.",
        example=True,
    ),
)

_GROUPS: Final = {
    "Identity": _IDENTITY,
    "Directories and ports": _NODE,
    "Release": _RELEASE,
    "Proxy": _PROXY,
    "etcd": _ETCD,
    "Access and certificates": _ACCESS,
    "Backups": _BACKUP,
    "Removal": _REMOVAL,
    "Login, with Ansible's names": LOGIN,
}
GROUPS: Final = {
    title: with_defaults(Settings, *with_defaults(Instance, *group))
    for title, group in _GROUPS.items()
}
"""All parameters, by the heading of their table in the reference."""
