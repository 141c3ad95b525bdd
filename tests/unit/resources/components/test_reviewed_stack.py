"""The checkout's `__main__.py`, `run_stack`, and the `ReviewedStack` that both use."""

import json
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pulumi
import pytest
from pulumi.runtime.mocks import MockMonitor

from etcd_component import EtcdCluster, Monitor, MonitorArgs, ReviewedStack, run_stack
from etcd_component.inventory import init_project
from etcd_component.testing import EtcdMocks

ROOT = Path(__file__).parents[4]
INVENTORY = {
    name: {"hosts": {address: {"etcd_seq": 1}}, "vars": {"etcd_cluster": name}}
    for name, address in (("east", "127.0.0.1"), ("west", "127.0.0.2"))
}
UNTIL_THE_STATE_IS_READ = """
import runpy, sys
from etcd_component.resources.engine import run

run.read_state_in_background = lambda: sys.exit(print(*sys.modules))
runpy.run_path("__main__.py")
"""


@pytest.fixture(autouse=True)
def settings(monkeypatch):
    values = {"etcd:inventory": json.dumps(INVENTORY), "etcd:etcd_monitor": '{"host": "127.0.0.3"}'}
    monkeypatch.setattr(pulumi.runtime, "get_config", values.get)
    # The program tunes the garbage collector of its process.
    monkeypatch.setattr("gc.set_threshold", lambda _: None)
    monkeypatch.setattr("gc.freeze", lambda: None)
    return values


def without_random_values(outputs):
    """Mask the keys, certificates and passwords, which each new stack generates."""
    text = re.sub(r"(-----BEGIN [A-Z ]+-----)[^-]+", r"\1", json.dumps(outputs))
    return json.loads(re.sub(r': "[\w-]{32}"', ': "password"', text))


def main():
    runpy.run_path(ROOT / "__main__.py")


@pytest.mark.parametrize("has_monitor", [True, False])
def test_the_program_and_run_stack_give_the_same_urns_and_outputs(
    settings, monkeypatch, has_monitor
):
    if not has_monitor:
        del settings["etcd:etcd_monitor"]
    mocks, register = EtcdMocks(), MockMonitor.RegisterResource

    def result_of(program):
        parents = {}

        def recording(monitor, request):
            response = register(monitor, request)
            if request.type != "pulumi:pulumi:Stack":  # All runs of a process share it.
                parents[response.urn] = request.parent
            return response

        monkeypatch.setattr(MockMonitor, "RegisterResource", recording)
        return without_random_values(mocks.run(program)), parents

    outputs, urns = result_of(main)
    assert (outputs, urns) == result_of(run_stack)
    assert outputs["endpoints"] == {"east": ["127.0.0.1:2379"], "west": ["127.0.0.2:2379"]}
    assert ("monitor_url" in outputs) == has_monitor
    assert any(urn.endswith("::west-1-member") for urn in urns)


def test_a_mistake_in_the_last_cluster_ends_the_program_before_the_first(settings, monkeypatch):
    wrong = {**INVENTORY["west"], "vars": {"etcd_cluster": "west", "etcd_port": "many"}}
    settings["etcd:inventory"] = json.dumps(INVENTORY | {"west": wrong})
    mocks, errors = EtcdMocks(), []
    monkeypatch.setattr(pulumi, "error", errors.append)

    def program():
        with pytest.raises(SystemExit, match="32"):
            main()

    mocks.run(program)
    assert ["etcd_port" in error for error in errors] == [True]
    assert mocks.resources == []


@pytest.mark.parametrize(("program", "thresholds"), [(main, [200_000]), (run_stack, [])])
def test_only_the_main_file_tunes_the_garbage_collector(monkeypatch, program, thresholds):
    calls = []
    monkeypatch.setattr("gc.set_threshold", calls.append)
    EtcdMocks().run(program, preview=True)
    assert calls == thresholds


def test_run_stack_raises_a_refusal_and_does_not_exit(settings):
    settings["etcd:etcd_monitor"] = '{"hots": "127.0.0.3"}'
    with pytest.raises(pulumi.RunError, match="hots"):
        EtcdMocks().run(run_stack)


@pytest.mark.parametrize(("count", "missing"), [(1, "cluster west"), (2, "the monitor")])
def test_a_program_may_leave_out_nothing_that_was_reviewed(count, missing):
    def program():
        stack, monitor = ReviewedStack(), None
        clusters = [EtcdCluster(each.name, each) for each in stack.clusters[:count]]
        if missing != "the monitor":
            monitor = Monitor("monitor", MonitorArgs(stack.monitor, clusters))
        with pytest.raises(pulumi.RunError, match=f"leaves out {missing},"):
            stack.finish(clusters, monitor)

    EtcdMocks().run(program, preview=True)


def test_the_program_starts_to_read_the_state_before_it_imports_the_components():
    line = [sys.executable, "-c", UNTIL_THE_STATE_IS_READ]
    modules = subprocess.check_output(line, cwd=ROOT, text=True).split()
    assert "etcd_component.resources.components.program" in modules
    assert "etcd_component.resources.components.cluster" not in modules


def test_init_knows_that_a_copy_of_the_program_reads_an_inventory():
    assert not init_project.is_typed(ROOT)


def test_the_exported_credentials_do_not_wait_for_the_last_step():
    """Otherwise a late failure would leave outputs that etcd no longer accepts."""

    def program():
        stack = ReviewedStack()
        clusters = [EtcdCluster(each.name, each) for each in stack.clusters]
        outputs = stack.finish(clusters, Monitor("monitor", MonitorArgs(stack.monitor, clusters)))

        async def waits(output):
            return clusters[0].finished in await output.resources()

        pulumi.export("exported", waits(outputs["root_password"]["east"]))
        pulumi.export("attribute", waits(clusters[0].root_password))

    assert EtcdMocks().run(program) == {"exported": False, "attribute": True}
