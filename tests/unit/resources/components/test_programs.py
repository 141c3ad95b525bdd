"""What programs do besides the plain call: secrets, empty outputs, neighbours and failures."""

import asyncio
import contextlib
from types import SimpleNamespace

import pulumi
import pytest
from pulumi.runtime.rpc import wrap_rpc_secret
from pulumi.runtime.stack import massage

from etcd_component import EtcdCluster, Monitor, MonitorArgs
from etcd_component.resources import sdk
from etcd_component.resources.components import inputs
from etcd_component.resources.engine.run import EngineRun
from tests.unit.helpers.program import recording
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.resources.programs import ADDRESS, nodes, record

SECRET = "s3cr3t line\n" * 9
APART = {"port": 3379, "peer_port": 3380, "data": "/data/two"}


@pytest.mark.parametrize(
    "args",
    [
        lambda secret: nodes(secret(SECRET)),
        lambda secret: nodes(ADDRESS, port=secret(" s3cr3t\n")),
        lambda secret: nodes(ADDRESS, data=[secret(SECRET)]),
        lambda secret: secret(nodes(ADDRESS, archive_url="ftp://mirror/?s3cr3t")),
    ],
)
def test_error_repeats_no_secret_output(args):
    with pytest.raises(pulumi.RunError, match=r"\[secret\]") as error:
        record(lambda: EtcdCluster("etcd", args(pulumi.Output.secret)))
    assert "s3cr3t" not in str(error.value)


@pytest.mark.parametrize("place", ["backup.passphrase", "users", "rm_data", "ssh.bastion"])
def test_output_without_a_value_selects_no_default_but_for_a_login(monkeypatch, place):
    as_in_a_real_run(monkeypatch, inputs)

    def program():
        arguments = inputs.Inputs({place: pulumi.Output.from_input(None)}, EngineRun())
        arguments.start("etcd", arguments.resolve())

    refused = pytest.raises(pulumi.RunError, match=f"{place} is an output without a value")
    with contextlib.nullcontext() if place.startswith("ssh") else refused:
        record(program)


def test_failure_that_an_older_sdk_ignores_fails_the_program():
    async def failed():
        kind = type("Failed", (Exception,), {"__module__": "pulumi.runtime.stack"})
        raise kind("resource vm failed")

    with pytest.raises(pulumi.RunError, match="monitor: resource vm failed"):
        record(lambda: Monitor("monitor", MonitorArgs({"host": failed()}, [])))


@pytest.mark.parametrize(
    ("name", "args", "problem"),
    [
        ("two", nodes(ADDRESS, data="/data/two"), "uses port 2379 on the same machine"),
        ("two", nodes(ADDRESS, **APART | {"data": "/data/etcd/two"}), "overlaps"),
        ("one-1", nodes("10.10.10.11"), "is named one-1 too"),
        ("two", nodes(ADDRESS, **APART), ""),
        ("two", {"nodes": [{"seq": 1, "address": ADDRESS, "ssh_host": "other.example"}]}, ""),
    ],
)
def test_two_calls_share_a_machine_only_without_conflicts(name, args, problem):
    with pytest.raises(pulumi.RunError, match=problem) if problem else contextlib.nullcontext():
        record(lambda: (EtcdCluster("one", nodes(ADDRESS)), EtcdCluster(name, args)))


@pytest.mark.parametrize("args", [recording.cluster(), nodes(ADDRESS)])
def test_exported_cluster_has_its_outputs_and_no_login(args):
    def program():
        exported = massage(EtcdCluster("etcd", args), [])
        assert "model" not in exported
        for name in ("endpoints", "root_password"):
            pulumi.Stash(name, input=exported[name])

    result = record(program)
    assert result.stash("endpoints").inputs["input"] == [f"{ADDRESS}:2379"]
    assert result.stash("root_password").is_secret("input")


@pytest.mark.parametrize("fails", [False, True])
def test_program_that_fails_has_not_declared_all_its_clusters(monkeypatch, fails):
    root = SimpleNamespace(register_outputs=lambda _: None, _outputs_registered=True)
    monkeypatch.setattr(pulumi.runtime, "get_root_resource", lambda: root)
    sdk.watch_end_of_program([], [])
    with contextlib.suppress(KeyError):
        try:
            if fails:
                raise KeyError
        finally:
            root.register_outputs({})
    with contextlib.closing(asyncio.new_event_loop()) as loop:
        assert loop.run_until_complete(sdk.end_of_program()) is not fails


def test_secret_output_of_the_clock_hides_no_record():
    state = {"etcd-clock": {"stdout": wrap_rpc_secret("1700000000")}}
    result = record(lambda: EtcdCluster("etcd", nodes(ADDRESS)), state=state)
    assert isinstance(result.stash("etcd-bootstrap").inputs["input"][0], str)
