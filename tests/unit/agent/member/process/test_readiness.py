"""Waiting until a member, a founder or a learner is ready, and what is recorded then."""

from __future__ import annotations

import contextlib
from dataclasses import replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.decide.peer_reports import (
    FORMED,
    FORMING,
    NOT_RUNNING,
    UNREACHABLE,
    PeerState,
)
from etcd_component.agent.etcd import membership, peers
from etcd_component.agent.lifecycle import bootstrap, learner
from etcd_component.agent.member.process import readiness, shutdown
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.agent.system.systemd import UnitState
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.errors import ConnectionRefused
from etcd_component.etcd_api.members import Member
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.fake_cluster import PEERS as OTHERS
from tests.unit.helpers.codes import Code, refuses

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

ACTIVE = UnitState("active", "running", 0, False, 1, False, (), "", True)
STARTING = replace(ACTIVE, active="activating", sub="start", has_job=True)
FAILED = replace(ACTIVE, active="failed", sub="failed")
INACTIVE = replace(ACTIVE, active="inactive", sub="dead")
RETRYING = replace(ACTIVE, active="activating", sub="auto-restart", restarts=3)

MEMBERS = (
    Member(1, "etcd-1", ("https://10.0.0.1:2380",), ("https://10.0.0.1:2379",)),
    Member(2, "etcd-2", ("https://10.0.0.2:2380",), ("https://10.0.0.2:2379",)),
    Member(3, "", ("https://10.0.0.3:2380",), ()),
)
FOUNDERS = ",".join(f"etcd-{seq}=https://10.0.0.{seq}:2380" for seq in (1, 2, 3))


class Peers:
    """The states of peers, by the last digit of their addresses; other peers are not running."""

    def __init__(self, **kinds: str) -> None:
        self.kinds = kinds
        self.members: tuple[Member, ...] | None = MEMBERS
        self.is_ready = True
        self.calls: list[tuple[str, str]] = []

    def connection(self, url: str) -> Any:
        def call(method: str, *_: object) -> None:
            self.calls.append((url, method))
            raise ConnectionRefused("connection refused")

        return SimpleNamespace(call=call)

    def probe(self, url: str) -> PeerState:
        return PeerState(self.kinds.get(f"p{url.split(':')[1][-1]}", NOT_RUNNING))

    def members_or_none(self, url: str, seconds: float = 3) -> tuple[Member, ...] | None:
        return self.members

    def takes_part(self, url: str) -> bool:
        return self.is_ready


