"""Decode the records of instances and of the monitor's machines from the results of their steps.

The step `node` claims a machine, which reserves it for this stack. The step `rollout` restarts a
member if its files have changed.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from etcd_component.model import resource_names, resource_types
from etcd_component.model.decoding import from_json
from etcd_component.model.resource_names import RESTORE_STEPS, Service, Step
from etcd_component.remote_agent.command_line import has_proof, without_sudo
from etcd_component.shared.machine.node_services import DEFRAG, LEADER_ZONE, SERVICES
from etcd_component.shared.protocol.result import Result
from etcd_component.shared.protocol.sections import split_sections
from etcd_component.state.last_update import LastUpdate, RecordedCommand
from etcd_component.state.records.instance import (
    Binary,
    Declared,
    InstanceRecord,
    MoveRecord,
    Reports,
    RestoreProgress,
    RolloutRecord,
)
from etcd_component.state.records.machine import ClaimRecord, Counters
from etcd_component.state.records.monitor import MonitorMachine


def instance_record(
    state: LastUpdate, cluster: str, name: str, *, is_destroying: bool
) -> InstanceRecord:
    """Return the record of an instance.

    `is_destroying` says whether an unfinished destroy has deleted some of the cluster's steps.
    """

    def step(which: Step | Service) -> RecordedCommand | None:
        return state.step(name, which)

    def output(key: str) -> Any:
        return state.outputs[resource_types.INSTANCE, name].get(key)

    contact, node, binary, tls = step("login"), step("node"), step("binary"), step("tls")
    config, member, removal = step("config"), step("member"), step("lost")
    first_backup, zone, claimed = (
        step("backup-first"),
        step(LEADER_ZONE),
        state.result(name, "node"),
    )
    lost, origin = state.is_lost(cluster, name), resource_names.origin(name)
    desired = state.output(resource_types.INSTANCE, name, "desired") or {}
    # A destroy deletes the step `member` without running it, so the member exists until its node is
    # uninstalled. The state then cannot show that an instance never joined, so every claimed
    # instance counts as a member.
    is_survivor = is_destroying and node is not None and not lost
    is_waiting = not is_survivor and _waits_for_founders(state, cluster, name)
    joined = state.result(name, "member")
    if is_survivor and member is None:
        joined = replace(claimed, learner=bool(desired.get("learner")))
    return InstanceRecord(
        name,
        cluster,
        is_member=is_survivor or (_has_proof(member) and not is_waiting),
        bootstrapping=is_waiting,
        lost=lost,
        retained=not lost and state.retains(resource_types.CLUSTER, cluster, node),
        deleted_with=node.deleted_with if node else "",
        # After an unfinished destroy, a separate step makes a removed member leave, so
        # `retain_on_delete` does not keep it in the cluster.
        stays_member=not (lost or is_destroying)
        and state.retains(resource_types.CLUSTER, cluster, member),
        protected=any(state.protects_command(each.name) for each in (node, member) if each),
        final_snapshot=_keeps_final_snapshot(state, cluster, name, is_survivor=is_survivor),
        origin=(state.stash_value(origin) or []) if state.is_stashed(origin) else None,
        declared=from_json(Declared, desired) if desired else None,
        passwords=state.secret_text(resource_types.INSTANCE, name, "passwords"),
        declared_peer_url=output("peer_url") or "",
        declared_client_url=output("client_url") or "",
        former_peer_ports=tuple(map(int, output("former_peer_ports") or ())),
        resource_ids=frozenset(output("resource_ids") or ()),
        data_notices=tuple(state.names(resource_types.DATA_DIRECTORY, f"{name}: ")),
        was_reached=bool(contact or node),
        first_login=contact.login if contact else None,
        claim=_claim(node) if node else None,
        has_agent=resource_names.of_step(name, "agent") in state.copies,
        has_guard=step("guard") is not None,
        binary=_binary(binary.result) if binary else None,
        revoked=tls.result.revoked if tls else None,
        pki=split_sections(tls.stdin or "") if tls else {},
        kept_certificate=state.result(name, "tls").kept_certificate,
        config=split_sections(config.stdin or "") if config else None,
        services={each.name: state.files(name, each) for each in SERVICES if step(each)},
        backed_up_before=first_backup.result.change if first_backup else None,
        defrag_settings=state.stdin(resource_names.of_step(name, DEFRAG)),
        preferred_leaders=list(zone.result.voters) if zone else None,
        has_tried_to_join=member is not None or is_survivor,
        is_learner=joined.learner,
        joined_with=_counters(joined),
        rollout=_rollout(step("rollout"), desired),
        move=MoveRecord(
            claimed.move, state.result(name, "move").move, claimed.moved_from, claimed.moved_to
        ),
        restore=_restore(state, name),
        is_removed_as_lost=removal is not None,
        has_proof_of_removal=_has_proof(removal),
        knows_adoption_finished=step("adopted") is not None,
        reports=_reports(state, name),
        login=config.login if config else None,
        root_passwords=_passwords(state, name, "member"),
        early_passwords=_passwords(state, name, "binary"),
    )


def monitor_record(state: LastUpdate, name: str) -> MonitorMachine:
    """Return the record of a machine that has a step of the monitor."""
    contact, node = state.step(name, "login"), state.step(name, "node")
    serve = state.step(name, "serve")
    component = resource_types.MONITOR, resource_names.MONITOR
    lost = (
        node is not None
        and node.retain_on_delete
        and not state.inherits_retention(*component, node.name)
    )
    return MonitorMachine(
        was_reached=bool(contact or node),
        first_login=contact.login if contact else None,
        claim=_claim(node) if node else None,
        lost=lost,
        retained=not lost and state.retains(*component, node),
        deleted_with=node.deleted_with if node else "",
        files=state.files(name, "config"),
        serving_login=serve.login if serve else None,
    )


def _has_proof(command: RecordedCommand | None) -> bool:
    return command is not None and has_proof(command.stdout)


def _waits_for_founders(state: LastUpdate, cluster: str, name: str) -> bool:
    # The result "waiting" stays in the state even after a founding member has joined, so look for
    # other proof of the join. A rollout is proof, because only members are rolled out. A removal
    # deletes the rollout first, so accept a finished update as proof too.
    has_waited = state.result(name, "member").member == "waiting"
    has_finished = state.is_stashed(resource_names.record(cluster, "ready"))
    return has_waited and not (has_finished or _has_proof(state.step(name, "rollout")))


def _keeps_final_snapshot(state: LastUpdate, cluster: str, name: str, *, is_survivor: bool) -> bool:
    node, guard = state.step(name, "node"), state.step(name, "guard")
    if node and is_survivor:
        return not (node.skips_final_snapshot or state.is_of_release_0_2(cluster))
    return guard is not None and not guard.result.no_final_snapshot


def _claim(node: RecordedCommand) -> ClaimRecord:
    result = node.result
    first_address, *_ = node.inputs.get("triggers") or [""]
    return ClaimRecord(
        result.agent,
        _counters(result),
        first_address,
        result.data,
        result.uninstall_removes,
        node.skips_final_snapshot,
        node.login,
        result.prunes,
    )


def _counters(result: Result) -> Counters:
    return Counters(result.rejoin, result.repair, result.restored)


def _binary(result: Result) -> Binary:
    return Binary(result.version, result.method, result.url, result.checksums)


def _rollout(command: RecordedCommand | None, desired: Mapping[str, Any]) -> RolloutRecord | None:
    if command is None:
        return None
    # An update records the desired command line before it runs anything, so a different line means
    # that the rollout is outstanding.
    is_current = desired.get("rollout") == without_sudo(command.text("create"))
    # A forced repeat of a rollout changes only the input `logging`, so compare it with the desired
    # value. Releases up to 0.8 recorded no desired value, so assume no repeat then.
    logging = command.inputs.get("logging") or ""
    awaits_repeat = desired.get("rollout_logging", logging) != logging
    result = command.result
    return RolloutRecord(result.version, result.to, _counters(result), is_current, awaits_repeat)


def _restore(state: LastUpdate, name: str) -> RestoreProgress:
    prepared = state.result(name, "restore-prepare")
    return RestoreProgress(
        begun=max(state.result(name, step).number for step in RESTORE_STEPS),
        prepared=prepared.number,
        switched=state.result(name, "restore-switch").number,
        cleaned=state.result(name, "restore-clean").number,
        source=prepared.source,
        request=prepared.request,
    )


def _reports(state: LastUpdate, name: str) -> Reports:
    return Reports(
        join=state.result(name, "member"),
        rollout=state.result(name, "rollout"),
        switch=state.result(name, "restore-switch"),
        reset=state.result(name, "restore-reset"),
    )


def _passwords(state: LastUpdate, name: str, step: Step) -> tuple[str, ...]:
    return tuple(password for _, password in state.credentials(resource_names.of_step(name, step)))
