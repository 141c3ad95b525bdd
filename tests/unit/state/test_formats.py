"""A state in an unknown format is refused by everything that reads one."""

import json
from pathlib import Path
from types import SimpleNamespace

import pulumi
import pytest

from etcd_component import EtcdCluster, load
from etcd_component.cli.main import main
from etcd_component.inventory import Configuration
from etcd_component.model.resource_types import CLUSTER
from etcd_component.resources.engine import run
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.state import backend, formats
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export

RELEASED = Path(__file__).parents[2] / "released"


def released(release):
    return json.loads((RELEASED / release / "state.json").read_text())["deployment"]["resources"]


def current(**outputs):
    resources = export(recorded(cluster()))["deployment"]["resources"]
    return [
        resource | {"outputs": resource["outputs"] | outputs}
        if resource["type"] == CLUSTER
        else resource
        for resource in resources
    ]


UNKNOWN = {
    "older": lambda: released("0.1"),
    "older, after a failed update by 0.2": lambda: released("0.2") + released("0.1"),
    "newer": lambda: current(format="9.9"),
    "newer documents": lambda: current(desired={"schema": 99}),
}


@pytest.fixture(params=UNKNOWN)
def unknown(request, monkeypatch):
    state = json.dumps({"deployment": {"resources": UNKNOWN[request.param]()}})
    answers = {"export": state, "output": '{"ca_cert": ""}'}
    monkeypatch.setattr(backend, "_pulumi", lambda _stack, _action, argv, **_: answers[argv[1]])
    return {each["urn"]: each for each in UNKNOWN[request.param]()}


def test_known_formats_and_resources_of_others_are_accepted():
    other = {
        "type": "etcd:index:Cluster",
        "urn": "a::etcd:index:Cluster::b",
        "outputs": {"format": 7},
    }
    for resources in (None, released("0.2"), current(), [other]):
        formats.require_known({"resources": resources})
    assert recorded(cluster()).resources[CLUSTER, "etcd"].outputs["format"] == formats.CURRENT


def test_program_registers_nothing(unknown, monkeypatch):
    # A connection on which any registration would fail.
    monitor = SimpleNamespace()
    monkeypatch.setattr(pulumi.runtime.settings, "get_monitor", lambda: monitor)
    monkeypatch.setattr(run.sdk, "resource_outputs", lambda _: unknown)
    for call in (
        lambda: load({}.get, {}),
        lambda: UpdateReview(Configuration((), (), drift=False)).perform(),
        lambda: EtcdCluster("etcd", cluster()),
    ):
        with pytest.raises(pulumi.RunError, match="it has format"):
            call()


@pytest.mark.usefixtures("unknown")
@pytest.mark.parametrize(
    "line",
    [
        *(
            "status",
            "preflight",
            "relogin",
            "removal",
            "etcdctl",
            "client pg out",
            "monitoring out",
        ),
        *("backups", "backup", "backup-verify", "backup-key", "defrag"),
    ],
)
def test_command_line_refuses(line, monkeypatch, capsys, tmp_path):
    action, *more = line.split()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("signal.signal", lambda *_: None)
    monkeypatch.setattr("sys.argv", ["etcd-cluster", action, "test", *more])
    assert main() != 0
    assert "it has format" in capsys.readouterr().err
