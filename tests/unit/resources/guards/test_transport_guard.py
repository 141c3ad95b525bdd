"""A program that asks for another transport than the state has registers no step."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.inventory import Configuration
from etcd_component.model import Monitor, resource_types
from etcd_component.plan.build import plan_stack
from etcd_component.plan.checks import PREFLIGHT, run_stages
from etcd_component.plan.engine.transport_switch import check_component
from etcd_component.plan.members import deletions
from etcd_component.plan.observations import OutdatedLogin
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.last_update import parse
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.program.recording import NOW, Recording, cluster, node, record, recorded
from tests.unit.helpers.state.transports import (
    changed_steps,
    real_export,
    updated,
    with_openssh,
    without,
)

BUILTIN, MONITOR = cluster(2), Monitor(node("10.10.10.50"))
OPENSSH = with_openssh(BUILTIN)


@pytest.mark.parametrize(("former", "wanted"), [(BUILTIN, OPENSSH), (OPENSSH, BUILTIN)])
@pytest.mark.parametrize("plain", [True, False])
def test_the_constructor_refuses_without_a_review(former, wanted, plain):
    before, recording = parse(real_export(recorded(former), plain=plain)), Recording()
    with pytest.raises(pulumi.RunError, match="etcd-cluster switch-transport"):
        record(wanted, before=before, recording=recording)
    assert recording.resources == {}


def test_the_monitor_has_its_own_transport():
    before, recording = parse(updated(BUILTIN, monitor=MONITOR)), Recording()
    with pytest.raises(pulumi.RunError, match="monitor: its steps"):
        record(BUILTIN, monitor=with_openssh(MONITOR), before=before, recording=recording)
    assert resource_types.MONITOR not in {kind for kind, _ in recording.resources}


def test_a_lost_monitor_keeps_the_transport_of_its_steps():
    first = updated(BUILTIN, monitor=with_openssh(MONITOR))
    after = updated(BUILTIN, monitor=replace(MONITOR, lost=True), before=first)
    assert changed_steps(first, after) == {"monitor-10.10.10.50-agent"}


def test_preflight_refuses_once_for_a_whole_inventory():
    other = cluster(1, name="other")
    previous = from_export(updated(BUILTIN, other))
    plan = plan_stack(previous, Configuration((OPENSSH, with_openssh(other)), ()), NOW)
    refusals = run_stages(plan, *PREFLIGHT).refusals
    assert [*refusals] == [Code("transport-not-converted", former="builtin", wanted="openssh")]


def test_one_step_of_a_removed_instance_is_enough():
    state = without(updated(BUILTIN), "etcd-1-login", "etcd-2-agent")
    assert check_component(from_export(state), with_openssh(cluster(1)), "prod")
    assert not check_component(from_export(without(state, "etcd-2-login")), OPENSSH, "prod")


@pytest.mark.parametrize("name", ["etcd-smoke", "etcd-1-smoke"])
def test_other_clusters_and_a_programs_own_children_do_not_count(name):
    state = updated(OPENSSH, cluster(1, name="etcd-x"))
    kind = "command:remote:Command"
    own = {"urn": f"urn:pulumi:test::etcd::{resource_types.CLUSTER}${kind}::{name}"}
    state["deployment"]["resources"].append(own | {"type": kind})
    assert check_component(from_export(state), OPENSSH, "prod") is None


def test_a_programs_own_child_of_the_monitor_does_not_count():
    monitor, kind = with_openssh(MONITOR), "command:remote:Command"
    state = updated(BUILTIN, monitor=monitor)
    own = {"urn": f"urn:pulumi:test::etcd::{resource_types.MONITOR}${kind}::monitor-dashboards"}
    state["deployment"]["resources"].append(own | {"type": kind})
    assert check_component(from_export(state), monitor, "prod") is None


def test_the_nodes_of_a_cluster_have_one_transport():
    mixed = replace(BUILTIN, instances=(BUILTIN.instances[0], OPENSSH.instances[1]))
    assert check_component(from_export(updated(BUILTIN)), mixed, "") == Code("mixed-transports")


def test_the_words_name_the_command_and_the_way_back():
    previous = from_export(updated(OPENSSH))
    assert str(check_component(previous, BUILTIN, "prod")) == (
        "cluster etcd: its steps in the state use the SSH transport openssh, but it now has"
        " builtin. Pulumi would delete those steps, and so uninstall the machines. Nothing was"
        " changed; to switch, run `etcd-cluster switch-transport prod`, and then `pulumi up`;"
        " if you did not mean to switch, set etcd:sshTransport: openssh again"
    )
    problem = check_component(previous, replace(BUILTIN, terms=Terms.ARGUMENTS), "prod")
    words = render(str(problem), Terms.ARGUMENTS)
    assert "switch-transport prod --to builtin --cluster etcd`" in words
    assert '`ssh.transport="openssh"`' in words


def test_the_command_for_a_program_has_its_key_file():
    wanted = replace(with_openssh(BUILTIN, key_file="keys/a b"), terms=Terms.ARGUMENTS)
    problem = check_component(from_export(updated(BUILTIN)), wanted, "prod")
    assert "--cluster etcd --ssh-key 'keys/a b'`" in str(problem)


def test_a_deletion_that_would_fail_does_not_advise_relogin():
    failed = OutdatedLogin(login=OPENSSH.instances[1].node.login, reason="denied", needed_by=["a"])
    plan = plan_stack(from_export(updated(OPENSSH)), Configuration((OPENSSH,), ()), NOW)
    (problem,) = deletions.refuse_outdated_logins(having_seen(plan, outdated_logins=[failed]))
    assert problem == Code("no-login-to-delete")
    assert "correct your ~/.ssh/config or your keys; if the stack's settings" in str(problem)
