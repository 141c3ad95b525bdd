"""Checks that no other instance or tool uses the machine, ports, data directory or unit.

Each installed instance has a claim: a file that records its stack, name, ports and data directory.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Action, Edit, EditKind, Manual, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.agent.adopt import discover
from etcd_component.agent.decide.claiming import (
    MachineUse,
    advise_another_directory,
    data_conflicts,
    foreign_data_finding,
    port_conflicts,
)
from etcd_component.agent.member.data import data_directory, data_owner
from etcd_component.agent.member.units import unit_names
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.runtime.node_state import holds_member
from etcd_component.agent.system import host, mounts, systemd
from etcd_component.shared.adoption import adoption
from etcd_component.shared.machine import monitor_paths
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.node_services import SERVICES
from etcd_component.shared.machine.owner_file import names_instance
from etcd_component.shared.machine.paths import (
    FINAL_SNAPSHOTS,
    SNAPSHOTS,
    VERSIONS,
    Paths,
    clusters,
    overlap,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.preflight.subject import Subject
    from etcd_component.agent.runtime.options import PreflightOptions
    from etcd_component.shared.adoption.found import Found


def holder(subject: Subject) -> Iterator[MachineFinding]:
    """Check that no other instance uses this machine, and that the data directory is unchanged."""
    if isinstance(subject.holding, MachineFinding):
        yield subject.holding
    if subject.holding != MachineUse.OURS or subject.is_corrected:
        return
    claimed, name = subject.claimed, subject.options.name
    if not subject.state.has_membership or claimed is None or not claimed.data:
        return
    if claimed.data != subject.options.data:
        yield MachineFinding(
            f"{name} has its data in {claimed.data}",
            Remedy(
                "restore {edit}; changing it to {data} does not move the data",
                edit=Edit("etcd_data", EditKind.REVERT, subject.options.name),
                data=subject.data,
            ),
        )
    elif claimed.real_data != str(subject.real) and (missing := mounts.find_missing(subject.data)):
        yield MachineFinding(missing.problem, missing.fix())
    elif claimed.real_data != str(subject.real):
        yield MachineFinding(
            f"{subject.data} resolves to {subject.real} now, but {name} has its data in"
            f" {claimed.real_data}",
            by_hand(Action.OTHER, "restore the link or the mount"),
        )


def moved_data(subject: Subject) -> Iterator[MachineFinding]:
    """Check that a member with a new address has its data on this machine."""
    options = subject.options
    if not (options.moved_from and subject.moves_from):
        return
    record = data_owner.read(subject.real)
    is_own = names_instance(record, options.cluster, options.name, options.owner)
    if not (is_own and holds_member(subject.real)):
        yield MachineFinding(
            f"{options.name} was a member on {options.moved_from}, and its data is not in"
            f" {subject.data} here",
            by_hand(
                Action.LOOK,
                Text(
                    "check the address, and mount its data disk. Another machine needs a new"
                    " {etcd_seq}; one that was wiped after the move needs a higher {etcd_rejoin}"
                ),
            ),
        )


def other_claims(subject: Subject) -> Iterator[MachineFinding]:
    """Check that no other cluster on this machine has claimed the same port or directory.

    A claim counts even if its etcd is not running yet.
    """
    options = subject.options
    ports = (options.client_port, options.peer_port)
    for cluster in clusters():
        claimed = claim_file.read(Paths(cluster)) if cluster != options.cluster else None
        if claimed:
            other = f"{claimed.name} of cluster {cluster}"
            yield from port_conflicts(other, (claimed.client_port, claimed.peer_port), ports)
            yield from data_conflicts(other, claimed.real_data, options.data, str(subject.real))
    if not (subject.has_joined or subject.is_adopted):
        yield from _find_overlaps(subject)


def _find_overlaps(subject: Subject) -> Iterator[MachineFinding]:
    """Check that no link or bind mount makes the data overlap with another of our directories.

    Removing one of two overlapping directories would delete the contents of both. The inventory's
    validation and `data_conflicts` miss such an overlap, because they compare only the paths.
    """
    uses = {
        monitor_paths.read_value(monitor_paths.REAL_DATA): "the monitor's data",
        str(SNAPSHOTS): "snapshots",
        str(FINAL_SNAPSHOTS): "final snapshots",
        str(VERSIONS): "etcd's programs",
    }
    for cluster in set(clusters()) - {subject.options.cluster}:
        claimed = claim_file.read(Paths(cluster))
        if claimed and not overlap(claimed.real_data, str(subject.real)):
            uses[claimed.real_data] = f"the data of {claimed.name}"
    if data_directory.find_path_problem(subject.data, subject.real):
        return  # The check `data` reports that.
    for directory, use in uses.items():
        if directory and host.overlap(subject.real, directory):
            yield MachineFinding(
                f"{subject.data} overlaps with {directory}, which holds {use}",
                advise_another_directory(subject.options.name),
            )


def data(subject: Subject) -> Iterator[MachineFinding]:
    """Check that the data directory is allowed, and that its data belongs to this instance."""
    real = subject.real
    if wrong := data_directory.find_path_problem(subject.data, real):
        yield wrong
    elif real.exists() and not real.is_dir():
        yield MachineFinding(
            f"{real} is not a directory", advise_another_directory(subject.options.name)
        )
    elif not (subject.is_ours or subject.is_adopted) and data_directory.foreign_content(real):
        yield from _data_of_another(subject)


def _data_of_another(subject: Subject) -> Iterator[MachineFinding]:
    """Report foreign data. After a reinstalled system disk, the data may be this instance's own."""
    options, lines = subject.options, data_owner.read(subject.real)
    held = subject.held
    if subject.is_occupied and names_instance(lines, held.cluster, held.name, held.owner):
        # The data belongs to the instance that occupies this machine. The check `holder` reports
        # that instance, so add no second finding.
        return
    has_member = (subject.real / "member").is_dir()
    owner = options.owner or subject.held.owner
    if not has_member or not names_instance(lines, options.cluster, options.name, owner):
        yield foreign_data_finding(
            lines, has_member=has_member, real=str(subject.real), owner=options.owner
        )


