"""What a node checks before it restores, and at which revision it begins."""

from types import SimpleNamespace

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.decide.restoring import first_revision, over_quota
from etcd_component.agent.member import software
from etcd_component.agent.restore import former_cluster, prepare, steps
from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import PrepareOptions
from etcd_component.agent.system.output import Refusal
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.members import Member
from tests.unit import databases
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]

NOW, MIB = 1_797_602_700, 1 << 20


def run(word, **options):
    return Run(
        NODE, word, NODE.commands[word], PrepareOptions(number=2, **options), Waits(), _read=["{}"]
    )


@pytest.fixture
def instance(machine):
    machine.configure()
    return Instance.load(machine.paths)


@pytest.mark.parametrize("seconds", [30, 3600, 10 * 365 * 86400])
def test_revisions_rise_although_nothing_is_left_of_the_former_cluster(seconds):
    first = first_revision(NOW, 7)
    undone = first_revision(NOW + 20, first + 5)
    assert 1000 * 1_000_000_000 < first < undone
    assert undone + 50_000 * seconds < first_revision(NOW + 20 + seconds, 7) < 10**14


@pytest.mark.parametrize("now", [0, NOW - 3600, NOW, NOW + 1])
def test_revisions_rise_although_the_clock_is_wrong(now):
    seen = first_revision(NOW, 7)
    assert first_revision(now, seen) >= seen + 1_000_000


def test_the_highest_counter_is_that_of_any_member_or_kept_copy(instance):
    peer = Member(2, "etcd-2", ("peer",), ("client",))
    client = SimpleNamespace(
        members_or_none=lambda url: (peer,) if url == "peer" else None,
        metrics=lambda *_: "etcd_debugging_mvcc_current_revision 1.000000007e+09\n",
    )
    assert former_cluster.highest_counter(instance, client, "") == 0
    databases.write_member(instance.real / "member", revision=7, index=40)
    assert former_cluster.highest_counter(instance, client, "") == 40
    databases.write_member(instance.real / "member.before-restore-1-x", revision=50)
    assert former_cluster.highest_counter(instance, client, "") == 50
    assert former_cluster.highest_counter(instance, client, "etcd-2=peer") == 1_000_000_007


def test_a_database_must_leave_room_below_the_quota():
    assert over_quota("it", 15 * MIB, 16 * MIB) is None
    assert "set etcd_quota: 20MiB" in over_quota("it", 15 * MIB + 1, 16 * MIB)[1]


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (databases.snapshot()[:9000], "it is truncated.* uploads it again"),
        (b"", "uploads it again"),
        (None, "is gone.* raise `number`"),
        (databases.snapshot(), "refuse writes"),
    ],
    ids=["truncated", "empty", "missing", "too large"],
)
def test_the_node_refuses_an_unusable_file(instance, monkeypatch, tmp_path, content, message):
    monkeypatch.setattr(software, "link_version", lambda *_: None)
    if content is not None:
        (tmp_path / "file").write_bytes(content)
    with pytest.raises(Refusal, match=message):
        prepare.run(run("restore-prepare", file=str(tmp_path / "file"), quota=MIB))
    assert not instance.paths.restore_prepared.exists()


@pytest.mark.parametrize("is_done", [False, True])
def test_the_source_cannot_change_after_the_switch(instance, is_done):
    instance.paths.restore_request.write_text("2 first\n")
    markers.note_prepared_restore(instance.paths, Prepared(2, "a backup", 7, 0, is_switching=True))
    if is_done:
        markers.note_restore_done(instance.paths, 2)
    prepare.run(run("restore-prepare", request="first"))
    with pytest.raises(Refusal, match="set number: 3"):
        prepare.run(run("restore-prepare", request="second"))


def test_the_former_data_of_an_unfinished_restore_is_not_deleted(instance):
    copies = [instance.real / f"member.before-restore-{number}-x" for number in (1, 2, 3)]
    for copy in copies:
        copy.mkdir(parents=True)
    markers.note_restore_done(instance.paths, 1)
    with pytest.raises(Refusal, match="restore 2 is not done here"):
        steps.clean(run("restore-clean"))
    assert all(copy.exists() for copy in copies)
    markers.note_restore_done(instance.paths, 2)
    steps.clean(run("restore-clean"))
    assert [copy.exists() for copy in copies] == [False, False, True]
