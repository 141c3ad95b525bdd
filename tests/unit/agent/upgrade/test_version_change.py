"""A complete version change: the check, the switch, the rollback, and the confirmation."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.install import binary
from etcd_component.agent.member.process import readiness
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.frame import Stopped
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import BinaryOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.agent.upgrade import downgrade, snapshot, version_change, version_switch
from etcd_component.etcd_api.errors import EtcdError, NoDowngrade
from etcd_component.etcd_api.members import Member, MemberStatus, Versions
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from etcd_component.shared.members.version import Survey, VersionChange
from etcd_component.shared.protocol.result import Result
from tests.unit.agent.fake_etcd import ROOT
from tests.unit.agent.fake_members import FakeMembers, FakeSession
from tests.unit.helpers.codes import refuses
from tests.unit.helpers.etcd.observed import answering

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

PEER, CLIENT = "https://one:2380", "https://one:2379"
OWN = Member(1, "etcd-1", (PEER,), (CLIENT,))
ENABLED = (PEER, "/downgrade/enabled")
WAITS = Waits(survey=0, cluster_version=0, downgrade=0, start=0)
TEXTS = {(CLIENT, "/health?exclude=NOSPACE"): '{"health":"true"}', ENABLED: "false"}


@dataclass
class Machine:
    """A machine with one member, with its files in a temporary directory."""

    root: Path
    client: FakeMembers
    active: bool = True
    installed: set[str] = field(default_factory=lambda: {"3.6.16", "3.7.3"})
    broken: set[str] = field(default_factory=set)
    """Versions that do not run."""
    starts: list[str] = field(default_factory=list)

    @property
    def instance(self) -> Instance:
        instance_paths = paths.Paths("etcd")
        return Instance(instance_paths, "etcd-1", self.root, self.root, PEER, PEER, CLIENT)

    def run(self, version: str = "3.7.3") -> Any:
        return SimpleNamespace(
            options=BinaryOptions(version=version),
            paths=self.instance.paths,
            result=Result(),
            waits=WAITS,
            program=SimpleNamespace(name="etcd-node"),
        )

    def runs(self, server: str, cluster: str = "3.6.0", storage: str = "") -> None:
        self.client.running[PEER] = Versions(server, cluster, storage)

    def read(self, name: str) -> str:
        return (self.root / "etc" / "etcd" / name).read_text()

    def check(self, version: str = "3.7.3") -> VersionChange | None:
        return version_change.check(
            self.run(version), self.instance, node_state.read(self.instance.paths)
        )

    def switch(self) -> None:
        version_switch.switch(
            self.run(),
            self.instance,
            node_state.read(self.instance.paths),
            self.fake,
            "3.6.16",
            "3.7.3",
        )

    @property
    def fake(self) -> Any:
        return self.client

    @property
    def linked(self) -> str:
        return (self.root / "opt" / "clusters" / "etcd").readlink().name

    def restart(self, *_: object) -> None:
        self.starts.append(self.linked)
        if self.linked in self.broken:
            raise Refusal(f"{self.linked} does not run")


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Machine:
    client = FakeMembers({PEER: (OWN,)}, {}, dict(TEXTS))
    result = Machine(tmp_path, client)
    result.runs("3.6.16")
    monkeypatch.setattr(paths, "CONFIGURATIONS", tmp_path / "etc")
    monkeypatch.setattr(paths, "RUN", tmp_path / "run")
    monkeypatch.setattr(paths, "SOFTWARE", tmp_path / "opt")
    monkeypatch.setattr(
        "etcd_component.agent.member.installation.software.VERSIONS", tmp_path / "opt" / "versions"
    )
    monkeypatch.setattr(
        "etcd_component.agent.member.installation.software.is_program", lambda path: True
    )
    monkeypatch.setattr(
        "etcd_component.agent.member.installation.software.reported_version",
        lambda path: path.parts[-3] if path.parts[-3] in result.installed else "",
    )
    monkeypatch.setattr("etcd_component.agent.system.systemd.is_active", lambda unit: result.active)
    monkeypatch.setattr("etcd_component.agent.system.systemd.journal_tail", lambda unit: "the end")
    monkeypatch.setattr(
        "etcd_component.agent.upgrade.version_change.EtcdClient", lambda pki: client
    )
    monkeypatch.setattr(readiness, "restart_member", result.restart)
    monkeypatch.setattr("etcd_component.shared.io.files.atomic_write", _write)
    files = {
        "membership.yaml": "# Joined\n",
        "etcd.yaml": "name: etcd-1\nformer: yes\n",
        "settings.yaml": "name: etcd-1\n",
    }
    for name, text in files.items():
        _write(tmp_path / "etc" / "etcd" / name, text)
    (tmp_path / "opt" / "clusters").mkdir(parents=True)
    (tmp_path / "opt" / "clusters" / "etcd").symlink_to("../versions/3.6.16")
    return result


def _write(path: Path, content: str | bytes, mode: int = 0o644) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)


# ---- the check


def test_check_detects_a_change_of_the_minor_version(machine: Machine) -> None:
    change = machine.check()
    assert change is not None
    assert (change.mine, change.version, change.has_begun) == ("3.6.16", "3.7.3", False)


def test_check_finds_no_change_without_another_minor_version(machine: Machine) -> None:
    assert machine.check("") is None
    assert (
        version_change.check(machine.run(), None, node_state.read(machine.instance.paths)) is None
    )
    assert machine.check("3.6.17") is None
    assert machine.check("3.6.16") is None
    (machine.root / "etc" / "etcd" / "membership.yaml").unlink()
    assert machine.check() is None


def test_switched_member_is_checked_only_during_a_version_change(machine: Machine) -> None:
    machine.runs("3.7.3")
    assert machine.check("3.6.16") is None
    before = "etcd.yaml.before"
    _write(machine.root / "etc" / "etcd" / before, "# Of etcd 3.7.3\n")
    assert machine.check("3.6.16") is not None
    machine.active = False
    assert machine.check("3.6.16") is None


@pytest.mark.parametrize(
    ("version", "expected"),
    [
        ("3.8.0", "Set etcd_version to a 3.7 release first"),
        ("3.4.45", "Set etcd_version to a 3.5 release first"),
    ],
)
def test_check_refuses_to_skip_a_minor_version(
    machine: Machine, version: str, expected: str
) -> None:
    with pytest.raises(Refusal, match=expected):
        machine.check(version)


def test_check_refuses_unhealthy_or_too_old_members(machine: Machine) -> None:
    machine.client.texts = {}
    with pytest.raises(Refusal, match=r"etcd-1 is unhealthy: .* Fix that and run `pulumi up`"):
        machine.check()
    machine.client.texts = dict(TEXTS)
    machine.runs("3.6.1")
    with refuses("below-upgrade-floor", desired="3.7", floor="3.6.11"):
        machine.check()


def test_own_version_comes_from_etcd_then_records_then_link(machine: Machine) -> None:
    def own_version() -> str:
        return version_change.own_version(
            machine.instance, node_state.read(machine.instance.paths), machine.fake
        )

    kept_configuration = machine.root / "etc" / "etcd" / "etcd.yaml.before"
    _write(kept_configuration, "# Of etcd 3.5.35\nname: etcd-1\n")
    _write(machine.instance.paths.started, "0123456789ab /opt/etcd/versions/3.4.45\n")
    assert own_version() == "3.6.16"
    machine.client.running = {}
    assert own_version() == "3.5.35"
    kept_configuration.write_text("name: etcd-1\n")
    assert own_version() == "3.4.45"
    machine.active = False
    assert own_version() == "3.6.16"
    (machine.root / "opt" / "clusters" / "etcd").unlink()
    assert own_version() == "none"


# ---- joining


def test_joining_member_must_match_the_version_of_the_voters(machine: Machine, capsys: Any) -> None:
    other = Member(2, "etcd-2", ("https://two:2380",), ("https://two:2379",))
    unreachable = Member(3, "etcd-3", ("https://three:2380",), ("https://three:2379",))
    machine.client.running = {"https://two:2380": Versions("3.6.16", "3.6.0", "")}

    def join(version: str) -> None:
        version_change.refuse_to_join_another_minor(
            machine.run(version), machine.instance, machine.fake, (OWN, other, unreachable)
        )

    with pytest.raises(Refusal, match=r"would join with etcd 3.7.3, but the cluster runs 3.6.16"):
        join("3.7.3")
    join("")
    assert capsys.readouterr().out == ""
    join("3.6.11")
    assert "these voters do not report their version: etcd-3 at https://three:2380" in (
        capsys.readouterr().out
    )


# ---- the switch


def test_switch_keeps_the_former_configuration(machine: Machine) -> None:
    machine.switch()
    assert machine.starts == ["3.7.3"]
    assert machine.read("etcd.yaml.before") == "# Of etcd 3.6.16\nname: etcd-1\nformer: yes\n"
    assert machine.read("etcd.yaml") == "name: etcd-1\n# Joined\n"


def test_second_switch_keeps_the_original_configuration(machine: Machine) -> None:
    machine.switch()
    machine.switch()
    assert "former: yes" in machine.read("etcd.yaml.before")


def test_failed_version_is_rolled_back(machine: Machine) -> None:
    machine.broken = {"3.7.3"}
    with pytest.raises(Refusal) as refused:
        machine.switch()
    assert "etcd 3.6.16 was restored and runs again" in str(refused.value)
    assert machine.starts == ["3.7.3", "3.6.16"]
    assert machine.read("etcd.yaml") == "name: etcd-1\nformer: yes\n"
    assert not (machine.root / "etc" / "etcd" / "etcd.yaml.before").exists()
    assert refused.value.details == "3.7.3 does not run"


def _cluster_upgraded(machine: Machine) -> None:
    _write(machine.root / "etc" / "etcd" / "peers", "etcd-2=https://two:2380\n")
    machine.client.running["https://two:2380"] = Versions("3.7.3", "3.7.0", "")


def _former_version_missing(machine: Machine) -> None:
    machine.installed = {"3.7.3"}


def _former_version_broken(machine: Machine) -> None:
    machine.broken = {"3.6.16", "3.7.3"}


@pytest.mark.parametrize(
    ("prepare", "expected", "starts"),
    [
        (_cluster_upgraded, "cannot be restored, because the cluster is already at 3.7", 1),
        (_former_version_missing, "cannot be restored, because it is no longer on this machine", 1),
        (_former_version_broken, "was restored and does not become ready either", 2),
    ],
)
def test_impossible_rollback_reports_the_reason(
    machine: Machine, prepare: Callable[[Machine], None], expected: str, starts: int
) -> None:
    machine.broken = {"3.7.3"}
    prepare(machine)
    with pytest.raises(Refusal, match=expected):
        machine.switch()
    assert len(machine.starts) == starts
    # The next run needs it for its rollback.
    assert (machine.root / "etc" / "etcd" / "etcd.yaml.before").exists()


def test_interrupted_switch_starts_no_rollback(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(*_: object) -> None:
        machine.starts.append(machine.linked)
        raise Stopped

    monkeypatch.setattr(readiness, "restart_member", interrupt)
    with pytest.raises(Stopped):
        machine.switch()
    assert machine.starts == ["3.7.3"]


def test_rollback_works_while_cluster_version_is_unchanged(machine: Machine) -> None:
    _cluster_upgraded(machine)
    machine.client.running["https://two:2380"] = Versions("3.7.3", "3.6.0", "")
    machine.broken = {"3.7.3"}
    with pytest.raises(Refusal, match="was restored and runs again"):
        machine.switch()


# ---- the confirmation


def confirm(machine: Machine, version: str, session: FakeSession | None = None) -> Result:
    def log_in() -> Any:
        assert session is not None, "no login should be needed"
        return replace(session, client=machine.client)

    run = machine.run(version)
    version_change.confirm(
        run,
        machine.instance,
        node_state.read(machine.instance.paths),
        machine.fake,
        version,
        log_in,
    )
    return run.result


def record_former_version(machine: Machine, version: str) -> None:
    _write(machine.root / "etc" / "etcd" / "etcd.yaml.before", f"# Of etcd {version}\n")


def test_last_member_reports_the_new_cluster_version(machine: Machine, capsys: Any) -> None:
    record_former_version(machine, "3.6.16")
    machine.runs("3.7.3", "3.7.0")
    assert confirm(machine, "3.7.3").all_run_version
    assert capsys.readouterr().out == "etcd-1: all members run 3.7.3, the cluster is at 3.7\n"


def test_unchanged_cluster_version_after_last_member_is_an_error(machine: Machine) -> None:
    machine.runs("3.7.3", "3.6.0")
    with pytest.raises(Refusal, match=r"all members run etcd 3.7, but the cluster is still at 3.6"):
        confirm(machine, "3.7.3")


def test_confirmation_is_silent_without_a_minor_version_change(
    machine: Machine, capsys: Any
) -> None:
    machine.client.lists = {}
    confirm(machine, "3.6.16")
    record_former_version(machine, "3.6.15")
    confirm(machine, "3.6.16")
    machine.runs("3.8.0", "")
    confirm(machine, "3.8.0")
    assert capsys.readouterr().out == ""


def test_cluster_version_is_confirmed_only_after_last_member(machine: Machine, capsys: Any) -> None:
    other = Member(2, "etcd-2", ("https://two:2380",), ("https://two:2379",))
    machine.client.lists = {PEER: (OWN, other)}
    machine.client.texts["https://two:2379", "/health?exclude=NOSPACE"] = '{"health":"true"}'
    machine.runs("3.7.3", "3.6.0")
    confirm(machine, "3.7.3")
    assert "the cluster version cannot be checked yet: etcd-2 does not answer" in (
        capsys.readouterr().out
    )
    machine.client.running["https://two:2380"] = Versions("3.6.16", "3.6.0", "")
    confirm(machine, "3.7.3")
    assert capsys.readouterr().out == ""


def test_confirmation_cancels_a_pending_downgrade(machine: Machine) -> None:
    machine.runs("3.7.3", "3.6.0")
    machine.client.texts[ENABLED] = "true"
    session = FakeSession(CLIENT)
    with pytest.raises(Refusal):
        confirm(machine, "3.7.3", session)
    assert session.calls == [("maintenance/downgrade", {"action": "CANCEL"}, "")]


# ---- downgrades

STATUS = MemberStatus(1, 7, 1, 5, 9, 9, 1, errors=(), downgrade_target="")


def begin_downgrade(machine: Machine, session: FakeSession, *servers: str) -> bool:
    members = tuple(
        answering(f"etcd-{number}", healthy=True).with_versions(Versions(server, "3.7.0", ""))
        for number, server in enumerate(servers or ("3.7.3",))
    )
    change = VersionChange("etcd-1", "3.7.3", "3.6.16", Survey(members))
    fake: Any = replace(session, client=machine.client)
    return downgrade.begin(machine.run("3.6.16"), machine.instance, fake, change)


def actions(session: FakeSession) -> list[str]:
    return [body["action"] for _, body, _ in session.calls]


def test_downgrade_is_skipped_if_data_format_is_already_older(machine: Machine) -> None:
    machine.runs("3.7.3", "3.6.0", "3.6.0")
    session = FakeSession(CLIENT, statuses={CLIENT: STATUS})
    # The cluster never finished its upgrade.
    assert begin_downgrade(machine, session, "3.7.3", "3.6.16") is False
    assert session.calls == []


def test_downgrade_waits_for_an_unfinished_upgrade(machine: Machine) -> None:
    machine.runs("3.7.3", "3.6.0", "3.6.0")
    with refuses(
        "cluster-version-unchanged",
        subject="etcd-1 is not restarted: the members",
        desired="3.7",
        cluster_minor="3.6",
    ):
        begin_downgrade(machine, FakeSession(CLIENT))


def test_downgrade_is_validated_and_enabled_in_etcd(machine: Machine) -> None:
    machine.runs("3.7.3", "3.7.0", "3.7.0")
    session = FakeSession(CLIENT, statuses={CLIENT: STATUS})
    with pytest.raises(Refusal, match=r"etcd-1 reports cluster version 3.7.0 after a minute"):
        begin_downgrade(machine, session)
    assert actions(session) == ["VALIDATE", "ENABLE"]
    assert {body["version"] for _, body, _ in session.calls} == {"3.6"}


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        ("3.6.0", ["CANCEL"]),
        # A downgrade to another version is cancelled first.
        ("3.5.0", ["CANCEL", "VALIDATE", "ENABLE", "CANCEL"]),
        ("", ["CANCEL", "VALIDATE", "ENABLE", "CANCEL"]),
    ],
)
def test_pending_downgrade_is_continued_or_replaced(
    machine: Machine, target: str, expected: list[str]
) -> None:
    machine.runs("3.7.3", "3.7.0", "3.7.0")
    machine.client.texts[ENABLED] = "true"
    status = MemberStatus(1, 7, 1, 5, 9, 9, 1, errors=(), downgrade_target=target)
    session = FakeSession(CLIENT, statuses={CLIENT: status})
    with pytest.raises(Refusal, match="after a minute"):
        begin_downgrade(machine, session)
    # It is cancelled at the end, because the data format did not change in time.
    assert actions(session) == expected


def test_downgrade_rejected_by_etcd_is_reported(machine: Machine) -> None:
    machine.runs("3.7.3", "3.7.0", "3.7.0")
    session = FakeSession(CLIENT, statuses={CLIENT: STATUS}, error=EtcdError("invalid target"))
    with pytest.raises(Refusal, match=r"etcd rejects the downgrade to 3.6: invalid target"):
        begin_downgrade(machine, session)


def test_cancelling_a_finished_downgrade_is_no_error(machine: Machine) -> None:
    machine.client.texts[ENABLED] = "true"

    def call_off(refused: EtcdError) -> None:
        fake: Any = FakeSession(CLIENT, error=refused, client=machine.client)
        downgrade.cancel(machine.instance, fake)

    call_off(NoDowngrade("no inflight downgrade"))
    with pytest.raises(Refusal, match="cancelling the downgrade failed: something"):
        call_off(EtcdError("something"))


def test_unknown_downgrade_state_is_an_error(machine: Machine) -> None:
    machine.runs("3.7.3", "3.6.0", "3.6.0")
    del machine.client.texts[ENABLED]
    fake: Any = FakeSession(CLIENT, client=machine.client)
    with pytest.raises(Refusal, match="does not report whether a downgrade is in progress"):
        downgrade.cancel(machine.instance, fake)
    with refuses("cluster-version-unchanged"):
        downgrade.await_cluster_minor(machine.run(), machine.instance, machine.fake, "3.6", "all")


@pytest.mark.parametrize(
    ("version", "enabled", "target", "is_cancelled"),
    [
        ("3.7.3", "true", "3.6.0", True),
        # This member already runs the version of the downgrade.
        ("3.6.16", "true", "3.6.0", False),
        ("3.7.3", "true", "", False),
        ("3.7.3", "false", "", False),
        ("", "true", "3.6.0", False),
    ],
)
def test_downgrade_is_cancelled_if_etcd_version_is_reset(
    machine: Machine,
    monkeypatch: pytest.MonkeyPatch,
    version: str,
    enabled: str,
    target: str,
    is_cancelled: bool,
) -> None:
    """No member was restarted yet, so no file differs and no rollout follows."""
    machine.client.texts[ENABLED] = enabled
    session = FakeSession(CLIENT, statuses={CLIENT: replace(STATUS, downgrade_target=target)})
    monkeypatch.setattr(downgrade, "Session", lambda client, *_: replace(session, client=client))
    monkeypatch.setattr(binary, "EtcdClient", lambda _: machine.client)
    monkeypatch.setattr(Instance, "find", classmethod(lambda *_: machine.instance))
    for step in ("install.archive.install", "install.binary._link_if_down"):
        monkeypatch.setattr(f"etcd_component.agent.{step}", lambda *_: None)
    monkeypatch.setattr(version_change, "check", lambda *_: None)
    run = machine.run(version)
    run.stdin = ROOT
    binary.run(run)
    assert actions(session) == (["CANCEL"] if is_cancelled else [])


# ---- the snapshot before an upgrade


def test_downgrade_and_upgrade_in_progress_take_no_snapshot(machine: Machine) -> None:
    """Such changes need no login either, which would fail here."""
    survey = Survey(
        (answering("etcd-2", healthy=True).with_versions(Versions("3.7.3", "3.6.0", "")),)
    )
    for change in (
        VersionChange("etcd-1", "3.7.3", "3.6.16"),
        VersionChange("etcd-1", "3.6.16", "3.7.3", survey),
    ):
        snapshot.take_if_leader(machine.run(), machine.instance, change)


@pytest.mark.parametrize("cluster", ["", "3.5.0"])
def test_no_cluster_version_is_awaited_that_cannot_come_next(machine, capsys, cluster):
    machine.client.lists = {}
    machine.runs("3.7.3", cluster)
    confirm(machine, "3.7.3")
    assert capsys.readouterr().out == ""


def test_peer_that_is_down_does_not_prevent_the_rollback(machine):
    machine.broken = {"3.7.3"}
    _write(machine.root / "etc" / "etcd" / "peers", "etcd-2=https://two:2380\n")
    with pytest.raises(Refusal):
        machine.switch()
    assert machine.starts == ["3.7.3", "3.6.16"]
