"""Installing etcd from a package holds it, and does not start its own units."""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.install import apt, dnf, package
from etcd_component.agent.member.adopted import former_files
from etcd_component.agent.member.installation import software
from etcd_component.agent.system import packages, systemd
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from tests.unit.agent.claims import claim
from tests.unit.agent.fake_packages import DEBIANS, Packages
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
    for name in ("deb-systemd-invoke", "deb-systemd-helper", "systemctl"):
        (programs / name).write_text(
            f'#!/bin/sh\necho "${{0##*/}} $*$SYSTEMD_OFFLINE" >>{tmp_path}/called\nexit 3\n'
        )
        (programs / name).chmod(0o755)
    monkeypatch.setattr(
        "etcd_component.shared.machine.paths.SEARCH_PATH", f"{programs}:{os.environ['PATH']}"
    )
    apt.hold_units_back(result, PATTERNS)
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
        ("systemctl", "disable", "--now", "etcd"),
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


def test_the_wrappers_run_with_a_python_whose_path_has_a_space(
    wrappers: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    python = wrappers.parent / "our python"
    python.symlink_to(os.path.realpath(sys.executable))
    monkeypatch.setattr(sys, "executable", str(python))
    apt.hold_units_back(wrappers, PATTERNS)
    assert run_wrapper(wrappers, "systemctl", "start", "etcd") == (0, "")


def test_wrappers_are_created_only_for_existing_programs(
    wrappers: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (wrappers / "deb-systemd-helper").unlink()
    monkeypatch.setattr("etcd_component.shared.machine.paths.SEARCH_PATH", "/nowhere")
    apt.hold_units_back(wrappers, PATTERNS)
    assert not (wrappers / "deb-systemd-helper").exists()


@pytest.mark.parametrize(
    ("candidate", "expected"),
    [
        ("3.6.16", True),
        ("3.6.16-1", True),
        ("1:3.6.16-1", True),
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


def test_systemctl_is_offline_if_a_script_calls_it_by_its_path(wrappers):
    assert run_wrapper(wrappers, f"{wrappers.parent}/real/systemctl") == (3, "systemctl 1")


# ---- the complete commands

INSTALL = "binary --method package --version 3.6.16"


@pytest.fixture
def manager(system, monkeypatch):
    system.machine.configure()
    return Packages(system, monkeypatch)


@pytest.fixture
def debian(manager):
    return manager.system


def test_installation_fails_if_package_cannot_be_held(debian):
    """The next Debian upgrade would otherwise restart etcd without a health check."""
    debian.answer("apt-mark", status=1)
    with pytest.raises(Refusal, match="could not hold"):
        debian.run(INSTALL)


@pytest.mark.parametrize(
    ("present", "has_data", "purged"),
    [
        ((), False, DEBIANS),
        (["etcd-client"], False, ["etcd-server"]),
        (DEBIANS, False, []),
        ((), True, []),
    ],
)
def test_only_packages_that_were_installed_for_members_are_removed(
    debian, manager, present, has_data, purged
):
    manager.installed = {*present}
    if has_data:
        debian.write(package._DATA / "default/member/snap/db", "keys")
    debian.run(INSTALL)
    debian.run(INSTALL)

    package.release()
    kept = package.remove()

    assert (manager.installed, manager.held) == ({*DEBIANS} - {*purged}, set())
    assert bool(kept) == (purged != DEBIANS)
    assert debian.has_run("purge") == bool(purged)


def test_packages_of_a_machine_with_archives_are_left_alone(debian, manager):
    manager.add("3.4.23", *DEBIANS)
    package.reconcile_hold(debian.paths, "archive")
    package.release()
    assert (package.remove(), manager.held, manager.installed) == ("", set(), {*DEBIANS})


@pytest.mark.parametrize("missing", [{"apt-get"}, {"apt-get", "zypper"}])
def test_dnf_installs_etcd_also_beside_zypper(system, manager, missing):
    manager.use_dnf()
    system.missing = missing
    before = former_files.owner_of(paths.CONFIGURATIONS)
    system.run(INSTALL)
    assert system.has_run("dnf install --setopt=tsflags=noscripts etcd-3.6.16")
    assert dnf.Dnf().is_held("etcd")
    assert former_files.owner_of(paths.CONFIGURATIONS) == before


def test_dnf_installs_missing_dependencies_with_their_scriptlets(system, manager):
    manager.use_dnf()
    manager.installed.add("glibc")
    system.answer("--requires", "Not registered.\nconfig(etcd) = 3\nglibc >= 2\nshadow-utils\n")
    system.answer("install shadow-utils", status=1)
    with pytest.raises(Refusal, match="could not install what"):
        system.run(INSTALL)
    assert [argv[-2:] for argv in system._calls if "install" in argv] == [
        ("--exclude=etcd", "shadow-utils")
    ]


@pytest.mark.parametrize(
    ("status", "message"), [(0, "offers etcd 3.7.3, but"), (1, "cannot read the repositories")]
)
def test_dnf_changes_nothing_without_the_wanted_version(system, manager, status, message):
    manager.use_dnf()
    system.answer("repoquery", "Not registered.\n3.7.3\n", status)
    system.refuses(INSTALL, message)


@pytest.mark.parametrize(
    ("theirs", "held"),
    [
        ("[main]\nbest=1\n", "best=1\nexcludepkgs=etc[d]\n"),
        ("[main]\n#exclude=etcd\n[a]\nexclude=etcd\n", "excludepkgs=etc[d]\n[a]\nexclude=etcd\n"),
        ("[main]\nexclude = kernel*,\n  patroni\n", "exclude = etc[d] kernel*,\n  patroni\n"),
        ("[main]\nexclude=a\nexcludepkgs=\n", "exclude=a\nexcludepkgs=etc[d] \n"),
        ('[main]\nexclude="postgresql* a"\n', 'exclude="etc[d] postgresql* a"\n'),
        ("\ufeff[main]\nexcludepkgs=postgresql*\n", "excludepkgs=etc[d] postgresql*\n"),
        (" [main]\nexcludepkgs=postgresql*\n", "excludepkgs=etc[d] postgresql*\n"),
        ("[main]\nexclude=etcd\nexclude=a\n", "exclude=etcd\nexclude=etc[d] a\n"),
        ("[main]\nexclude=etcd\nexcludepkgs=\n", "exclude=etcd\nexcludepkgs=etc[d] \n"),
    ],
)
def test_dnfs_configuration_is_as_before_after_an_uninstall(system, manager, theirs, held):
    manager.use_dnf(theirs)
    dnf.CONFIGURATION.chmod(0o600)
    system.run(INSTALL)
    system.changes_nothing(INSTALL)
    assert dnf.CONFIGURATION.read_text().replace(dnf._COMMENT, "").endswith(held)
    system.run("uninstall --name etcd-1 --yes")
    assert dnf.CONFIGURATION.read_text() == theirs
    assert dnf.CONFIGURATION.stat().st_mode & 0o777 == 0o600


def test_hold_that_a_later_line_has_replaced_is_renewed(system, manager):
    manager.use_dnf("[main]\n")
    system.run(INSTALL)
    dnf.CONFIGURATION.write_text(f"{dnf.CONFIGURATION.read_text()}excludepkgs=kernel*\n")
    package.reconcile_hold(system.paths, "package")
    assert dnf.CONFIGURATION.read_text() == f"[main]\n{dnf._COMMENT}excludepkgs=etc[d] kernel*\n"


@pytest.mark.parametrize("trial", ["dpkg --no-act", "rpm --test"])
def test_package_that_another_one_needs_is_not_removed(system, manager, trial, capsys):
    if trial.startswith("rpm"):
        manager.use_dnf()
    system.run(INSTALL)
    system.answer(trial, status=1)
    package.release()
    package.remove()
    assert not system.has_run("apt-get purge")
    assert not system.has_run("dnf remove")
    assert "could not be removed" in "".join(capsys.readouterr())


@pytest.mark.parametrize(
    "theirs",
    [
        "[main]\nexclude=kernel*,\n etcd*\nexcludepkgs=etcd\n",
        "[main]\nexclude='kernel* etcd'\n",
        f"[main]\nexclude=kernel* etcd.{os.uname().machine}\n",
    ],
)
def test_users_exclusion_of_etcd_is_passed_over_and_stays(system, manager, theirs):
    manager.use_dnf(theirs)
    system.run(INSTALL)
    dnf._config_without_hold(system.home)
    assert (system.home / "dnf.conf").read_text().split() == ["[main]", "exclude=kernel*"]
    package.release()
    assert "etcd stayed" in package.remove()
    assert dnf.CONFIGURATION.read_text() == theirs


def test_users_hold_outlasts_an_upgrade_and_an_uninstall(debian, manager):
    manager.add("3.6.14", *DEBIANS)
    manager.held = {"etcd-server"}
    debian.run(INSTALL)
    assert manager.held == {*DEBIANS}
    package.release()
    assert manager.held == {"etcd-server"}


@pytest.mark.parametrize(
    ("method", "is_shared", "held"),
    [("archive", False, DEBIANS), ("preinstalled", False, []), ("preinstalled", True, DEBIANS)],
)
def test_only_preinstalled_hands_the_package_to_the_user(debian, manager, method, is_shared, held):
    debian.run(INSTALL)
    if is_shared:
        debian.write(paths.Paths("other").claim, "")
    package.reconcile_hold(debian.paths, method)
    assert manager.held == {*held}


@pytest.mark.parametrize(("names", "kept"), [(DEBIANS, []), (["etcd"], ["etcd"])])
def test_packages_of_release_0_5_are_held_and_keep_their_owner(debian, manager, names, kept):
    manager.add("3.6.16", *names)
    debian.write(paths.VERSIONS / "package/present-before", "")
    package.reconcile_hold(debian.paths, "package")
    assert manager.held == {*names}
    package.release()
    package.remove()
    assert (manager.installed, manager.held) == ({*kept}, set())


def test_failed_hold_does_not_fail_the_claim(debian, manager, capsys):
    manager.add("3.6.16", "etcd")
    debian.answer("apt-mark", status=1)
    package.reconcile_hold(debian.paths, "package")
    assert "may restart etcd: apt-mark could not hold etcd" in "".join(capsys.readouterr())


def test_apt_takes_a_package_named_etcd_unless_it_is_transitional(debian, manager):
    manager.offered = {"etcd-server": ["3.4.23-4"], "etcd": ["3.6.16-2"]}
    manager.transitional = {"etcd"}
    debian.refuses(INSTALL, "offers etcd-server 3.4.23-4, but")
    manager.transitional, manager.installed = set(), {"etcd-server"}
    debian.refuses(INSTALL, "offers etcd-server 3.4.23-4, but")
    manager.installed = set()
    debian.run(INSTALL)
    assert manager.installed == manager.held == {"etcd"}


@pytest.mark.parametrize(("active", "kept"), [("", "3.6.16"), ("fapolicyd.service", "3.7.3")])
def test_former_programs_are_kept_if_copies_may_run(debian, monkeypatch, active, kept):
    debian.run(INSTALL)
    monkeypatch.setattr(systemd, "is_active", lambda unit: unit == active)
    package.install(debian.paths, "3.7.3")
    assert software.reported_version(paths.VERSIONS / "3.6.16/bin/etcd") == kept


def test_copies_do_not_fill_the_disk_of_a_member(joined, monkeypatch):
    Packages(joined, monkeypatch).add("3.6.1", *DEBIANS)
    (paths.VERSIONS / "3.6.1").symlink_to(joined.root / "usr")
    joined.free_mib = 0
    joined.refuses(INSTALL, "a copy of etcd 3.6.1")


@pytest.mark.parametrize(
    ("prepare", "message"),
    [
        (lambda it: it.write(it.paths.unit_file, THEIR_UNIT), "installing the package would stop"),
        (lambda it: it.missing.add("apt-get"), "neither apt-get nor dnf"),
        (lambda it: it.answer("apt-get update", status=100), "apt-get update fails"),
        (lambda it: it.answer("apt-cache", "Version: 3.4.23-4"), "offers etcd-server 3.4.23"),
    ],
)
def test_package_is_not_installed_on_an_unfit_machine(debian, prepare, message):
    prepare(debian)
    debian.refuses(INSTALL, message)
    assert not debian.has_run("install")


@pytest.mark.parametrize("program", ["apt-get", "dnf"])
def test_failed_installation_ends_the_command(system, manager, program):
    if program == "dnf":
        manager.use_dnf()
    system.answer(f"{program} install", status=1)
    with pytest.raises(Refusal, match=f"{program} could not install"):
        system.run(INSTALL)
    assert not (paths.VERSIONS / "package/bin").exists()


def test_installed_package_is_not_installed_again(debian, manager):
    manager.add("3.6.16", *DEBIANS)
    debian.run(INSTALL)
    assert not debian.has_run("apt-get")
    assert manager.held == {*DEBIANS}


def test_member_is_not_stopped_in_place_of_the_service_of_the_package(debian, manager):
    debian.write(debian.paths.unit_file, OUR_UNIT)
    manager.add("3.6.16", *DEBIANS)
    manager.unconfigured.add("etcd-server")
    debian.run(INSTALL)
    assert debian.has_run("apt-get install")
    assert debian.machine.systemctl_calls == []


def test_claim_holds_an_installed_package(system, monkeypatch):
    """The claim is the only step that runs when just the agent has changed."""
    manager = Packages(system, monkeypatch)
    manager.add("3.6.16", "etcd")
    system.run(claim(system, "--method package"))
    assert manager.held == {"etcd"}
