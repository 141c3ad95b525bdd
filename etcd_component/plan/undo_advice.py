"""The advice to undo a refused edit, which names that edit and what must stay.

People make several edits at once, as when they mark a dead machine as lost and add its replacement.
If they undid both, the unfinished update would fail at the dead machine again.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import UNDO, Action, Manual
from etcd_component.advice.text import Text, join
from etcd_component.plan.types import ClusterPlan, OperationRequest
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.text.words import join_words

_EDITS = {
    Operation.GROW: "that adds {names}",
    Operation.SHRINK: "that removes {names}",
    Operation.MOVE: "of the address of {names}",
    Operation.UPGRADE: "of {etcd_version}",
    Operation.DOWNGRADE: "of {etcd_version}",
    Operation.PATCH_RELEASE: "of {etcd_version}",
    Operation.RESTORE: "of {etcd_restore}",
    Operation.ADOPTION: "of {etcd_adopt}",
    Operation.CERT_LOGINS: "of {etcd_cert_logins}",
    Operation.PASSWORD_ROTATION: "of root's password",
}
"""For each operation, the template of the words that follow "the edit"."""


def build_step(plan: ClusterPlan, request: OperationRequest) -> Manual:
    """Return the step that undoes the edit behind a request, and no other edit."""
    if request.operation not in _EDITS:
        return UNDO
    edit = Text(_EDITS[request.operation], names=join_words(request.names))
    words = Text("undo only the edit {edit}", edit=edit)
    if details := [*_describe_lines(request), *_describe_recoveries(plan)]:
        words += Text(" ({details})", details=join("; ", details))
    return Manual(Action.UNDO_EDIT, words)


def _describe_lines(request: OperationRequest) -> Iterator[str]:
    lines = Text("their {lines}") if len(request.names) > 1 else Text("its {line}")
    if request.operation is Operation.GROW:
        yield Text("delete {which}", which=lines)
    elif request.operation is Operation.SHRINK:
        yield Text("put {which} back", which=lines)


def _describe_recoveries(plan: ClusterPlan) -> Iterator[str]:
    """Yield the advice to keep each edit that recovers the cluster and may run now."""
    for request in plan.operations:
        if request.operation not in {Operation.REMOVE_LOST, Operation.RAISE_QUOTA}:
            continue
        if table.decide(plan.previous.situation, request.operation).is_refused:
            continue
        if request.operation is Operation.REMOVE_LOST:
            yield Text("keep {etcd_lost:true} on {names}", names=join_words(request.names))
        else:
            yield Text("keep the higher {etcd_quota}")
