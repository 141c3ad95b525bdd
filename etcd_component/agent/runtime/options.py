"""The options of the commands of `etcd-node`: one class for each set of options.

A field is declared as `name: Annotated[type, help] = default`. A tuple type makes the option
repeatable. Two more items may follow the help: the placeholders for the option's values, such as
"USER ROLE", and a function that parses those values.
"""

from __future__ import annotations

from typing import Annotated, NoReturn

from etcd_component.shared.protocol.timing import ELECTION_TIMEOUT, HEARTBEAT_INTERVAL


class Options:
    """The options of all commands.

    It is not a dataclass, because each dataclass would add a millisecond to every start.
    """

    owner: Annotated[str, "the ID of the stack; omit it in commands that you type"] = ""
    terms: Annotated[str, "`arguments`: messages name those of a program, not parameters"] = ""

    def __init__(self, **specified: object) -> None:
        """Set the specified options. Raises TypeError for an option of another command."""
        if unknown := [name for name in specified if not hasattr(self, name)]:
            raise TypeError(f"{type(self).__name__} has no {', '.join(unknown)}")
        vars(self).update(specified)

    def __setattr__(self, name: str, value: NoReturn) -> None:
        raise AttributeError(f"{name} is read-only")


class NodeOptions(Options):
    """What all commands of `etcd-node` take."""

    cluster: Annotated[str, "the name of the cluster"] = "etcd"
    name: Annotated[str, "the instance, such as etcd-1"] = ""
    instance: Annotated[str, "the instance, where --name is a user or a role"] = ""
    rejoin: Annotated[int, "the host's etcd_rejoin"] = 0
    repair: Annotated[int, "the host's etcd_repair"] = 0
    restored: Annotated[int, "the number of the last restore"] = 0

    @property
    def meant(self) -> str:
        """The instance that the command applies to; empty if none is specified."""
        return self.instance or self.name

    @property
    def names_cluster(self) -> bool:
        """Whether --cluster was specified."""
        return "cluster" in vars(self)


class PeerOptions(NodeOptions):
    """Commands that query other members."""

    peers: Annotated[str, "other members, as NAME=PEER-URL,..."] = ""


class VersionOptions(PeerOptions):
    """Commands that install or start a version of etcd."""

    version: Annotated[str, "the version of etcd"] = ""


class DataOptions(NodeOptions):
    """Commands that read a data directory, whether or not an instance is configured."""

    data: Annotated[str, "the data directory"] = ""


class FactsOptions(DataOptions):
    """The options of `facts`."""

    brief: Annotated[bool, "do not time etcd's flushes, and do not wait for slow probes"] = False


class RemovableOptions(NodeOptions):
    """Commands that remove what they have installed if --remove is given."""

    remove: Annotated[bool, "remove what this command has installed"] = False


class PigstyOptions(RemovableOptions):
    """The options of `pigsty-paths`."""

    with_password: Annotated[bool, "write root's password from stdin into etcd.pass"] = False


class PreflightOptions(VersionOptions, DataOptions):
    """The options of `preflight` and `claim`, which describe the instance to install."""

    address: Annotated[str, "the IP address of the member"] = ""
    listen_address: Annotated[str, "a further IP address to listen on"] = ""
    cert_names: Annotated[tuple[str, ...], "a further name in the member's certificate"] = ()
    moved_from: Annotated[str, "the former address; the member's data must be here"] = ""
    client_port: Annotated[int, "the port for clients"] = 2379
    peer_port: Annotated[int, "the port for other members"] = 2380
    method: Annotated[str, "archive, upload, package or preinstalled"] = "archive"
    clock: Annotated[int, "the caller's clock, in seconds since 1970"] = 0
    quota: Annotated[int, "the maximum size of the database in bytes"] = 0
    adopt: Annotated[str, "the ID of the running cluster to adopt, hexadecimal"] = ""
    services: Annotated[tuple[str, ...], "a service whose units must be free"] = ()
    heartbeat_interval: Annotated[int, "the cluster's heartbeat interval in ms"] = (
        HEARTBEAT_INTERVAL
    )
    election_timeout: Annotated[int, "the cluster's election timeout in ms"] = ELECTION_TIMEOUT
    learners: Annotated[tuple[str, ...], "an instance that does not vote, so may be far away"] = ()
    needs_age: Annotated[bool, "backups will be encrypted or decrypted here"] = False
    exporter_port: Annotated[int, "the port for node metrics"] = 0
    monitor: Annotated[str, "the monitor's host, which the firewall must admit"] = ""

    def replace(self, **changes: object) -> PreflightOptions:
        """Return a copy with the given options changed."""
        return type(self)(**{**vars(self), **changes})


class PreflightCommandOptions(PreflightOptions):
    """The options of `preflight`."""

    json: Annotated[bool, "also print the result as JSON"] = False
    only_firewall: Annotated[bool, "check only whether the firewall admits the peers"] = False


class ClaimOptions(PreflightOptions):
    """The options of `claim`."""

    prunes: Annotated[tuple[str, ...], "a service to remove, because the stack lacks it"] = ()
    uninstall_removes: Annotated[tuple[str, ...], "data or software; only for the result"] = ()
    moved_to: Annotated[str, "the address, if it is not the first one; only for the result"] = ""
    move: Annotated[int, "the number of the member's last move; only for the result"] = 0


