"""The parts of the commands `claim`, `binary` and `adopted` that adopt a running member.

To adopt is to take over a member that another tool or stack has installed, with its data. The
command `claim` comes first, and records that the machine belongs to this stack. The "former" unit,
files and programs are those from before the adoption.
"""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.agent.adopt import discover
from etcd_component.agent.install import copies
from etcd_component.agent.member.adopted import former_files, stack_takeover
from etcd_component.agent.member.installation import software
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.system import process, systemd
from etcd_component.shared.adoption import adoption, adoption_record
from etcd_component.shared.adoption import found as found_etcd
from etcd_component.shared.adoption.adoption_release import can_switch
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, say
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.paths import CONFIGURATIONS, FORMER_ETC_OWNER, VERSIONS

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.preflight.subject import Subject
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import PreflightOptions
    from etcd_component.shared.adoption.found import Found


def examine(subject: Subject) -> tuple[Found | None, list[MachineFinding]]:
    """Return the running member that the claim adopts, and the findings against adopting it.

    A member that is already claimed is examined again only if its settings in the inventory have
    changed. The run that finishes an interrupted adoption thus needs no healthy cluster. Raises
    Refusal.
    """
    options, record = subject.options, subject.state.adoption
    if subject.succeeds:
        stack_takeover.require_not_superseded(subject.paths, subject.state, options.owner)
        # This stack takes the member over from another stack. Return None as the member, so that
        # the caller skips `begin`, which would record the running unit as the former unit. That
        # would be wrong: either the running unit is our own (etcd-node's), or the other stack has
        # already recorded the former unit. Pass no version to compare either, because the rolling
        # restart changes the version, with the usual checks.
        return None, _inspect(options, _cluster_id(options.adopt), None)[1]
    if not subject.is_adopted or subject.is_occupied:
        return None, []
    cluster_id = _cluster_id(options.adopt or (record.cluster_id if record else ""))
    if record and subject.claimed:
        if int(record.cluster_id, 16) == cluster_id and not subject.differs_from_claim:
            return None, []
        if record.stage != adoption_record.CLAIMED:
            problem = f"{options.name} is being adopted with other settings than these"
            undo = Text("restore {etcd_adopt}, its ports and {etcd_data}")
            return None, [MachineFinding(problem, by_hand(Action.UNDO_EDIT, undo))]
    former_files.require_own_directory(subject.paths)
    return _inspect(options, cluster_id, options.version or None)


def _cluster_id(text: str) -> int:
    if not re.fullmatch("[0-9a-fA-F]{1,16}", text):
        refuse(f"--adopt takes a cluster ID in hexadecimal, not `{text}`")
    return int(text, 16)


def _inspect(
    options: PreflightOptions, cluster_id: int, version: str | None
) -> tuple[Found | None, list[MachineFinding]]:
    doing("inspecting the running etcd")
    host = f"[{options.address}]" if ":" in options.address else options.address
    wanted = found_etcd.Wanted(
        cluster_id,
        f"https://{host}:{options.peer_port}",
        f"https://{host}:{options.client_port}",
        options.data,
        version=version,
        cluster=options.cluster,
        name=options.name,
    )
    found = adoption.choose(discover.members(), wanted)
    if isinstance(found, MachineFinding):
        return None, [found]
    return found, adoption.obstacles(found) or adoption.mismatches(found, wanted)


