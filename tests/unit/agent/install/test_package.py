"""Installing etcd from a package does not start the package's own units."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.install import archive, package
from etcd_component.agent.system import packages, process
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from tests.unit.agent.fake_system import OUR_UNIT, THEIR_UNIT

if TYPE_CHECKING:
    from pathlib import Path


PATTERNS = ("etcd", "etcd.*", "etcd-*", "etcd@*")


@pytest.fixture
def wrappers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A directory with the wrappers; the programs that they call log their arguments."""
    programs, result = tmp_path / "real", tmp_path / "front"
    for directory in (programs, result):
        directory.mkdir()
    for name in ("deb-systemd-invoke", "deb-systemd-helper"):
        (programs / name).write_text(
            f'#!/bin/sh\necho "${{0##*/}} $*" >>{tmp_path}/called\nexit 3\n'
        )
        (programs / name).chmod(0o755)
    monkeypatch.setattr(
        "etcd_component.shared.machine.paths.SEARCH_PATH", f"{programs}:{os.environ['PATH']}"
    )
    package.hold_units_back(result, PATTERNS)
    return result


def run_wrapper(wrappers: Path, *argv: str) -> tuple[int, str]:
    result = packages.run(*argv, wrappers=wrappers)
    log = wrappers.parent / "called"
    text = log.read_text() if log.exists() else ""
    log.unlink(missing_ok=True)
    return result.status, text.strip()


@pytest.mark.parametrize(
    "argv",
    [
        ("deb-systemd-invoke", "start", "etcd.service"),
        ("deb-systemd-invoke", "start", "etcd"),
        ("deb-systemd-invoke", "restart", "etcd-one.service"),
        ("deb-systemd-invoke", "restart", "etcd@one.service"),
        ("deb-systemd-invoke", "start", "other.service", "etcd.service"),
        ("deb-systemd-helper", "enable", "etcd.service"),
    ],
)
def test_package_cannot_start_or_enable_its_etcd_units(
    wrappers: Path, argv: tuple[str, ...]
) -> None:
    assert run_wrapper(wrappers, *argv) == (0, "")


@pytest.mark.parametrize(
    "argv",
    [
        ("deb-systemd-invoke", "start", "other.service"),
        ("deb-systemd-invoke", "start", "etcdlike.service"),
        ("deb-systemd-invoke", "start", "my-etcd.service"),
        ("deb-systemd-helper", "enable", "other.service"),
        ("deb-systemd-helper", "--quiet", "was-enabled", "etcd.service"),
        ("deb-systemd-helper", "unmask", "etcd.service"),
        ("deb-systemd-invoke", "a word", "b*"),
    ],
)
def test_other_systemd_calls_of_packages_are_passed_on(
    wrappers: Path, argv: tuple[str, ...]
) -> None:
    assert run_wrapper(wrappers, *argv) == (3, " ".join(argv))


