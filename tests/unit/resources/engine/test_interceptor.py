"""Each run has one interceptor, and a component that bypasses it gets no children."""

import copy
from types import SimpleNamespace
from unittest.mock import Mock

import grpc
import pulumi
import pytest
from pulumi.runtime import resource, settings
from pulumi.runtime.proto.resource_pb2 import RegisterResourceRequest

from etcd_component import EtcdCluster, Monitor, MonitorArgs
from etcd_component.resources.engine import interceptor, sdk_check
from etcd_component.resources.engine.update_end import After, Before
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program.real_run import as_in_a_real_run

COMPONENTS = {
    "cluster": lambda: EtcdCluster("etcd", {"nodes": [{"seq": 1, "address": "127.0.0.1"}]}),
    "monitor": lambda: Monitor("monitor", MonitorArgs({"host": "127.0.0.2"}, [])),
}


@pytest.fixture
def new_run(monkeypatch):
    def start():
        monitor = Mock()
        monkeypatch.setattr(settings, "get_monitor", lambda: monitor)
        return monitor

    return start


@pytest.fixture
def mocks(monkeypatch):
    """Mocks under which the check runs as it does under an engine."""
    as_in_a_real_run(monkeypatch, sdk_check)
    return EtcdMocks()


def test_an_intercepted_component_gets_its_children(mocks):
    mocks.run(lambda: COMPONENTS["cluster"]() and None)
    assert "etcd-1-member" in [each.name for each in mocks.resources]


@pytest.mark.parametrize("kind", COMPONENTS)
def test_a_second_client_is_refused_before_any_child(mocks, monkeypatch, kind):
    def program():
        second = copy.copy(settings.get_monitor())
        bypassing = SimpleNamespace(**{**vars(settings), "get_monitor": lambda: second})
        monkeypatch.setattr(resource, "settings", bypassing)
        COMPONENTS[kind]()

    with pytest.raises(pulumi.RunError, match=r"cannot observe.*install pulumi=="):
        mocks.run(program)
    assert {each.name for each in mocks.resources} <= {"etcd", "monitor"}


def test_runs_of_one_process_share_nothing(new_run):
    first, names = new_run(), []
    interceptor.install()
    interceptor.on_response(lambda name, _: names.append(name))
    second = new_run()
    interceptor.install()

    first.RegisterResource(RegisterResourceRequest(name="first"))
    assert not interceptor.install().seen_urns
    second.RegisterResource(RegisterResourceRequest(name="second"))
    assert names == ["first"]


def test_the_end_of_a_run_encloses_its_deletions(new_run):
    monitor, events = new_run(), []
    monitor.SignalAndWaitForShutdown = events.append
    interceptor.update_end().after(After.DELIVERY, lambda _: events.append("after") or ())
    interceptor.update_end().before(Before.LAUNCHER, lambda: events.append("before"))
    monitor.SignalAndWaitForShutdown("deletions")
    assert events == ["before", "deletions", "after"]


@pytest.mark.parametrize("method", ["RegisterResource", "RegisterResourceOutputs"])
@pytest.mark.parametrize(
    ("code", "applies", "raised"),
    [
        (grpc.StatusCode.UNAVAILABLE, True, pulumi.RunError),
        (grpc.StatusCode.UNAVAILABLE, False, grpc.RpcError),
        (grpc.StatusCode.UNKNOWN, True, grpc.RpcError),
    ],
)
def test_only_a_stopped_engine_is_explained(new_run, method, code, applies, raised):
    monitor, error = new_run(), grpc.RpcError()
    error.code = lambda: code
    getattr(monitor, method).side_effect = error
    interceptor.explain_stopped_engine("Run it again", lambda: applies)
    with pytest.raises(raised):
        getattr(monitor, method)(RegisterResourceRequest())
