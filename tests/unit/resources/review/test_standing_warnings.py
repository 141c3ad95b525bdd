"""Warnings that every run has do not distract from a restore."""

from dataclasses import replace

import pytest

from etcd_component.advice.message import Rank
from etcd_component.inventory.checks import client_advice
from etcd_component.model import Client, Permission, Restore
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.messages import display
from etcd_component.resources.review.reporter import Reporter
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import state_after

CLIENTS = tuple(
    Client(name, "patroni", Permission("readwrite", "prefix", f"/pg/{name}/")) for name in "ab"
)


@pytest.mark.parametrize("is_restoring", [False, True])
def test_the_advice_to_upgrade_waits_until_a_restore_is_over(monkeypatch, is_restoring):
    shown = []
    monkeypatch.setattr(display, "show", lambda message: shown.append(str(message)))
    restored = cluster(3, clients=CLIENTS, restore=Restore(1, file="a"))
    before = cluster(3, clients=CLIENTS) if is_restoring else restored
    plan = stack_plan_of(state_after(recorded(before)), restored)
    Reporter(EngineRun()).show_problems(run_stages(plan, CheckStage.ADVICE), CheckStage.ADVICE)
    assert ("lets a user read all keys" in " ".join(shown)) != is_restoring


def test_an_accepted_demotion_is_urgent_unlike_other_advice_on_the_inventory(monkeypatch):
    monkeypatch.setattr(display, "show", (shown := []).append)
    model = cluster(3, accept_demotion=("main",))
    plan = stack_plan_of(state_after(recorded(model)), model)
    advice = ("cluster etcd: " + each for each in client_advice.warnings(model.settings))
    configuration = replace(plan.configuration, warnings=(*advice, "it does not demote"))
    Reporter(EngineRun()).show_settings_warnings(replace(plan, configuration=configuration))
    assert [each.rank for each in shown] == [Rank.URGENT, Rank.MINOR]
