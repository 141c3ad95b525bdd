"""Paths on a machine, by cluster."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

from etcd_component.advice import codes
from etcd_component.shared.io.output import refuse

CONFIGURATIONS = Path("/etc/etcd")
FORMER_ETC_OWNER = Path("/etc/.etcd-node-former-owner")
"""The file that notes who owned /etc/etcd before an adoption.

The adoption's record has the owner too. But that record is inside /etc/etcd, so it is written only
after root has taken over the directory, and deleted before the directory is given back. This file
keeps the owner during both gaps.
"""
SOFTWARE = Path("/opt/etcd")
VERSIONS = SOFTWARE / "versions"
UNITS = Path("/etc/systemd/system")
PROGRAM = Path("/usr/local/sbin/etcd-node")
ETCDCTL = Path("/usr/local/sbin/etcdctl")
RUN = Path("/run/etcd-node")
"""The runtime directory. Only root can write here, so etcd's user cannot plant a link."""
SNAPSHOTS = Path("/var/lib/etcd-node")
FINAL_SNAPSHOTS = Path("/var/backups/etcd/final")
_NAME = re.compile("[a-z0-9-][a-z0-9.-]*")
SEARCH_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


@dataclass(frozen=True)
class _Kept:
    """A file in the instance's configuration directory."""

    name: str

    def __get__(self, paths: Paths | None, _: type[Paths]) -> Path:
        return paths.etc / self.name if paths else Path(self.name)


class _OfMember(_Kept):
    """A file about the current member, which becomes invalid when that member is replaced.

    Most are markers: small files in which an operation records its progress. Only
    `runtime.node_state` reads markers, and only `runtime.markers` writes them.
    """


@dataclass(frozen=True)
class _UntilBoot:
    """A file below /run, which the next boot removes. `end` is the suffix of its name."""

    end: str

    def __get__(self, paths: Paths | None, _: type[Paths]) -> Path:
        return RUN / f"{paths.cluster if paths else ''}.{self.end}"


