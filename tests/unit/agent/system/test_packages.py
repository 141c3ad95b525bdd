"""Every installation waits for the package manager's locks, and restarts no other service."""

import re
from pathlib import Path

import pytest

from etcd_component.agent.backup import encryption
from etcd_component.agent.system import packages, process
from etcd_component.shared.io.output import Refusal
from tests.unit.helpers.source_code import PACKAGE

LOCKS = [
    "E: Unable to acquire the dpkg frontend lock (/var/lib/dpkg/lock-frontend), is another",
    "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)",
    "dpkg: error: dpkg frontend lock was locked by another process with pid 7",
    "dpkg: error: dpkg frontend is locked by another process",
]


@pytest.fixture
def apt(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Makes an apt-get that fails with these errors in turn and then succeeds; returns its log."""
    monkeypatch.setattr("etcd_component.shared.machine.paths.SEARCH_PATH", str(tmp_path))
    monkeypatch.setattr(packages, "_PAUSE", 0)

    def make(*errors: str) -> Path:
        log, program = tmp_path / "log", tmp_path / "apt-get"
        cases = "".join(f"{n}) echo '{text}' >&2; exit 100;;" for n, text in enumerate(errors, 1))
        program.write_text(
            f'#!/bin/sh\necho "$DEBIAN_FRONTEND $NEEDRESTART_SUSPEND $*" >>{log}\n'
            f"n=0; while read -r _; do n=$((n + 1)); done <{log}\ncase $n in {cases} esac\n"
        )
        program.chmod(0o755)
        return log

    return make


def test_age_is_installed_without_restarts_after_an_update_of_the_lists(apt) -> None:
    log = apt("E: Unable to locate package age")
    encryption.ensure_installed()
    calls = log.read_text().splitlines()
    assert [call.split()[-1] for call in calls] == ["age", "update", "age"]
    assert all(re.match(r"noninteractive 1 .*DPkg::Lock::Timeout=\d", call) for call in calls)


def test_failed_installation_shows_the_errors_of_apt(apt) -> None:
    apt("E: Unable to locate package age", "E: mirror is down", "E: Unable to locate package age")
    with pytest.raises(Refusal) as refused:
        encryption.ensure_installed()
    assert "E: mirror is down\n  E: Unable to locate" in refused.value.details


def test_held_locks_are_waited_for(apt) -> None:
    log = apt(*LOCKS)
    assert packages.run("apt-get", "update").ok
    assert len(log.read_text().splitlines()) == len(LOCKS) + 1


def test_waiting_for_a_lock_ends_with_its_holder(apt, monkeypatch: pytest.MonkeyPatch) -> None:
    apt(*LOCKS[1:])
    monkeypatch.setattr(packages, "LOCK_SECONDS", 0)
    assert "held by process 7" in packages.install("age").err


def test_no_module_changes_packages_by_itself() -> None:
    call = re.compile(r'process\.run\(\s*\*?\(?"(apt-get|apt-mark|dnf|dpkg", "--configure)"')
    assert [
        file for file in (PACKAGE / "agent").rglob("*.py") if call.search(file.read_text())
    ] == []


@pytest.mark.parametrize(
    ("managers", "call"),
    [
        (["dnf"], "dnf -y -q --setopt=install_weak_deps=False install age"),
        (["zypper"], "zypper --non-interactive --quiet install --no-recommends age"),
        (["dnf", "zypper"], "dnf -y -q --setopt=install_weak_deps=False install age"),
    ],
)
def test_the_machine_s_own_package_manager_is_used(apt, tmp_path, managers, call):
    for name in managers:
        (tmp_path / name).write_text(f'#!/bin/sh\necho "{name} $*"\n')
        (tmp_path / name).chmod(0o755)
    assert packages.install("age").out.strip() == call


def test_zypper_installs_what_a_dnf_without_repositories_cannot(apt, tmp_path):
    for name, status in (("dnf", 1), ("zypper", 0)):
        (tmp_path / name).write_text(f"#!/bin/sh\necho {name}; exit {status}\n")
        (tmp_path / name).chmod(0o755)
    done = packages.install("age")
    assert (done.ok, done.out.strip()) == (True, "zypper")


def test_a_machine_without_a_known_package_manager_says_so(apt):
    with pytest.raises(Refusal) as refused:
        encryption.ensure_installed()
    assert "none of apt-get, dnf and zypper" in refused.value.details


def test_no_lists_are_fetched_for_a_package_that_apt_knows(monkeypatch):
    monkeypatch.setattr(packages, "_query", lambda *_: process.Done(0, "Candidate: 1.1.1-1", ""))
    monkeypatch.setattr(
        packages.tempfile, "TemporaryDirectory", lambda **_: pytest.fail("it fetches lists")
    )
    assert packages._apt_has("age") is True