def test_wrappers_are_created_only_for_existing_programs(
    wrappers: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (wrappers / "deb-systemd-helper").unlink()
    monkeypatch.setattr("etcd_component.shared.machine.paths.SEARCH_PATH", "/nowhere")
    package.hold_units_back(wrappers, PATTERNS)
    assert not (wrappers / "deb-systemd-helper").exists()


@pytest.mark.parametrize(
    ("candidate", "expected"),
    [
        ("3.6.16", True),
        ("3.6.16-1", True),
        ("3.6.16+dfsg-1", True),
        ("3.6.16~rc1", True),
        ("3.6.160", False),
        ("3.6.1", False),
        ("3x6.16-1", False),
        ("", False),
        ("(none)", False),
    ],
)
def test_package_version_matches_requested_etcd_version(candidate: str, expected: bool) -> None:
    assert package.has_version(candidate, "3.6.16") is expected


@pytest.mark.usefixtures("machine")
def test_installation_fails_if_package_cannot_be_held(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The next Debian upgrade would otherwise restart etcd without a health check."""

    def run(*argv: str, **_: object) -> process.Done:
        out = "  Candidate: 3.6.1-1\n" if argv[0] == "apt-cache" else ""
        return process.Done(int(argv[0] == "apt-mark"), out, "no such package")

    monkeypatch.setattr(process, "run", run)
    monkeypatch.setattr(process, "exists", lambda name: name == "apt-get")
    monkeypatch.setattr(archive, "VERSIONS", tmp_path)
    with pytest.raises(Refusal, match="could not hold"):
        package.install("3.6.1")


@pytest.mark.parametrize(
    ("present", "has_data", "purged"),
    [
        ((), False, ["etcd-server", "etcd-client"]),
        (("etcd-client",), False, ["etcd-server"]),
        (("etcd-server", "etcd-client"), False, []),
        ((), True, []),
    ],
)
def test_only_packages_that_were_installed_for_members_are_removed(
    machine, monkeypatch, present, has_data, purged
):
    installed, calls = {*present}, []

    def run(*argv, **_):
        calls.append(argv)
        if argv[0] == "dpkg-query":
            return process.Done(0, "installed" if argv[-1] in installed else "", "")
        if "install" in argv:
            installed.update(("etcd-server", "etcd-client"))
        return process.Done(0, "  Candidate: 3.6.1-1\n", "")

    monkeypatch.setattr(process, "run", run)
    monkeypatch.setattr(process, "exists", lambda name: name == "apt-get")
    monkeypatch.setattr(archive, "VERSIONS", machine.root)
    monkeypatch.setattr(package, "_DATA", machine.root / "lib")
    if has_data:
        machine.write(machine.root / "lib/default/member/snap/db", "keys")
    package.install("3.6.1")
    package.install("3.6.1")

    kept = package.remove()

    removals = [argv[argv.index("purge") + 1 :] for argv in calls if "purge" in argv]
    assert [name for names in removals for name in names] == purged
    assert bool(kept) == (purged != ["etcd-server", "etcd-client"])


@pytest.mark.parametrize("managers", [{"dnf"}, {"dnf", "zypper"}])
def test_dnf_installs_etcd_also_beside_zypper(machine, monkeypatch, managers):
    calls = []
    monkeypatch.setattr(process, "exists", managers.__contains__)
    monkeypatch.setattr(package, "_note_present", lambda: None)
    monkeypatch.setattr(package.unit_names, "package_conflict", lambda: None)
    monkeypatch.setattr(
        packages, "run", lambda *argv: calls.append(argv) or process.Done(0, "", "")
    )
    package.install("3.6.99")
    assert [(call[0], *call[-2:]) for call in calls] == [("dnf", "install", "etcd")]


# ---- the complete command

INSTALL = "binary --method package --version 3.6.16"


@pytest.fixture
def debian(system):
    system.machine.configure()
    system.answer("apt-cache", "  Candidate: 3.6.16-1\n")
    return system


@pytest.mark.parametrize(
    ("prepare", "message"),
    [
        (lambda it: it.write(it.paths.unit_file, THEIR_UNIT), "installing the package would stop"),
        (lambda it: it.missing.add("apt-get"), "neither apt-get nor dnf"),
        (lambda it: it.answer("apt-get update", status=100), "apt-get update fails"),
        (lambda it: it.answer("apt-cache", "Candidate: 3.4.23-4"), "offers etcd-server 3.4.23"),
    ],
)
def test_package_is_not_installed_on_an_unfit_machine(debian, prepare, message):
    prepare(debian)
    debian.refuses(INSTALL, message)
    assert not debian.has_run("install")


@pytest.mark.parametrize("manager", ["apt-get", "dnf"])
def test_failed_installation_ends_the_command(debian, manager):
    debian.missing = {"apt-get", "dnf"} - {manager}
    debian.answer(f"{manager} install", status=1)
    with pytest.raises(Refusal, match=f"{manager} could not install"):
        debian.run(INSTALL)
    assert not (paths.VERSIONS / "package/bin").exists()


def test_installed_package_is_not_installed_again(debian):
    debian.install_etcd("usr/bin", "3.6.16")
    debian.run(INSTALL)
    assert not debian.has_run("apt-get")


def test_member_is_not_stopped_in_place_of_the_service_of_the_package(debian):
    debian.write(debian.paths.unit_file, OUR_UNIT)
    debian.install_etcd("usr/bin", "3.6.16")
    debian.answer("dpkg-query", "install unpacked")
    debian.run(INSTALL)
    assert debian.has_run("apt-get install")
    assert debian.machine.systemctl_calls == []
