"""A preview on a state that is older than the nodes says what the update will really do."""

import ssl
from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component import render
from etcd_component.advice.remedy import Edit, steps
from etcd_component.model import Backup, InvalidInventory, Restore
from etcd_component.observe.restore.restore_progress import with_progress
from etcd_component.observe.restore.restore_source import locate
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import PatroniView
from etcd_component.preview.already_done import remark
from etcd_component.preview.changes.clients import notices
from etcd_component.preview.changes.summary import summarize
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.review.reporter import Reporter, _find_restarted_members
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import client
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired, nodes
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.demotions import scope
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import OWNER, cluster, recorded
from tests.unit.helpers.state import half_done
from tests.unit.helpers.state.exported import state_after
from tests.unit.status.observations import (
    exported,
    healthy,
    listed_member,
    member_status,
    with_facts,
    with_members,
)

LATEST = Restore(1, "latest", backup="latest")
NOT_YET = Facts(OWNER, "", "joined")
DONE, RESET = replace(NOT_YET, restored=1), Facts(OWNER, "", "not-joined", restored=1)


def older():
    return state_after(recorded(cluster(3, backup=Backup())))


def summary(model):
    return summarize(stack_plan_of(older(), model)).text


@pytest.fixture
def restoring(monkeypatch, tmp_path):
    """The cluster with a pending restore, after its nodes have answered so."""
    monkeypatch.setattr(client, "prepare", lambda login, _: int(login.host[-1]))

    def ask(*answers, wanted=LATEST):
        monkeypatch.setattr(nodes, "inspect", lambda _cluster, _data, index: answers[index])
        model = cluster(3, backup=Backup(), restore=wanted)
        model, behind = with_progress(plan_of(older(), model), tmp_path)
        plan = having_seen(stack_plan_of(older(), model), not_restored=behind)
        Reporter(EngineRun()).show_problems(
            run_stages(plan, CheckStage.OBSERVED), CheckStage.OBSERVED
        )
        return model

    return ask


def test_a_restore_that_all_nodes_have_done_replaces_nothing_and_needs_no_backup(
    restoring, tmp_path
):
    model = restoring(DONE, DONE, replace(DONE, restored=3))
    assert summary(model) == (
        "Cluster etcd: restore 1 is NOT REPEATED, because it is over on etcd-1, etcd-2 and etcd-3"
        " (another needs etcd_restore.number: 4); the current data stays, and only the state is"
        " brought up to date."
    )
    assert locate(plan_of(older(), model), tmp_path) is None


@pytest.mark.parametrize("answers", [(DONE, DONE, DONE), (DONE, RESET, NOT_YET), (NOT_YET,) * 3])
def test_only_a_restore_that_will_replace_the_data_asks_for_a_pause(restoring, answers):
    plan = plan_of(older(), restoring(*answers))
    (notice,) = notices(plan, is_preview=True, seen=PatroniView(ScopesReading((scope(),))))
    assert ("`patronictl pause" in notice.text) == (DONE not in answers)


@pytest.mark.parametrize("first", [NOT_YET, RESET, "no answer", Facts("", "", "none")])
def test_a_restore_goes_on_from_the_node_that_serves_its_data(restoring, first):
    model = restoring(first, DONE, NOT_YET)
    assert plan_of(older(), model).restore.seed == "etcd-2"
    assert "ALL DATA" not in summary(model)
    assert "any data aside and join" in summary(model)


@pytest.mark.parametrize("answer", [NOT_YET, "no answer", replace(DONE, owner="another stack")])
def test_a_restore_that_no_node_has_done_replaces_all_data(restoring, answer):
    assert "ALL DATA IS REPLACED" in summary(restoring(answer, answer, answer))


def test_a_survivor_that_missed_the_restore_starts_no_second_cluster(restoring):
    with pytest.raises(InvalidInventory, match="cannot begin with etcd-1") as refused:
        restoring(NOT_YET, DONE, DONE, wanted=Restore(1, "etcd-1", survivor="etcd-1"))
    assert steps(refused.value.errors[0].fix) == (Edit("etcd_restore.number", 2),)


@pytest.fixture
def observation(monkeypatch):
    monkeypatch.setattr(ssl, "PEM_cert_to_DER_cert", str.encode)
    (declared,) = desired.read(exported(cluster(3)), "test")
    return healthy(declared)


def corrected(model, observation):
    text = remark(plan_of(state_after(recorded(cluster(3))), model), analyze(observation))
    return text.removeprefix("cluster etcd: the nodes are ahead of the state: ")


@pytest.mark.parametrize(
    "model",
    [cluster(2), cluster(4), cluster(3, log_level="warn"), with_instance(cluster(3), 1, rejoin=1)],
    ids=["leave", "join", "restart", "rejoin"],
)
def test_a_change_that_the_nodes_lack_is_not_corrected(observation, model):
    assert corrected(model, observation) == ""


def test_a_member_that_runs_with_the_declared_files_does_not_restart(observation):
    model = cluster(3, log_level="warn")
    for seq, runs in ((1, True), (2, False)):
        settings = render.etcd_config(model, model.instances[seq - 1])
        observation = with_facts(observation, seq, settings=settings, runs_the_files=runs)
    assert corrected(model, observation) == (
        "etcd-1 runs with the declared version and files already, and does not restart"
    )


def test_members_have_joined_left_and_rejoined_already(observation):
    model = with_instance(cluster(4), 1, rejoin=1)
    model = replace(model, instances=tuple(each for each in model.instances if each.seq != 3))
    fourth = desired.read(exported(cluster(4)), "test")[0].members[3]
    members = [*observation.cluster.members[:2], fourth]
    observation = with_members(with_facts(observation, 1, rejoin=1), *map(listed_member, members))
    statuses = {**observation.members, fourth.client_url: member_status(fourth)}
    assert corrected(model, replace(observation, members=statuses)) == (
        "etcd-4 is a member already, and restarts if it runs with outdated files; etcd-3 has left"
        " already; etcd-1 has rejoined already, and keeps its data"
    )


@pytest.mark.parametrize(
    ("upgraded", "expected"),
    [
        ((), "etcd-1, etcd-2 and etcd-3 are upgraded from etcd 3.6.14 to 3.7.3 (after a snapshot)"),
        ((1,), "etcd-2 and etcd-3 are upgraded from etcd 3.6.14 to 3.7.3 and restart"),
        ((1, 2), "etcd-3 is upgraded from etcd 3.6.14 to 3.7.3 and restarts"),
    ],
)
def test_a_resumed_upgrade_names_only_the_members_that_are_left(observation, upgraded, expected):
    """Their rollouts have run, but the update was killed before it recorded them."""
    model, before = cluster(3, version="3.7.3"), half_done.exported(cluster(3))
    points = dict(half_done.interrupted(before, half_done.exported(model, before)))
    for seq in upgraded:
        settings = render.etcd_config(model, model.instances[seq - 1])
        observation = with_facts(observation, seq, version="3.7.3", settings=settings)
    previous = points["after etcd-3-config"]
    observer = SimpleNamespace(reports=lambda: [analyze(observation)])
    plan = stack_plan_of(previous, model)
    text = summarize(plan, up_to_date=_find_restarted_members(plan, observer)).text
    assert text.startswith(f"Cluster etcd: {expected}")
