"""The closing Fix: it is for the cause, it works as printed, and following it ends all troubles."""

import ast
import itertools
import json
from dataclasses import replace
from typing import NamedTuple

import pytest

from etcd_component.advice.remedy import DEFRAG, UP, Action, Command, Edit, by_hand
from etcd_component.advice.terms import Terms
from etcd_component.cli.commands import status as command
from etcd_component.etcd_api.members import Member
from etcd_component.shared.diagnosis import causes
from etcd_component.shared.diagnosis.cause import DiagnosedCause
from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.shared.members.next_start import DATA, StartObstacle
from etcd_component.shared.operations.operations import Operation, Trouble
from etcd_component.shared.protocol.facts import BackupFacts
from etcd_component.status.analysis import analyze
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from etcd_component.status.triage import fix
from tests.unit.helpers.source_code import PACKAGE, parsed, walk
from tests.unit.status.observations import (
    NO_LEADER,
    NOW,
    during,
    off,
    plain_certificates,
    silent,
    with_facts,
    with_members,
    with_nospace,
    with_status,
)

__all__ = ["plain_certificates"]


def down(**facts):
    return lambda seen, seq: with_facts(silent(seen, seq), seq, **{"unit": "activating"} | facts)


def node(**facts):
    return lambda seen, seq: with_facts(seen, seq, **facts)


def member(**status):
    return lambda seen, seq: with_status(seen, seq, **status)


def no_login(seen, seq):
    return replace(seen, facts={**seen.facts, f"etcd-{seq}": "Permission denied (publickey)."})


def unresolved(seen, seq):
    return with_status(off(seen, seq), seq, error="no name", reached=False, is_unresolved=True)


def other_url(seen, seq):
    listed = [
        replace(each, peer_urls=("https://x:1",)) if each.id == seq else each
        for each in seen.status.members
    ]
    return replace(seen, status=replace(seen.status, members=tuple(listed)))


def full_of_data(seen, seq):
    quota = 8 * 1024**3
    return with_nospace(with_status(seen, seq, size=quota, in_use=quota))


class Fault(NamedTuple):
    show: object
    cures: tuple
    """Actions, parameters, and parts of command lines."""
    is_away: bool = False
    trouble: Trouble | None = None
    """If the probes see it."""


REPAIR, REJOIN = ("etcd_repair",), ("etcd_rejoin", "etcd_restore")
FAILING = BackupFacts("s3", 3600, 0, 0, 1, 0, "access denied")
FAULTS = {
    "off": Fault(off, (Action.START_MACHINE,), True),
    "stopped": Fault(down(unit="inactive"), (*REPAIR, "systemctl start"), True),
    "never ready": Fault(down(), (Action.LOOK,), True),
    "crashes": Fault(down(crash="boom", crash_kind="unknown"), (Action.LOOK,), True),
    "bad file": Fault(down(crash="boom", configuration="x"), REPAIR, True),
    "port in use": Fault(down(crash="address already in use"), (Action.OTHER,), True),
    "data lost": Fault(down(stage="lost", data="none"), REJOIN, True),
    "data broken": Fault(down(crash="tocommit", crash_kind="data"), REJOIN, True),
    "WAL deleted": Fault(
        node(stage="lost", start_obstacles=(StartObstacle(DATA, "gone"),)), REJOIN
    ),
    "unresolved": Fault(unresolved, (Action.MEND_NETWORK,), True),
    "unmounted": Fault(down(stage="lost", missing_mount="/data"), ("mount ",), True),
    "no leader": Fault(member(**NO_LEADER), (Action.LOOK,), True),
    "hangs": Fault(member(error="no answer", is_silent=True), (Action.LOOK,), True),
    "cut off": Fault(silent, (Action.MEND_NETWORK,), True, Trouble.CUT_OFF),
    "closed port": Fault(node(), (Action.OPEN_PORT,), False, Trouble.PEER_PORT_CLOSED),
    "shut out": Fault(down(), (Action.OPEN_PORT,), True, Trouble.PEER_PORT_CLOSED),
    "slow disk": Fault(member(applied=1), (Action.SPEED_UP_DISK,), False, Trouble.SLOW_DISK),
    "lag": Fault(member(applied=1), (Action.LOOK,)),
    "no login": Fault(no_login, (Action.LOOK,)),
    "disabled": Fault(node(is_enabled=False), REPAIR),
    "needs restart": Fault(node(runs_the_files=False), REPAIR),
    "expiring": Fault(member(expires=NOW + 60), (UP.line,)),
    "peer url": Fault(other_url, ("member update",)),
    "backups fail": Fault(node(backups=(FAILING,)), ("etcd-cluster backup",)),
    "nospace": Fault(lambda seen, _: with_nospace(seen), (DEFRAG.line,)),
    "full of data": Fault(full_of_data, ("etcd_quota",)),
}


