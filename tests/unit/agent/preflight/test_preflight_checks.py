"""The preflight checks, on a simulated machine."""

from __future__ import annotations

import os
import socket
import tempfile
import time
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from etcd_component.advice.message import Message
from etcd_component.agent.decide.claiming import MachineUse
from etcd_component.agent.member.data import data_owner
from etcd_component.agent.preflight import (
    command,
    diagnosis,
    disk,
    file_access,
    leftovers,
    machine,
    network,
    ownership,
)
from etcd_component.agent.preflight.subject import Subject
from etcd_component.agent.probes import data_disk, survey
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.runtime.options import PreflightOptions
from etcd_component.agent.system import host, privileges, tcp
from etcd_component.agent.system.host import Mount
from etcd_component.model.settings import Settings
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.finding import MachineFinding
from tests.unit.agent.claims import CLAIM, OPTIONS, subject
from tests.unit.helpers.codes import Code

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable


def problems(findings: Iterable[MachineFinding | Message]) -> list[str]:
    return [
        finding.problem if isinstance(finding, MachineFinding) else f"({finding})"
        for finding in findings
    ]


@pytest.fixture
def set_joined(monkeypatch: pytest.MonkeyPatch) -> Callable[[bool], None]:
    def apply(value: bool) -> None:
        monkeypatch.setattr(Subject, "has_joined", property(lambda _: value))

    return apply


# ---- ownership


@pytest.mark.parametrize(
    ("claimed", "holding", "options", "ours"),
    [
        (CLAIM, MachineUse.OURS, {}, True),
        (CLAIM, MachineUse.OURS, {"owner": ""}, True),
        (CLAIM, MachineUse.NEVER_JOINED, {"name": "etcd-2"}, True),
        (CLAIM, MachineUse.FREE, {"name": "etcd-2"}, False),
        (CLAIM, MachineFinding("", ""), {"name": "etcd-2"}, False),
        (CLAIM, MachineUse.OURS, {"owner": "other"}, False),
        (replace(CLAIM, data="/srv"), MachineUse.OURS, {}, False),
        (None, MachineUse.FREE, {}, False),
    ],
)
def test_claim_decides_whether_instance_is_ours(
    claimed: claim_file.Claim | None,
    holding: MachineUse | MachineFinding,
    options: dict[str, str],
    *,
    ours: bool,
) -> None:
    assert subject(claimed=claimed, holding=holding, **options).is_ours == ours