@dataclass(frozen=True)
class Paths:
    """The paths of a cluster's instance."""

    cluster: str

    def __post_init__(self) -> None:
        if not _NAME.fullmatch(self.cluster):
            refuse(
                codes.Coded(
                    "cluster-name-invalid",
                    "`{cluster}` is not a cluster name",
                    cluster=self.cluster,
                )
            )

    @property
    def unit(self) -> str:
        """The name of etcd's unit."""
        return "etcd.service" if self.cluster == "etcd" else f"etcd-{self.cluster}.service"

    @property
    def reset_unit(self) -> str:
        """The name of the unit that runs the member while root's password is reset."""
        return f"{self.unit.removesuffix('.service')}_reset.service"

    @property
    def unit_file(self) -> Path:
        """The path of etcd's unit file."""
        return UNITS / self.unit

    @property
    def etc(self) -> Path:
        """The directory for the instance's configuration and persistent state."""
        return CONFIGURATIONS / self.cluster

    pki = _Kept("pki")
    """A link to the directory with the current certificates."""
    claim = _Kept("claim")
    """The file that names the instance and its stack, so that no other stack changes the node."""
    made_parent = _Kept("found-parent")
    """The file that names the data directory's nearest parent that existed before installation."""
    own_data = _Kept("own-data")
    """The names of the directories that the agent has made in the data directory; one a line."""
    backup_settings = _Kept("backup.json")
    """The schedule and the targets of backups, with passwords and keys."""
    former_targets = _Kept("former-targets.json")
    """Where backups went before an edit or a removal ended that; without secrets."""
    defrag_settings = _Kept("defrag.json")
    """The rule for defragmentations, and the password of the timer's user."""
    adoption = _Kept("adoption.json")
    """The record of the member's adoption; see `shared.adoption.adoption_record`."""
    former = _Kept("former")
    """A directory with copies of the files that an adopted member had before."""
    staged_unit = _Kept("unit")
    """The new unit of a member that is being adopted, until it replaces the other tool's unit."""

    first_owner = _OfMember("owner")
    """The file in which release 0.1 recorded the ID of the stack that owns the node.

    Once the node is converted to a later release, the file holds a text that release 0.1 takes for
    another stack's ID. Release 0.1 then leaves the machine alone.
    """
    guard = _OfMember("guard")
    """Exists while the stack uses the instance, and says whether `etcd_safeguard` is on."""
    membership = _OfMember("membership.yaml")
    """etcd's settings for joining or bootstrapping, or a note that the member has joined."""
    known_peers = _OfMember("peers")
    """The other members when this one was last ready, as lines `name=peer-url`."""
    left = _OfMember("left")
    """Exists once the member has left its cluster, and lists the other members that it knew."""
    rejoined = _OfMember("rejoin")
    """The value of etcd_rejoin at the last completed rejoin."""
    rejoin_begun = _OfMember("rejoin-begun")
    """The number of a rejoin in progress, and the name of its copy of the previous data."""
    repaired = _OfMember("repair")
    """The value of etcd_repair at the last completed repair."""
    restored = _OfMember("restored")
    """The number of the last completed restore."""
    restore_prepared = _OfMember("restore-prepared")
    """A description of the restored data that the next step of a restore switches to."""
    restore_request = _OfMember("restore-request")
    """The number of the last restore prepared here, and a digest of its source (`from`)."""
    restore_stopped = _OfMember("restore-stopped")
    """Exists while the member must stay stopped, because a restore replaces its cluster."""
    fenced = _OfMember("fenced")
    """Exists once the member is known to have missed a restore of its cluster.

    The member's data is then outdated, so the member must stay stopped (it is *fenced*).
    """
    members_seen = _OfMember("members-seen")
    """The member list when etcd last ran, and the members that have missed a restore."""
    left_behind = _OfMember("left-behind")
    """The members that have missed a restore according to the stack, as `name=peer-url` lines."""
    former_stack = _OfMember("former-stack")
    """Copies of the previous stack's files, such as `claim`, during an adoption from that stack."""
    superseded = _OfMember("superseded")
    """The IDs of the stacks that the member was adopted from."""
    any_peer_name = _OfMember("any-peer-name")
    """While this file exists, etcd does not check the names in its peers' certificates.

    The file exists from an adoption until the following rolling restart, because other members may
    still have the certificates from before the adoption.
    """
    hidden = _OfMember("hidden")
    """While this file exists, a learner advertises a client URL that Patroni cannot use.

    The file takes effect even if `settings` has the real URL.
    """
    former_peer_url = _OfMember("former-peer-url")
    """The previous peer URL, while a change of the peer port is in progress."""
    new_endpoint = _OfMember("new-endpoint")
    """Created empty when the client URL changes, and filled once the member serves the new URL."""
    moved_from = _OfMember("moved-from")
    """The member's previous address, until the member list has its new address."""
    moved_peers = _OfMember("moved-peers")
    """During a move, the new peer URLs of all moved members, as `name=peer-url,...`."""
    desired_access = _OfMember("declared")
    """Users and roles that the last update declared."""
    hold = _OfMember("hold.json")
    """The logins and certificates that stay valid until a client's credential rotation ends."""
    preferred_leaders = _OfMember("preferred-leaders")
    """The ID of the stack, then the voters in `etcd_leader_zone`, one on each line."""
    settings = _OfMember("settings.yaml")
    """The configuration as installed, without the keys about joining."""
    configuration = _OfMember("etcd.yaml")
    """The configuration file that etcd reads."""
    former_configuration = _OfMember("etcd.yaml.before")
    """During a version change, the previous version of etcd, followed by its configuration."""
    identity = _OfMember("identity")
    """The IDs of the member and the cluster that wrote the data."""

    @property
    def member_files(self) -> list[Path]:
        """The files about the current member, in the order in which they are deleted."""
        return [self.etc / kept.name for kept in vars(Paths).values() if type(kept) is _OfMember]

    @property
    def current(self) -> Path:
        """A link to the version of etcd that the member uses."""
        return SOFTWARE / "clusters" / self.cluster

    last_refusal = _UntilBoot("refusal")
    """The step of an update that was refused last, and on the next line its message."""
    started = _UntilBoot("started")
    """A record of the inputs that the running etcd was started with."""
    bootstrapping = _UntilBoot("founding")
    """The process ID of the run that may bootstrap the cluster."""
    revealed = _UntilBoot("revealed")
    """While this file exists, `hidden` has no effect: the learner is about to be promoted."""
    leader_seen = _UntilBoot("leader")
    """The leader when this member last checked, for the snapshot before an upgrade."""
    metrics = _UntilBoot("prom")
    """The node metrics, as last saved by the exporter."""
    clock_seen = _UntilBoot("clock")
    """A cache of the clock's state from releases up to 0.5. The agent only deletes it."""

    @property
    def snapshots(self) -> Path:
        """The directory for snapshots that are taken before upgrades."""
        return SNAPSHOTS / self.cluster

    @property
    def backup_work(self) -> Path:
        """The directory where backups are prepared and verified.

        Its name is unlikely to collide with a directory that a person has made.
        """
        return self.snapshots / ".backup-work"

    @property
    def backup_trial(self) -> Path:
        """The temporary directory for the settings of backup targets while they are tested."""
        return RUN / f"{self.cluster}.backup-trial"

    @property
    def backup_record(self) -> Path:
        """The results of the last backups, for status and metrics."""
        return self.snapshots / "backups.json"

    @property
    def defrag_record(self) -> Path:
        """The results of the last defragmentations, for status and metrics."""
        return self.snapshots / "defrag.json"

    @property
    def fence_unit_file(self) -> Path:
        """The path of the unit that stops a member which has missed a restore of its cluster."""
        return UNITS / (self.unit[: -len(".service")] + "_fence.service")


def clusters() -> list[str]:
    """Return the clusters with an instance on this machine. Other directories are ignored."""
    if not CONFIGURATIONS.is_dir():
        return []
    return sorted(
        path.name
        for path in CONFIGURATIONS.iterdir()
        if _NAME.fullmatch(path.name)
        and ((path / "claim").is_file() or (path / "etcd.yaml").is_file())
    )


def overlap(first: str, second: str) -> bool:
    """Return whether one directory is or contains the other."""
    path, other = PurePosixPath(first), PurePosixPath(second)
    return path.is_relative_to(other) or other.is_relative_to(path)
