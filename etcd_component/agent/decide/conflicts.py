"""Refusing an operation while a conflicting one is unfinished on this node.

`shared/operations/table.py` has the rules. Here they are applied only to what this node's marker
files show, which are the files in which operations record their progress.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Situation

if TYPE_CHECKING:
    from collections.abc import Collection

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.shared.operations.operations import Operation


def objection(
    state: NodeState, asked: Operation, denial: str, ending: Collection[Operation] = ()
) -> str:
    """Return why an operation must wait for another one, and what to do; "" if it may go on.

    `denial` begins the sentence, like "etcd-1 cannot move". `ending` are operations to ignore: this
    node still has their markers, but the same update finishes or undoes them.
    """
    # Leave out the requested operation. An earlier step may have set its marker, and the rules
    # would then allow it as already begun, without checking for conflicts.
    decision = table.decide(Situation(state.under_way - {asked, *ending}), asked)
    if not decision.is_refused:
        return ""
    found = decision.finding(denial)
    return found.problem + ": " + found.fix
