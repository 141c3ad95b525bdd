"""The check of uploads before an update."""

import json
from dataclasses import replace

import pulumi
import pytest

from etcd_component.inventory import Configuration
from etcd_component.model import Monitor
from etcd_component.model.login import Transport
from etcd_component.observe.connections import uploads
from etcd_component.plan.machines import connections
from etcd_component.plan.observations import UploadTrial
from etcd_component.resources.engine import run
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.review import observation, phases
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.ssh import Login, client
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import record_of, state_after


@pytest.mark.parametrize(
    ("greeting", "sftp", "trial", "fault"),
    [
        ("", "", None, ""),
        ("Ahoy", "", (True, "Ahoy"), "prints 'Ahoy' before SFTP starts"),
        ("\n", "", (True, "\n"), "comes from ~/.bashrc"),
        ("from ~/.ssh/rc", "", (True, ""), ""),
        ("", "sshd has no SFTP subsystem", (False, ""), "sshd has no SFTP subsystem"),
        ("", "of another sshd", (True, ""), ""),
    ],
)
def test_only_a_failed_trial_of_sftp_counts(monkeypatch, greeting, sftp, trial, fault):
    seen = json.dumps({"home": "", "sftp": sftp, "source": "~/.bashrc"})
    monkeypatch.setattr(client, "run_session", lambda *_: client.SshSession(0, seen, "", greeting))
    monkeypatch.setattr(client, "try_sftp", lambda *_: trial)
    found = connections.upload_problems(
        uploads.try_upload(uploads.Upload(Login("node", 22, "root"), 1))
    )
    assert [fault in str(each) for each in found] == [True] * bool(fault)


def test_a_running_member_is_checked_only_before_an_upload(monkeypatch):
    model = cluster(3)
    previous, member = record_of(state_after(recorded(model))), model.instances[0]

    def size(**edit):
        plan = plan_of(previous, replace(model, instances=(replace(member, **edit),)))
        return uploads.predict(plan, plan.members[member.name]).size

    assert not size()
    for edit in {"repair": 1}, {"rejoin": 1}:
        assert size(**edit)
    monkeypatch.setattr(uploads.agent_file, "sha256", lambda: "of the next release")
    assert size()


def test_the_update_is_refused_before_any_step(monkeypatch):
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    monkeypatch.setattr(run, "current", EngineRun)
    as_in_a_real_run(monkeypatch, phases)
    monkeypatch.setattr(observation, "silent_ports", lambda _: [])
    monkeypatch.setattr(uploads, "try_upload", lambda _: UploadTrial("it is full"))
    with pytest.raises(
        pulumi.RunError, match=r"etcd-1 \(10.10.10.10\): .*it is full.*\nNo changes"
    ):
        UpdateReview(Configuration((cluster(1),), ())).perform()


@pytest.mark.parametrize(("is_preview", "count"), [(False, 1), (True, 0)])
def test_a_new_monitor_is_checked_by_the_update(monkeypatch, is_preview, count):
    monkeypatch.setattr(uploads, "try_upload", lambda _: UploadTrial("it is full"))
    plan = stack_plan_of(EngineRun().previous, monitor=Monitor(cluster(1).instances[0].node))
    assert len(uploads.observe(in_run(plan, is_preview=is_preview))) == count


def test_openssh_needs_only_roots_home(monkeypatch):
    seen = json.dumps({"home": "/root is full", "cure": "", "sftp": "none", "source": ""})
    monkeypatch.setattr(client, "run_session", lambda *_: client.SshSession(0, seen, "", "Ahoy"))
    login = Login("node", 0, "", transport=Transport.OPENSSH)
    (problem,) = connections.upload_problems(uploads.try_upload(uploads.Upload(login, 1)))
    assert str(problem).endswith("/root is full; give root a home on a local disk")


@pytest.mark.parametrize(("uid", "fault"), [("0", "it is closed"), ("65534", "")])
def test_the_home_is_not_blamed_if_sudo_gives_no_root(monkeypatch, uid, fault):
    answers = iter(
        [json.dumps({"home": "it is closed", "cure": "", "sftp": ""}), f"etcd-uid: {uid}"]
    )
    monkeypatch.setattr(
        client, "run_session", lambda *_, **__: client.SshSession(0, next(answers), "")
    )
    login = Login("node", 22, "admin", sudo=True)
    assert uploads.try_upload(uploads.Upload(login, 1)).home_fault == fault
