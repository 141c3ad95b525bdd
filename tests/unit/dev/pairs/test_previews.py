"""A preview is compared with what the update did."""

from dataclasses import replace

import pytest

from dev.driver.run import Outcome
from dev.pairs.previews import Look, about_refusal, left_out, made_up

BEFORE = Look(7, frozenset({"etcd-1", "etcd-2"}), {"etcd-1": 10, "etcd-2": 20})
RESTARTED = replace(BEFORE, processes={"etcd-1": 10, "etcd-2": 21})
GROWN = replace(BEFORE, members=BEFORE.members | {"etcd-3"})
SHRUNK = replace(BEFORE, members=frozenset({"etcd-1"}), processes={"etcd-1": 10})
ANOTHER = replace(RESTARTED, cluster_id=8)
JOINS = "Cluster etcd: etcd-3 (10.0.0.3) joins."
LEAVES = "etcd-2 (10.0.0.2) leaves cluster etcd; its data is deleted."
NEW = "Cluster etcd: a new cluster of etcd-1 and etcd-2."
REPLACED = "Cluster etcd: ALL DATA IS REPLACED by the snapshot."


@pytest.mark.parametrize(
    ("text", "after"),
    [
        ("Cluster etcd: etcd-2 gets a new configuration and restarts.", RESTARTED),
        (JOINS, GROWN),
        (LEAVES, SHRUNK),
        (NEW, ANOTHER),
        (REPLACED, ANOTHER),
    ],
)
def test_each_effect_must_be_announced(text, after):
    assert [*left_out(text, BEFORE, after), *made_up(text, BEFORE, after, 7)] == []
    assert [*left_out("Cluster etcd: etcd-1 restarts; etcd-2 starts to export.", BEFORE, after)]


@pytest.mark.parametrize("text", [JOINS, LEAVES, NEW, REPLACED])
def test_what_is_announced_must_happen(text):
    assert len([*made_up(text, BEFORE, BEFORE, 7)]) == 1


DONE, FAILED = Outcome(0, "Resources:\n    ~ 2 updated\n"), Outcome(1, "error: no")
USUAL = Outcome(0, "warning: cluster etcd: bcrypt-cost is low")
CREATES = " +  {} creating (0s)\nResources:\n    + 1 created\n"


@pytest.mark.parametrize(
    ("preview", "update", "has_trouble", "agree"),
    [
        (FAILED, FAILED, False, True),
        (FAILED, DONE, True, False),
        (FAILED, replace(DONE, status=1), False, False),
        (FAILED, Outcome(1, CREATES.format("pulumi:pulumi:Stack etcd-prod")), False, True),
        (FAILED, Outcome(1, CREATES.format("tls:index:PrivateKey etcd-ca")), False, False),
        (USUAL, FAILED, False, False),
        (USUAL, FAILED, True, True),
        (Outcome(0, "warning: the nodes will refuse this"), FAILED, False, True),
    ],
)
def test_preview_and_update_agree_about_a_refusal(preview, update, has_trouble, agree):
    assert (not [*about_refusal(preview, update, has_trouble=has_trouble)]) is agree
