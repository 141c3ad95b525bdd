"""What a defragmentation reads: metrics, the keys of a database, clocks, a learner's settings."""

import pytest

from etcd_component.agent.defrag import at_start, usage
from etcd_component.agent.etcd import observe
from etcd_component.etcd_api.errors import AnswerTimeout
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.defrag_settings import minute_of_day
from etcd_component.shared.restore.database_file import Damaged
from tests.unit.agent.defrag.full_member import OWN
from tests.unit.agent.fake_etcd import member
from tests.unit.agent.fake_members import FakeMembers
from tests.unit.agent.member.turns.sessions import healthy_session, pass_gate

__all__ = ["pass_gate"]

IDLE = "#\netcd_mvcc_db_total_size_in_bytes 2e+07\netcd_server_quota_backend_bytes 8e+09\n"


def with_metrics(text):
    return observe.metrics(FakeMembers(texts={(member(2).client_url, "/metrics"): text}), member(2))


def calls(method, started, ok, failed):
    labels = f'grpc_method="{method}",grpc_type="unary"'
    return (
        f'grpc_server_handled_total{{grpc_code="OK",{labels}}} {ok}\n'
        f'grpc_server_handled_total{{grpc_code="Unknown",{labels}}} {failed}\n'
        f"grpc_server_started_total{{{labels}}} {started}\n"
    )


@pytest.mark.parametrize(
    ("more", "expected"),
    [
        (calls("Defragment", 3, 2, 1) + calls("Watch", 9, 0, 0), (False, False)),
        (calls("Defragment", 3, 1, 1), (True, False)),
        ("etcd_disk_defrag_inflight 1\n", (True, False)),
        (calls("Snapshot", 1, 0, 0), (False, True)),
        ('etcd_network_snapshot_send_inflights_total{To="a"} 1\n', (False, True)),
    ],
)
def test_metrics_show_work_in_progress(more, expected):
    seen = with_metrics(IDLE + more)
    assert (seen.is_defragmenting, seen.sends_snapshot, seen.size) == (*expected, 20_000_000)


def test_an_answer_without_a_database_is_not_an_idle_member():
    assert with_metrics("404 page not found").error


def test_the_gate_of_a_restart_waits_for_a_defragmentation_beyond_its_own_time(pass_gate):
    session = healthy_session()
    healthy, looks = session.statuses["https://m2:2379"], iter([1, 0])

    class Defragmenting(FakeMembers):
        def text(self, url, *_):
            inflight = next(looks) if url == "https://m2:2379" else 0
            session.statuses["https://m2:2379"] = healthy
            return f"{IDLE}etcd_disk_defrag_inflight {inflight}\n"

    session.client = Defragmenting()
    session.statuses["https://m2:2379"] = AnswerTimeout("late")
    assert pass_gate(session)


def test_only_the_newest_revision_of_a_key_that_exists_is_live():
    revisions = [(b"/pg/main/a/b", 5, False), (b"/gone/x", 1, True), (b"/gone/x", 20, False)]
    revisions += [(b"/pg/main/a/b", 300, False), (b"job17", 7, False), (b"a:b:c", 2, False)]
    counted = usage.count(revisions)
    assert counted == usage.Usage({b"/pg/main/": 5, b"job": 7, b"a:b:": 2}, 321, is_complete=True)
    assert "95 % of that is history" in usage.advice(counted, OWN)


def test_counting_is_bounded_and_survives_a_file_that_changes(monkeypatch):
    def overwritten():
        yield b"/\x1b/x", 9, False
        raise Damaged

    text = usage.advice(usage.count(overwritten()), OWN)
    assert "for live data. The largest prefixes among the newest keys: /\\x1b/ 9 B." in text
    monkeypatch.setattr(usage, "_KEYS", 5)
    monkeypatch.setattr(usage, "_PREFIXES", 2)
    counted = usage.count((b"/%d/" % number, 1, False) for number in range(10**9))
    assert counted.live == {b"/0/": 1, b"/1/": 1, b"": 3}


def test_the_minute_of_the_day_is_that_of_the_time_zone():
    assert (minute_of_day("UTC", 90), minute_of_day("Asia/Kolkata", 90)) == (1, 331)
    with pytest.raises(Refusal, match="tzdata"):
        minute_of_day("Mars/Olympus", 0)


@pytest.mark.parametrize(("version", "prefix"), [("3.5.35", "experimental-"), ("3.7.3", "")])
def test_a_learner_gets_the_threshold_once_and_its_own_file_back(version, prefix):
    key = f"{prefix}bootstrap-defrag-threshold-megabytes"
    before = f"name: a\n{key}: 500\n"
    during = at_start.with_threshold(before, version)
    assert [line for line in during.splitlines() if line[0] != "#"] == ["name: a", f"{key}: 1"]
    assert at_start.without_threshold(during) == before