@pytest.fixture
def report_of(well, monkeypatch):
    """The report about faults, which are given by the number of their member."""

    def report(faults, half_done=None):
        seen, found = during(well, half_done, 1) if half_done else well, []
        for seq, name in faults.items():
            fault, instance = FAULTS[name], f"etcd-{seq}"
            seen = fault.show(seen, seq)
            if fault.trouble:
                remedy = by_hand(fault.cures[0], f"mend {instance}", instance)
                type_ = FindingType(name, Section.OTHER, "")
                found.append(
                    DiagnosedCause(type_, name, remedy, instance, (instance,), fault.trouble)
                )
        if len(away(faults)) > 1:
            seen = replace(with_status(seen, 1, **NO_LEADER), status=ClusterStatus(error="none"))
        monkeypatch.setattr(causes, "RULES", (lambda _: found,))
        return analyze(seen)

    return report


def away(faults):
    return [name for name in faults.values() if FAULTS[name].is_away]


def cures(step, seq, fault):
    if step.instance not in {"", f"etcd-{seq}"}:
        return False
    if isinstance(step, Command):
        return any(isinstance(cure, str) and cure in step.line for cure in fault.cures)
    return (step.parameter if isinstance(step, Edit) else step.action) in fault.cures


def follow(steps, faults, half_done):
    """What is left afterwards. Fails at a step that a cluster would refuse, by rules of its own."""
    restarts = half_done is Operation.RESTART
    for step in steps:
        before = faults
        faults = {seq: name for seq, name in faults.items() if not cures(step, seq, FAULTS[name])}
        left = set(faults.values())
        cured = {name for seq, name in before.items() if seq not in faults}
        restarts |= "needs restart" in cured
        if isinstance(step, Edit):
            assert cured, "an edit without evidence"
            assert steps[-1] != step, "no update applies it"
            assert len(away(before)) <= {"etcd_rejoin": 1, "etcd_quota": 0}.get(step.parameter, 2)
            assert step.parameter != "etcd_restore" or not away(faults)
        elif step == UP:
            assert not any(FAULTS[name].trouble or name == "off" for name in left)
            assert not (half_done and "no login" in left)
            edits = [each for each in steps if isinstance(each, Edit)]
            is_full = left & {"nospace", "full of data"} and DEFRAG not in steps
            is_stuck = (half_done or restarts) and away(faults)
            if is_stuck or (restarts and is_full):
                # An update brings a member back before it gets to the step that is refused.
                assert edits, "the update is refused"
            else:
                half_done = None
        elif step == DEFRAG:
            assert not away(faults)
            assert left.isdisjoint({"full of data", "no login"})
    return faults, half_done


@pytest.mark.parametrize("half_done", [None, Operation.RESTART, Operation.PASSWORD_ROTATION])
def test_following_the_fix_ends_any_two_faults(report_of, half_done):
    """Each Fix leads to a smaller case of this test, so it ends with a healthy cluster."""
    pairs = itertools.combinations_with_replacement(FAULTS, 2)
    failures = []
    for names in (*pairs, *zip(FAULTS)):
        faults = dict(enumerate(names, 2))
        steps = fix.steps_of(report_of(faults, half_done))
        try:
            assert follow(steps, faults, half_done) != (faults, half_done), "it leads nowhere"
        except AssertionError as error:
            failures.append(f"{names}: {str(error).splitlines()[0]}: {steps}")
    assert not failures, "\n".join(failures)


def closing(report):
    return "Fix:" + formats.as_text([report], width=80, colour=False).partition("\nFix:")[2]


def test_an_update_that_a_cut_has_stopped_waits_for_the_network(report_of):
    report = report_of({3: "cut off"}, Operation.RESTART)
    assert report.findings[0].key == "cut off"
    assert Trouble.NO_SPARE_VOTER in report.situation.troubles
    assert [each.key for each in report.findings if each.own_steps] == ["cut off"]
    assert "pulumi up" not in formats.as_text([report], width=999, colour=False)
    assert closing(report) == "Fix: mend etcd-3.\n"


@pytest.mark.parametrize("name", ["never ready", "crashes", "no leader", "lag"])
def test_without_evidence_it_says_where_to_look(report_of, name):
    report = report_of({3: name})
    assert not any(each.steps or "address" in each.message for each in report.findings)
    assert closing(report) == (
        "Fix: on etcd-3 (10.10.10.12), look for the cause in `journalctl -u etcd -n 50`\n"
        "     and `etcd-node status`, as root.\n"
    )


def test_a_repair_that_needs_a_restart_waits_for_the_voters(report_of):
    assert list(formats.edits(report_of({2: "needs restart", 3: "off"}))) == []
    assert len(list(formats.edits(report_of({2: "needs restart", 3: "stopped"})))) == 2


def test_the_member_list_is_not_changed_without_a_quorum(well):
    stranger = Member(255, "", ("https://10.9.9.9:2380",), ())
    seen = with_facts(off(well, 2, 3), 1, members=(*well.status.members, stranger))
    report = analyze(replace(with_status(seen, 1, **NO_LEADER), status=ClusterStatus()))
    assert not any("etcdctl" in each.message for each in report.findings)


def test_a_new_machine_that_was_not_reached_yet_is_not_taken_for_off(well):
    seen = silent(during(well, Operation.GROW, 3, is_changing=True), 3)
    facts = {name: each for name, each in seen.facts.items() if name != "etcd-3"}
    seen = with_members(replace(seen, facts=facts), *well.status.members[:2])
    assert fix.steps_of(analyze(seen)) == (UP,)


