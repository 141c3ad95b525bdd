"""What a run finds that it can use. The guards for PostgreSQL's primary depend on the answer."""

from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pulumi
import pytest
from pulumi.runtime import settings
from pulumi.runtime.mocks import MockMonitor

from etcd_component.resources.engine import run
from etcd_component.resources.engine.capabilities import Capabilities
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.program.real_run import real_capabilities
from tests.unit.helpers.source_code import sources, walk


class OwnMonitor(MockMonitor):
    """A user's variant of Pulumi's mocks."""


def detect(monkeypatch, monitor, *, is_preview=False):
    monkeypatch.setattr(settings, "get_monitor", lambda: monitor)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: is_preview)
    return Capabilities.detect()


@pytest.mark.parametrize("is_preview", [False, True])
def test_a_monitor_of_an_unknown_kind_counts_as_real(monkeypatch, is_preview):
    found = detect(monkeypatch, SimpleNamespace(), is_preview=is_preview)
    assert found == real_capabilities(is_preview=is_preview)
    assert found.changes_machines is not is_preview


@pytest.mark.parametrize("kind", [MockMonitor, OwnMonitor, None])
def test_mocks_have_only_a_stack_and_a_script_has_nothing(monkeypatch, kind):
    found = detect(monkeypatch, kind and kind(EtcdMocks()))
    assert found.has_stack is bool(kind)
    assert not any([found.has_engine, found.has_machines, found.has_local_files])
    assert not found.changes_machines


def test_an_update_stays_real_in_a_thread_after_another_run_has_begun(monkeypatch):
    with monkeypatch.context() as engine:
        detect(engine, SimpleNamespace())
        update = run.EngineRun()
    detect(monkeypatch, MockMonitor(EtcdMocks()), is_preview=True)
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(lambda: update.capabilities.changes_machines).result()


def test_only_the_beginning_of_a_run_tells_mocks_from_an_engine():
    def users_of(name):
        return {
            path
            for path, tree in sources().items()
            if path.startswith("resources/")
            for node in walk(tree)
            if name in (getattr(node, "attr", None), getattr(node, "id", None))
        }

    assert users_of("MockMonitor") == {"resources/engine/capabilities.py"}
    assert users_of("detect") == {"resources/engine/run.py"}
