"""The state of this machine as one line of JSON, for `etcd-cluster status`.

The agent does not know what the stack declares, so the document contains the files themselves, none
of which are secret. It is read by `etcd_component/status/collect/facts.py`.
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
from etcd_component.agent.etcd.client import SHORT, EtcdClient
from etcd_component.agent.fence import record
from etcd_component.agent.fence import unit as fence
from etcd_component.agent.member.checks import divergence, next_start, split_brain
from etcd_component.agent.member.data import data_directory, hidden_data
from etcd_component.agent.member.installation import config_file, software
from etcd_component.agent.member.process import start
from etcd_component.agent.member.units import boot_drop_in, services
from etcd_component.agent.pki import pigsty_paths
from etcd_component.agent.preflight import leftovers, ufw
from etcd_component.agent.probes import crash, data_disk, rejections, runner, survey
from etcd_component.agent.probes.target import ProbeTarget
from etcd_component.agent.report import adoption, exporter
from etcd_component.agent.runtime import (
    claim_file,
    formats,
    hold_file,
    install_program,
    last_refusal,
    launcher,
    node_state,
    required_disks,
)
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import dependents, detached, host, mounts, systemd
from etcd_component.shared.diagnosis import elections
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, print_json, render_for_reader
from etcd_component.shared.machine.paths import PROGRAM, Paths
from etcd_component.shared.members.configuration import url_form_in, with_url_form
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, SCHEMA, Facts, FormerMember

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import FactsOptions

    _Parts = dict[str, Callable[[], dict[str, Any]]]
    """By name, functions that return some fields of `Facts`."""


_MOUNT_SECONDS = 4.0
_BRIEF_SECONDS = 2.0
"""The timeout of the probes in a Pulumi preview, which waits only four seconds for a node."""


def run(run: Run[FactsOptions]) -> None:
    """Print the document."""
    options = run.options
    print_json(detached.call(lambda: collect(run.paths, options.data, is_brief=options.brief)))


def collect(paths: Paths, data: str, *, is_brief: bool = False) -> dict[str, Any]:
    """Return the document. `data` is the data directory of a machine without a configuration.

    Each query of a program, a member or the data disk runs as a separate part with a timeout. The
    fields of a part that is late or fails keep their defaults, and `readings.unknown` names the
    part.
    """
    held, program = claim_file.read_holder(paths), install_program.installed_sha256()
    facts = Facts(
        held.owner,
        program,
        NO_CONFIGURATION,
        instance=held.name,
        refusal=last_refusal.reason(paths),
    )
    data = required_disks.recorded_data(paths) or data
    parts: _Parts = {"mounts": lambda: _missing_disk(paths, data)}
    # Check these before the other parts, because each access to a missing automount blocks.
    first: dict[str, Callable[[], Any]] = {
        **parts,
        "format": lambda: _format_refusal(data),
        "state": lambda: node_state.read(paths),
    }
    early, _ = runner.gather(first, _MOUNT_SECONDS)
    if early.get("format"):
        raise early["format"]
    if "mounts" in early:
        facts, parts = replace(facts, **early["mounts"]), {}
    if facts.missing_disk and facts.missing_disk.is_automount:
        return {"schema": SCHEMA, **asdict(facts)}
    probes = {}
    if target := ProbeTarget.find(paths):
        if "state" not in early:
            # Reading the node's state timed out or failed. During a rejoin that read touches the
            # data disk, so refuse if the disk hangs, before reading the state again.
            data_disk.require_answer(target.name, target.data)
        state = early.get("state") or node_state.read(paths)
        facts, probes = _with_files(facts, paths, state), survey.bind_probes(target)
        parts.update(_parts(target, state))
    elif data:
        parts["data"] = lambda: _directory(Path(data))
    if is_brief:
        probes.pop("flushes", None)
        parts.pop("rejections", None)
        parts.pop("elections", None)
    shorter = dict.fromkeys([*probes, "start"], _BRIEF_SECONDS) if is_brief else {}
    results, unknown = runner.gather({**probes, **parts}, survey.SECONDS, shorter)
    fields = {key: value for name in parts for key, value in results.pop(name, {}).items()}
    members, disks = fields.pop("members", []), results.pop("disks", ())
    facts = replace(facts, **fields, disks=disks, readings=Readings(unknown, **results))
    return {"schema": SCHEMA, **asdict(facts), "members": members}


def _with_files(facts: Facts, paths: Paths, state: NodeState) -> Facts:
    configuration, settings = files.read_text(paths.configuration), files.read_text(paths.settings)
    if state.hides_client_url:
        # The status compares this text with the stack, so undo the temporary hiding of the client
        # URL, which would look like an edit by hand.
        configuration = with_url_form(configuration, url_form_in(settings))
    return replace(
        facts,
        version=software.linked_version(paths) or "none",
        # Assume here that the data exists. The part "data" overrides this once the disk has
        # answered.
        stage=state.stage(holds_member=state.has_joined),
        under_way=tuple(sorted(operation.value for operation in state.under_way)),
        started=int(state.started_at),
        rejoin=state.rejoin_done,
        restored=state.restore_done,
        is_stopped_for_restore=state.is_stopped_for_restore,
        adoption=state.adoption.stage if state.adoption else "",
        configuration=without_membership(configuration),
        settings=settings,
        hold=hold_file.read(paths),
        ssh_limit=ufw.ssh_limit(),
        unit_file=files.read_text(paths.unit_file),
        ca=files.sha256_of(paths.pki / "ca.crt"),
        certificate=files.sha256_of(paths.pki / "server.crt"),
        revoked=base64.b64encode(files.read_bytes(paths.pki / "revoked.crl")).decode(),
    )


def _parts(target: ProbeTarget, state: NodeState) -> _Parts:
    """Return the functions that collect the parts, by the names that `FindingType.needs` uses."""
    paths = target.paths
    units = sorted({paths.unit, state.adoption.unit if state.adoption else ""} - {""})
    # Query the unit only once, so that all parts see it in the same state.
    unit = runner.once(lambda: systemd.show_or_refuse(paths.unit))
    instance = runner.once(lambda: Instance.load(paths))
    log = runner.once(lambda: divergence.read_log_if_failing(instance(), state, unit()))
    last = runner.once(lambda: crash.observe(instance(), unit()))
    recent = runner.once(lambda: rejections.read_log(paths.unit, elections.RECENT_SECONDS))
    return {
        "unit": lambda: {
            "unit": unit().active,
            "is_enabled": unit().enabled,
            "is_loaded": not unit().needs_reload,
            "drop_ins": leftovers.foreign_drop_ins(paths, unit().drop_ins),
        },
        "data": lambda: {**_directory(target.data), **_identity(instance(), state)},
        "journal": lambda: {"crash": render_for_reader(last().text), "crash_kind": last().kind},
        "rejections": lambda: {"rejections": rejections.read_recent(recent())},
        "elections": lambda: {"elections": elections.find_won(recent())},
        "log": lambda: {"committed": log().committed, "terms": log().terms},
        "divergence": lambda: {
            "writes_only_here": divergence.find_evidence(instance(), unit(), log())
        },
        "start": lambda: {
            "start_obstacles": next_start.find_obstacles_for_status(instance(), state)
        },
        "members": lambda: _members(target),
        "binary": lambda: {"reported": software.reported_version(paths.current / "bin" / "etcd")},
        "files": lambda: {
            "has_boot_drop_in": boot_drop_in.is_intact(paths),
            "runs_the_files": start.is_up_to_date(paths, state),
            "is_composed": config_file.is_composed(paths, state),
            "services": services.list_installed(paths),
            "outdated_pigsty_paths": pigsty_paths.find_outdated_files(paths),
        },
        "exporter": lambda: {"exporter": exporter.fingerprint_units(paths)},
        "backups": lambda: {
            "backups": report.facts(paths),
            "has_unreadable_backup_settings": report.has_unreadable_settings(paths),
        },
        "defrag": lambda: {"defrag": defrag_report.facts(paths)},
        "python": lambda: {"lost_python": launcher.find_broken_python(PROGRAM)},
        "fence": lambda: {"runs_the_fence": fence.is_running(paths)},
        "dependents": lambda: {
            "dependents": tuple(each for name in units for each in dependents.find(name))
        },
        "adoption": lambda: {
            "harmful_changes": tuple(adoption.harmful_changes(paths, state)),
            "harmless_changes": tuple(adoption.harmless_changes(paths, state)),
        },
    }


def _format_refusal(data: str) -> Refusal | None:
    try:
        if data:
            formats.require_known_data(Path(data))
    except Refusal as refusal:
        return refusal
    return None


def _missing_disk(paths: Paths, data: str) -> dict[str, Any]:
    missing = required_disks.find_missing(paths, data, mounts.BRIEF)
    return {"missing_mount": missing.point, "unmounted": (missing,)} if missing else {}


def _directory(data: Path) -> dict[str, Any]:
    return {
        "data": data_directory.state(data),
        "hidden_data": tuple(hidden_data.find(data)),
        "file_system": host.file_system_type(data),
    }


def _identity(instance: Instance, state: NodeState) -> dict[str, Any]:
    former = record.left_behind(instance, state)
    return {
        "stage": state.stage(holds_member=instance.holds_member),
        "cluster_id": wal.cluster_id(instance.data),
        "is_fenced": record.known_replacement(instance, state) is not None,
        "left_behind": tuple(FormerMember(old.name, old.client_url, old.id) for old in former),
    }


def without_membership(configuration: str) -> str:
    """Return etcd's configuration without comments and the keys about joining."""
    return re.sub(
        r"^(?:# |initial-cluster(?:-state|-token)?: ).*\n?", "", configuration, flags=re.MULTILINE
    )


def _members(target: ProbeTarget) -> dict[str, Any]:
    """Return the live member list in etcd's format, and the list stored in the database."""
    members = EtcdClient(target.paths.pki, SHORT).members_or_none(target.peer_url)
    stored = {"stored_members": split_brain.stored_members(target.data)}
    if not members:
        return stored
    listed = [
        {
            "ID": str(member.id),
            "name": member.name,
            "peerURLs": member.peer_urls,
            "clientURLs": member.advertised_urls,
            "isLearner": member.is_learner,
        }
        for member in members
    ]
    return {"members": listed, **stored}
