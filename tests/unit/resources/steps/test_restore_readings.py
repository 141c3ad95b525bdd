"""What the program asks the nodes about Patroni for a restore."""

import asyncio
import json
from dataclasses import replace
from types import SimpleNamespace

import pulumi
import pytest

from etcd_component.model import Client, Permission, Restore
from etcd_component.observe.restore.restore_scopes import with_scopes
from etcd_component.preview.changes.restore import describe_replacement
from etcd_component.resources.engine import ordering
from etcd_component.resources.steps.restore_readings import pass_to_seed, transfer
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.etcd import databases
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.real_run import real_capabilities
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import record_of, state_after


@pytest.fixture
def calls(monkeypatch):
    """The words and the input of each command. The third node does not answer."""
    made, silent = [], cluster(3).instances[2].node.login

    def run_agent(login, words, _, stdin):
        if login == silent:
            raise InspectionError("timed out")
        made.append((words, stdin))
        scopes = dict.fromkeys(("scopes", "current"), ("/pg/now/",))
        return json.dumps({"reading": {"config": "secret"}, **scopes})

    answer_calls(monkeypatch, run_agent)
    return made


def test_the_seed_gets_the_readings_that_exist_on_its_standard_input(calls):
    seed, *others = cluster(3).instances
    assert transfer(others, seed, "owner", 1) == ["etcd-3: timed out"]
    words, stdin = calls[-1]
    assert (words[0], json.loads(stdin)) == ("restore-receive", [{"config": "secret"}])
    assert "secret" not in " ".join(words)


@pytest.mark.parametrize(
    ("failed", "owner", "commands"),
    [
        ([], "owner", ["restore-read", "restore-receive"]),
        (["etcd-2-restore-stop"], "owner", []),
        ([], None, []),
    ],
)
def test_keys_are_passed_on_only_after_all_stops_and_with_a_known_owner(
    calls, monkeypatch, failed, owner, commands
):
    """A member that has not stopped still takes writes, so its keys would not be the last."""
    monkeypatch.setattr(ordering, "find_unfinished", lambda _: pulumi.Output.from_input(failed))

    async def update():
        context = SimpleNamespace(
            cluster=cluster(2),
            capabilities=real_capabilities(),
            owner=pulumi.Output.from_input(owner),
        )
        await pass_to_seed(context, context.cluster.instances[0], 1, []).future()

    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        runner.run(update())
    assert [words[0] for words, _ in calls] == commands


@pytest.mark.usefixtures("calls")
def test_the_preview_names_the_scopes_of_the_nodes_and_of_the_source(tmp_path):
    file = tmp_path / "old.db"
    file.write_bytes(databases.snapshot(keys={"/pg/old/initialize": "7589012345678901234"}))
    previous = record_of(state_after(recorded(cluster(3))))
    model = with_scopes(plan_of(previous, cluster(3, restore=Restore(1, file=str(file)))), None)
    text = previewed(plan_of(previous, model))
    assert "keys in /pg/now/, /pg/old/ and any other scope do NOT GO BACK IN TIME" in text
    assert "locks and keys on a lease return for one TTL" in text
    assert "THE ELECTION IS BLOCKED in /pg/old/, whose" in text
    assert "`etcd-cluster status` says how to name the leader" in text


@pytest.mark.usefixtures("calls")
@pytest.mark.parametrize(
    ("is_new", "lost", "is_blocked"), [(False, (), False), (False, (2,), True), (True, (), True)]
)
def test_the_preview_names_a_block_unless_most_voters_have_the_keys(is_new, lost, is_blocked):
    previous = LastUpdate() if is_new else record_of(state_after(recorded(cluster(3))))
    client = Client("pg", "patroni", Permission("readwrite", "prefix", "/pg/later/"))
    model = cluster(3, restore=Restore(1, backup="latest"), clients=(client,))
    instances = tuple(replace(each, lost=each.seq in lost) for each in model.instances)
    model = with_scopes(plan_of(previous, replace(model, instances=instances)), None)
    text = previewed(plan_of(previous, model))
    assert ("THE ELECTION IS BLOCKED in /pg/later/ and /pg/now/," in text) == is_blocked
    assert ("how to name the leader" in text) == is_blocked


def previewed(plan):
    return describe_replacement(plan, plan.restore, [])
