"""The optional services that an instance may have on its node, such as the backup timer.

Each service has two modules. `render/NAME.py` says whether an instance needs the service, and
builds the input of the step that installs it; see `render.services`. The agent's module, which
`NodeService.module` names, installs, detects and removes the service; see
`agent.member.units.services`.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.advice.text import Text
from etcd_component.shared.machine.paths import CONFIGURATIONS

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths


class Moment(Enum):
    """What the step of a service waits for in an update."""

    FILES = auto()
    """The node has etcd's files.

    The member may not run yet, and no other step waits for this one.
    """
    USERS = auto()
    """The cluster runs, and has its declared users."""
    ROLLOUT = auto()
    """All members run with the declared files, and root has its declared password."""


class Announcement(NamedTuple):
    """The phrases with which a preview announces that a service is turned on, off or changed.

    `<singular|plural>` gives the forms of a verb, for one instance and for several.
    """

    on: str
    off: str
    changed: str


@dataclass(frozen=True)
class NodeService:
    """An optional service.

    Nodes and states record `name` and `command`, so neither may ever change.
    """

    name: str
    """The service's name in a node's report, in `--prune`, and at the end of its step's name."""
    command: str
    """The command of the agent that installs it, and removes it with `--remove`."""
    help: str
    """The help text of that command, on one line."""
    module: str
    """Its module below `etcd_component.agent`."""
    moment: Moment | None
    """When the service's step runs in an update.

    None if a module of `resources/steps` registers the step, and so decides when it runs.
    """
    needs_data_disk: bool
    """Whether its command is refused while the disk of the data is missing."""
    words: str
    """The words for the service in a finding of `etcd-cluster status`."""
    announcement: Announcement | None
    """What a preview says about a change of the service.

    None if the preview has its own wording for this service, or does not mention it.
    """
    removed: str
    """The message that `--remove` prints last, as a template with `{cluster}` and `{name}`."""
    kept: str
    """The message that `--remove` prints last if it leaves the service installed.

    That happens during an unfinished adoption from another stack, because that stack still needs
    the service. Empty for a service that is always removed.
    """
    units: tuple[str, ...] = ()
    """The suffixes of the systemd units that the service may have.

    A unit with such a name may belong to another program, so `module` checks who wrote it.
    """
    without: str = ""
    """The advice on turning the service off.

    It is given if another program's systemd unit already has a name that the service needs.
    """
    options: str = "RemovableOptions"
    """The class of the command's options in `agent.runtime.options`."""
    limit: int = 120
    """The time limit of the command in seconds."""

    def unit(self, paths: Paths) -> str:
        """Return the name of the service's units, without their suffix.

        Cluster names have no underscores, so this name cannot collide with another cluster's etcd
        unit.
        """
        return f"{paths.unit.removesuffix('.service')}_{self.name}"

    def unit_names(self, paths: Paths) -> tuple[str, ...]:
        """Return the names of all units that the service may have."""
        return tuple(self.unit(paths) + suffix for suffix in self.units)


BACKUP = NodeService(
    name="backup",
    command="backup-config",
    help="take backups from now on (settings on stdin)",
    module="backup.schedule",
    moment=Moment.USERS,
    needs_data_disk=False,
    words=Text("the timer of {etcd_backup}"),
    announcement=None,
    removed="{cluster}: no more backups are taken here; those that were taken stay",
    kept="{cluster}: backups go on, since the adoption has not finished",
    units=(".service", ".timer"),
    without=Text("turn {etcd_backup} off"),
    limit=900,  # The command may have to install age, which takes long.
)
DEFRAG = NodeService(
    name="defrag",
    command="defrag-config",
    help="defragment by rule from now on (settings on stdin)",
    module="defrag.schedule",
    moment=Moment.USERS,
    needs_data_disk=False,
    words=Text("the timer of {etcd_defrag}"),
    announcement=None,
    removed="{cluster}: no longer defragmented by rule here",
    kept="{cluster}: the timer stays, since the adoption has not finished",
    units=(".service", ".timer"),
    without=Text("turn {etcd_defrag} off"),
)
EXPORTER = NodeService(
    name="exporter",
    command="exporter",
    help="serve node metrics (units on stdin)",
    module="report.exporter",
    moment=Moment.FILES,
    needs_data_disk=False,
    words=Text("the node metrics exporter ({etcd_exporter_port}, {etcd_textfile_dir})"),
    announcement=Announcement(
        on="start<s|> to export node metrics",
        off="stop<s|> exporting node metrics",
        changed="export<s|> node metrics with new settings",
    ),
    removed="{cluster}: node metrics are no longer exported",
    kept="{cluster}: the exporter stays, since the adoption has not finished",
    units=(".service", ".timer", ".socket", "@.service"),
    without=Text("set {etcd_exporter_port:0}, without {etcd_textfile_dir}"),
)
LEADER_ZONE = NodeService(
    name="leader-zone",
    command="leader-zone",
    help="prefer these voters in every leader transfer from now on",
    module="member.turns.leader_zone",
    moment=None,
    needs_data_disk=False,
    words=Text("the preference of {etcd_leader_zone}"),
    announcement=None,
    removed="{name}: leader transfers prefer no member",
    kept="",
    options="LeaderZoneOptions",
)
PIGSTY_PATHS = NodeService(
    name="pigsty-paths",
    command="pigsty-paths",
    help="keep copies of the certificate files where Pigsty expects them",
    module="pki.pigsty_paths",
    # Wait for the rollout: until it is adopted, a member reads its certificate from these files.
    moment=Moment.ROLLOUT,
    needs_data_disk=False,
    words=Text("the files of {etcd_pigsty_paths}"),
    announcement=None,
    removed=f"Pigsty's files in {CONFIGURATIONS} are as they were before",
    kept="Pigsty's files stay, since the adoption has not finished",
    options="PigstyOptions",
)

SERVICES: tuple[NodeService, ...] = (
    BACKUP,
    DEFRAG,
    EXPORTER,
    LEADER_ZONE,
    PIGSTY_PATHS,
)
"""All services. Do not reorder them.

Command lines list services in this order, and Pulumi runs a step again if its command line changes.
"""
