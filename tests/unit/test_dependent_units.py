"""Each command names the units that depend on etcd's, and refuses only what would harm them."""

import json
import re
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component import agent
from etcd_component.advice.message import Message
from etcd_component.agent import commands
from etcd_component.agent.decide.node_state import NodeState
from etcd_component.agent.install import hand_back, uninstall
from etcd_component.agent.preflight import command as preflight
from etcd_component.agent.preflight import neighbours
from etcd_component.agent.report import facts
from etcd_component.agent.runtime import frame, markers
from etcd_component.agent.runtime.options import UninstallOptions
from etcd_component.agent.system import locking, systemd
from etcd_component.agent.system.waits import Waits
from etcd_component.cli.commands import inspect
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.review.reporter import Reporter
from etcd_component.shared.adoption.adoption_record import CLAIMED, FINISHED, NodeAdoption
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.status.analysis import analyze
from etcd_component.status.output.formats import as_text
from tests.support.instructions.dependents import patroni
from tests.unit.agent.adopting import join, switched
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.fake_system import system
from tests.unit.agent.installed import HAS_JOINED, member, stamp
from tests.unit.agent.leaving import THREE, leave_without
from tests.unit.cli.inspections import on
from tests.unit.helpers.agent_calls import facts_in
from tests.unit.helpers.etcd.running import found
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.adoption_site import site
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import plain_certificates, three, with_facts
from tests.unit.status.reports import finding_of

__all__ = ["machine", "member", "plain_certificates", "site", "switched", "system"]

NAMED = "patroni.service has Requires=etcd.service"
UNINSTALL = (commands.NODE, "uninstall", commands.COMMANDS["uninstall"])


def test_no_module_stops_or_restarts_etcd_together_with_its_dependents():
    job = r'systemd\.\w+\([^()]*"(?:stop|restart|try-restart|kill|--now)"[^()]*\bunit\)'
    modules = Path(agent.__file__).parent.rglob("*.py")
    sources = (file.read_text() for file in modules if file.parent.name != "monitor")
    assert [call for text in sources for call in re.findall(job, text) if "ALONE" not in call] == []


@pytest.mark.parametrize(
    ("listing", "has_joined", "kind"),
    [
        ("ConflictedBy", False, MachineFinding),
        ("ConflictedBy", True, Message),
        ("BoundBy", False, Message),
    ],
)
def test_the_preflight_refuses_only_a_new_member_in_conflict(machine, listing, has_joined, kind):
    machine.add_patroni(listing)
    subject = SimpleNamespace(paths=machine.paths, state=NodeState(), has_joined=has_joined)
    assert [*map(type, neighbours.dependent_units(subject))] == [kind]
    assert neighbours.dependent_units in preflight._CHECKS


def test_the_facts_include_dependents_of_the_former_unit(machine, monkeypatch):
    monkeypatch.setattr(systemd, "journal", lambda *_, **__: "")
    monkeypatch.setattr(facts, "_members", lambda *_: {})
    machine.configure()
    markers.note_adoption(machine.paths, NodeAdoption("ab", FINISHED, unit="old.service"))
    machine.add_patroni("RequiredBy")
    machine.add_patroni("ConsistsOf", "old.service")
    read = facts_in(json.dumps(facts.collect(machine.paths, ""))).dependents
    assert [each.cause for each in read] == [NAMED, "patroni.service has PartOf=old.service"]


def test_the_status_has_a_note_and_a_preview_a_warning(site):
    observation = with_facts(three(), 2, dependents=(patroni(),))
    finding = finding_of(observation, "dependent-unit")
    assert (finding.note, NAMED in finding.message) == (True, True)
    Reporter(EngineRun()).show_drift(stack_plan_of(None, cluster(3)), [analyze(observation)])
    assert f"etcd-2: {patroni()}" in site.printed


