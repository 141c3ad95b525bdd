"""The settings of a cluster."""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from typing import Any, Final, Literal

from etcd_component.etcd_api.versions import minor_of
from etcd_component.model.adoption import Adoption
from etcd_component.model.backup import Backup, Restore
from etcd_component.model.defrag import Defrag
from etcd_component.model.delivery import Delivery
from etcd_component.model.etcd_keys import etcd_key
from etcd_component.model.omission import Omission
from etcd_component.model.rbac import Client, Role, User

Install = Literal["archive", "upload", "package", "preinstalled"]


Metrics = Literal["basic", "extensive"]


Authority = int | Literal["external"]
"""A CA: the number of one that this program creates, or `external` for that of `ca_cert`."""


EXTERNAL: Final = "external"


Token = Literal["simple", "jwt"]


Unmanaged = Literal["report", "remove"]


PREPARE: Final = "prepare"


@dataclass(frozen=True, slots=True)
class Settings:
    """The settings that all instances of a cluster share.

    Most fields come from a parameter in `inventory/schema/parameter_table.py`. `etcd_key` names a
    field's key in etcd's configuration file, which `render/configuration.py` writes.
    """

    version: str
    """The etcd release without the `v`, such as `3.6.14`."""
    archive_url: str
    """The URL of etcd's archive, as a template with `{version}` (no `v`) and `{arch}`."""
    archive_sha256: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    """The archive's SHA-256 in lower-case hex, by architecture.

    Empty unless `install` is `archive` or `upload`.
    """
    archive_file: str | None = None
    """The archive's path on the machine that runs Pulumi, with `{version}` and `{arch}`."""
    install: Install = "archive"
    election_timeout: int = field(
        default=1000, metadata=etcd_key("election-timeout", etcd_default="1000")
    )
    """Milliseconds without a heartbeat after which a member starts an election."""
    heartbeat_interval: int = field(
        default=100, metadata=etcd_key("heartbeat-interval", etcd_default="100")
    )
    """Milliseconds between the leader's heartbeats."""
    quota_bytes: int = field(
        default=8 * 1024**3, metadata=etcd_key("quota-backend-bytes", etcd_default="2GiB")
    )
    compaction_retention: str = field(
        default="24h", metadata=etcd_key("auto-compaction-retention", etcd_default="0")
    )
    """How much history periodic compaction keeps, as a Go duration."""
    snapshot_count: int = field(default=10000, metadata=etcd_key("snapshot-count"))
    metrics: Metrics = field(
        default="extensive", metadata=etcd_key("metrics", etcd_default="basic")
    )
    log_level: str = field(default="info", metadata=etcd_key("log-level", etcd_default="info"))
    options: Mapping[str, Any] = field(default_factory=lambda: MappingProxyType({}))
    """Further keys of etcd's configuration file, from `etcd_options` or equivalent parameters."""
    root_password: str | None = field(default=None, repr=False)
    """The password of etcd's user root. By default one is generated, and kept in the state."""
    root_password_generation: int = 1
    """Counter: a higher value generates a new password for root."""
    roles: tuple[Role, ...] = field(default_factory=tuple)
    """The declared roles, sorted by name. `Cluster.all_roles` adds those of clients."""
    users: tuple[User, ...] = field(default_factory=tuple)
    """The declared users, sorted by name.

    `Cluster.all_users` adds the users of clients, of backups and of defragmentation.
    """
    clients: tuple[Client, ...] = field(default_factory=tuple)
    """The programs that use etcd, sorted by name."""
    unmanaged_access: Unmanaged = "report"
    """What happens to users and roles that are missing from the inventory."""
    auth_token: Token = field(
        default="simple", metadata=etcd_key("auth-token", etcd_default="simple")
    )
    auth_token_generation: int = 1
    """Counter: a higher value creates new keys for signing tokens."""
    revoked: tuple[str, ...] = field(default_factory=tuple)
    """Serial numbers of revoked certificates, besides those that clients list in `revoked`.

    They are in lower-case hex, and sorted.
    """
    ca_cert: str | None = None
    """The certificates of the user's own (external) CA, as PEM."""
    ca_key: str | None = field(default=None, repr=False)
    """PEM of the external CA's key. Without it, that CA cannot issue certificates."""
    ca_trusted: tuple[Authority, ...] | None = None
    """The CAs to trust. By default the external CA if there is one, or else CA 1."""
    ca_signing: Authority | None = None
    """The CA that signs certificates. By default the first of `ca_trusted`."""
    cert_generation: int = 1
    """Counter: a higher value issues all certificates again, with new keys."""
    cert_days: int = 1825
    cert_renew_days: int = 365
    """An update renews certificates that expire within this many days."""
    ca_days: int = 7300
    """The validity of a newly generated CA. An existing CA keeps its validity."""
    backup: Backup | None = None
    backup_is_default: bool = field(default=False, compare=False)
    """Whether `etcd_backup` is unset, so that the state has decided `backup`."""
    restore: Restore | None = None
    safeguard: bool | None = None
    """Refuse the removal of members and of the cluster.

    None refuses only the removal of the cluster, and only if it is in use.
    """
    rm_data: bool = True
    """Delete the data of a removed instance."""
    rm_pkg: bool = False
    """Uninstall the software of a removed instance."""
    auth: bool | None = None
    """Whether clients must log in. None means yes, unless an adopted cluster had it turned off."""
    named_peers: bool = True
    """Whether all members' certificates hold the cluster's name, so that peers can require it."""
    pigsty_paths: bool | None = None
    """Whether nodes get the CA, certificate and key in /etc/etcd, where Pigsty expects them.

    None means yes only if the cluster was adopted from Pigsty.
    """
    backup_stack: str = ""
    """The 8-digit stack ID that ends the names of backups; empty for this stack's own ID.

    A cluster that was adopted from another stack keeps the ID that it had there. The user cannot
    set this field.
    """
    adopt: str | None = None
    """The ID of a running cluster to take over (adopt): lower-case hex without leading zeros."""
    adoption: Adoption | None = None
    """What an inspection of the adopted cluster found.

    The checks before an update set it; it is not a parameter.
    """
    version_is_default: bool = field(default=False, compare=False)
    """Whether `version` is the default, since neither the inventory nor the state names one."""
    final_snapshot: bool = True
    """Keep a snapshot on each node when the cluster is destroyed."""
    defrag: Defrag | None = None
    cert_logins: bool | Literal["prepare"] = False
    """Whether a client can log in by its certificate's common name.

    `prepare` does not allow that yet, but makes a newly generated CA suitable for it.
    """
    leader_zone: str | None = None
    """The zone in which the leader should be. A leader transfer prefers the voters there."""
    proxy: str | None = None
    """URL of the HTTP proxy for the archive and for S3, without a login."""
    proxy_login: str | None = field(default=None, repr=False)
    """The login for the proxy, as `user:password`."""
    no_proxy: tuple[str, ...] = field(default_factory=tuple)
    """The domains and networks that nodes reach without the proxy, sorted."""
    accept_demotion: tuple[str, ...] = field(default_factory=tuple)
    """The Patroni scopes, by name or prefix, whose primary an update may demote."""
    unset: frozenset[str] = field(default=frozenset(), compare=False, repr=False)
    """The paths of the parameters and fields that the configuration leaves to their defaults."""
    omissions: tuple[Omission, ...] = field(default=(), compare=False)
    """The unset parameters and fields that have their recorded choice instead of the default."""

    @property
    def allows_cert_logins(self) -> bool:
        """Whether clients can log in by certificate."""
        return self.cert_logins is True

    @property
    def keeps_final_snapshot(self) -> bool:
        """Whether a destroy takes a final snapshot. It takes none if it keeps the data."""
        return self.final_snapshot and self.rm_data

    @property
    def patroni_prefixes(self) -> list[str]:
        """The prefixes of the clients of kind `patroni`."""
        return [client.permission.key for client in self.clients if client.kind == "patroni"]

    @property
    def minor(self) -> str:
        """The minor version: `3.6`."""
        return minor_of(self.version)

    @property
    def authorities(self) -> tuple[Authority, ...]:
        """The trusted CAs, in the order in which the file of trusted certificates lists them."""
        listed = self._listed_authorities
        # Without the external CA's key, the generated CA 1 issues new certificates, so it must be
        # trusted too.
        is_implied = self.keeps_certificates or (self.ca_key is None and self.ca_trusted is None)
        return (EXTERNAL, 1) if is_implied and listed == (EXTERNAL,) else listed

    @property
    def _listed_authorities(self) -> tuple[Authority, ...]:
        return self.ca_trusted or ((EXTERNAL,) if self.ca_cert else (1,))

    @property
    def signer(self) -> Authority:
        """The CA of the members' certificates."""
        return self.ca_signing or self._listed_authorities[0]

    @property
    def keeps_certificates(self) -> bool:
        """Whether members keep the certificates they have, because the signer's key is missing."""
        return self.signer == EXTERNAL and self.ca_cert is not None and self.ca_key is None

    @property
    def issuer(self) -> Authority:
        """The CA for new certificates: `signer`, or a generated CA if the signer has no key."""
        if not self.keeps_certificates:
            return self.signer
        return next(authority for authority in self.authorities if authority != EXTERNAL)

    @property
    def requires_login(self) -> bool:
        """Whether authentication is on."""
        return self.auth is not False

    def label_of(self, authority: Authority) -> str:
        """Return the name of a CA in the state.

        An external CA's name contains a hash of its first certificate, the one that signs. So
        another CA gets another name, but appending the certificates of its issuers keeps the name.
        """
        if authority != EXTERNAL:
            return str(authority)
        signer = (self.ca_cert or "").partition("-----END")[0]
        return f"{EXTERNAL}-{hashlib.sha256(signer.encode()).hexdigest()[:8]}"

    def archive_url_for(self, arch: str) -> str:
        """Return the URL of the release archive for an architecture."""
        return _fill_template(self.archive_url, self.version, arch)

    def archive_file_for(self, arch: str) -> str | None:
        """Return the local path of the release archive for an architecture."""
        return self.archive_file and _fill_template(self.archive_file, self.version, arch)

    @property
    def deliveries(self) -> dict[str, Delivery]:
        """The servers and paths that receive each client's files, for the clients with `hosts`."""
        return {each.name: each.delivery for each in self.clients if each.delivery}

    def with_deliveries(self, deliveries: Mapping[str, Delivery]) -> "Settings":
        """Return a copy in which the clients have these deliveries, given by client name."""
        clients = (replace(each, delivery=deliveries.get(each.name)) for each in self.clients)
        return replace(self, clients=tuple(clients))


def _fill_template(template: str, version: str, arch: str) -> str:
    return template.replace("{version}", version).replace("{arch}", arch)
