"""Refusals of operations that conflict with an unfinished operation or an expired CA.

The rules are in the *table of operations* (`shared/operations/table.py`), which decides whether an
operation may run in a given situation. Here the situation comes from the state alone. Faults such
as a full database show only on the machines, so for those the preview warns and the nodes refuse.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UNDO, Edit, Remedy
from etcd_component.plan import operations, undo_advice
from etcd_component.plan.types import ClusterPlan, OperationRequest
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Situation, Trouble


def refuse_conflicts(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse each operation that must wait for another one."""
    situation = plan.previous.situation
    for request in operations.find_reverted(plan):
        alone = replace(situation, under_way=frozenset({request.operation}))
        decision = table.decide(alone, Operation.REVERT)
        if decision.is_refused:
            yield _refusal(plan, request, decision)
        else:
            situation = replace(situation, under_way=situation.under_way - {request.operation})
    asked = plan.operations
    moves = any(each.operation is Operation.MOVE for each in asked)
    if moves and not operations.has_reached_version(plan):
        # A member that moves is down, and no member begins a version change while another is down.
        # A version change that has reached no member would then block the move forever, so ignore
        # that version change.
        minor = {Operation.UPGRADE, Operation.DOWNGRADE}
        situation = replace(situation, under_way=situation.under_way - minor)
    if found := [*_refuse_requests(plan, situation, asked)]:
        yield from found
    else:
        # The table lets a join that is under way continue. Decide again without that join, because
        # a further new member must still wait for the other operations.
        others = replace(situation, under_way=situation.under_way - {Operation.GROW})
        yield from _refuse_requests(plan, others, operations.find_further_joins(plan))


def _refuse_requests(
    plan: ClusterPlan, situation: Situation, asked: Iterable[OperationRequest]
) -> Iterator[Message]:
    update = [each.operation for each in plan.operations]
    for request in asked:
        decision = table.decide(situation, request.operation, update)
        if decision.is_refused:
            yield _refusal(plan, request, decision)


def _refusal(
    plan: ClusterPlan, request: OperationRequest, decision: table.OperationDecision
) -> Message:
    """Return the refusal of a request, with advice that undoes no other edit."""
    undo = undo_advice.build_step(plan, request)
    ways = tuple(way.with_step(UNDO, undo) for way in decision.ways)
    found = replace(decision, ways=ways).finding(request.denial)
    return Message.refusal(plan.place, found.problem, found.fix)


def refuse_during_adoption(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse conflicting operations if an adoption is under way.

    This runs in an early stage, because later checks would give wrong advice during an adoption.
    """
    if plan.adopting:
        yield from refuse_conflicts(plan)


def refuse_while_ca_is_expired(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse the operations that must wait for a valid CA, in one message for all edits."""
    expired = plan.pki.expired_ca
    if expired is None:
        return
    situation = Situation(troubles=frozenset({Trouble.EXPIRED_CA}))
    recovery = (Operation.REPLACE_CA,) if expired.is_replaced else ()
    running = plan.previous.release
    decision = table.decide(situation, Operation.VERSION_CHANGE, recovery)
    if running and running.version != plan.cluster.settings.version and decision.is_refused:
        text = Coded(
            "version-change-with-expired-ca",
            "{fault}, so no backup can be taken before {etcd_version} changes",
            fault=expired.fault,
        )
        keep = Remedy(
            'keep "{version}" until an update has replaced the CA',
            edit=Edit("etcd_version", running.version),
            version=running.version,
        )
        yield Message.refusal(plan.place, text, decision.append_rule(keep))
        return
    for operation in _operations_needing_etcd(plan):
        if (decision := table.decide(situation, operation, recovery)).is_refused:
            denial = Coded("ca-expired", "its CA has expired,")
            found = decision.finding(denial)
            yield Message.refusal(plan.place, found.problem, found.fix)
            return


def _operations_needing_etcd(plan: ClusterPlan) -> list[Operation]:
    """Return the operations that connect to etcd, also within a creation or an adoption."""
    asked = {
        Operation.RESTART: bool(plan.restarting),
        Operation.GROW: bool(plan.joining),
        Operation.SHRINK: bool(plan.leaving),
        Operation.RESTORE: plan.restore is not None,
        Operation.REPAIR: any(each.is_repair_raised for each in plan.present),
        Operation.REJOIN: any(each.is_rejoin_raised for each in plan.present),
        Operation.ACCESS_CHANGE: plan.access.has_changes,
    }
    return [operation for operation, is_asked in asked.items() if is_asked]