def test_the_status_prints_the_same_note_once():
    observation = three()
    for seq, setting in enumerate(["Requires", "PartOf", "Requires"], 1):
        observation = with_facts(observation, seq, dependents=(patroni(setting),))
    text = as_text([analyze(observation)], width=500, colour=False)
    notes = re.findall(r"- (.*): patroni.service has (\w+)", text)
    assert notes == [("etcd-1, etcd-3", "Requires"), ("etcd-2", "PartOf")]


def test_inspect_warns(monkeypatch, capsys):
    answers = [on("10.0.0.1", found(1, 1, dependents=(patroni(),)))]
    monkeypatch.setattr(inspect.connection_flags, "machines", lambda *_: ([], {}))
    monkeypatch.setattr(inspect, "inspect", lambda *_: answers)
    flags = dict.fromkeys(["ssh_user", "ssh_port", "ssh_key", "root_password_file"])
    assert inspect.run(["10.0.0.1"], ask_root_password=False, **flags) == 0
    assert f"warning: 10.0.0.1: {NAMED}" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("setting", "unit", "user", "harm"),
    [
        ("Requires", "old.service", "root", ""),
        ("BindsTo", "etcd.service", "etcd", ""),
        ("Requisite", "etcd.service", "root", ""),
        ("BindsTo", "etcd.service", "root", "would stop patroni.service"),
        ("BindsTo", "old.service", "etcd", "would stop patroni.service"),
        ("Requisite", "old.service", "etcd", "never runs after"),
    ],
)
def test_an_adoption_is_refused_only_if_it_does_harm(site, setting, unit, user, harm):
    site.run_on_all(unit=unit, user=user, dependents=(patroni(setting),))
    if harm:
        assert harm in site.refusal()
    else:
        site.review()
        assert f"etcd-1, etcd-2, etcd-3: {patroni(setting)}" in site.printed


def test_the_switch_sees_a_dependency_that_is_newer_than_the_claim(machine, switched):
    record = NodeAdoption("ab", CLAIMED, version="3.6.16", unit="old.service")
    markers.note_adoption(machine.paths, record)
    machine.add_patroni("BoundBy", "old.service")
    with pytest.raises(Refusal, match="is not adopted: patroni"):
        join(machine, 0xAB, "ab")


def test_a_hand_back_does_not_stop_a_bound_unit(member, monkeypatch):
    monkeypatch.setattr(locking, "hold", lambda *_: None)
    monkeypatch.setattr(hand_back, "_require_program", lambda *_: None)
    member.unit = replace(member.unit, active="inactive")
    markers.note_adoption(member.paths, NodeAdoption("ab", FINISHED, unit="old.service"))
    member.add_patroni("BoundBy")
    with pytest.raises(Refusal, match="is not handed back: patroni"):
        hand_back.hand_back(frame.Run(*UNINSTALL, UninstallOptions(), Waits()))


@pytest.mark.parametrize("listing", ["BoundBy", "PropagatesStopTo"])
def test_a_member_leaves_only_if_no_running_unit_ends_with_it(machine, monkeypatch, listing):
    machine.add_patroni(listing)
    with pytest.raises(Refusal, match="cannot leave: patroni"):
        leave_without(machine, monkeypatch, set(), {2: THREE})
    machine.dependencies["patroni.service"] = "ActiveState=inactive"
    assert "stop" in leave_without(machine, monkeypatch, set(), {2: THREE})


def test_an_uninstall_warns_of_what_cannot_start_again(member, capsys):
    member.add_patroni("RequiredBy")
    uninstall.run(frame.Run(*UNINSTALL, UninstallOptions(yes=True), Waits()))
    warning, *_, own = capsys.readouterr().out.splitlines()
    assert "Its data" in own
    assert warning.startswith(f"warning: {NAMED}, so its next start will fail")


@pytest.mark.parametrize("enabled", [False, True])
def test_only_the_agent_starts_a_member_that_is_stopped_for_a_restore(machine, enabled):
    machine.configure(HAS_JOINED)
    machine.have_data()
    markers.note_stopped_for_restore(machine.paths)
    machine.unit = replace(machine.unit, enabled=enabled)
    stamp(machine)
    assert [call[0] for call in machine.systemctl_calls] == ([] if enabled else ["stop"])
