"""The monitor's transport is switched by itself, also beside a cluster that has its name."""

import json
import re
from dataclasses import replace

import pytest

from etcd_component.advice.terms import Terms
from etcd_component.cli.stack import Stack
from etcd_component.model import Monitor
from etcd_component.model.login import Transport
from etcd_component.plan.engine.transport_switch import check_component
from etcd_component.remote_agent import agent_file
from etcd_component.ssh import client
from etcd_component.ssh.settings import config
from etcd_component.state.decoding.stack import from_export
from tests.unit.cli.stacks import run
from tests.unit.helpers.program.recording import cluster, node
from tests.unit.helpers.state.transports import updated, with_openssh

MODELS = {"monitor": cluster(1, name="monitor"), "": Monitor(node("10.10.10.50"))}


@pytest.mark.parametrize("component", MODELS)
def test_the_advice_converts_only_what_was_refused(component, monkeypatch, tmp_path):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(config, "SYSTEM_FILE", tmp_path / "none")
    monkeypatch.setattr(client, "run_once", lambda *_: (0, "etcd-machine: 0 the same\n", ""))
    monkeypatch.setattr(Stack, "configuration", lambda *_: None)
    monkeypatch.chdir(tmp_path)
    agent_file.put()
    # The mocks refuse equal names below different parents, which Pulumi accepts.
    other = updated(cluster(1, name="renamed"), monitor=MODELS[""])
    state = json.loads(json.dumps(other).replace("renamed", "monitor"))
    wanted = replace(with_openssh(MODELS[component]), terms=Terms.ARGUMENTS)
    refusal = str(check_component(from_export(state), wanted, "prod"))
    words = re.search(r"`etcd-cluster (switch-transport .*?)`", refusal)[1].split()
    status, (imported,) = run(*words, state=state)
    expected = {name: {Transport.BUILTIN} for name in MODELS} | {component: {Transport.OPENSSH}}
    assert (status, from_export(imported).transports) == (0, expected)
