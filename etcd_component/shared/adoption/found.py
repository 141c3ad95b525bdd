"""A running etcd as `inspect` finds it, and the member that an inventory declares in its place."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.etcd_api.members import NOSPACE, Member
from etcd_component.etcd_api.versions import numbers
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.machine.dependent_units import Dependent
from etcd_component.shared.pki import certificates

if TYPE_CHECKING:
    from collections.abc import Iterable

PIGSTY, OURS, OTHER = "pigsty", "ours", "other"
"""The values of `Found.origin`."""
ACCEPTED, REFUSED, UNTRIED = "accepted", "refused", "untried"
"""The values of `Access.login`."""
KEY = "running"
"""The key of the list of members in the document that `etcd-node inspect` prints."""
YAML_VARIABLE = "ETCD_NODE_PYYAML"
"""The environment variable in which the agent gets PyYAML, to read a running etcd's file."""


def certificates_in(text: str) -> list[str]:
    """Return the certificates of a PEM text, normalized so that they can be compared."""
    blocks = re.findall("-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----", text)
    bodies = ("\n".join(re.findall(".{1,64}", "".join(block.split()))) for block in blocks)
    return [f"-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n" for body in bodies]


@dataclass(frozen=True)
class InspectionRequest:
    """The logins that `etcd-node inspect` tries. It reads them as JSON on standard input."""

    root_password: str = field(default="", repr=False)
    """If empty, the password in Pigsty's file is tried, if that file exists."""
    passwords: dict[str, str] = field(default_factory=dict, repr=False)
    """The passwords of other users, by name."""
    cluster_id: int = 0
    """The ID of the only cluster on which these passwords may be tried; 0 for any."""
    reveal: bool = False
    """Whether to return root's password."""


@dataclass(frozen=True)
class Port:
    """The client port or the peer port. Paths are absolute, and empty if not configured."""

    urls: tuple[str, ...] = ()
    """The advertised URLs."""
    listens: tuple[str, ...] = ()
    cert: str = ""
    key: str = ""
    ca: str = ""
    crl: str = ""
    cert_pem: str = ""
    ca_pem: str = ""
    names: tuple[str, ...] = ()
    """The DNS names and IP addresses of the certificate."""
    is_for_clients: bool = True
    """Whether the certificate allows clientAuth, which a member needs to connect to another."""
    revoked: tuple[str, ...] = ()
    """The serial numbers in the port's revocation list, in lower-case hex without leading zeros."""
    issuers: tuple[str, ...] = ()
    """The CA certificates in `ca_pem` whose subject is the issuer of `cert_pem`."""