def units(subject: Subject) -> Iterator[MachineFinding]:
    """Check that no foreign unit has the name of a unit that is to be installed."""
    paths, options = subject.paths, subject.options
    yield from unit_names.fence_conflicts(paths)
    for service in SERVICES:
        if service.name in options.services:
            yield from unit_names.service_conflicts(paths, service)
    # Skip an existing member. If its unit file was deleted, systemd shows the package's unit, which
    # must not block the repair.
    if subject.is_adopted or (subject.has_joined and not systemd.is_foreign(paths.unit_file)):
        return
    # These installation methods may need the distribution's package, which brings its own unit. So
    # our unit may override a unit of the same name, provided that it is unused.
    needs_package = options.method in {"package", "preinstalled"}
    found = unit_names.member_conflict(paths, may_hide_dormant=needs_package)
    if found is None and options.method == "package":
        found = unit_names.package_conflict()
    if found:
        yield found


def advise_on_running_etcd(subject: Subject) -> list[MachineFinding]:
    """Return the advice for a machine that fails its preflight because an etcd already runs.

    The advice is printed before the findings, because following their fixes would stop that etcd or
    move its data.
    """
    options = subject.options
    if options.adopt or subject.is_ours:
        return []
    return [
        MachineFinding(
            f"etcd already runs here ({found.container or found.unit or f'process {found.pid}'})",
            Remedy(
                "leave it running, and run {inspect} with all its machines. That prints the"
                " {inventory} to use: with {etcd_adopt} if its cluster can be adopted, else of a"
                " new cluster beside it (see `etcd-cluster help move-patroni`). The fixes below"
                " are only for an etcd that no program uses",
                inspect=Manual(Action.LOOK, "`etcd-cluster inspect HOST...`"),
            ),
        )
        for found in discover.read_configurations()
        if _may_be_in_the_way(found, options)
        and not (found.installed and options.owner in {"", found.installed.owner})
    ][:1]


def _may_be_in_the_way(found: Found, options: PreflightOptions) -> bool:
    if found.unit and found.config_file and not found.settings:
        # Its ports and data directory are unknown, as in a claim that came without PyYAML.
        # `other_claims` compares those of our other clusters.
        return found.installed is None or found.installed.cluster == options.cluster
    ports = (options.client_port, options.peer_port)
    return adoption.is_in_the_way(found, ports, options.data) or bool(
        found.unit and host.overlap(found.data_dir, options.data)
    )
