"""Handing an adopted member back: running it under the systemd unit that it had before.

The member keeps its data, and no etcd password is needed. "Our" unit is etcd-node's.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.adopted import former_files, former_unit
from etcd_component.agent.member.data import space
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.process import readiness
from etcd_component.agent.member.turns.gate import await_others
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.pki import certificate_trial, pigsty_paths
from etcd_component.agent.runtime import disks, markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import dependents, locking, systemd
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.versions import is_older, minor_of
from etcd_component.shared.adoption.adoption_record import CLAIMED
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse, say, warn
from etcd_component.shared.machine import scratch
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Trouble
from etcd_component.shared.pki import certificates

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.shared.adoption.adoption_record import NodeAdoption
    from etcd_component.shared.machine.paths import Paths

_FORMER = ".before-adoption"


def undo_unfinished_adoption(run: Run, state: NodeState) -> bool:
    """Hand the member back if its adoption is unfinished, and return whether it was.

    Raises Refusal.
    """
    record = state.adoption
    if record is None or not record.is_foreign or not record.is_pending:
        return False
    hand_back(run)
    return True


def hand_back(run: Run) -> None:
    """Run the member under its former unit. Raises Refusal.

    If the member does not become ready there and had run under our unit, it is switched to ours
    again.
    """
    paths = run.paths
    locking.hold(run.program.directory, paths.cluster, run.program.name, run.waits.lock)
    state = node_state.read(paths)
    record = state.adoption
    if record is None:
        return
    if record.stage == CLAIMED:
        former_files.restore(paths, record)
        return
    instance = Instance.load(paths)
    with Turn(instance, run.waits.busy) as turn:
        _switch_back(run, instance, state, record, turn)


def _switch_back(
    run: Run, instance: Instance, state: NodeState, record: NodeAdoption, turn: Turn
) -> None:
    paths, client = instance.paths, EtcdClient(instance.paths.pki)
    former_unit.require_data(instance, state)
    had_pigsty_paths = pigsty_paths.is_installed(paths)
    if not former_unit.runs_former(paths, record):
        _require_program(instance, record)
        _require_space(instance)
        former_unit.require_no_other_stop(paths, record, f"{instance.name} is not handed back")
        for dependent in dependents.find(paths.unit):
            warn(str(dependent))
        if systemd.is_active(paths.unit):
            await_others(run, instance, client, turn, "handed back")
        pigsty_paths.uninstall(paths)
        _leave_certificates(instance, record, client)
    turn.confirm()
    former_unit.put_back(instance, record)
    if reason := readiness.wait_and_explain(instance, client, run.waits.start, record.unit):
        details, outcome = systemd.journal_tail(record.unit), "It stays under that unit"
        if not record.awaits_switch:
            outcome = _return_to_our_unit(run, instance, record, client)
        if had_pigsty_paths:
            pigsty_paths.provide(paths)
        refuse(
            codes.Coded(
                "hand-back-not-ready",
                "{name} does not become ready under its former unit {unit}: {reason}. {outcome}."
                " Correct the former files, and run this again",
                name=instance.name,
                unit=record.unit,
                reason=reason,
                outcome=outcome,
            ),
            details,
        )
    say(f"{instance.name}: runs under its former unit {record.unit} again, with its data")
    _warn_of_alarm(instance, client)


def _warn_of_alarm(instance: Instance, client: EtcdClient) -> None:
    """Warn if NOSPACE is raised, since `etcd-cluster status` ignores a handed-back member."""
    with contextlib.suppress(ApiError):
        if space.has_alarm(client, instance.client_url):
            troubles = {Trouble.LOST_STATE, Trouble.NOSPACE_HISTORY}
            fix = table.decide_in_trouble(Operation.ADOPTION, troubles).remedy
            warn(
                "the alarm NOSPACE is raised, so the cluster takes no writes; " + fix,
                is_urgent=True,
            )


def _require_program(instance: Instance, record: NodeAdoption) -> None:
    """Raise Refusal unless the former unit's etcd can run with the data."""
    ours = software.linked_version(instance.paths) or record.version
    theirs = software.reported_version(Path(record.program))
    if minor_of(theirs) != minor_of(ours):
        refuse(
            f"{instance.name} runs etcd {ours}, but {record.program}, which {record.unit} starts,"
            f" is {f'etcd {theirs}' if theirs else 'missing'}; it was not handed back. Install etcd"
            f" {minor_of(ours)} there, and run this again"
        )
    if is_older(theirs, ours):
        warn(f"{instance.name} goes back from etcd {ours} to {theirs}, which {record.unit} starts")