def test_a_move_is_finished_although_the_former_address_is_silent(well):
    seen = off(during(well, Operation.MOVE, 3, is_changing=True, may_have_new_login=True), 3)
    assert fix.steps_of(analyze(seen)) == (UP,)


@pytest.mark.parametrize("seq", [2, 3])
def test_a_machine_that_is_off_is_started_before_a_move_is_finished(well, seq):
    seen = off(during(well, Operation.MOVE, 3, is_changing=True), seq)
    (step,) = fix.steps_of(analyze(seen))
    assert (step.action, step.instance) == (Action.START_MACHINE, f"etcd-{seq}")


def test_several_steps_are_numbered_in_the_words_of_the_reader(report_of):
    report = report_of({2: "full of data"})
    assert fix.steps_of(report) == (Edit("etcd_quota", "12GiB"), UP, DEFRAG)
    assert closing(report) == (
        "Fix:\n  1. Set this in the inventory:\n"
        "       etcd_quota: 12GiB\n  2. Run `pulumi up`.\n"
        "  3. Run `etcd-cluster defrag`.\n"
    )
    typed = replace(report, cluster=replace(report.cluster, terms=Terms.ARGUMENTS))
    assert '1. Set this in the program:\n       `quota="12GiB"`\n' in closing(typed)


def test_a_command_for_nodes_names_them_and_has_its_own_line(report_of):
    assert closing(report_of({2: "unmounted", 3: "unmounted"})) == (
        "Fix: run this as root on etcd-2 (10.10.10.11) and etcd-3 (10.10.10.12):\n\n"
        "    mount /data\n"
    )


@pytest.mark.parametrize(
    ("name", "selected", "line"),
    [
        ("expiring", "prod", "pulumi up"),
        ("expiring", "dev", "pulumi up --stack prod"),
        ("nospace", "dev", "etcd-cluster defrag prod --cluster etcd"),
        ("backups fail", "prod", "etcd-cluster backup --cluster etcd"),
        (
            "peer url",
            "dev",
            (
                'eval "$(etcd-cluster etcdctl prod --cluster etcd)" && etcdctl member update 2'
                " --peer-urls=https://10.10.10.11:2380"
            ),
        ),
    ],
)
def test_commands_reach_this_cluster_and_no_other(
    report_of, monkeypatch, capsys, name, selected, line
):
    report = report_of({2: name})
    report = replace(report, cluster=replace(report.cluster, shares_stack=True))
    monkeypatch.setattr(command, "status", lambda *_, **__: [report])
    monkeypatch.setenv("PULUMI_STACK", selected)
    command.run("prod", print_json=True, no_ssh=False)
    assert json.loads(capsys.readouterr().out)["clusters"][0]["fix"][-1]["line"] == line
    command.run("prod", print_json=False, no_ssh=False)
    printed = line.replace("pulumi", "etcd-cluster").replace("--stack ", "")
    assert printed in capsys.readouterr().out.splitlines()[-1]


@pytest.mark.parametrize("name", sorted(FAULTS.keys() - {"peer url"}))
def test_a_report_fits_80_columns(report_of, name):
    text = formats.as_text([report_of({3: name})], width=80, colour=False, is_terminal=True)
    assert max(map(len, text.splitlines())) <= 80, text
    assert "cert expires" in formats.as_text([report_of({3: name})], width=80, colour=False)


def test_a_healthy_cluster_has_no_fix(report_of):
    assert fix.steps_of(report_of({})) == ()


def test_a_stopped_member_that_holds_an_update_back_is_simply_started(report_of):
    report = report_of({3: "stopped"}, Operation.RESTART)
    assert fix.steps_of(report) == (Command("systemctl start etcd", "etcd-3"),)


def test_every_problem_in_the_source_has_a_remedy():
    """Each exception follows from lost data, a lost quorum or an alarm, which have the remedy."""
    without = [
        (path.name, ast.unparse(call.args[0]))
        for path in (PACKAGE / "status").rglob("*.py")
        if "status.results import" in path.read_text()
        for call in walk(parsed(path.read_text()))
        if isinstance(call, ast.Call) and getattr(call.func, "id", "") == "StatusFinding"
        if len(call.args) < 3
        and {"note", "remedy", "alternative"}.isdisjoint(each.arg for each in call.keywords)
    ]
    assert sorted(without) == [
        ("etcd_faults.py", "NO_WRITES"),
        ("etcd_faults.py", "kind"),
        ("missing_keys.py", "UNREADABLE"),
        ("units.py", "UNIT_DOWN"),
    ]


def test_the_machines_of_a_lost_majority_come_before_a_cause_on_the_survivor(report_of):
    steps = fix.steps_of(report_of({1: "slow disk", 2: "off", 3: "off"}))
    assert [step.action for step in steps] == [Action.START_MACHINE] * 2


def test_a_member_that_hangs_gets_time_to_recover_from_a_cut(report_of):
    assert "check again in two minutes.\n  2. On etcd-3" in closing(report_of({3: "hangs"}))
