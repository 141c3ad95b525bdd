"""Random walks consist of possible steps, and can be repeated from a file."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from dev.walk import incidents
from dev.walk.model import Cluster
from dev.walk.operations import BY_NAME, SPACE
from dev.walk.operations.base import REASONS, Source
from dev.walk.steps import Step, Walk
from dev.walk.story import story
from etcd_component.etcd_api.versions import minor_of
from tests.unit.dev.walk.drawing import ADDRESSES, walked

CHECKOUT = Path(__file__).parents[4]
SAVED = [*sorted(CHECKOUT.glob("tests/live/walks/*.json")), CHECKOUT / "dev/walk/space.json"]


@pytest.mark.parametrize("seed", range(20))
def test_a_cluster_always_has_voters_and_one_node_for_each_member(seed: int) -> None:
    for cluster, _, plan in walked(seed, 200):
        assert cluster.voters
        if not plan.refused:
            nodes = [host.node for host in plan.after.hosts.values()]
            assert len(set(nodes)) == len(nodes)
            assert set(nodes) <= set(range(5))
            assert max(plan.after.hosts) <= plan.after.last


def test_walks_stay_mostly_at_three_voters_or_more():
    walks = [
        [len(cluster.voters) for cluster, _, _ in walked(seed, 40, Random(f"adoptions {seed}"))]
        for seed in (902811, *range(200))
    ]
    shares = [sum(voters >= 3 for voters in walk) / len(walk) for walk in walks]
    assert min(shares) > 0.5
    assert sum(shares) / len(shares) > 0.8
    assert {voters for walk in walks for voters in walk} == {1, 2, 3, 4, 5}


def test_every_operation_and_every_refusal_is_drawn() -> None:
    drawn = [(step, plan) for seed in range(150) for _, step, plan in walked(seed, 100)]
    assert {step.operation for step, _ in drawn} == set(BY_NAME) - {"lose-state", *SPACE}
    assert {plan.refused for _, plan in drawn if plan.refused} == set(REASONS)


def test_a_new_stack_counts_restores_rejoins_and_repairs_anew() -> None:
    steps = [each for seed in range(10) for each in walked(seed, 100, Random(seed))]
    lost = [(before, plan.after) for before, _, plan in steps if plan.loses_state]
    assert any(before.restores for before, _ in lost)
    for _, after in lost:
        assert not after.restores
        assert "etcd_restore" not in after.variables
        assert not any(host.rejoin or host.repair or host.lost for host in after.hosts.values())


def test_other_operations_and_every_cure_meet_the_timers() -> None:
    steps = [each for seed in range(10) for each in walked(seed, 100, Random(seed))]
    timed = [step for before, step, _ in steps if before.defrag]
    assert {step.operation for step in timed} >= {*SPACE, "restore-backup", "grow", "destroy"}
    cures = {step.arguments["cure"] for step in timed if step.operation == "fill-up"}
    assert cures == {"less data", "more quota", "timers"}
    assert any(before.defrag and not plan.after.defrag for before, _, plan in steps)


def test_some_walks_begin_with_a_cluster_of_pigsty() -> None:
    walk = Walk(1, 3, "3.6.16", watchable=False, release="0.2")
    drawn = {walk.perhaps_adopted(Random(seed)) for seed in range(20)}
    assert drawn == {walk, replace(walk, adopted=True, release="")}


def test_no_walk_begins_with_a_release_that_can_damage_its_new_cluster() -> None:
    walks = [Walk.begin(seed, Random(seed), watchable=False) for seed in range(100)]
    starts = {(minor_of(walk.version), walk.release) for walk in walks if walk.release}
    assert starts == {("3.5", "0.3"), ("3.6", "0.2"), ("3.7", "0.2")}


def test_the_same_seed_draws_the_same_walk() -> None:
    assert list(walked(3, 100)) == list(walked(3, 100))


def test_a_walk_can_be_read_back_from_its_file(tmp_path: Path) -> None:
    walk = Walk.begin(5, Random(5), watchable=False)
    walk = replace(walk, steps=tuple(step for _, step, _ in walked(5, 100)))
    file = tmp_path / "walk.json"
    walk.write(file)
    assert Walk.read(file) == walk


def test_a_walk_without_steps_can_be_written(tmp_path: Path) -> None:
    walk = Walk.begin(5, Random(5), watchable=False)
    walk.write(tmp_path / "walk.json")
    assert Walk.read(tmp_path / "walk.json") == walk


def test_a_step_that_is_no_longer_possible_has_no_plan() -> None:
    cluster = Cluster({}, {"etcd_cluster": "etcd"}).adding(0)
    assert Step("shrink", {"seqs": [1]}).plan(cluster) is None
    assert Step("grow", {"nodes": [0]}).plan(cluster) is None


def test_no_state_from_before_the_monitor_is_restored():
    plain = Cluster({}, {"etcd_cluster": "etcd"}).adding(0)
    watched = replace(plain, watched=True)
    assert Step("restore-state").plan(replace(watched, before=plain)) is None
    assert Step("restore-state").plan(replace(watched, before=watched))


def test_the_story_has_each_edit_as_a_diff() -> None:
    step = Step("grow", {"nodes": [3]})
    text = story(Walk(1, 1, "3.6.16", watchable=False, steps=(step,)), ADDRESSES)
    assert "+      10.10.9.13:\n+        etcd_seq: 2\n" in text
    assert text.endswith("pulumi up\n")


def test_short_walks_meet_every_incident_and_every_source_of_a_restore():
    plans = [plan for seed in range(40) for _, _, plan in walked(seed, 8)]
    plans += [plan for seed in range(10) for _, _, plan in walked(seed, 8, Random(seed))]
    assert {plan.incident.kind for plan in plans if plan.incident} == set(incidents.KINDS)
    assert {plan.restores for plan in plans if plan.restores} == set(Source)


@pytest.mark.parametrize("file", SAVED, ids=lambda file: file.stem)
def test_no_step_of_a_saved_walk_is_skipped(file):
    walk = Walk.read(file)
    text = story(walk, ADDRESSES)
    for number, step in enumerate(walk.steps, start=1):
        assert f"\n{number}. {step.operation}\n" in text