@dataclass(frozen=True)
class Access:
    """Whether authentication is on, and the users and roles.

    With authentication on, the users and roles are listed through root's login. Without that login,
    they are read from the database file if etcd-node installed the member.
    """

    enabled: bool | None = None
    """Whether authentication is on; None if the member did not say."""
    login: str = UNTRIED
    """The result of logging in as root with the given password, or else with Pigsty's."""
    password_file: str = ""
    """The file that root's password was read from; empty if it was given, or is unknown."""
    root_password: str = field(default="", repr=False)
    """Root's password if etcd accepted it and `InspectionRequest.reveal` is set; else empty."""
    is_listed: bool = False
    """Whether `users` and `roles` were read."""
    users: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The roles of each user."""
    roles: dict[str, tuple[RangePermission, ...]] = field(default_factory=dict)
    wrong_passwords: tuple[str, ...] = field(default=(), repr=False)
    """The users whose given password etcd refused."""
    has_backup_login: bool = False
    """Whether the login of a backup or defragmentation timer works with root's rights.

    Such a login can set a new password for root. It is tried only if root's own login has not
    worked.
    """
    problem: str = ""
    """Why the gRPC gateway, which the agent needs, did not answer; empty if it did."""


@dataclass(frozen=True)
class Installed:
    """What etcd-node has recorded about a member that it installed."""

    cluster: str
    name: str
    owner: str
    """The ID of the stack that the machine belongs to."""
    backup: str = ""
    """The backup settings as JSON, without passwords and keys; empty without backups."""
    users: tuple[str, ...] = ()
    """The users that the member's stack declared. They are known without root's password."""
    exporter_port: int = 0
    pigsty_paths: bool = False
    defrag: str = ""
    """The rule of `etcd_defrag` as JSON; empty without one."""


@dataclass(frozen=True)
class Found:
    """A running etcd. Without a systemd `unit`, its files and its API are not read."""

    pid: int
    unit: str = ""
    """The systemd service that runs this etcd, directly or through a shell; empty if none does."""
    unit_file: str = ""
    drop_ins: tuple[str, ...] = ()
    program: str = ""
    """The path from which etcd was started.

    That file may have been replaced since, whereas /proc/PID/exe is always the running binary.
    """
    version: str = ""
    user: str = ""
    origin: str = OTHER
    container: str = ""
    """The container in words, such as `a Docker container` or `a snap`; empty without one."""
    config_file: str = ""
    """The YAML file of --config-file."""
    environment_files: tuple[str, ...] = ()
    settings: dict[str, str] = field(default_factory=dict)
    """The configuration by the names of etcd's flags, with values written as for a flag."""
    unreadable: str = ""
    """Why `settings` may differ from those of the running process; empty if they match."""
    name: str = ""
    data_dir: str = ""
    beside_data: tuple[str, ...] = ()
    """The names in the data directory that are neither etcd's nor hidden."""
    client: Port = Port()
    peer: Port = Port()
    cluster_id: int = 0
    """The cluster's ID. It is 0 if unknown, and so is `member_id`."""
    member_id: int = 0
    members: tuple[Member, ...] = ()
    cluster_version: str = ""
    database_size: int = 0
    """The size of the database in bytes, as it counts against the quota."""
    unhealthy: str = ""
    """Why the member fails its health check; empty if it passes.

    NOSPACE does not count for a member that etcd-node installed.
    """
    alarms: tuple[str, ...] = ()
    access: Access = field(default_factory=Access)
    installed: Installed | None = None
    """What etcd-node has recorded; None unless `origin` is `ours`."""
    dependents: tuple[Dependent, ...] = ()

    @property
    def cluster_hex(self) -> str:
        """The cluster ID in hex, as `etcd_adopt` takes it."""
        return f"{self.cluster_id:x}"

    @property
    def member(self) -> Member | None:
        """Its own entry of the member list."""
        return next((member for member in self.members if member.id == self.member_id), None)

    @property
    def peer_urls(self) -> tuple[str, ...]:
        """The URLs at which peers reach the member. The member list overrides its configuration."""
        return self.member.peer_urls if self.member else self.peer.urls

    @property
    def is_full(self) -> bool:
        """Whether NOSPACE is raised, and no other alarm."""
        return self.alarms == (NOSPACE,)

    @property
    def has_cert_logins(self) -> bool:
        """Whether clients log in by certificate in the way that `etcd_cert_logins` sets up."""
        return self.is_on("client-cert-auth") and certificates.are_for_logins(self.client.ca_pem)

    def is_on(self, setting: str) -> bool:
        """Return whether a boolean setting has a value that Go reads as true."""
        return self.settings.get(setting, "").lower() in {"true", "t", "1"}


@dataclass(frozen=True)
class WantedServices:
    """The exporter, the backups and the files for Pigsty that an inventory declares."""

    exporter_port: int = 0
    targets: tuple[str, ...] = ()
    """The names of the backup targets, the places that backups go to; empty without backups."""
    keep: dict[str, int] = field(default_factory=dict)
    """The retention counts, as in a node's backup settings."""
    encrypts: bool = False
    pigsty_paths: bool = False
    unpruned: tuple[str, ...] = ()
    """The names of the backup targets with `prune: false`, in which no node deletes backups."""
    defragments: bool = False


@dataclass(frozen=True)
class Wanted:
    """What an inventory declares for a member. A field that is None is not compared."""

    cluster_id: int
    peer_url: str
    client_url: str
    data_dir: str
    version: str | None = None
    cluster: str | None = None
    name: str | None = None
    peer_urls: tuple[str, ...] | None = None
    """The peer URLs of all instances, including this one."""
    is_learner: bool | None = None
    quota: int | None = None
    """The declared `etcd_quota` in bytes."""
    listens: tuple[str, ...] | None = None
    """The URLs on which the adopted member will listen for clients, peers and metrics."""
    names: tuple[str, ...] | None = None
    """The DNS names and IP addresses in the member's new certificate."""
    keeps_certificate: bool = False
    ca_pem: str | None = None
    """The CA certificates that `etcd_ca_cert` declares, as PEM; empty if it is not set."""
    signer_pem: str | None = None
    """The CA that will sign the member's new certificate; empty if that CA is generated."""
    revoked: tuple[str, ...] | None = None
    auth: bool | None = None
    """The value of `etcd_auth`: whether authentication is to be on."""
    users: dict[str, bool] | None = None
    """For each declared user, whether its password is given and not generated.

    If None, neither the users nor root's login are checked.
    """
    removes_unmanaged: bool = False
    user_roles: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The roles of each declared user."""
    roles: dict[str, tuple[RangePermission, ...]] = field(default_factory=dict)
    """The permissions of each declared role."""
    services: WantedServices | None = None
    cert_logins: bool | None = None


def oldest_version(members: Iterable[Found]) -> str:
    """Return the oldest release that any of the members runs.

    An adoption takes that release as the cluster's current version, because the members with a
    later release can go back to it.
    """
    return min((found.version for found in members), key=numbers)