def _require_space(instance: Instance) -> None:
    """Raise Refusal if the data disk is full.

    No unit could start the member then, which would look like a fault of the former unit.
    """
    troubles = {Trouble.DISK_FULL} if disks.is_full(instance) else ()
    if (decision := table.decide_in_trouble(Operation.HAND_BACK, troubles)).is_refused:
        problem = f"{instance.name} is not handed back, because the disk of {instance.data} is full"
        refuse(decision.append_rule(f"{problem}: " + decision.remedy + ", and run this again"))


def _return_to_our_unit(
    run: Run, instance: Instance, record: NodeAdoption, client: EtcdClient
) -> str:
    """Switch back to our unit, and return a sentence about the result. Raises Refusal."""
    former_unit.install_ours(instance, record)
    former_unit.start_ours(instance, record)
    markers.note_adoption(instance.paths, record)
    down = readiness.wait_and_explain(instance, client, run.waits.start)
    state = "but is not ready: " + down if down else "and serves"
    return "It is under the unit of etcd-node again, " + state


# ---- certificates


def _leave_certificates(instance: Instance, record: NodeAdoption, client: EtcdClient) -> None:
    """Copy the certificates in use to the former paths, if the former ones no longer work.

    That happens if the CA was rotated, or if a former certificate lacks the cluster's name, which
    the members that etcd-node runs require.
    """
    paths = instance.paths
    former_cas = _authorities(former_files.source_of(paths, Path(record.peer_ca_file)))
    present_cas = _authorities(paths.pki / "ca.crt")
    replaced = {}
    if not former_cas & present_cas or _is_rejected(instance, record, client):
        replaced["server.crt"] = (record.cert_file, record.peer_cert_file)
        replaced["server.key"] = (record.key_file, record.peer_key_file)
    if not present_cas <= former_cas and (replaced or not record.is_pending):
        replaced["ca.crt"] = (record.ca_file, record.peer_ca_file)
    for name, places in replaced.items():
        for place in filter(None, dict.fromkeys(places)):
            _replace(paths, Path(place), paths.pki / name)
            say(f"{instance.name}: {place} is the file in use; the former one is {place}{_FORMER}")


def _authorities(bundle: Path) -> set[str]:
    return set(certificates.bodies(files.read_text(bundle)))


def _is_rejected(instance: Instance, record: NodeAdoption, client: EtcdClient) -> bool:
    """Return whether another member accepts the certificate in use, but not the former one."""
    paths = instance.paths
    members = client.members_or_none(instance.peer_url) or ()
    urls = [member.peer_url for member in members if not member.is_at(instance.peer_urls)]
    with scratch.directory("etcd-former-") as made:
        former = Path(made)
        (former / "ca.crt").symlink_to(paths.pki / "ca.crt")
        for name, place in (("crt", record.peer_cert_file), ("key", record.peer_key_file)):
            (former / f"server.{name}").symlink_to(former_files.source_of(paths, Path(place)))
        return any(
            certificate_trial.rejection_reason(paths.pki, former, url, drops=False)
            for url in urls or [peer.url for peer in instance.known_peers()]
        )


def _replace(paths: Paths, path: Path, present: Path) -> None:
    former, kept = former_files.source_of(paths, path), path.with_name(f"{path.name}{_FORMER}")
    if not os.path.lexists(kept) and os.path.lexists(former):
        former_files.copy(former, kept)
    model = former if former.exists() else present
    former_files.write_with_owner(path, present.read_bytes(), model.stat())
