"""Each refusing cell of the table makes the product refuse, with the name of its row.

A cell between two edits needs nothing here: the first is interrupted after each step, and the
second is tried. Any other needs a scene, here or in tests/unit/agent/test_table_cells.py.
"""

import re
import ssl
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.advice.remedy import DEFRAG, UP, Edit, EditKind, Remedy
from etcd_component.model import User
from etcd_component.plan import conflicts
from etcd_component.plan.engine import from_0_1
from etcd_component.preview import gates
from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.shared.operations import table_rows
from etcd_component.shared.operations.operations import (
    INTERRUPTIBLE,
    Situation,
    Trouble,
    quorum_troubles,
)
from etcd_component.shared.operations.operations import Operation as Op
from etcd_component.shared.operations.row import OperationStage
from etcd_component.shared.protocol.facts import Facts
from etcd_component.state.last_update import parse
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import nodes
from etcd_component.status.results import ClusterView, StatusFinding
from etcd_component.status.triage.situation import replace_refused_advice
from tests.unit.cli.fake_nodes import fake
from tests.unit.cli.stacks import run, state_of
from tests.unit.helpers.agent_calls import RefusedError
from tests.unit.helpers.model.models import host, setting, shrink
from tests.unit.helpers.pki import cert_logins
from tests.unit.helpers.pki.external_cas import EXPIRED
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state import destroying, operations
from tests.unit.helpers.state.destroying import created, only_nodes_left
from tests.unit.helpers.state.exported import state_after
from tests.unit.helpers.state.stored_by_0_1 import MONITOR, model, previous
from tests.unit.preview.predictions import observation, state
from tests.unit.table.cells import NOT_ADVISED, REFUSED, Scenes
from tests.unit.table.node_scenes import ON_NODES

__all__ = ["fake", "model", "observation", "previous", "state"]

SCENES = Scenes()
EDITS = {
    **operations.EDITS,
    **operations.RECOVERIES,
    Op.ADOPTION: setting(adopt="abc"),
    Op.PATCH_RELEASE: setting(version="3.6.16"),
    Op.CERT_LOGINS: setting(cert_logins=True),
    Op.PORT_CHANGE: host(1, peer_port=2480),
    Op.REPAIR: host(2, repair=1),
}
WITH_USER = cluster(3, users=(User("app", ()),))


def healthy():
    return operations.update("created", Op.CREATE)[2]


def make_both_edits(cell, _):
    """The refusals of the plan; none if no edit brings the cell about."""
    other, edit = cell.row.when[0], EDITS.get(cell.asked)
    start = "adopted" if other is Op.ADOPTION else "created"
    if (
        cell.stage in {OperationStage.BEGINNING, OperationStage.SAME_UPDATE}
        and edit
        and other in EDITS
    ):
        yield from conflicts.refuse_conflicts(
            plan_of(healthy(), edit(EDITS[other](operations.CREATED)))
        )
    elif (start, other) in operations.BEGUN and (edit or cell.asked is Op.REVERT):
        begun, points, _ = operations.update(start, other)
        for each in points.values():
            yield from conflicts.refuse_conflicts(
                plan_of(each, edit(begun) if edit else operations.CREATED)
            )


@SCENES.of([Op.PASSWORD_ROTATION], Op.REMOVE_ACCESS, stage=OperationStage.SAME_UPDATE)
def remove_a_user_and_change_the_password(*_):
    return conflicts.refuse_conflicts(
        plan_of(state_after(recorded(WITH_USER)), cluster(3, root_password_generation=2))
    )


@SCENES.of([Op.END_CERT_LOGINS], Op.ORDINARY_CA, stage=OperationStage.SAME_UPDATE)
def end_logins_and_add_a_ca(*_):
    return cert_logins.errors(
        parse(cert_logins.exported(**cert_logins.ON)), ca_trusted=(2, 3), ca_signing=2
    )


@SCENES.of([Op.DESTROY], Op.REMOVE_ACCESS, *EDITS)
def edit_after_half_a_destroy(cell, _):
    edit = EDITS.get(cell.asked, setting(users=()))
    return conflicts.refuse_conflicts(
        plan_of(destroying.stopped_before(created(WITH_USER), "etcd-3-guard"), edit(WITH_USER))
    )


@SCENES.of([Op.DESTROY], Op.REVERT, stage=OperationStage.IRREVERSIBLE)
def update_without_credentials(*_):
    return refused(only_nodes_left(created()), cluster(3))


