"""The reader of scopes works with real etcd releases, also when their database is full."""

from types import SimpleNamespace

import pytest

from dev.clients.gateway import encoded
from etcd_component.etcd_api.caller import Caller
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import EtcdError
from etcd_component.shared.patroni.reader import read
from tests.backup.local_etcd import programs, serving
from tests.unit.helpers.clients.moving import keys

__all__ = ["programs"]


def test_a_scope_among_many_keys_is_found_by_its_lease(programs, tmp_path):
    with serving(programs, tmp_path / "data") as call:
        for number in range(180):
            lease = call("lease/grant", {"TTL": 3600})["ID"]
            puts = ({"key": encoded(f"/pg/{number}/{each}"), "lease": lease} for each in range(128))
            call("kv/txn", {"success": [{"request_put": each} for each in puts]})
        granted = call("lease/grant", {"TTL": 300})
        for key, value in keys("db-1", prefix="/pg/main/").items():
            call("kv/put", {"key": encoded(key), "value": encoded(value), "lease": granted["ID"]})
        alarm = {
            "action": "ACTIVATE",
            "alarm": "NOSPACE",
            "memberID": granted["header"]["member_id"],
        }
        assert call("maintenance/alarm", alarm)["alarms"]
        reading = read(call)
    leader = reading.scope("/pg/main/").leading
    assert (reading.skipped, leader.lease) == (("/pg/",), int(granted["ID"]))
    assert min(reading.term, leader.revision, leader.lease_age) > 0


def test_pipelined_requests_are_answered_in_order_also_after_an_error(
    programs, tmp_path, monkeypatch
):
    monkeypatch.setattr("ssl.SSLSocket", object)
    without_tls = SimpleNamespace(wrap_socket=lambda plain, **_: plain)
    with serving(programs, tmp_path / "data") as call:
        caller = Caller(Connection(call.url, without_tls), "", 30)
        bodies = [{"ID": str(number)} for number in range(1, 251)]
        with pytest.raises(EtcdError):
            caller.call_pipelined("lease/timetolive", [*bodies[:3], {"ID": "x"}, *bodies])
        line = caller.connection.open_socket(30)
        answers = caller.call_pipelined("lease/timetolive", bodies)
        assert [{"ID": each["ID"]} for each in answers] == bodies
        assert caller("maintenance/status", {})["version"]
        assert caller.connection.open_socket(30) is line
        caller.connection.close()
