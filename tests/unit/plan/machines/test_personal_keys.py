"""Neither an update nor a command stores a private key that no setting names."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component.advice.text import render_for_arguments
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.model import Client, Delivery, Login, Monitor, Permission, stored_servers
from etcd_component.model.errors import ReportedError
from etcd_component.model.resource_types import SERVERS
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import PatroniView
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.state.last_update import LastUpdate
from tests.unit.cli.stacks import state_of
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import Recording, cluster, node, record, recorded
from tests.unit.helpers.state.exported import stack_of
from tests.unit.helpers.state.ssh_logins import as_logged_in, relogin_result
from tests.unit.helpers.state.states import after, after_update_to, state

FILE, TEXT = "/home/me/.ssh/id_ed25519", "-----BEGIN OPENSSH PRIVATE KEY----- of a person"
MINE = {"private_key": TEXT, "unnamed_key": FILE}
REFUSAL = Code("ssh-key-unnamed", file=FILE)
WARNING = Code("ssh-key-stored-in-recovery", file=FILE)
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
    ("model", "seen", "is_recovery"),
    [
        (repairing(), {"down": frozenset(["etcd-1"])}, True),
        (repairing(), {}, False),
        (repairing(), None, True),
        (cluster(3, **QUOTA), {"alarms": [NOSPACE], "raises_quota": True}, True),
        (cluster(3, **QUOTA), {}, False),
        (cluster(3, snapshot_count=5), None, False),
    ],
)
def test_only_a_recovery_goes_on_with_a_warning(model, seen, is_recovery):
    plan = stack_plan_of(after(3), as_logged_in(model, **MINE))
    if seen is not None:
        plan = having_seen(plan, patroni={"etcd": PatroniView(ScopesReading(), **seen)})
    assert checked(plan) == (([], [WARNING]) if is_recovery else ([REFUSAL], []))


def test_an_interrupted_creation_is_no_recovery():
    created = stack_of(after(3))
    unfinished = replace(created.cluster("etcd"), under_way=frozenset([Operation.CREATE]))
    begun = replace(created, clusters={"etcd": unfinished})
    plan = stack_plan_of(begun, as_logged_in(repairing(), **MINE))
    assert checked(plan) == ([REFUSAL], [])


def test_a_destroy_and_the_recovery_of_another_component_are_not_refused():
    both = after_update_to(cluster(), cluster(name="other"))
    plan = stack_plan_of(both, as_logged_in(cluster(), **MINE))
    assert checked(plan) == ([REFUSAL], [])
    assert checked(in_run(plan, is_update=False)) == ([], [])
    assert checked(in_run(plan, whole_stack=False)) == ([], [])
    growing = stack_plan_of(both, as_logged_in(cluster(2), **MINE))
    assert checked(in_run(growing, whole_stack=False)) == ([REFUSAL], [])


def test_the_steps_of_a_reviewed_recovery_get_the_key():
    repaired = record(
        as_logged_in(repairing(), **MINE), review=True, before=state(recorded(cluster(3)))
    )
    assert TEXT in str(repaired.command("etcd-1-member").inputs)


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


def test_the_words_for_a_key_that_a_recovery_stores():
    _, (warning,) = checked(stack_plan_of(after(3), as_logged_in(repairing(), **MINE)))
    stores = f"this recovery stores your private SSH key {FILE} in the state"
    assert str(warning).startswith(f"{stores}; to keep it out, run `ssh-add {FILE}`")
    assert warning.afterwards == f"{stores}, so replace that key on the machines"
