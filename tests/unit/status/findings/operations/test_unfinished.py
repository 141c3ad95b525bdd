"""`status` names what is half done, and does not report what that explains as drift."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import DESTROY, UP, Action, Command, Edit
from etcd_component.shared.operations.operations import INTERRUPTIBLE, Operation
from etcd_component.shared.protocol.facts import Facts
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from etcd_component.status.results import Observation
from etcd_component.status.triage import fix
from tests.unit.helpers.program.recording import PASSWORD, cluster, record
from tests.unit.helpers.state.destroying import layers
from tests.unit.status.observations import (
    NO_LEADER,
    booted,
    during,
    exported,
    off,
    plain_certificates,
    silent,
    with_facts,
    with_members,
    with_nospace,
    with_status,
)
from tests.unit.status.observations import members as healthy_cluster
from tests.unit.status.reports import findings

__all__ = ["plain_certificates"]

BY_UPDATES = [
    each
    for each in (*INTERRUPTIBLE, Operation.REPAIR)
    if each not in {Operation.DEFRAG, Operation.HAND_BACK, Operation.DESTROY}
]


@pytest.mark.parametrize("operation", BY_UPDATES)
def test_each_half_done_update_is_named(well, operation):
    report = analyze(during(well, operation))
    (finding,) = report.findings
    assert (finding.key, finding.steps, report.exit) == (f"{operation.value}-unfinished", (UP,), 1)
    assert operation.noun in finding.message
    assert "3 of 3 voters healthy" in formats.verdict(report)
    assert formats.as_json("test", [report])["clusters"][0]["under_way"] == [operation.value]


def test_half_an_upgrade_is_no_drift_but_a_change_on_a_finished_member_is(well):
    former = {"version": "3.5.33", "configuration": "name: x\n", "is_composed": False}
    seen = with_facts(during(well, Operation.UPGRADE, 3), 3, under_way=("upgrade",), **former)
    seen = with_status(seen, 3, version="3.5.33")
    assert findings(seen) == [("upgrade-unfinished", "", "up"), ("not-finished", "etcd-3", "up")]
    assert analyze(seen).findings[0].message == (
        "the upgrade has not finished; run `pulumi up` to finish it; to take it back, restore"
        " etcd_version and run `pulumi up`"
    )
    assert ("unit", "etcd-1", "repair") in findings(with_facts(seen, 1, unit_file=""))


def test_a_join_can_be_taken_back_only_until_the_new_member_runs(well):
    running = during(well, Operation.GROW, 3, is_changing=True)
    waiting = with_members(off(running, 3), *well.status.members[:2])
    offers = [
        any("take it back" in each.message for each in analyze(seen).findings)
        for seen in (waiting, running)
    ]
    assert offers == [True, False]


@pytest.mark.parametrize("operation", [Operation.GROW, Operation.SHRINK, Operation.REJOIN])
def test_a_member_that_comes_or_goes_is_neither_repaired_nor_told_to_rejoin(well, operation):
    seen = with_members(during(well, operation, 3, is_changing=True), *well.status.members[:2])
    seen = with_facts(seen, 3, stage="not-joined", data="none", unit="inactive", is_enabled=False)
    report = analyze(with_status(seen, 3, error="connection refused"))
    assert "has not finished for etcd-3; run `pulumi up`" in report.findings[0].message
    assert list(formats.edits(report)) == []


@pytest.mark.parametrize("stage", ["none", "not-joined"])
def test_a_wiped_node_needs_a_rejoin_also_after_a_repair_has_failed_on_it(well, stage):
    seen = during(well, Operation.REPAIR, 3)
    seen = with_facts(seen, 3, stage=stage, data="none", unit="inactive")
    report = analyze(with_status(seen, 3, error="connection refused"))
    assert [each.key for each in report.findings] == ["repair-unfinished", "wiped", "no-answer"]
    assert report.findings[0].steps == (Edit("etcd_rejoin", 1, "etcd-3"), UP)
    assert list(formats.edits(report)) == ["10.10.10.12: { etcd_seq: 3, etcd_rejoin: 1 }"]


@pytest.mark.parametrize(
    ("first", "edit"),
    [("3.6.14", Edit("etcd_lost", True, "etcd-2")), ("3.5.35", Edit("etcd_version", "3.5.35"))],
)
def test_a_member_without_data_gets_a_cure_that_works_in_half_an_upgrade(well, first, edit):
    seen = with_status(during(well, Operation.UPGRADE, 1, 2, 3), 3, version="3.5.35")
    seen = with_facts(silent(seen, 2), 2, stage="lost", data="none", unit="failed")
    report = analyze(with_status(seen, 1, version=first))
    (lost,) = (each for each in report.findings if each.key == "data-lost")
    assert (report.findings[0].steps, lost.steps[0]) == ((), edit)


@pytest.mark.parametrize(("upgraded", "first"), [(1, "3.6.18"), (3, "3.6.14")])
def test_an_update_whose_version_the_nodes_refuse_is_not_advised_again(well, upgraded, first):
    seen = during(well, Operation.DOWNGRADE, 1, 2, 3, version="3.5.35")
    report = analyze(with_status(seen, upgraded, version="3.7.3"))
    assert fix.steps_of(report) == (Edit("etcd_version", first), UP)


@pytest.mark.parametrize(
    ("mib", "steps"), [(40, (Edit("etcd_quota", "52MiB"), UP)), (41, (UP,)), (0, (UP,))]
)
def test_a_quota_that_the_nodes_refuse_is_corrected_for_the_largest_database(well, mib, steps):
    seen = during(well, Operation.RESTART, 1, 2, 3, quota=mib << 20)
    for seq, size in enumerate((79 << 19, 40 << 20, 1 << 20), 1):
        seen = with_status(seen, seq, size=size, quota=1 << 30)
    assert fix.steps_of(analyze(seen)) == steps


@pytest.mark.parametrize("operation", BY_UPDATES)
def test_any_other_refusal_comes_before_the_same_update(well, operation):
    refusals = dict.fromkeys(("etcd-1", "etcd-3"), "the {port} is in use")
    report = analyze(replace(during(well, operation, 1, 2, 3), refusals=refusals))
    check, then = fix.steps_of(report)
    assert 'on etcd-1, unless you have already: "the {port} is in use"' in check.words
    assert (then, report.findings[0].kind) == (UP, "manual")


def test_a_refusal_does_not_displace_a_repair(well):
    seen = with_facts(during(well, Operation.RESTART, 3), 1, unit_file="")
    check, *others = fix.steps_of(analyze(replace(seen, refusals={"etcd-3": "no"})))
    assert (check.action, others) == (Action.DECIDE, [Edit("etcd_repair", 1, "etcd-1"), UP])


def test_a_refusal_does_not_hold_back_the_update_that_takes_a_destroy_back(well):
    seen = replace(during(well, Operation.DESTROY), refusals={"etcd-1": "no"})
    assert fix.steps_of(analyze(seen)) == (UP,)


def test_the_refusal_of_an_edit_that_was_undone_is_not_reported(well):
    assert analyze(replace(well, refusals={"etcd-1": "no"})).findings == ()


def test_only_a_restore_is_advised_for_an_only_member_without_data():
    seen = during(healthy_cluster(1), Operation.REPAIR, 1)
    seen = with_facts(silent(seen, 1), 1, stage="none", data="none", unit="inactive")
    (steps,) = (finding.steps for finding in analyze(seen).findings if finding.steps)
    assert steps[0].parameter == "etcd_restore"


def test_no_repair_is_advised_for_lost_data_while_the_others_have_no_quorum(well):
    seen = with_facts(silent(off(well, 3), 2), 2, stage="lost", data="none", unit="failed")
    assert list(formats.edits(analyze(with_status(seen, 1, **NO_LEADER)))) == []


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("unit", ["inactive", "activating"])
def test_an_update_that_ended_while_its_member_was_stopped_is_run_again(count, unit):
    seen = during(healthy_cluster(count), Operation.RESTART, 1)
    report = analyze(with_facts(silent(seen, 1), 1, unit=unit))
    assert (report.findings[0].key, report.findings[0].steps) == ("restart-unfinished", (UP,))


def test_a_stopped_member_in_half_a_restart_gets_the_command_that_starts_it(well):
    seen = with_facts(
        silent(during(well, Operation.RESTART, 2, 3), 1), 1, unit="inactive", data="whole"
    )
    update, unit, _ = analyze(seen).findings
    assert "while a voter is down: run `systemctl start etcd` on etcd-1; to take" in update.message
    assert "`systemctl start etcd` on its node" in unit.message
    assert unit.steps == (Edit("etcd_repair", 1, "etcd-1"), UP)
    for facts in ({"crash": "panic"}, {"is_fenced": True}, {"data": "none"}):
        assert "systemctl start" not in str(analyze(with_facts(seen, 1, **facts)).findings)
    assert "gone for good" in analyze(off(seen, 2)).findings[0].message


def test_a_member_that_has_restarted_with_a_new_ca_waits_for_the_same_update(well):
    report = analyze(booted(during(well, Operation.CA_ROTATION, 2, 3), 1))
    assert report.findings[0].steps == (UP,)


@pytest.mark.parametrize("away", [(), (5,)])
def test_half_a_higher_quota_is_finished_while_nospace_is_raised(away):
    seen = with_nospace(off(during(healthy_cluster(5), Operation.RESTART, 2), *away))
    assert analyze(seen).findings[0].steps != (UP,)
    assert analyze(with_status(seen, 2, quota=1 << 20)).findings[0].steps == (UP,)


def test_what_only_a_node_shows_is_a_note_and_explains_nothing(well):
    seen = with_facts(with_members(well, *well.status.members[:2]), 3, under_way=("shrink",))
    assert findings(seen) == [
        ("shrink-unfinished", "etcd-3", "manual"),
        ("not-a-member", "etcd-3", "rejoin"),
    ]
    assert analyze(seen).findings[0].note


@pytest.mark.parametrize(
    "operation",
    [Operation.RESTART, Operation.UPGRADE, Operation.CA_ROTATION, Operation.PASSWORD_ROTATION],
)
def test_an_update_that_has_failed_at_a_handed_back_member_is_not_repeated(well, operation):
    seen = during(well, operation, 1, 2, 3, is_adopted=True)
    seen = replace(seen, facts={**seen.facts, "etcd-1": Facts("", "", "none", data="whole")})
    steps = fix.steps_of(analyze(seen))
    assert ([step.instance for step in steps], steps[-1]) == (["etcd-2", "etcd-3", ""], DESTROY)


def test_the_update_that_lifts_the_safeguard_may_fail_at_a_handed_back_member(well):
    seen = during(well, Operation.RESTART, 1, 2, 3, is_adopted=True)
    facts = {**seen.facts, "etcd-1": Facts("", "", "none", data="whole")}
    seen = replace(seen, cluster=replace(seen.cluster, blocks_destroy=True), facts=facts)
    finding = analyze(seen).findings[0]
    assert finding.steps[:2] == (Edit("etcd_safeguard", False), UP)
    assert "until the status no longer asks for it, even if it fails at etcd-1" in finding.message


def test_a_member_that_was_handed_back_is_not_taken_for_a_reinstalled_one(well):
    members = tuple(replace(member, is_adopted=True) for member in well.cluster.members)
    bare = {**well.facts, "etcd-1": Facts("", "", "none", data="whole")}
    adopted = replace(well, cluster=replace(well.cluster, members=members), facts=bare)
    (finding,) = analyze(adopted).findings
    assert finding.key == "hand-back-unfinished"
    line = "etcd-node hand-back --cluster etcd --name {} --yes"
    on_nodes = [Command(line.format(name), name) for name in ("etcd-2", "etcd-3")]
    assert finding.steps == (*on_nodes, DESTROY)
    assert findings(replace(well, facts=bare)) == [("reinstalled", "etcd-1", "repair")]

    (finding,) = analyze(
        replace(adopted, cluster=replace(adopted.cluster, blocks_destroy=True))
    ).findings
    assert finding.steps == (Edit("etcd_safeguard", False), UP, *on_nodes, DESTROY)
    assert "to finish it, set etcd_safeguard: false, and run" in finding.message

    emptied = off(adopted, 2)
    emptied = replace(emptied, facts={**bare, "etcd-2": Facts("", "", "none", data="none")})
    first, *others = analyze(emptied).findings
    assert (first.steps[0].action, first.steps[0].instance) == (Action.USE_FORMER_TOOL, "etcd-2")
    assert first.steps[1:] == (on_nodes[1], DESTROY)
    assert [each.key for each in others] == ["no-answer"]

    grown = (*members[:2], replace(members[2], is_adopted=False))
    (finding,) = analyze(replace(adopted, cluster=replace(well.cluster, members=grown))).findings
    assert "remove etcd-3, which no former unit can run" in finding.message
    assert finding.steps[1:] == (UP, on_nodes[0], DESTROY)

    _, alarm = analyze(with_nospace(adopted)).findings
    assert [step.action for step in alarm.steps] == [Action.MAKE_ROOM]

    shared = replace(adopted, cluster=replace(adopted.cluster, shares_stack=True))
    assert DESTROY not in analyze(shared).findings[0].steps


@pytest.fixture(scope="module")
def destroyed():
    """The cluster after each resource that a destroy deletes, from the first rollout on."""
    state = exported(cluster(3))
    order = [key for layer in layers(record(cluster(3), waits=False)) for key in layer]
    first = next(index for index, (_, name) in enumerate(order) if name.endswith("-rollout"))
    last = max(index for index, (_, name) in enumerate(order) if name.endswith("-agent"))
    clusters = {}
    for index in range(first, last + 1):
        gone = tuple(f"{kind}::{name}" for kind, name in order[: index + 1])
        left = [each for each in state["resources"] if not each["urn"].endswith(gone)]
        (clusters[order[index][1]],) = desired.read({"resources": left}, "test")
    return clusters


def test_a_cluster_that_serves_after_half_a_destroy_is_shown_with_its_health(well, destroyed):
    serving = [each for each in destroyed.values() if all(m.is_installed for m in each.members)]
    assert len(serving) > 15
    for each in serving:
        assert (each.ca, each.root_passwords) == (well.cluster.ca, (PASSWORD,))
        assert [member.login for member in each.members] == [m.login for m in well.cluster.members]
        report = analyze(replace(well, cluster=each))
        assert formats.verdict(report) == (
            "needs attention. 3 of 3 voters healthy (quorum 2); 1 may fail; unfinished: destroy"
        )
        (finding,) = report.findings
        assert finding.steps == (UP,)
        assert "to finish it, run `etcd-cluster destroy`" in finding.message


def test_a_dead_machine_that_the_state_lacks_is_not_called_uninstalled(well, destroyed):
    report = analyze(off(replace(well, cluster=destroyed["etcd-1-node"]), 1))
    (finding,) = report.findings
    assert "uninstalled" not in finding.message
    start, update = fix.steps_of(report)
    assert (start.action, start.instance, update) == (Action.START_MACHINE, "etcd-1", UP)
    assert "etcd_seq: 1, etcd_lost: true" in formats.as_text([report], width=100, colour=False)
    assert finding.alternative.steps == (DESTROY,)


def test_a_node_that_the_state_lacks_is_asked_whether_it_is_uninstalled(well, destroyed):
    seen = replace(silent(well, 1), cluster=destroyed["etcd-1-node"])
    assert seen.cluster.members[0].login == well.cluster.members[0].login
    bare = Facts("", "", "none", data="none")
    report = analyze(replace(seen, facts={**seen.facts, "etcd-1": bare}))
    assert fix.steps_of(report) == (Edit("etcd_rejoin", 1, "etcd-1"), UP)


@pytest.mark.parametrize(
    ("last", "edits"), [("etcd-1-guard", [Edit("etcd_repair", 1, "etcd-1")]), ("etcd-1-node", [])]
)
def test_an_uninstalled_member_that_has_its_data_does_not_rejoin(well, destroyed, last, edits):
    seen = replace(silent(well, 1), cluster=destroyed[last])
    bare = Facts("", "", "none", data="whole")
    report = analyze(replace(seen, facts={**seen.facts, "etcd-1": bare}))
    assert fix.steps_of(report) == (*edits, UP)


def test_a_destroy_that_has_erased_all_members_is_undone_with_a_final_snapshot(well, destroyed):
    seen = replace(well, cluster=destroyed["etcd-1-guard"], status=ClusterStatus(error="none"))
    for seq in (1, 2, 3):
        seen = with_facts(silent(seen, seq), seq, stage="none", data="none", owner="", unit="")
    report = analyze(seen)
    copy, *others = fix.steps_of(report)
    assert "final snapshot" in copy.words
    assert others == [Edit("etcd_restore", {"from": "./final.db", "number": 1}), UP]
    assert report.findings[0].alternative.steps == (DESTROY,)


@pytest.mark.parametrize("last", ["etcd-1-guard", "etcd-1-node"])
def test_no_destroy_is_advised_for_a_stack_with_other_clusters(well, destroyed, last):
    seen = replace(well, cluster=replace(destroyed[last], shares_stack=True))
    finding = analyze(seen).findings[0]
    assert DESTROY.line not in finding.message
    assert finding.steps[0] != UP


def test_a_member_whose_node_confirms_its_uninstall_rejoins_while_the_others_serve(well, destroyed):
    seen = replace(well, cluster=destroyed["etcd-1-guard"])
    finding = analyze(with_facts(silent(seen, 2), 2, stage="none", data="none")).findings[0]
    assert "has uninstalled etcd-2" in finding.message
    assert finding.steps == (Edit("etcd_rejoin", 1, "etcd-2"), UP)
    assert finding.alternative.steps == (DESTROY,)
    assert analyze(seen).findings[0].steps == (UP,)


def test_a_destroy_that_has_deleted_the_certificates_is_not_taken_for_a_creation(destroyed):
    last = replace(destroyed["etcd-3-agent"], missing=(("", "it has no client certificate yet"),))
    report = analyze(Observation(last, {}, ClusterStatus(), {}, 0))
    assert formats.verdict(report).startswith("DESTROY UNFINISHED")
    assert [finding.steps for finding in report.findings] == [(DESTROY,)]


def test_a_machine_that_is_off_is_named_before_the_cluster_is_formed(well):
    unformed = replace(well.cluster, missing=(("etcd-3", "it has no certificate yet"),))
    report = analyze(Observation(unformed, {}, ClusterStatus(), {"etcd-3": "timed out"}, 0))
    assert [each.key for each in report.findings] == ["not-inspected", "not-formed"]
    assert report.findings[0].steps[0].action is Action.START_MACHINE


def test_a_refusal_comes_before_the_same_destroy(well):
    seen = replace(during(well, Operation.DESTROY), refusals={"etcd-1": "no"})
    check, then = analyze(seen).findings[0].alternative.steps
    assert 'the destroy fail on etcd-1, unless you have already: "no"' in check.words
    assert then.line == "etcd-cluster destroy"
