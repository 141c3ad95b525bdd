"""The part of `join` that switches an adopted member from its former systemd unit to ours.

The former unit belongs to the tool that managed etcd before, and a hand-back returns the member to
that unit. The gate is the health check of the cluster before a member restarts.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.etcd import wal
from etcd_component.agent.etcd.leadership import transfer_if_leader
from etcd_component.agent.install import adoption, etcdctl
from etcd_component.agent.lifecycle import rejoin
from etcd_component.agent.member.adopted import former_files, former_unit
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.process import readiness
from etcd_component.agent.member.turns.gate import await_others, await_reconnection, pass_gate
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.system import systemd
from etcd_component.agent.upgrade import snapshot
from etcd_component.etcd_api.errors import (
    ApiError,
    ConnectionLost,
    ConnectionRefused,
    ConnectTimeout,
    HandshakeFailed,
)
from etcd_component.shared.adoption.adoption_record import CLAIMED, RETURNING, SWITCHED
from etcd_component.shared.diagnosis.symptom import CauseScope, SymptomRefusal
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, say

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import JoinOptions
    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.adoption.adoption_record import NodeAdoption

_AGAIN = "and run `pulumi up` again"


def switch_if_adopted(
    run: Run[JoinOptions], instance: Instance, state: NodeState, session: Session
) -> None:
    """Switch a member that still belongs to its former unit to ours. Raises Refusal.

    Afterwards it is an ordinary member that has joined.
    """
    record = state.adoption
    if record is None and run.options.adopt and not state.has_joined:
        refuse(
            f"{instance.name} is to be adopted, but this machine was claimed for a new member;"
            " etcd was not started. Run `etcd-cluster inspect` to see what runs here"
        )
    if record is None or not record.awaits_switch:
        return
    version = run.options.version or software.linked_version(instance.paths) or record.version
    adoption.require_version(record, version)
    _check(run, instance, record)
    software.link_version(instance.paths, version)
    with Turn(instance, run.waits.busy) as turn:
        if record.stage == RETURNING:
            _finish_return(run, instance, session.client, record, turn)
        if record.stage in {CLAIMED, RETURNING}:
            _prepare(run, instance, session, record, turn)
        _switch(run, instance, session, record, turn)


def _finish_return(
    run: Run[JoinOptions], instance: Instance, client: EtcdClient, record: NodeAdoption, turn: Turn
) -> None:
    """Finish an interrupted hand-back, which may have left the member serving under our unit."""
    paths = instance.paths
    if former_unit.runs_ours(paths) and systemd.is_active(paths.unit):
        await_others(run, instance, client, turn, "restarted")
    former_unit.put_back(instance, record)


def _check(run: Run[JoinOptions], instance: Instance, record: NodeAdoption) -> None:
    """Raise Refusal unless the data and the files are those of the member that was claimed."""
    held = wal.cluster_id(instance.data)
    for expected in filter(None, (record.cluster_id, run.options.adopt)):
        if f"{held:x}" != expected.lower().lstrip("0"):
            found = f"a member of cluster {held:x}" if held else "no member"
            refuse(
                Text(
                    "{data} holds {found}, but cluster {expected} is to be adopted; no changes"
                    " were made. Restore the data or {etcd_adopt}, {again}",
                    data=instance.data,
                    found=found,
                    expected=expected,
                    again=_AGAIN,
                )
            )
    if not files.has_content(instance.paths.staged_unit):
        refuse(
            Text(
                "{staged_unit} is missing; {fix}",
                staged_unit=instance.paths.staged_unit,
                fix=Remedy(
                    "raise {repair} on its {host} {again}",
                    again=_AGAIN,
                    repair=Edit("etcd_repair", EditKind.RAISE),
                ),
            )
        )


def _prepare(
    run: Run[JoinOptions], instance: Instance, session: Session, record: NodeAdoption, turn: Turn
) -> None:
    """Run the checks that may refuse the switch, and take the backups, while etcd is untouched.

    Raises Refusal.
    """
    former_unit.require_no_other_stop(instance.paths, record, f"{instance.name} is not adopted")
    paths, client = instance.paths, session.client
    _try_certificate(instance, client, client.members_or_none(instance.peer_url) or ())
    _require_serving(run, instance, client, record.unit)
    session.choose_near(instance)
    if passed := pass_gate(run, instance, session, turn, record.unit):
        _require_accepted(instance, client, passed.healthy_voters)
    if run.options.snapshot:
        size = session.require_status().size
        snapshot.save(session, paths, instance.name, "adoption", "before-adoption.db", size)
    # Copy the former files again: the tool that managed etcd before may have changed them since the
    # command `claim` copied them.
    former_files.keep(paths, record)
    markers.accept_any_peer_name(paths)


def _try_certificate(instance: Instance, client: EtcdClient, peers: Iterable[Member]) -> list[str]:
    """Try our new certificate at each member, and return a message for each that is silent.

    Members that accept no TCP connection are skipped, since the gate reports them. Raises Refusal
    if a member rejects the certificate.
    """
    urls, silent = {instance.peer_url: instance.name}, []
    for member in peers:
        urls[member.peer_url] = member.label
    for url, name in urls.items():
        doing(f"testing the new certificate at {name}")
        try:
            client.text(url, "/version")
        except (ConnectionRefused, ConnectTimeout):
            continue
        # With TLS 1.3, a rejected certificate may show as a closed connection, so refuse for that
        # too.
        except (HandshakeFailed, ConnectionLost) as error:
            refuse(
                Text(
                    "{name} is not adopted: a connection to {peer} at {url} fails with the"
                    " new certificate ({error}); its etcd was not touched. Set {etcd_ca_cert} and"
                    " {etcd_ca_key} to the CA that the members trust, {again}",
                    name=instance.name,
                    peer=name,
                    url=url,
                    error=error,
                    again=_AGAIN,
                )
            )
        except ApiError as error:
            silent.append(f"{name} does not answer at {url} ({error})")
    return silent


def _require_accepted(instance: Instance, client: EtcdClient, voters: Iterable[Member]) -> None:
    """Repeat the certificate test at the healthy voters. Raises Refusal.

    A member that the gate has waited for may have been down during the first test.
    """
    if silent := _try_certificate(instance, client, voters):
        raise SymptomRefusal(
            f"{instance.name} is not adopted: the new certificate cannot be tested, because"
            f" {silent[0]}; its etcd was not touched",
            f"Check that member and the network to that port, {_AGAIN}",
            scope=CauseScope.NETWORK,
        )


def _require_serving(
    run: Run[JoinOptions], instance: Instance, client: EtcdClient, unit: str
) -> None:
    """Raise Refusal unless the member is part of a quorum under its former unit."""
    reason = readiness.wait_and_explain(instance, client, run.waits.start, unit)
    if not reason:
        return
    problem = Coded(
        "former-unit-not-serving",
        "{name} is not adopted, because {unit} does not serve: {reason}",
        name=instance.name,
        unit=unit,
        reason=reason,
    )
    log, state = systemd.journal_tail(unit), systemd.show_or_refuse(unit)
    if state.is_active or state.is_starting:
        advice = f"Start the members that are down, or fix what the log shows, {_AGAIN}"
        raise SymptomRefusal(problem, advice, log, CauseScope.NETWORK)
    refuse(problem + f". Start it (`systemctl start {unit}`) {_AGAIN}", log)


def _switch(
    run: Run[JoinOptions], instance: Instance, session: Session, record: NodeAdoption, turn: Turn
) -> None:
    paths, client, new_leader = instance.paths, session.client, ""
    former_unit.install_ours(instance, record)
    if former_unit.runs_former(paths, record):
        if not session.endpoint:
            session.choose_near(instance)
        gate = partial(pass_gate, run, instance, session, turn, record.unit)
        new_leader = transfer_if_leader(session, instance.name, gate(), gate)
    turn.confirm()
    former_unit.start_ours(instance, record)
    reason = readiness.wait_and_explain(instance, client, run.waits.start)
    if not reason and not former_unit.runs_ours(paths):
        reason = f"a drop-in makes it start something else (`systemctl cat {paths.unit}`)"
    if reason:
        _give_up(run, instance, client, record, reason)
    readiness.record_joined(instance, client)
    # Record the current etcd_rejoin as done, so that its value does not make this member rejoin.
    rejoin.note_done(run, instance, node_state.read(paths))
    etcdctl.install()
    markers.note_adoption(paths, record.with_stage(SWITCHED))
    await_reconnection(run, instance, client)
    run.result.restarted, run.result.new_leader = True, new_leader
    after = f", after {new_leader} took over as leader" if new_leader else ""
    say(f"{instance.name}: adopted with its data{after}; its former files are in {paths.former}")
    if (version := software.linked_version(paths)) != record.version:
        say(f"{instance.name}: upgraded from etcd {record.version} to {version}")


def _give_up(
    run: Run[JoinOptions], instance: Instance, client: EtcdClient, record: NodeAdoption, reason: str
) -> None:
    """Put the member back under its former unit, and raise Refusal."""
    details = systemd.journal_tail(instance.paths.unit)
    former_unit.put_back(instance, record)
    down = readiness.wait_and_explain(instance, client, run.waits.start, record.unit)
    state = "where it does not serve either (" + down + ")" if down else "and serves again"
    refuse(
        Coded(
            "adopted-member-not-ready",
            "{name} does not become ready with the new unit and settings: {reason}. It was put"
            " back under its former unit {unit}, {state}. Fix what the log shows {again}",
            name=instance.name,
            reason=reason,
            unit=record.unit,
            state=state,
            again=_AGAIN,
        ),
        details,
    )
