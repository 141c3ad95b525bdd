"""The cells of the table that only a node can see. tests/unit/table requires all the others."""

import pytest

from etcd_component.shared.members import version
from etcd_component.shared.operations import table
from tests.unit.agent.adopting import adopted
from tests.unit.shared.members.views import voter
from tests.unit.table.cells import REFUSED
from tests.unit.table.node_scenes import (
    ON_NODES,
    VERSIONS,
)

__all__ = ["adopted"]


@pytest.mark.parametrize("cell", [each for each in REFUSED if each.key in ON_NODES], ids=str)
def test_the_node_refuses_and_names_the_rule(cell, request, monkeypatch):
    cell.isolate(monkeypatch)
    cell.assert_named_in([ON_NODES[cell.key](cell, request.getfixturevalue)])


@pytest.mark.parametrize("change", VERSIONS)
def test_the_node_refuses_a_join_by_the_same_row_as_the_plan(change, monkeypatch):
    name, voters = f"join-during-{change.value}", [voter(1, VERSIONS[change]), voter(2, "3.6.16")]
    assert f"[rule: {name}]" in version.join_objection("etcd-5", VERSIONS[change], voters)
    monkeypatch.setattr(table, "ROWS", [row for row in table.ROWS if row.name != name])
    assert not version.join_objection("etcd-5", VERSIONS[change], voters)