class BinaryOptions(VersionOptions):
    """The options of `binary`."""

    method: Annotated[str, "archive, upload, package or preinstalled"] = "archive"
    url: Annotated[str, "where to download the archive; may contain {version} and {arch}"] = ""
    archive: Annotated[str, "the uploaded archive"] = ""
    sha256_amd64: Annotated[str, "the checksum of the archive for amd64"] = ""
    sha256_arm64: Annotated[str, "the checksum of the archive for arm64"] = ""
    proxy: Annotated[str, "the HTTP proxy for the download; its login is on stdin"] = ""
    no_proxy: Annotated[tuple[str, ...], "a domain or network that is reached directly"] = ()


class TlsOptions(PeerOptions):
    """The options of `tls`."""

    revoked: Annotated[tuple[str, ...], "what the CRL revokes; only informative"] = ()
    keep_certificate: Annotated[bool, "keep the member's certificate and key"] = False


class JoinOptions(VersionOptions):
    """The options of `join`."""

    founders: Annotated[str, "the members that bootstrap the cluster, as NAME=PEER-URL,..."] = ""
    token: Annotated[str, "etcd's initial-cluster-token"] = ""
    learner: Annotated[bool, "do not promote the member"] = False
    new: Annotated[bool, "the instance is new to the stack; --founders says so too"] = False
    adopt: Annotated[str, "the ID of the running cluster to adopt, hexadecimal"] = ""
    snapshot: Annotated[bool, "take a snapshot before the member is adopted"] = False


class RolloutOptions(VersionOptions):
    """The options of `rollout`."""

    to: Annotated[str, "the fingerprint of the declared files"] = ""
    move: Annotated[int, "the number of the member's last move; only for the result"] = 0
    started: Annotated[int, "also restart an etcd that has run since this time"] = -1


class DisconnectOptions(NodeOptions):
    """The options of `disconnect`."""

    started: Annotated[int, "act only on an etcd that has run since this time; 0 for any"] = 0


class LeaderOptions(NodeOptions):
    """The options of `place-leader`."""

    voters: Annotated[tuple[str, ...], "a voter in the leader's zone"] = ()


class LeaderZoneOptions(LeaderOptions, RemovableOptions):
    """The options of `leader-zone`."""


class MoveOptions(VersionOptions):
    """The options of `move-start` and `move`. The peers are those that have moved."""

    move: Annotated[int, "the number of the member's last move; only for the result"] = 0


class RemoveMemberOptions(PeerOptions):
    """The options of `remove-member`."""

    lost: Annotated[str, "the member to remove, as NAME=PEER-URL"] = ""


class GuardOptions(RemovableOptions):
    """The options of `guard`."""

    safeguard: Annotated[bool, "refuse to let the member leave"] = False
    no_final_snapshot: Annotated[bool, "require no space for a final snapshot"] = False
    left_behind: Annotated[str, "members that missed a restore, as NAME=PEER-URL,..."] = ""


class LeaveOptions(NodeOptions):
    """The options of `leave`."""

    yes: Annotated[bool, "confirm; needs --name"] = False


class UninstallOptions(LeaveOptions):
    """The options of `uninstall`."""

    remove_data: Annotated[bool, "DELETE the member's data"] = False
    remove_software: Annotated[bool, "remove etcd too, unless another cluster is here"] = False
    no_final_snapshot: Annotated[bool, "keep no snapshot of the deleted data"] = False


class MetricsOptions(NodeOptions):
    """The options of `metrics`."""

    save: Annotated[bool, "write the metrics to the file that is served"] = False
    textfile: Annotated[str, "where --save also writes them, for node_exporter"] = ""


class BackupOptions(NodeOptions):
    """The options of `backup`."""

    scheduled: Annotated[bool, "take a backup only if one is due"] = False
    local: Annotated[bool, "store it only in the directories on this machine's disks"] = False
    with_second: Annotated[bool, "the caller has a second voter take one too"] = False


class BackupFirstOptions(NodeOptions):
    """The options of `backup-first`."""

    change: Annotated[str, "the change that follows; only informative"] = ""
    local: Annotated[bool, "store it only on this machine's disks; a failure is a warning"] = False


class BackupFilesOptions(NodeOptions):
    """The options of `backup-files`."""

    directory: Annotated[str, "the directory to list"] = ""


class BackupVerifyOptions(NodeOptions):
    """The options of `backup-verify`."""

    revision: Annotated[int, "the revision in the backup's manifest"] = 0
    size: Annotated[int, "the number of bytes on standard input"] = 0


class DefragOptions(NodeOptions):
    """The options of `defrag`."""

    compact_to: Annotated[int, "first drop the history before this revision"] = 0
    by_restart: Annotated[bool, "restart the member for it, so that clients use the others"] = False


class CatalogOptions(DataOptions):
    """The options of `restore-source` and `restore-scopes`."""

    source: Annotated[str, "the name of a backup or of kept data, or latest"] = ""


class RestoreOptions(PeerOptions):
    """The options that all steps of a restore take."""

    number: Annotated[int, "the number of the restore"] = 0


class SwitchOptions(RestoreOptions):
    """The options of `restore-switch`."""

    others: Annotated[int, "how many other members were stopped"] = 0
    declared_scopes: Annotated[tuple[str, ...], "the prefix of a client of kind patroni"] = ()


class LastBackupOptions(RestoreOptions):
    """The options of `backup-replaced`."""

    seed: Annotated[str, "the instance that the restore begins with"] = ""


class PrepareOptions(RestoreOptions, VersionOptions):
    """The options of `restore-prepare`."""

    source: Annotated[str, "the name of a backup or of kept data, or latest"] = ""
    file: Annotated[str, "an uploaded snapshot, relative to the login's home"] = ""
    quota: Annotated[int, "the maximum size of the database in bytes"] = 0
    request: Annotated[str, "a digest of the restore's `from`"] = ""
