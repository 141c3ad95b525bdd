"""The table's refusals of an update, as far as the state shows the situation. Pure.

Troubles such as a full database are seen on the machines: the preview warns, and the nodes refuse.
"""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.model import Cluster
from etcd_component.plan import requests
from etcd_component.shared.machine.finding import Finding
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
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
    for request in asked:
        ruling = table.decide(situation, request.operation, [each.operation for each in asked])
        if ruling.is_refused:
            yield ruling.finding(request.denial)
