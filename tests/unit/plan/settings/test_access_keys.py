"""The access key of an S3 target may be a secret, so only the encrypted step has it."""

from dataclasses import replace

from etcd_component.model import Backup, BackupTarget
from etcd_component.render.desired_state import cluster_document
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.exported import stack_of
from tests.unit.helpers.state.states import created


def with_key(key):
    options = {"url": "https://s3.example.com", "bucket": "b", "access_key": key}
    target = BackupTarget("far", "s3", options, {"secret_key": "s"})
    return cluster(backup=Backup(targets=(target,), allows_plain=True))


def changed(previous, key):
    return plan_of(previous, with_key(key)).timers.backup.settings


def test_the_plain_record_lacks_the_key_and_a_new_key_is_still_a_change():
    assert "AKIA-FIRST" not in str(cluster_document(with_key("AKIA-FIRST")))
    previous = stack_of(created(with_key("AKIA-FIRST"))).cluster("etcd")
    assert (changed(previous, "AKIA-FIRST"), changed(previous, "AKIA-NEW")) == ((), ("targets",))


def test_the_key_in_the_record_of_an_earlier_release_is_no_change():
    previous = stack_of(created(with_key("AKIA-FIRST"))).cluster("etcd")
    declared = cluster_document(with_key("AKIA-FIRST"))
    declared["backup"]["targets"]["far"]["access_key"] = "AKIA-FIRST"
    assert changed(replace(previous, declared=declared), "AKIA-FIRST") == ()
