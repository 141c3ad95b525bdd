"""Backups leave the nodes unencrypted only if the stack says so."""

import json
from dataclasses import replace

import pulumi
import pytest

from etcd_component import BackupArgs, EtcdCluster
from etcd_component.model import AgeKey, Backup, BackupTarget, Restore
from etcd_component.plan.checks import CheckStage, run_stages
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import in_run, refused
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, record, recorded
from tests.unit.helpers.state.states import NEW, created
from tests.unit.inventory.samples import ADDRESS, S3

FAR = BackupTarget("far", "s3", {"url": "https://s3.example.com", "bucket": "b"})
NAS = BackupTarget("nas", "sftp", {"host": "nas"})
PLAIN = Backup(targets=(FAR,))
ENCRYPTED = replace(PLAIN, key=AgeKey("age1a", "AGE-SECRET-KEY-1A"))
LATEST = Restore(1, "latest", backup="latest")
REFUSED, WARNED = ["refused"], ["warned"]


def verdicts(plan):
    checked = run_stages(plan, CheckStage.EDIT)
    return [
        "refused" if each.is_refusal else "warned"
        for each in (*checked.refusals, *checked.warnings)
        if each.code == "backups-unencrypted"
    ]


def edit(before, *after):
    return stack_plan_of(created(cluster(3, backup=before)), *after)


def with_lost_member(backup):
    return with_instance(cluster(3, backup=backup), 3, lost=True)


def test_a_target_off_the_nodes_needs_encryption():
    backup = Backup(targets=(FAR, *Backup().targets, NAS))
    (refusal,) = refused(NEW, cluster(backup=backup))
    assert refusal == Code("backups-unencrypted", targets="far and nas")
    assert str(refusal) == (
        "cluster etcd: backups would go to far and nas unencrypted, with every key and password"
        " hash; set etcd_backup.passphrase as a secret, and keep a copy outside the state. To"
        " keep them unencrypted, add `passphrase: false` to etcd_backup"
    )


@pytest.mark.parametrize(
    "backup",
    [
        Backup(),
        ENCRYPTED,
        replace(PLAIN, recipients=("age1a",)),
        replace(PLAIN, allows_plain=True),
    ],
)
def test_a_directory_a_key_or_false_is_admitted(backup):
    assert verdicts(stack_plan_of(NEW, cluster(backup=backup))) == []


def test_an_existing_stack_is_refused_and_false_changes_no_resource():
    before, after = cluster(3, backup=PLAIN), cluster(3, backup=replace(PLAIN, allows_plain=True))
    assert verdicts(edit(PLAIN, before)) == REFUSED
    assert verdicts(edit(PLAIN, after)) == []
    assert recorded(after).resources == recorded(before).resources


def test_a_restore_into_a_new_stack_needs_the_decision_too():
    for backup, expected in (PLAIN, REFUSED), (replace(PLAIN, allows_plain=True), []):
        assert verdicts(stack_plan_of(NEW, cluster(3, backup=backup, restore=LATEST))) == expected


@pytest.mark.parametrize(
    "after",
    [
        cluster(3, backup=PLAIN, restore=LATEST),
        cluster(3, backup=PLAIN, quota_bytes=16 * 1024**3),
        with_lost_member(PLAIN),
        with_instance(cluster(3, backup=PLAIN), 3, rejoin=1),
        with_instance(cluster(3, backup=PLAIN), 3, repair=1),
    ],
)
def test_a_recovery_is_refused_too(after):
    assert verdicts(edit(PLAIN, after)) == REFUSED


@pytest.mark.parametrize(
    ("before", "expected"),
    [(PLAIN, WARNED), (Backup(), REFUSED), (ENCRYPTED, REFUSED), (Backup(targets=(NAS,)), REFUSED)],
)
def test_an_idle_component_goes_on_unless_it_begins_a_leak(before, expected):
    stack = edit(before, cluster(3, backup=PLAIN))
    both = {**stack.previous.clusters, "other": stack.previous.cluster("etcd")}
    stack = replace(stack, previous=replace(stack.previous, clusters=both))
    assert verdicts(in_run(stack, whole_stack=False)) == expected


def test_a_destroy_or_a_refresh_that_runs_the_program_passes():
    assert verdicts(in_run(edit(PLAIN, cluster(3, backup=PLAIN)), is_update=False)) == []


def program(backup, **more):
    return lambda: EtcdCluster(
        "etcd", {"nodes": [{"seq": 1, "address": ADDRESS}], "backup": backup(), **more}
    )


TARGETS = {"far": S3 | {"credentials": "instance_role"}}


@pytest.mark.parametrize(
    "backup",
    [
        lambda: {"targets": TARGETS},
        lambda: {"targets": TARGETS, "passphrase": None},
        lambda: BackupArgs(targets=TARGETS, passphrase=None),
    ],
)
def test_none_is_an_omission_in_a_program(backup):
    advice = 'set `backup.passphrase` as a secret.* pass False or "false" as that argument'
    with pytest.raises(pulumi.RunError, match=f"to far unencrypted.*{advice}"):
        record(program=program(backup), before=NEW)


@pytest.mark.parametrize(
    "value",
    [lambda: False, lambda: "false", lambda: pulumi.Output.secret("false")],
)
def test_a_program_may_say_false(value):
    made = record(program=program(lambda: {"targets": TARGETS, "passphrase": value()}), before=NEW)
    (step,) = (each for each in made.resources.values() if each.name == "etcd-1-backup")
    assert json.loads(step.inputs["stdin"]["value"])["recipients"] == []


def test_a_secret_false_hides_no_word_of_a_message():
    def backup():
        return {"passphrase": pulumi.Output.secret("false")}

    with pytest.raises(pulumi.RunError, match="neither true nor false"):
        record(program=program(backup, safeguard="maybe"), before=NEW)
