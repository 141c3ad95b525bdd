"""The steps of a change of TLS wait for the watch over Patroni."""

from unittest.mock import AsyncMock, Mock

import pulumi
import pytest

from etcd_component.resources.guards import trust_change
from etcd_component.status.trust_change.outcomes import UnprovenError
from tests.unit.helpers.program.real_run import as_in_a_real_run
from tests.unit.helpers.program.recording import cluster, record
from tests.unit.helpers.state.states import after

NARROW = {"options": {"tls-min-version": "TLS1.3"}}


@pytest.fixture
def check(monkeypatch):
    mock = Mock()
    monkeypatch.setattr(trust_change.TrustChangeWatch, "check", mock)
    as_in_a_real_run(monkeypatch, trust_change)
    return mock


@pytest.mark.parametrize(
    ("edit", "changed"),
    [(NARROW, [0, 1, 2]), ({"revoked": ("1f",)}, [2]), ({"log_level": "debug"}, [])],
)
def test_it_checks_before_each_restart_or_before_the_last_certificate(check, edit, changed):
    record(cluster(3, **edit), before=after(3))
    assert [len(call.args[0]) for call in check.call_args_list] == changed


def test_a_preview_and_a_cluster_without_patroni_ask_no_node(check, monkeypatch):
    record(cluster(3, **NARROW), before=after(3), preview=True)
    monkeypatch.setattr(trust_change, "_may_have_patroni", AsyncMock(return_value=False))
    record(cluster(3, **NARROW), before=after(3))
    check.assert_not_called()


def test_without_proof_it_warns_once_and_goes_on(check, monkeypatch):
    check.side_effect, warnings = UnprovenError("etcd has no quorum"), []
    monkeypatch.setattr(pulumi, "warn", warnings.append)
    record(cluster(3, **NARROW), before=after(3))
    assert sum("without proof" in each for each in warnings) == 1
