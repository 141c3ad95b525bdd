"""A running cluster of three, and the refusals that a preview predicts for its nodes."""

from __future__ import annotations

import ssl
from typing import Any

import pytest

from etcd_component.preview.gates import refusals
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.results import Observation
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import state_after
from tests.unit.status.observations import exported, healthy

RESTARTED = cluster(3, log_level="warn")


@pytest.fixture(scope="module")
def state() -> dict[str, Any]:
    return exported(cluster(3))


@pytest.fixture
def observation(state: dict[str, Any]) -> Observation:
    (model,) = desired.read(state, "test")
    return healthy(model)


@pytest.fixture(scope="module")
def previous():
    return state_after(recorded(cluster(3)))


@pytest.fixture
def predict(previous, monkeypatch):
    monkeypatch.setattr(ssl, "PEM_cert_to_DER_cert", str.encode)
    return lambda seen, model: list(refusals(analyze(seen), plan_of(previous, model)))