def test_configuration_decides_ownership_without_a_claim(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(paths, "CONFIGURATIONS", tmp_path)
    (tmp_path / "etcd").mkdir()
    (tmp_path / "etcd/etcd.yaml").write_text("name: etcd-1\ndata-dir: /data/etcd\n")
    assert subject().is_ours
    assert not subject("/srv/etcd").is_ours


def test_missing_preflight_options_default_to_the_claims(monkeypatch: pytest.MonkeyPatch) -> None:
    claims = {"etcd": CLAIM, "other": replace(CLAIM, name="other-1", client_port=2479)}
    monkeypatch.setattr(command, "clusters", lambda: sorted(claims))
    monkeypatch.setattr(
        claim_file, "read", lambda instance_paths: claims.get(instance_paths.cluster)
    )
    assert command.list_subjects(OPTIONS) == [OPTIONS]
    all_subjects = command.list_subjects(PreflightOptions())
    assert [(subject.cluster, subject.name, subject.client_port) for subject in all_subjects] == [
        ("etcd", "etcd-1", 2379),
        ("other", "other-1", 2479),
    ]
    (changed,) = command.list_subjects(PreflightOptions(data="/srv", client_port=1))
    assert (changed.name, changed.data, changed.client_port) == ("etcd-1", "/srv", 1)
    claims.clear()
    (default,) = command.list_subjects(PreflightOptions())
    assert (default.name, default.data) == ("", "/data/etcd")


def test_claim_of_another_cluster_takes_its_ports_and_data(monkeypatch: pytest.MonkeyPatch) -> None:
    claims = {"etcd": CLAIM, "other": replace(CLAIM, name="other-1", client_port=2479)}
    monkeypatch.setattr(ownership, "clusters", lambda: [*claims, "unclaimed"])
    monkeypatch.setattr(claim_file, "read", lambda paths: claims.get(paths.cluster))
    assert problems(ownership.other_claims(subject("/data"))) == [
        Code("port-claimed", port=2380, other="other-1 of cluster other"),
        (
            Code(
                "data-directory-shared",
                other="other-1 of cluster other",
                claimed="/data/etcd",
                data="/data",
            )
        ),
    ]


# ---- names and addresses


HOSTS = """\
127.0.0.1 localhost
127.0.1.1 etcd-a.example etcd-a # Debian's installer
10.0.0.1 Node-1 # etcd-b
fd00:0::1 node-6
"""


@pytest.mark.parametrize(
    ("address", "problem"),
    [
        ("10.0.0.1", ""),
        ("fd00:0::1", ""),
        ("10.0.0.9", "the address 10.0.0.9 is not on this machine (it has: 10.0.0.1 fd00::1)"),
        ("node-1", ""),
        ("node-6", ""),
        ("etcd-a", "the name etcd-a resolves to 127.0.1.1 on this machine"),
        ("etcd-a.example", "the name etcd-a.example resolves to 127.0.1.1 on this machine"),
        ("localhost", "the name localhost resolves to 127.0.0.1 on this machine"),
        ("etcd-b", "the name etcd-b cannot be resolved here"),
        ("", ""),
    ],
)
def test_address_must_belong_to_machine_and_be_reachable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, address: str, problem: str
) -> None:
    def fail(*_: object, **__: object) -> None:
        raise OSError

    (tmp_path / "hosts").write_text(HOSTS)
    monkeypatch.setattr(tcp, "HOSTS", tmp_path / "hosts")
    monkeypatch.setattr(socket, "getaddrinfo", fail)
    monkeypatch.setattr(host, "own_addresses", lambda: ["10.0.0.1", "fe80::1", "fd00::1"])
    result = problems(network.address(subject(address=address)))
    assert len(result) == bool(problem)
    assert all(problem_text.startswith(problem) for problem_text in result)


def test_invalid_lines_of_hosts_file_are_ignored(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "hosts").write_text("010.0.0.1 one\n10.1 one\n\n10.0.0.2 one\n")
    monkeypatch.setattr(tcp, "HOSTS", tmp_path / "hosts")
    assert tcp.addresses_of("one") == ["10.0.0.2"]


def test_invalid_host_names_are_not_resolved() -> None:
    assert tcp.addresses_of("a..b") == []
    assert tcp.addresses_of("x" * 70) == []


@pytest.mark.parametrize(
    ("holder", "ours", "count"),
    [
        (None, True, 0),
        (None, False, 0),
        ("", True, 0),
        ("", False, 2),
        ("`perl` (process 7)", True, 2),
    ],
)
def test_ports_must_be_free_or_used_by_own_etcd(
    monkeypatch: pytest.MonkeyPatch, holder: str | None, count: int, *, ours: bool
) -> None:
    monkeypatch.setattr(host, "holder_of_port", lambda *_: holder)
    instance = subject(
        claimed=CLAIM if ours else None, holding=MachineUse.OURS if ours else MachineUse.FREE
    )
    assert len(problems(network.ports(instance))) == count


def test_instance_that_occupies_machine_is_reported_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(host, "holder_of_port", lambda *_: "")
    (tmp_path / "member").mkdir()
    record = {"cluster": "etcd", "name": "etcd-1", "owner": "theirs"}
    monkeypatch.setattr(data_owner, "read", lambda _: record)
    claimed = replace(CLAIM, owner="theirs", data=str(tmp_path))
    occupied = subject(tmp_path, claimed=claimed, holding=MachineFinding("theirs", ""))
    checks = (ownership.holder, network.ports, ownership.data)
    assert [problem for check in checks for problem in problems(check(occupied))] == ["theirs"]
    # Data of a third instance are reported as another problem.
    record["name"] = "etcd-7"
    assert len(problems(ownership.data(occupied))) == 1


# ---- directories that the unit or its user cannot access


