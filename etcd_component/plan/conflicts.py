"""The table's refusals of an update, as far as the state shows the situation. Pure.

Troubles such as a full database are seen on the machines: the preview warns, and the nodes refuse.
"""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from etcd_component.model import Cluster
from etcd_component.plan import requests
from etcd_component.shared.machine.finding import Finding
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.state.records.cluster import ClusterRecord


def problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """A problem for each operation that must wait for another one."""
    situation = previous.situation
    for request in requests.reverted(previous, cluster):
        alone = replace(situation, under_way=frozenset({request.operation}))
        ruling = table.decide(alone, Operation.REVERT)
        if ruling.is_refused:
            yield ruling.finding(request.denial)
        else:
            situation = replace(situation, under_way=situation.under_way - {request.operation})
    asked = requests.asked(previous, cluster)
    moves = any(each.operation is Operation.MOVE for each in asked)
    if moves and not requests.has_reached_version(previous, cluster):
        # No member changes its version first while another is down, as one that moves is.
        minor = {Operation.UPGRADE, Operation.DOWNGRADE}
        situation = replace(situation, under_way=situation.under_way - minor)
    update = [each.operation for each in asked]
    if found := [*_refused(situation, asked, update)]:
        yield from found
    else:
        # A join that is under way waits for nothing, but that of a further member does.
        others = replace(situation, under_way=situation.under_way - {Operation.GROW})
        yield from _refused(others, requests.further(previous, cluster), update)


def _refused(
    situation: Situation, asked: Iterable[requests.Request], update: Collection[Operation]
) -> Iterator[Finding]:
    for request in asked:
        ruling = table.decide(situation, request.operation, update)
        if ruling.is_refused:
            yield ruling.finding(request.denial)
