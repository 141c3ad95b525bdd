"""The writer notices lost and failed writes."""

import threading
from dataclasses import replace
from types import SimpleNamespace

import pytest

from dev.clients.gateway import decoded, encoded
from dev.clients.writer import PROBING, Load, Writer
from etcd_component.etcd_api.errors import TokenInvalid, Unreachable


class FakeMember:
    """Returns two keys a page. `asked` is set by its second request."""

    def __init__(self, cluster=1, error=None, is_stale=False):
        self.cluster, self.error, self.is_stale = cluster, error, is_stale
        self.keys, self.calls, self.logins = [], 0, 0
        self.asked, self.read = threading.Event(), threading.Event()

    def log_in(self):
        self.logins += 1

    def close(self):
        pass

    def call(self, method, body):
        self.calls += 1
        if self.calls == 2:
            self.asked.set()
        if self.error:
            raise self.error
        first = decoded(body["key"])
        if method == "kv/put":
            self.keys.append(first)
            return {"header": {"cluster_id": str(self.cluster)}}
        if "range_end" not in body:
            self.read.set()
            return {} if self.is_stale else {"kvs": [body]}
        keys = sorted(key for key in self.keys if first <= key < decoded(body["range_end"]))
        return {"kvs": [{"key": encoded(key)} for key in keys[:2]], "more": len(keys) > 2}


def cluster(*members):
    return SimpleNamespace(sessions=lambda: members)


def test_a_missing_key_is_lost_on_any_page_and_after_a_former_writer():
    member = FakeMember()
    for writer in (Writer(cluster(member)), Writer(cluster(member))):
        keys = [writer.write(member).key for _ in range(5)]
        assert writer.lost() == []
    member.keys.pop()
    assert writer.lost() == keys[-1:]


@pytest.mark.parametrize("is_stale", [False, True])
def test_a_key_that_a_read_missed_is_lost_although_it_is_stored(is_stale):
    member = FakeMember(is_stale=is_stale)
    with Writer(cluster(member), Load(writers=1, readers=1, pause=0.001)) as writer:
        assert member.read.wait(30)
    assert bool(writer.lost()) is is_stale


def test_failed_attempts_count_and_the_thread_stays_with_the_member_that_answers():
    down, restarted = FakeMember(error=Unreachable("down")), FakeMember(error=TokenInvalid("token"))
    sound = FakeMember()
    with Writer(cluster(down, restarted, sound), Load(writers=1, readers=0, pause=0.001)) as writer:
        assert sound.asked.wait(30)
    assert (writer.failed, writer.reasons, restarted.logins) == (2, ["down", "token"], 1)
    assert [write.key for write in writer.acknowledged] == sound.keys


def test_probing_shows_two_clusters_that_take_writes():
    members = FakeMember(error=Unreachable("down")), FakeMember(1), FakeMember(2)
    with Writer(cluster(*members), replace(PROBING, pause=0)) as writer:
        assert members[2].asked.wait(30)
    assert [write.cluster for write in writer.acknowledged[:4]] == [1, 2, 1, 2]