@pytest.mark.parametrize(
    ("data", "setting"),
    [
        ("/home/etcd", "ProtectHome=yes"),
        pytest.param("/root/etcd", "ProtectHome=yes", marks=pytest.mark.root),
        ("/run/user/0/etcd", "ProtectHome=yes"),
        ("/tmp/x", "PrivateTmp=yes"),
        ("/var/tmp/x", "PrivateTmp=yes"),
        ("/homes/etcd", ""),
        ("/data/home", ""),
        ("/var/lib/etcd", ""),
    ],
)
def test_data_directory_hidden_by_systemd_is_reported(data: str, setting: str) -> None:
    result = problems(file_access.hidden_data_directory(subject(data)))
    assert len(result) == bool(setting)
    assert all(problem.endswith(setting) for problem in result)


def test_circular_symlink_to_data_directory_is_reported(tmp_path: Path) -> None:
    (tmp_path / "a").symlink_to(tmp_path / "b")
    (tmp_path / "b").symlink_to(tmp_path / "a")
    (result,) = ownership.data(subject(data=str(tmp_path / "a")))
    assert "cannot be resolved: the link" in result.problem


def test_visited_paths_include_links_and_their_targets(tmp_path: Path) -> None:
    (tmp_path / "real").mkdir()
    (tmp_path / "way").symlink_to(tmp_path / "real")
    (tmp_path / "data").symlink_to("way/../way/etcd")
    visited = host.visited_paths(tmp_path / "data/member")
    assert visited[:2] == ["/", f"/{tmp_path.parts[1]}"]
    for name in ("data", "way", "real", "real/etcd", "real/etcd/member"):
        assert f"{tmp_path}/{name}" in visited
    (tmp_path / "a").symlink_to("b")
    (tmp_path / "b").symlink_to("a")
    assert len(host.visited_paths(tmp_path / "a")) < 1000


def deny_access(monkeypatch: pytest.MonkeyPatch, *denied: Path) -> None:
    def run_as(_who: privileges.UnixUser, do: Callable[[], str]) -> str:
        return do()

    monkeypatch.setattr(privileges, "run_as", run_as)
    names = {str(path) for path in denied}
    monkeypatch.setattr(os, "access", lambda path, _: str(path) not in names)


@pytest.mark.root
def test_first_inaccessible_directory_is_reported_with_fix(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "a/b/etcd").mkdir(parents=True)
    instance = subject(tmp_path / "a/b/etcd")
    # A directory that the unit cannot see is reported by another check.
    assert not any(
        "on the path to /home" in problem
        for problem in problems(file_access.path_permissions(subject("/home/x")))
    )
    monkeypatch.setattr(file_access, "_HIDDEN", {})
    deny_access(monkeypatch)
    assert problems(file_access.path_permissions(instance)) == []
    # The data directory itself gets its owner later.
    deny_access(monkeypatch, tmp_path / "a/b/etcd")
    assert problems(file_access.path_permissions(instance)) == []
    deny_access(monkeypatch, tmp_path / "a", tmp_path / "a/b")
    (result,) = file_access.path_permissions(instance)
    assert result.problem.startswith(f"the user etcd cannot enter {tmp_path}/a (mode ")
    assert result.problem.endswith(f"which is on the path to {tmp_path}/a/b/etcd")
    assert result.fix == f"run `chmod o+x {tmp_path}/a`, or set etcd_data to another directory"


@pytest.mark.parametrize(
    ("point", "method", "count"),
    [
        ("/", "archive", 2),
        ("/opt", "archive", 1),
        ("/opt", "upload", 1),
        ("/opt", "preinstalled", 0),
        ("/usr", "preinstalled", 1),
        ("/data", "archive", 0),
    ],
)
def test_noexec_mount_for_programs_is_reported(
    monkeypatch: pytest.MonkeyPatch, point: str, method: str, count: int
) -> None:
    mounts = [Mount("/", "ext4", frozenset())]
    mounts.append(Mount(point, "ext4", frozenset({"noexec"})))
    monkeypatch.setattr(host, "mounts", lambda: mounts)
    monkeypatch.setattr(host, "free_mib", lambda _: 9000)
    output = problems(file_access.program_directories(subject(method=method)))
    assert len(output) == count
    assert all("is mounted with noexec" in problem for problem in output)


