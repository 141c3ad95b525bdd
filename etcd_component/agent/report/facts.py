"""The state of this machine as one line of JSON, for `etcd-cluster status`.

The agent does not know what the stack declares, so the document contains the files themselves, none
of which are secret. It is read by `etcd_component/status/facts.py`.
"""

from __future__ import annotations

import base64
import re
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from etcd_component.agent.backup import report
from etcd_component.agent.defrag import report as defrag_report
from etcd_component.agent.etcd import wal
from etcd_component.agent.etcd.client import SHORT, Client
from etcd_component.agent.fence import record
from etcd_component.agent.fence import unit as fence
from etcd_component.agent.member import (
    boot,
    config_file,
    crash,
    data_directory,
    divergence,
    hidden_data,
    software,
    start,
)
from etcd_component.agent.pki import pigsty_paths
from etcd_component.agent.preflight import leftovers
from etcd_component.agent.probes import survey
from etcd_component.agent.probes.target import Target
from etcd_component.agent.report import adoption, exporter
from etcd_component.agent.runtime import (
    claim_file,
    disks,
    install_program,
    node_state,
    required_disks,
)
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import dependents, host, mounts, systemd
from etcd_component.shared.io import files
from etcd_component.shared.io.output import print_json
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, SCHEMA, Facts, FormerMember

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import DataOptions


def run(run: Run[DataOptions]) -> None:
    """Print the document."""
    print_json(collect(run.paths, run.options.data))


def collect(paths: Paths, data: str) -> dict[str, Any]:
    """The document. `data` is the data directory, used if the machine has no configuration."""
    held, program = claim_file.held(paths), install_program.installed_sha256()
    facts = Facts(held.owner, program, NO_CONFIGURATION, instance=held.name)
    data = required_disks.recorded_data(paths) or data
    if missing := required_disks.missing(paths, data, mounts.BRIEF):
        facts = replace(facts, missing_mount=missing.point, unmounted=(missing,))
        if missing.is_automount:
            return {"schema": SCHEMA, **asdict(facts)}
    instance = Instance.find(paths)
    if instance or data:
        directory = instance.data if instance else Path(data)
        facts = replace(
            facts,
            data=data_directory.state(directory),
            hidden_data=tuple(hidden_data.look(directory)),
            file_system=host.file_system_type(directory),
        )
    if instance is None:
        return {"schema": SCHEMA, **asdict(facts)}
    facts = _with_instance(facts, instance, node_state.read(paths))
    if target := Target.find(paths):
        facts = replace(facts, readings=survey.take(target))
    return {"schema": SCHEMA, **asdict(facts), "members": _members(instance)}


def _with_instance(facts: Facts, instance: Instance, state: NodeState) -> Facts:
    paths, unit = instance.paths, systemd.show(instance.paths.unit)
    last, log = crash.look(instance, unit), divergence.log_if_failing(instance, state, unit)
    adopted = state.adoption
    units = sorted({paths.unit, adopted.unit if adopted else ""} - {""})
    return replace(
        facts,
        version=software.linked_version(paths) or "none",
        reported=software.reported_version(paths.current / "bin" / "etcd"),
        exporter=exporter.units_in_use(paths),
        stage=state.stage(holds_member=instance.holds_member),
        under_way=tuple(sorted(operation.value for operation in state.under_way)),
        rejoin=state.rejoin_done,
        backups=report.facts(paths),
        has_unreadable_backup_settings=report.has_unreadable_settings(paths),
        defrag=defrag_report.facts(paths),
        cluster_id=wal.cluster_id(instance.data),
        restored=state.restore_done,
        is_stopped_for_restore=state.is_stopped_for_restore,
        is_fenced=record.fenced(instance, state) is not None,
        has_boot_drop_in=boot.is_intact(paths),
        runs_the_fence=fence.is_running(paths),
        committed=log.committed,
        terms=log.terms,
        writes_only_here=divergence.look(instance, unit, log),
        disks=disks.of_instance(instance),
        unit=unit.active,
        dependents=tuple(each for name in units for each in dependents.of(name)),
        is_enabled=unit.enabled,
        is_loaded=not unit.needs_reload,
        drop_ins=leftovers.foreign_drop_ins(paths, unit.drop_ins),
        adoption=adopted.stage if adopted else "",
        harmful_changes=tuple(adoption.harmful_changes(paths, state)),
        harmless_changes=tuple(adoption.harmless_changes(paths, state)),
        runs_the_files=start.is_up_to_date(paths, state),
        crash=last.text,
        crash_kind=last.kind,
        configuration=without_membership(files.read_text(paths.configuration)),
        settings=files.read_text(paths.settings),
        is_composed=config_file.is_composed(paths, state),
        unit_file=files.read_text(paths.unit_file),
        ca=files.sha256_of(paths.pki / "ca.crt"),
        certificate=files.sha256_of(paths.pki / "server.crt"),
        revoked=base64.b64encode(files.read_bytes(paths.pki / "revoked.crl")).decode(),
        outdated_pigsty_paths=pigsty_paths.outdated(paths),
        left_behind=tuple(
            FormerMember(old.name, old.client_url, old.id)
            for old in record.left_behind(instance, state)
        ),
    )


def without_membership(configuration: str) -> str:
    """Etcd's configuration without the keys about joining."""
    return re.sub(
        r"^(?:# |initial-cluster(?:-state|-token)?: ).*\n?", "", configuration, flags=re.MULTILINE
    )


def _members(instance: Instance) -> list[dict[str, Any]]:
    """The member list from its own peer port, in etcd's format; empty if it does not answer."""
    members = Client(instance.paths.pki, SHORT).members_or_none(instance.peer_url)
    return [
        {
            "ID": str(member.id),
            "name": member.name,
            "peerURLs": member.peer_urls,
            "clientURLs": member.client_urls,
            "isLearner": member.is_learner,
        }
        for member in members or ()
    ]