def begin(subject: Subject, found: Found) -> None:
    """Record the adoption, and keep copies of the former files. Raises Refusal."""
    paths, client, peer = subject.paths, found.client, found.peer
    read = [
        *(found.unit_file, *found.drop_ins, found.config_file, *found.environment_files),
        *(path for port in (client, peer) for path in (port.cert, port.key, port.ca, port.crl)),
        # Keep the file at our unit's path too, since it may be an alias of the former unit.
        str(paths.unit_file),
    ]
    directories = [path for path in (CONFIGURATIONS, subject.real) if path.is_dir()]
    before = subject.state.adoption
    owners = {str(path): former_files.owner_of(path) for path in directories}
    record = adoption_record.NodeAdoption(
        found.cluster_hex,
        origin=found.origin,
        unit=found.unit,
        was_enabled=systemd.show(found.unit).enabled,
        user=found.user,
        program=found.program,
        version=found.version,
        cert_file=client.cert,
        key_file=client.key,
        ca_file=client.ca,
        peer_cert_file=peer.cert,
        peer_key_file=peer.key,
        peer_ca_file=peer.ca,
        former_files=[path for path in dict.fromkeys(read) if os.path.lexists(path)],
        owners={**owners, **former_files.read_etc_owner(), **(before.owners if before else {})},
    )
    former_files.note_etc_owner(record.owners)
    former_files.close_etc(paths)
    files.make_directory(paths.etc)
    markers.note_adoption(paths, record)
    files.remove(FORMER_ETC_OWNER)
    former_files.keep(paths, record)
    say(f"{subject.options.name}: adopts {found.name} of {found.unit}, which keeps running")


def copy_programs(state: NodeState, version: str) -> bool:
    """Install copies of the former programs, which no package upgrade can change.

    Return True if `version` is installed afterwards, whether it was copied now or was already
    there. Return False if the caller must install it in the usual way: the member was not adopted
    from another tool, it ran another version, or its programs cannot be found or copied. Raises
    Refusal.
    """
    record = state.adoption
    if record is None or not record.is_foreign:
        return False
    if record.awaits_switch:
        require_version(record, version)
    release = VERSIONS / version
    if version != record.version:
        return False
    if not release.is_symlink() and software.reported_version(release / "bin/etcd") == version:
        say(f"etcd {version} is already installed")
        return True
    sources = {name: _find_program(record, name) for name in software.PROGRAMS}
    if not all(sources.values()):
        return False
    doing("copying the programs of the running etcd")
    if not copies.install(sources, version):
        return False
    say(f"etcd {version} was copied from {record.program} to {release}")
    return True


def require_version(record: adoption_record.NodeAdoption, version: str) -> None:
    """Raise Refusal unless the member can switch from the release that it ran to `version`."""
    if not can_switch(record.version, version):
        refuse(
            Text(
                "the member is adopted with etcd {version} or a later release of that minor"
                " version, not with {desired}. Restore {etcd_version} until the adoption has"
                " finished",
                version=record.version,
                desired=version,
            )
        )


def _find_program(record: adoption_record.NodeAdoption, name: str) -> str:
    """Return the path of one of etcd's programs in the member's version, or ""."""
    places = [str(Path(record.program).with_name(name)), software.system_program(name)]
    if name == "etcd":
        # Prefer the running program, because an upgrade may have replaced its file. But first check
        # that the unit's main process is etcd, and not a shell that started etcd.
        running = f"/proc/{systemd.show(record.unit).main_pid}/exe"
        is_etcd = os.path.realpath(running).startswith(os.path.realpath(record.program))
        places = [running, *places] if is_etcd else places
    word = "--version" if name == "etcd" else "version"
    for place in filter(None, places):
        if software.is_program(Path(place)) and not software.is_wrapper(Path(place)):
            first = process.run(place, word, seconds=30).out.partition("\n")[0]
            if first.endswith(f" {record.version}"):
                return place
    return ""


def finish(run: Run) -> None:
    """Record that the adoption has finished on this node (command `adopted`).

    From then on the member may leave, and its data may be deleted. Raises Refusal.
    """
    name, state = run.options.name, node_state.read(run.paths)
    record = state.adoption
    if record is None and not state.is_taken_over:
        say(f"{name}: has no adoption to finish")
        return
    if record and record.awaits_switch:
        refuse(
            Text(
                "{name} still belongs to its former unit {unit}. {fix}",
                name=name,
                unit=record.unit,
                fix=Remedy(
                    "Raise {repair} on its {host} and run {up}",
                    repair=Edit("etcd_repair", EditKind.RAISE, name),
                    up=UP,
                ),
            )
        )
    if record:
        markers.note_adoption(run.paths, record.with_stage(adoption_record.FINISHED))
    stack_takeover.finish(run.paths, state)
    say(f"{name}: the adoption has finished")