def test_space_for_programs_is_checked_before_join(
    monkeypatch: pytest.MonkeyPatch, set_joined: Callable[[bool], None]
) -> None:
    set_joined(True)
    monkeypatch.setattr(host, "free_mib", lambda _: 149)
    monkeypatch.setattr(host, "mounts", list)
    assert problems(file_access.program_directories(subject(version="9.9.9"))) == []
    set_joined(False)
    monkeypatch.setattr(host, "mounts", list)
    free_in = host.existing_parent(paths.VERSIONS)
    assert problems(file_access.program_directories(subject(version="9.9.9"))) == [
        f"only 149 MiB are free in {free_in}, where etcd's programs are installed"
    ]
    monkeypatch.setattr(host, "has_inodes", lambda _: False)
    assert "out of inodes" in problems(file_access.program_directories(subject(version="9.9.9")))[0]
    monkeypatch.setattr(host, "has_inodes", lambda _: True)
    assert problems(file_access.program_directories(subject(method="package"))) == []
    monkeypatch.setattr(host, "free_mib", lambda _: 150)
    assert problems(file_access.program_directories(subject(version="9.9.9"))) == []


# ---- the disk

GIB = 1 << 30


@pytest.mark.parametrize(
    ("quota", "has_joined", "expected"),
    [
        (0, False, []),
        (4 * GIB, False, []),
        (4 * GIB + 1, False, []),
        (5 * GIB, False, ["(etcd's quota is 5120 MiB, but only 4096 MiB are free"]),
        (5 * GIB, True, []),
        (
            Settings("3.6.14", "").quota_bytes,
            False,
            [
                (
                    "(etcd's quota is 8192 MiB, but the disk of /data/etcd has only 8192 MiB: it"
                    " would be full before etcd stops writing. Set etcd_quota: 2048MiB or less"
                )
            ],
        ),
        (8 * GIB + 1, False, ["etcd's quota is 8192 MiB, but the disk of /data/etcd has only"]),
        (8 * GIB, True, ["(etcd's quota is 8192 MiB, but the disk"]),
    ],
)
def test_quota_must_fit_on_the_disk(
    monkeypatch: pytest.MonkeyPatch,
    set_joined: Callable[[bool], None],
    quota: int,
    expected: list[str],
    *,
    has_joined: bool,
) -> None:
    set_joined(has_joined)
    monkeypatch.setattr(host, "size_bytes", lambda _: 8 * GIB)
    monkeypatch.setattr(host, "free_mib", lambda _: 4096)
    result = problems(disk.quota(subject(quota=quota)))
    assert [
        problem[: len(text)] for problem, text in zip(result, expected, strict=True)
    ] == expected


@pytest.mark.parametrize("has_joined", [True, False])
@pytest.mark.parametrize("file_system", ["tmpfs", "ramfs", "ext4", ""])
def test_data_directory_in_memory_is_refused_before_join(
    monkeypatch: pytest.MonkeyPatch,
    set_joined: Callable[[bool], None],
    file_system: str,
    *,
    has_joined: bool,
) -> None:
    set_joined(has_joined)
    monkeypatch.setattr(host, "file_system_type", lambda _: file_system)
    result = list(disk.persistence(subject()))
    assert len(result) == (file_system in {"tmpfs", "ramfs"})
    assert all(isinstance(finding, Message if has_joined else MachineFinding) for finding in result)


@pytest.mark.parametrize(
    ("free", "has_joined", "expected"),
    [
        (511, False, ["only 511 MiB are free for "]),
        (511, True, ["(only 511 MiB are free for "]),
        (512, False, []),
    ],
)
def test_low_disk_space_is_reported(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    set_joined: Callable[[bool], None],
    free: int,
    expected: list[str],
    *,
    has_joined: bool,
) -> None:
    set_joined(has_joined)
    monkeypatch.setattr(host, "free_mib", lambda _: free)
    result = problems(disk.free_space(subject(tmp_path)))
    assert [
        problem[: len(text)] for problem, text in zip(result, expected, strict=True)
    ] == expected


