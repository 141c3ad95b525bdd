"""Neither an update nor a command stores a private key that no setting names."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component.advice.text import render_for_arguments
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.model import Client, Delivery, Login, Monitor, Permission, stored_servers
from etcd_component.model.errors import InvalidInventory, ReportedError
from etcd_component.model.resource_types import SERVERS
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import PatroniView
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state.last_update import LastUpdate
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import Recording, cluster, node, record, recorded
from tests.unit.helpers.state.ssh_logins import as_logged_in, relogin_result
from tests.unit.helpers.state.states import after, after_update_to, state

FILE, TEXT = "/home/me/.ssh/id_ed25519", "-----BEGIN OPENSSH PRIVATE KEY----- of a person"
MINE = {"private_key": TEXT, "unnamed_key": FILE}
REFUSAL = Code("ssh-key-unnamed", file=FILE)
QUOTA = {"quota_bytes": 2 * cluster().settings.quota_bytes}


def machine(address):
    return replace(node(address), login=replace(node(address).login, **MINE))


def with_server(server):
    permission = Permission("readwrite", "prefix", "/pg/")
    return cluster(clients=(Client("pg", "generic", permission, delivery=Delivery((server,))),))


def checked(plan):
    result = run_stages(plan, CheckStage.STORED_LOGINS)
    return [*result.refusals], [*result.warnings]


def repairing():
    first, *others = cluster(3).instances
    return replace(cluster(3), instances=(replace(first, repair=1), *others))


def test_the_key_of_three_members_is_refused_once_with_three_ways_out():
    (refusal,), _ = checked(stack_plan_of(None, as_logged_in(cluster(3), **MINE)))
    assert refusal == REFUSAL
    assert str(refusal) == (
        f"SSH login: your private SSH key {FILE} would go into the state, although the stack file"
        f' does not name it; run `ssh-add {FILE}`, after `eval "$(ssh-agent)"` if no agent'
        " runs; or use etcd:sshTransport: openssh, with `etcd-cluster switch-transport` if the"
        " stack has had an update; or, to share the key with everyone who can decrypt the state,"
        " set etcd:sshPrivateKeyFile to it"
    )
    assert "ssh.private_key_file" in render_for_arguments(str(refusal))


def test_bastions_the_monitor_and_servers_are_covered():
    behind = as_logged_in(cluster(), bastion=Login("gate", 22, "me", **MINE))
    (refusal,), _ = checked(stack_plan_of(None, behind))
    assert "etcd:sshBastionPrivateKeyFile" in refusal.remedy
    monitored = stack_plan_of(None, cluster(), monitor=Monitor(machine("10.10.10.50")))
    for plan in monitored, stack_plan_of(None, with_server(machine("10.10.10.60"))):
        assert checked(plan) == ([REFUSAL], [])


@pytest.mark.parametrize(
    ("model", "seen"),
    [
        (repairing(), {"down": frozenset(["etcd-1"])}),
        (repairing(), None),
        (cluster(3, **QUOTA), {"alarms": [NOSPACE], "raises_quota": True}),
    ],
)
def test_a_recovery_is_refused_too_and_passes_with_an_agent(model, seen):
    views = {} if seen is None else {"etcd": PatroniView(ScopesReading(), **seen)}
    for login, refusals in (MINE, [REFUSAL]), ({"private_key": None, "agent": True}, []):
        plan = stack_plan_of(after(3), as_logged_in(model, **login))
        assert checked(having_seen(plan, patroni=views)) == (refusals, [])


def test_a_destroy_and_the_recovery_of_another_component_are_not_refused():
    both = after_update_to(cluster(), cluster(name="other"))
    plan = stack_plan_of(both, as_logged_in(cluster(), **MINE))
    assert checked(plan) == ([REFUSAL], [])
    assert checked(in_run(plan, is_update=False)) == ([], [])
    assert checked(in_run(plan, whole_stack=False)) == ([], [])
    growing = stack_plan_of(both, as_logged_in(cluster(2), **MINE))
    assert checked(in_run(growing, whole_stack=False)) == ([REFUSAL], [])


@pytest.mark.parametrize("review", [False, True])
def test_no_step_of_a_recovery_gets_the_key(review):
    model, recording = as_logged_in(repairing(), **MINE), Recording()
    with pytest.raises((pulumi.RunError, InvalidInventory), match="would go into the state"):
        record(model, review=review, recording=recording, before=state(recorded(cluster(3))))
    assert TEXT not in str(recording.resources)


def test_without_a_review_no_step_gets_the_key():
    unchanged = record(as_logged_in(cluster(), **MINE), before=state(recorded(cluster())))
    assert TEXT not in str(unchanged.resources)
    for options in {}, {"monitor": Monitor(machine("10.10.10.50"))}:
        model, recording = cluster() if options else as_logged_in(cluster(), **MINE), Recording()
        with pytest.raises(pulumi.RunError, match="would go into the state"):
            record(model, recording=recording, **options)
        assert TEXT not in str(recording.resources)


def test_the_record_of_servers_never_gets_the_key():
    model = with_server(machine("10.10.10.60"))
    (outputs,) = (e.outputs for e in record(model).resources.values() if e.type == SERVERS)
    assert "10.10.10.60" in str(outputs)
    assert "of a person" not in str(outputs)
    with pytest.raises(ReportedError, match="would go into the state"):
        stored_servers.encode(model.settings.deliveries)


def test_relogin_stores_no_unnamed_key(capsys):
    exported = {"version": 3, **state_of(recorded(cluster(), before=LastUpdate()))}
    assert relogin_result(exported, as_logged_in(cluster(), **MINE)) == (1, [])
    assert f"`ssh-add {FILE}`" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize("login", [{"private_key": None, "agent": True}, {"private_key": "new"}])
@pytest.mark.parametrize("is_lost", [False, True])
def test_relogin_removes_every_copy_of_a_stored_key(login, is_lost):
    model = with_instance(cluster(3), 3, lost=is_lost)
    before = as_logged_in(
        model, private_key=TEXT, bastion=Login("gate", 22, "me", private_key=TEXT)
    )
    exported = {"version": 3, **state_of(recorded(before, before=LastUpdate()))}
    assert TEXT in str(exported)
    after = as_logged_in(model, **login, bastion=Login("gate", 22, "me", **login))
    status, (imported,) = relogin_result(exported, after)
    assert (status, TEXT in str(imported)) == (0, False)