@SCENES.of([Trouble.EXPIRED_CA], *EDITS, Op.VERSION_CHANGE, Op.ACCESS_CHANGE)
def edit_with_an_expired_ca(cell, _):
    expired = cluster(3, **EXPIRED)
    edits = EDITS | {
        Op.VERSION_CHANGE: EDITS[Op.PATCH_RELEASE],
        Op.ACCESS_CHANGE: setting(users=WITH_USER.settings.users),
    }
    return refused(state_after(recorded(expired)), edits[cell.asked](expired))


@SCENES.of([Op.MIGRATION], Op.SHRINK, Op.REMOVE_ACCESS, Op.DESTROY)
def remove_in_the_first_update(cell, fixture):
    edit = {Op.SHRINK: shrink, Op.REMOVE_ACCESS: setting(users=())}.get(cell.asked)
    clusters = [edit(fixture("model"))] if edit else []
    return from_0_1.refuse_early_removal(
        stack_plan_of(fixture("previous"), *clusters, monitor=MONITOR)
    )


@SCENES.of([Op.HAND_BACK], *EDITS, stage=OperationStage.IRREVERSIBLE)
def preview_after_a_hand_back(cell, fixture):
    fixture("monkeypatch").setattr(ssl, "PEM_cert_to_DER_cert", str.encode)
    seen, edited = frozenset(cell.row.when), EDITS[cell.asked](operations.CREATED)
    report = replace(analyze(fixture("observation")), situation=Situation(seen, irreversible=seen))
    return gates.refusals(report, plan_of(healthy(), edited))


@SCENES.of([Op.HAND_BACK], Op.DEFRAG, stage=OperationStage.IRREVERSIBLE)
def defragment_a_node_without_the_agent(_, fixture):
    def fail(_name):
        raise RefusedError("etcd-node: not found")

    output = fixture("capsys")
    fixture("fake").on_defrag = fail
    fixture("monkeypatch").setattr(nodes, "inspect", lambda *_: Facts("", "", ""))
    assert run("defrag", "test", state=state_of(recorded(operations.ADOPTED)))[0] != 0
    return [output.readouterr().err]


@pytest.mark.parametrize("cell", [each for each in REFUSED if each.key not in ON_NODES], ids=str)
def test_the_program_refuses_and_names_the_rule(cell, request, monkeypatch):
    cell.isolate(monkeypatch)
    cell.assert_named_in(SCENES.get(cell.key, make_both_edits)(cell, request.getfixturevalue))


SEEN_BY_STATUS = {
    *INTERRUPTIBLE,
    *quorum_troubles(3, 1),
    Trouble.NOSPACE_HISTORY,
    Trouble.DISK_FULL,
    Trouble.SLOW_DISK,
    Trouble.CUT_OFF,
    Trouble.PEER_PORT_CLOSED,
}
ADVISED = {
    Op.DEFRAG: DEFRAG,
    Op.REPAIR: Edit("etcd_repair", EditKind.RAISE),
    Op.RAISE_QUOTA: Edit("etcd_quota", EditKind.RAISE),
    Op.REMOVE_LOST: Edit("etcd_lost", True),
    Op.REVERT: Edit("etcd_restore", EditKind.DELETE),
}
"""The status advises other operations only when they are half done, by `pulumi up`."""


@pytest.mark.parametrize("cell", NOT_ADVISED, ids=str)
def test_the_status_withholds_advice_that_would_fail(cell):
    seen = frozenset({*cell.row.when, *({cell.asked} - ADVISED.keys())} & SEEN_BY_STATUS)
    under_way = seen.intersection(Op)
    advice = StatusFinding(
        FindingType("key", Section.OTHER, ""),
        "problem",
        Remedy("{step}", step=ADVISED.get(cell.asked, UP)),
    )
    situation = Situation(under_way, seen - under_way, under_way)
    (finding,) = replace_refused_advice(
        ClusterView(None, (), situation=situation, findings=(advice,))
    )
    assert f"by the rule {cell.row.name}, that cannot be fixed" in finding.message


def test_each_trouble_has_a_cell_and_so_a_check_that_observes_it():
    assert {each for cell in REFUSED + NOT_ADVISED for each in cell.row.when} >= {*Trouble}


def test_a_search_for_a_name_finds_one_row():
    source = Path(table_rows.__file__).read_text()
    for row in table_rows.ROWS:
        assert re.fullmatch(r"[a-z]+(-[a-z]+)+", row.name)
        assert source.count(f'"{row.name}"') == 1
