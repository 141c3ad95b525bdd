"""Backups leave the nodes unencrypted only if the stack says so."""

import json
from dataclasses import replace

import pulumi
import pytest

from etcd_component import BackupArgs, EtcdCluster
from etcd_component.model import AgeKey, Backup, BackupTarget, Restore
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import PatroniView
from etcd_component.shared.patroni.scope import ScopesReading
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import cluster_at, with_instance
from tests.unit.helpers.plan.checking import having_seen, in_run, refused
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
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


def test_a_restore_into_a_new_stack_only_warns():
    assert verdicts(stack_plan_of(NEW, cluster(3, backup=PLAIN, restore=LATEST))) == WARNED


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
def test_a_recovery_only_warns(after):
    assert verdicts(edit(PLAIN, after)) == WARNED


@pytest.mark.parametrize(
    ("seen", "expected"),
    [
        ({}, REFUSED),
        ({"down": frozenset({"etcd-3"})}, WARNED),
        ({"has_new_root_password": True}, WARNED),
        (None, WARNED),
    ],
)
def test_a_removal_passes_if_it_may_be_a_recovery(seen, expected):
    views = {} if seen is None else {"etcd": PatroniView(ScopesReading(), **seen)}
    assert verdicts(having_seen(edit(PLAIN, cluster(2, backup=PLAIN)), patroni=views)) == expected


@pytest.mark.parametrize(("end", "expected"), [("2020", WARNED), ("2999", REFUSED)])
def test_the_renewal_of_an_expired_certificate_only_warns(end, expected):
    stack = edit(PLAIN, cluster(3, backup=PLAIN))
    (plan,) = stack.clusters
    issued = plan.previous.pki.certificates
    own = replace(issued["etcd-1"], end=f"{end}-01-01T00:00:00Z")
    pki = replace(plan.previous.pki, certificates={**issued, "etcd-1": own})
    plan = plan_of(replace(plan.previous, pki=pki), plan.cluster)
    assert verdicts(replace(stack, clusters=(plan,))) == expected


def test_the_backups_of_one_cluster_block_no_recovery_of_another():
    other = cluster_at("other", {1: 21}, backup=PLAIN)
    stack = stack_plan_of(created(other), cluster(3, restore=LATEST), other)
    assert verdicts(stack) == WARNED


@pytest.mark.parametrize("before", [Backup(), ENCRYPTED, Backup(targets=(NAS,))])
def test_an_edit_beside_a_recovery_begins_no_leak(before):
    assert verdicts(edit(before, with_lost_member(PLAIN))) == REFUSED


def test_a_restore_may_add_a_target_but_not_end_the_encryption():
    restoring = cluster(3, backup=PLAIN, restore=LATEST)
    assert verdicts(edit(Backup(), restoring)) == WARNED
    assert verdicts(edit(ENCRYPTED, restoring)) == REFUSED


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