def test_slow_disk_is_a_remark_and_read_only_disk_a_problem(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    survey.PROBES["trial_write"], real = data_disk.trial_write, data_disk.time_synchronous_write
    monkeypatch.setattr(data_disk, "time_synchronous_write", lambda _: 10.0)
    assert problems(diagnosis.causes(subject(tmp_path))) == []
    monkeypatch.setattr(data_disk, "time_synchronous_write", lambda _: 10.1)
    (slow,) = problems(diagnosis.causes(subject(tmp_path)))
    assert slow.startswith(f"(the disk under {tmp_path} needs 10.1 ms for a synchronous write")
    monkeypatch.setattr(data_disk, "time_synchronous_write", real)
    assert real(tmp_path) > 0
    assert list(tmp_path.iterdir()) == []
    monkeypatch.setattr(tempfile, "mkdtemp", lambda **_: open("/missing/x"))  # noqa: PTH123, SIM115
    assert problems(diagnosis.causes(subject(tmp_path))) == [f"{tmp_path} is not writable"]
    monkeypatch.setattr(host, "has_inodes", lambda _: False)
    assert problems(diagnosis.causes(subject(tmp_path))) == [
        f"the disk under {tmp_path} is out of inodes"
    ]
    survey.PROBES["trial_write"] = lambda _: 1 / 0
    assert "trial_write has no result" in problems(diagnosis.causes(subject(tmp_path)))[0]


# ---- drop-ins and clock


def test_drop_in_directories_include_each_dashed_prefix_of_unit() -> None:
    assert leftovers.names_of_directories("etcd.service") == ["etcd.service"]
    assert leftovers.names_of_directories("etcd-a-b.service") == [
        "etcd-a-b.service",
        "etcd-a-.service",
        "etcd-.service",
    ]


@pytest.mark.parametrize(
    ("directory", "text", "has_joined", "expected"),
    [
        ("etcd.service.d", "[Service]\nExecStart=\nExecStart=/x\n", False, "would change how"),
        ("etcd.service.d", "[Service]\nUser=x\n", True, "changes etcd.service (User)"),
        ("etcd.service.d", "[Unit]\nConditionPathExists=/x\n", False, "would change how"),
        ("etcd.service.d", "[Service]\nNice=1\n", False, "changes etcd.service (Nice)"),
        ("etcd.service.d", "# ExecStart=/x\n", False, ""),
        ("service.d", "[Service]\nTimeoutStopSec=9\n", False, ""),
        ("service.d", "[Service]\nGroup=x\n", False, "would change how"),
        ("other.service.d", "[Service]\nUser=x\n", False, ""),
    ],
)
def test_conflicting_drop_ins_are_problems_and_others_remarks(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    set_joined: Callable[[bool], None],
    directory: str,
    text: str,
    expected: str,
    *,
    has_joined: bool,
) -> None:
    set_joined(has_joined)
    monkeypatch.setattr(leftovers, "_ROOTS", (f"{tmp_path}/etc", f"{tmp_path}/usr"))
    for root, content in (("etc", text), ("usr", "[Service]\nUser=hidden\n")):
        (tmp_path / root / directory).mkdir(parents=True)
        # A drop-in in /etc replaces the one with the same name in /usr.
        (tmp_path / root / directory / "x.conf").write_text(content)
    result = problems(leftovers.drop_ins(subject()))
    assert len(result) == bool(expected)
    for problem in result:
        assert expected in problem
        assert problem.startswith("(") == expected.startswith("changes")


@pytest.mark.parametrize(
    ("behind", "expected"),
    [
        (5, ""),
        (6, "the clock is 6 s behind"),
        (-120, ""),
        (-121, "(the clock is 121 s ahead of the time when this run"),
        (-900, "(the clock is 900 s ahead of the time when this run"),
        (-901, "the clock is 901 s ahead of the machine"),
    ],
)
def test_clock_difference_is_reported(
    monkeypatch: pytest.MonkeyPatch, behind: int, expected: str
) -> None:
    monkeypatch.setattr(time, "time", lambda: 1_000_000.9)
    result = problems(machine.clock(subject(clock=1_000_000 + behind)))
    assert len(result) == bool(expected)
    assert all(problem.startswith(expected) for problem in result)
    assert problems(machine.clock(subject(clock=0))) == []


def test_owner_file_does_not_make_other_files_the_data_of_a_member(tmp_path, monkeypatch):
    (tmp_path / "PG_VERSION").touch()
    record = {"cluster": "etcd", "name": OPTIONS.name, "owner": OPTIONS.owner}
    monkeypatch.setattr(data_owner, "read", lambda _: record)
    (problem,) = problems(ownership.data(subject(tmp_path)))
    assert problem == Code("data-directory-not-empty")