@pytest.fixture
def instance(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Instance:
    monkeypatch.setattr("etcd_component.shared.machine.paths.CONFIGURATIONS", tmp_path / "etc")
    monkeypatch.setattr("etcd_component.shared.machine.paths.RUN", tmp_path / "run")
    monkeypatch.setattr("os.fchown", lambda *_: None)
    (tmp_path / "etc" / "etcd").mkdir(parents=True)
    data, url = tmp_path / "data", "https://10.0.0.1:2380"
    return Instance(Paths("etcd"), "etcd-1", data, data, url, url, "https://10.0.0.1:2379")


@pytest.fixture
def set_states(monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Make systemd report these unit states one after another; the last one stays."""
    monkeypatch.setattr(readiness, "pause_after", lambda *_: 0)
    monkeypatch.setattr(systemd, "journal", lambda *_, **__: "the journal\n")
    monkeypatch.setattr(systemd, "systemctl", lambda *_: True)

    def apply(*unit_states: UnitState) -> None:
        remaining = iter(unit_states)
        last = unit_states[-1]
        monkeypatch.setattr(systemd, "show", lambda _: next(remaining, last))

    return apply


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """One second passes between two checks."""
    seconds: Iterator[int] = iter(range(10_000))
    time = SimpleNamespace(monotonic=lambda: float(next(seconds)), sleep=lambda _: None)
    monkeypatch.setattr(readiness, "time", time)
    monkeypatch.setattr(learner, "time", time)


def run(**options: Any) -> Any:
    return SimpleNamespace(
        options=SimpleNamespace(peers=FOUNDERS, **options), waits=Waits(), result=SimpleNamespace()
    )


def await_member(instance: Instance, client: Peers, seconds: float = 5, **options: Any) -> None:
    readiness.await_member(run(), instance, client, seconds, **options)  # type: ignore[arg-type]


# ---- waiting


def test_wait_ends_when_unit_is_started_and_member_is_in_quorum(
    instance: Instance, set_states: Callable[..., None]
) -> None:
    client = Peers()
    urls: list[str] = []

    def takes_part(url: str) -> bool:
        urls.append(url)
        return len(urls) > 1

    client.takes_part = takes_part  # type: ignore[method-assign]
    set_states(replace(INACTIVE, has_job=True), STARTING, replace(ACTIVE, has_job=True), ACTIVE)
    await_member(instance, client)
    assert urls == [instance.client_url] * 2


@pytest.mark.usefixtures("clock")
def test_the_other_voters_write_an_entry_in_turn_for_a_member_that_stays_unready(
    instance: Instance, set_states: Callable[..., None]
) -> None:
    client = Peers()
    client.members = (*MEMBERS[:2], replace(MEMBERS[2], name="etcd-3", client_urls=("third",)))
    set_states(STARTING)
    assert readiness.wait_and_explain(instance, client, 3)  # type: ignore[arg-type]
    assert client.calls == []
    assert readiness.wait_and_explain(instance, client, 10)  # type: ignore[arg-type]
    assert client.calls == [("third", "auth/status"), (MEMBERS[1].client_url, "auth/status")]


@pytest.mark.usefixtures("clock")
def test_pauses_are_short_again_for_a_new_process(
    instance: Instance, set_states: Callable[..., None], monkeypatch: pytest.MonkeyPatch
) -> None:
    ages: list[float] = []
    monkeypatch.setattr(readiness, "pause_after", lambda age, _: ages.append(age))
    set_states(STARTING, STARTING, *[replace(STARTING, main_pid=2)] * 2, ACTIVE)
    await_member(instance, Peers(), 9)
    assert ages == [1, 2, 0, 1]


@pytest.mark.parametrize(("others", "lingers"), [(f"{FOUNDERS}\n", True), ("", False)])
def test_clients_get_time_to_move_before_a_restart_if_there_are_other_members(
    instance: Instance,
    set_states: Callable[..., None],
    monkeypatch: pytest.MonkeyPatch,
    others: str,
    lingers: bool,
) -> None:
    seconds: list[float] = []
    monkeypatch.setattr(shutdown, "begin", lambda *arguments: seconds.append(arguments[3]))
    monkeypatch.setattr(readiness, "record_joined", lambda *_: None)
    instance.paths.known_peers.write_text(others)
    set_states(ACTIVE)
    readiness.restart_member(run(), instance, Peers())
    assert [each > 0 for each in seconds] == [lingers]


def test_wait_continues_while_a_restart_is_queued(
    instance: Instance, set_states: Callable[..., None]
) -> None:
    set_states(replace(ACTIVE, has_job=True), FAILED)
    with pytest.raises(Refusal, match="it failed"):
        await_member(instance, Peers())


@pytest.mark.parametrize(
    ("state", "reason"),
    [
        (FAILED, "it failed"),
        (INACTIVE, "it exited"),
        (RETRYING, "it keeps failing and restarting"),
    ],
)
def test_wait_stops_when_unit_cannot_become_ready(
    instance: Instance, set_states: Callable[..., None], state: UnitState, reason: str
) -> None:
    set_states(STARTING, state)
    with pytest.raises(Refusal, match=f"etcd-1 does not become ready: {reason}. Fix"):
        await_member(instance, Peers())


@pytest.mark.parametrize(
    ("state", "limit", "reason"),
    [
        (FAILED, 3, "it failed"),
        (replace(FAILED, has_job=True), 3, ""),
        (INACTIVE, 3, "it exited"),
        (replace(INACTIVE, has_job=True), 3, ""),
        (replace(RETRYING, restarts=4), 3, ""),
        (replace(RETRYING, restarts=5), 3, "it keeps failing and restarting"),
        (replace(RETRYING, restarts=4), 2, "it keeps failing and restarting"),
        (ACTIVE, 3, ""),
    ],
)
def test_reason_to_stop_waiting_follows_from_unit_state(
    state: UnitState, limit: int, reason: str
) -> None:
    assert readiness.why_given_up(state, 2, limit) == reason


@pytest.mark.usefixtures("clock")
def test_wait_names_missing_members_and_times_out(
    instance: Instance, set_states: Callable[..., None], capsys: pytest.CaptureFixture[str]
) -> None:
    set_states(STARTING)
    with pytest.raises(Refusal, match="no quorum within 20 s"):
        await_member(instance, Peers(p2=FORMED), 20)
    output = capsys.readouterr().out
    assert output.count("waiting for the other members") == 1
    assert "etcd-3 at https://10.0.0.3:2380: not-running" in output
    assert "etcd-2" not in output


@pytest.mark.parametrize(
    ("message", "fix"),
    [
        ("corrupt", "Raise etcd_rejoin on this host"),
        ("address already in use", "Fix that and run `pulumi up` again"),
    ],
)
def test_crash_is_reported_with_its_reason_and_a_fix(
    instance: Instance,
    set_states: Callable[..., None],
    monkeypatch: pytest.MonkeyPatch,
    message: str,
    fix: str,
) -> None:
    set_states(FAILED)
    line = f'{{"level":"fatal","msg":"{message}"}}'
    monkeypatch.setattr(systemd, "journal", lambda *_, **__: line)
    with pytest.raises(Refusal) as refused:
        await_member(instance, Peers(p2=FORMED))
    assert f"etcd-1 does not become ready: it failed ({message}). {fix}" in str(refused.value)
    assert refused.value.details.splitlines() == [
        "  - etcd-2 at https://10.0.0.2:2380: formed",
        "  - etcd-3 at https://10.0.0.3:2380: not-running",
        "the end of `journalctl -u etcd.service`:",
        f"  fatal: {message}",
    ]


def test_wait_reports_that_member_was_removed_from_cluster(
    instance: Instance, set_states: Callable[..., None]
) -> None:
    set_states(INACTIVE)
    client = Peers(p2=FORMED)
    client.members = MEMBERS[1:]
    with pytest.raises(Refusal, match="etcd-1 was removed from its cluster"):
        await_member(instance, client)


def test_member_is_unknown_only_if_no_peer_lists_it(instance: Instance) -> None:
    # Only peers in a formed cluster count, and all of them must agree.
    client: Any = Peers(p2=FORMING)
    client.members = MEMBERS[1:]
    assert not peers.is_unknown_to_peers(client, instance, FOUNDERS)
    client = Peers(p2=FORMED, p3=FORMED)
    lists = {"https://10.0.0.2:2380": MEMBERS[1:], "https://10.0.0.3:2380": MEMBERS}
    client.members_or_none = lists.get
    assert not peers.is_unknown_to_peers(client, instance, FOUNDERS)
    client = Peers(p2=FORMED)
    assert not peers.is_unknown_to_peers(client, instance, FOUNDERS)
    client.members = None
    assert not peers.is_unknown_to_peers(client, instance, FOUNDERS)
    client.members = MEMBERS[1:]
    assert peers.is_unknown_to_peers(client, instance, FOUNDERS)
    assert not peers.is_unknown_to_peers(client, instance, "")
    moved = replace(instance, peer_url="https://10.0.0.1:9", new_peer_url="https://10.0.0.2:2380")
    assert not peers.is_unknown_to_peers(client, moved, FOUNDERS)


@pytest.mark.usefixtures("clock")
def test_trial_with_existing_data_reports_why_member_fails(
    instance: Instance, set_states: Callable[..., None]
) -> None:
    client: Any = Peers()
    set_states(STARTING, ACTIVE)
    assert readiness.wait_and_explain(instance, client, 10) == ""
    client.is_ready = False
    timeout = "no quorum within 10 s"
    assert readiness.wait_and_explain(instance, client, 10) == timeout
    set_states(replace(RETRYING, restarts=0), replace(RETRYING, restarts=2))
    assert readiness.wait_and_explain(instance, client, 10) == readiness.FLAPS


# ---- founders that start later


def await_others(instance: Instance, client: Any) -> bool:
    return bootstrap.await_others(run(), instance, client, FOUNDERS)


def write_wal(instance: Instance, *, is_recorded: bool = True) -> None:
    (instance.data / "member" / "wal").mkdir(parents=True)
    (instance.data / "member" / "wal" / "0.wal").touch()
    if is_recorded:
        instance.paths.identity.write_text("1.2 3.4\n")


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize(
    ("client", "line"),
    [
        (Peers(), "etcd-1: started as a founder; etcd-2, etcd-3 have not begun yet\n"),
        (Peers(p2=FORMING), "etcd-1: started as a founder; etcd-3 has not begun yet\n"),
    ],
)
def test_founder_does_not_wait_for_founders_not_yet_started(
    instance: Instance,
    set_states: Callable[..., None],
    capsys: pytest.CaptureFixture[str],
    client: Peers,
    line: str,
) -> None:
    write_wal(instance)
    set_states(STARTING)
    assert await_others(instance, client) is False
    assert capsys.readouterr().out.endswith(line)


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize(
    "client",
    [Peers(p2=FORMING, p3=FORMING), Peers(p2=FORMED), Peers(p2=UNREACHABLE)],
)
def test_founder_waits_if_peers_are_started_or_unreachable(
    instance: Instance, set_states: Callable[..., None], client: Peers
) -> None:
    write_wal(instance)
    set_states(STARTING)
    with refuses("quorum-timeout"):
        await_others(instance, client)


@pytest.mark.usefixtures("clock")
def test_founder_waits_until_its_data_is_written(
    instance: Instance, set_states: Callable[..., None]
) -> None:
    """Without data, it could not start once its permission to bootstrap has expired."""
    set_states(STARTING)
    with refuses("quorum-timeout"):
        await_others(instance, Peers())


@pytest.mark.parametrize(
    ("client", "before", "limit"), [(Peers(), 2.9, 3.0), (Peers(p2=FORMING), 14.0, 15.0)]
)
def test_founder_waits_briefly_for_others_and_longer_for_the_election_of_a_majority(
    instance: Instance, client: Any, before: float, limit: float
) -> None:
    write_wal(instance)
    watch = bootstrap._founder_watch(run(), instance, client, FOUNDERS)
    watch(before)
    with pytest.raises(bootstrap._OthersToComeError):
        watch(limit)


@pytest.mark.usefixtures("clock")
def test_founder_waits_until_its_identity_is_recorded(
    instance: Instance, set_states: Callable[..., None]
) -> None:
    """Without the record, it would bootstrap again after a loss of its data."""
    write_wal(instance, is_recorded=False)
    set_states(STARTING)
    with refuses("quorum-timeout"):
        await_others(instance, Peers())


def test_membership_file_and_data_show_whether_founder_started(instance: Instance) -> None:
    path = instance.paths.membership
    path.write_text("# Read by etcd\ninitial-cluster-state: new\n")
    assert not bootstrap.has_begun(instance, node_state.read(instance.paths))
    write_wal(instance)
    assert bootstrap.has_begun(instance, node_state.read(instance.paths))
    assert not node_state.read(instance.paths).was_joining
    path.write_text("# Read by etcd\ninitial-cluster-state: existing\n")
    assert not bootstrap.has_begun(instance, node_state.read(instance.paths))
    assert node_state.read(instance.paths).was_joining
    path.write_text(f"{JOINED}. ...\ninitial-cluster-state: existing\n")
    assert not node_state.read(instance.paths).was_joining


# ---- learners


@pytest.mark.usefixtures("clock")
def test_learner_reports_snapshot_progress_and_is_restarted_once(
    instance: Instance, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    restarted: list[str] = []
    monkeypatch.setattr(systemd, "restart_without_waiting", restarted.append)
    session: Any = SimpleNamespace(status=lambda: SimpleNamespace(size=5 << 20))
    monkeypatch.setattr(systemd, "show", lambda _: STARTING)
    watcher = learner.LearnerWatcher(instance, Peers(), session)
    assert not watcher.check(2.9)
    (instance.data / "member" / "snap").mkdir(parents=True)
    (instance.data / "member" / "snap" / "db.tmp").write_bytes(bytes(2 << 20))
    assert watcher.check(3.0)
    watcher.check(5.9)
    assert capsys.readouterr().out == "etcd-1: has 2 of 5 MiB of the cluster's data ...\n"
    (instance.data / "member" / "snap" / "db").write_bytes(bytes(16 << 20))
    watcher.check(6.0)
    assert "has 5 of 5 MiB" in capsys.readouterr().out
    (instance.data / "member" / "snap" / "1.snap").touch()
    watcher.check(5.9)
    assert restarted == []
    watcher.check(5.9)
    watcher.check(5.9)
    assert restarted == ["etcd.service"]


@pytest.mark.parametrize(
    ("members", "state", "first_restart"),
    [
        (MEMBERS, STARTING, 0.25),
        (MEMBERS, ACTIVE, None),
        ((replace(MEMBERS[0], name="", client_urls=()),), STARTING, 0.75),
        (None, STARTING, 0.75),
    ],
)
def test_learner_is_restarted_sooner_if_its_snapshot_has_its_announcement(
    instance: Instance,
    monkeypatch: pytest.MonkeyPatch,
    members: tuple[Member, ...] | None,
    state: UnitState,
    first_restart: float | None,
) -> None:
    client, times, restarts = Peers(), [], []
    client.members = members
    monkeypatch.setattr(learner, "time", SimpleNamespace(monotonic=lambda: times[-1]))
    monkeypatch.setattr(systemd, "show", lambda _: state)
    monkeypatch.setattr(systemd, "restart_without_waiting", lambda _: restarts.append(times[-1]))
    (instance.data / "member" / "snap").mkdir(parents=True)
    (instance.data / "member" / "snap" / "1.snap").touch()
    watcher = learner.LearnerWatcher(instance, client, None)
    for quarters in range(5):
        times.append(quarters / 4)
        watcher.check(0)
    assert restarts == ([first_restart] if first_restart else [])


def test_learner_reports_no_progress_without_a_login(
    instance: Instance, capsys: pytest.CaptureFixture[str]
) -> None:
    watcher = learner.LearnerWatcher(instance, Peers(), None)
    assert not watcher.check(60)
    assert capsys.readouterr().out == ""


def test_promotion_waits_until_member_lists_itself_as_voter(
    instance: Instance, monkeypatch: pytest.MonkeyPatch
) -> None:
    promoted: list[Any] = []
    monkeypatch.setattr(learner, "_PAUSE", 0)
    monkeypatch.setattr(membership, "change", lambda *arguments: promoted.append(arguments[3:]))
    as_learner = (replace(MEMBERS[0], is_learner=True),)
    member_lists = iter([as_learner, None, as_learner, MEMBERS, ()])
    client: Any = SimpleNamespace(
        metric=lambda *_: None, members_or_none=lambda _: next(member_lists)
    )
    session: Any = SimpleNamespace(
        client=client,
        waits=Waits(),
        endpoint="https://10.0.0.2:2379",
        members=lambda: as_learner,
        switch_to_leader=lambda _: None,
        status=lambda: SimpleNamespace(index=9),
    )
    learner.promote(None, instance, session)
    assert promoted == [("promote", {"ID": "1"})]
    assert next(member_lists) == ()


@pytest.mark.parametrize(("applied", "reported"), [([10, 1000], [990]), ([10, 20, 30], [990, 980])])
def test_a_learner_is_awaited_until_it_has_caught_up_or_the_time_is_over(
    instance, monkeypatch, applied, reported
):
    lines, readings = [], iter(applied)
    monkeypatch.setattr(learner, "attempts", lambda *_: [True, True, False])
    monkeypatch.setattr(learner, "_INTERVAL", 0)
    monkeypatch.setattr(learner, "progress", lines.append)
    session = SimpleNamespace(
        client=SimpleNamespace(metric=lambda *_: next(readings)),
        waits=Waits(),
        status=lambda: SimpleNamespace(index=1000),
    )
    is_late = applied[-1] < 1000
    with pytest.raises(Refusal, match="still 970 entries") if is_late else contextlib.nullcontext():
        learner._await_entries(instance, session, instance.client_url)
    assert lines == [f"etcd-1: {each} entries behind the leader" for each in reported]


def test_member_keeps_former_client_url_until_its_rollout(
    instance: Instance, monkeypatch: pytest.MonkeyPatch
) -> None:
    client: Any = Peers()
    changed = replace(instance, client_url="https://10.0.0.1:3379")
    monkeypatch.setattr(systemd, "show", lambda _: ACTIVE)
    monkeypatch.setattr(readiness, "is_up_to_date", lambda *_: False)
    assert (
        readiness.with_running_client_url(changed, node_state.read(changed.paths), client)
        == instance
    )
    client.members = None
    assert (
        readiness.with_running_client_url(changed, node_state.read(changed.paths), client)
        == changed
    )
    client.members = MEMBERS
    monkeypatch.setattr(readiness, "is_up_to_date", lambda *_: True)
    assert (
        readiness.with_running_client_url(changed, node_state.read(changed.paths), client)
        == changed
    )
    monkeypatch.setattr(readiness, "is_up_to_date", lambda *_: False)
    monkeypatch.setattr(systemd, "show", lambda _: INACTIVE)
    assert (
        readiness.with_running_client_url(changed, node_state.read(changed.paths), client)
        == changed
    )


# ---- what is recorded


def test_joined_member_records_its_membership_and_peers(instance: Instance) -> None:
    client: Any = Peers()
    paths = instance.paths
    paths.settings.write_text("name: etcd-1\n")
    paths.bootstrapping.parent.mkdir()
    paths.bootstrapping.write_text("1\n")
    readiness.record_joined(instance, client)
    initial_cluster = "initial-cluster: etcd-1=https://10.0.0.1:2380\n"
    assert node_state.read(instance.paths).has_joined
    assert initial_cluster in paths.configuration.read_text()
    assert not paths.bootstrapping.exists()
    assert paths.known_peers.read_text() == (
        "etcd-2=https://10.0.0.2:2380\nmember-3=https://10.0.0.3:2380\n"
    )
    before = paths.membership.stat().st_ino, paths.known_peers.stat().st_ino
    readiness.record_joined(instance, client)
    assert before == (paths.membership.stat().st_ino, paths.known_peers.stat().st_ino)
    moved = replace(instance, new_peer_url="https://10.0.0.1:9")
    readiness.record_joined(moved, client)
    assert "initial-cluster: etcd-1=https://10.0.0.1:9\n" in paths.membership.read_text()


def test_single_founder_is_recorded_as_joined(instance: Instance) -> None:
    client: Any = Peers()
    instance.paths.settings.write_text("name: etcd-1\n")
    instance.paths.membership.write_text(
        "initial-cluster-state: new\ninitial-cluster: etcd-1=https://10.0.0.1:2380\n"
    )
    readiness.record_joined(instance, client)
    assert node_state.read(instance.paths).has_joined


def test_known_peers_are_kept_without_a_member_list(instance: Instance) -> None:
    client: Any = Peers()
    readiness.remember_peers(instance, node_state.read(instance.paths), client)
    before = instance.paths.known_peers.read_text()
    client.members = None
    readiness.remember_peers(instance, node_state.read(instance.paths), client)
    assert instance.paths.known_peers.read_text() == before
    client.members = MEMBERS[:1]
    readiness.remember_peers(instance, node_state.read(instance.paths), client)
    assert instance.paths.known_peers.read_text() == ""


def test_learner_that_reports_its_progress_names_no_missing_members(etcd, capsys):
    etcd.make_new()
    etcd.waits["join"], etcd.is_starting, etcd.down = 6, True, {3}
    etcd.refuses("join", Code("quorum-timeout", seconds=6), ["add 1", "start"], peers=OTHERS)
    said = capsys.readouterr().out
    assert "MiB of the cluster's data" in said
    assert "waiting for the other members" not in said
