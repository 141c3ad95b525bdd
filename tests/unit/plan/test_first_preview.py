"""The first preview of the smallest inventory reports each cause once."""

from dataclasses import replace

import pytest

from etcd_component import InvalidInventory, ssh
from etcd_component.advice.text import render_for_arguments
from etcd_component.observe.connections import refused_logins
from etcd_component.observe.nodes import machines
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import SilentPort
from etcd_component.ssh import client
from etcd_component.ssh.connections.probe import Answer
from etcd_component.ssh.diagnosis.equal_failures import quoted
from etcd_component.ssh.trust import host_keys
from etcd_component.state.records.stack import UNAVAILABLE, StackRecord
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.states import after

NEW = StackRecord()


def inventory(**variables):
    hosts = {f"10.10.10.{9 + seq}": {"etcd_seq": seq} for seq in (1, 2, 3)}
    return {"etcd": {"hosts": hosts, "vars": {"etcd_cluster": "etcd", **variables}}}


def preview_of(previous, model):
    return in_run(stack_plan_of(previous, model), is_preview=True)


def no_route(login):
    return f"ssh: connect to host {login.host} port 22: No route to host"


@pytest.fixture
def without_answers(monkeypatch):
    monkeypatch.setattr(client, "run_once", lambda login, *_: (255, "", no_route(login)))

    def warnings(plan):
        tried = refused_logins.observe(plan, plan.configuration.nodes)
        return run_stages(tried, CheckStage.MACHINES, CheckStage.LOGINS).warnings

    return warnings


@pytest.fixture
def advice(read, context):
    def warnings(previous=NEW, *, is_preview=True, **variables):
        (model,), _ = read(inventory(**variables), context=replace(context, previous=previous))
        plan = in_run(stack_plan_of(previous, model), is_preview=is_preview)
        return run_stages(plan, CheckStage.ADVICE).warnings

    return warnings


def test_a_missing_key_and_unknown_host_keys_are_two_errors(read, context, tmp_path, monkeypatch):
    monkeypatch.setattr(host_keys, "known_keys", lambda *_: [])
    settings = ssh.LoginSettings(home=tmp_path)
    with pytest.raises(InvalidInventory) as raised:
        read(inventory(), context=replace(context, login_settings=settings))
    of_key, of_host_keys = map(str, raised.value.errors)
    assert "10.10.10.10: no private key found" in of_key
    assert "the host key of 10.10.10.10 port 22" in of_host_keys
    for error in (of_key, of_host_keys):
        assert error.endswith("(likewise for 10.10.10.11 and 10.10.10.12)")
        assert "etcd:ssh" not in render_for_arguments(error)


def test_new_nodes_without_an_answer_get_one_warning(without_answers):
    (warning,) = without_answers(preview_of(NEW, cluster(3)))
    assert str(warning).startswith("no SSH answer from etcd-1, etcd-2 and etcd-3 (")
    assert "No route to host" in str(warning)


def test_installed_nodes_are_left_to_the_check_for_drift(without_answers):
    (warning,) = without_answers(preview_of(after(3), cluster(5)))
    assert warning == Code("new-machines-silent", names="etcd-4 and etcd-5")
    assert not without_answers(preview_of(UNAVAILABLE, cluster(3)))


def test_a_hanging_port_gets_no_second_warning(without_answers):
    port = SilentPort("10.10.10.10", 22, ("etcd-1",), is_bastion=False, seconds=8)
    assert not without_answers(having_seen(preview_of(NEW, cluster(1)), silent_ports=[port]))


def test_nodes_that_may_still_boot_get_one_warning(without_answers, read, context):
    settings = replace(context.login_settings, boot_seconds=300)
    (model,), _ = read(inventory(), context=replace(context, login_settings=settings))
    plan = preview_of(NEW, model)
    answers = {
        each: Answer(each.node.login, problem=quoted(no_route(each.node.login), each.node.address))
        for each in machines.list_to_ask(plan)
    }
    (warning,) = without_answers(having_seen(plan, machines=answers))
    assert str(warning).startswith("etcd-1, etcd-2 and etcd-3 are not ready yet (")


def test_a_new_cluster_without_a_version_gets_no_warning_of_its_release(advice):
    assert not advice(etcd_clients={"app": {"kind": "generic", "prefix": "/app/"}})


def test_a_cluster_with_an_affected_user_hears_of_the_bug_once(advice):
    clients = {"app": {"kind": "generic", "prefix": "/app/"}}
    (warning,) = advice(etcd_version="3.6.16", etcd_clients=clients)
    assert warning == Code("release-has-bugs")
    assert 'etcd_version: "3.6.18"' in str(warning)
