"""What the commands of etcd-monitor refuse, and what they leave alone."""

import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.agent.monitor import client, package
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.system import host
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import monitor_paths, paths
from etcd_component.shared.machine.monitor_paths import ALERTS, STORE
from etcd_component.shared.protocol.sections import join_sections
from tests.unit.agent.fake_system import OUR_UNIT, THEIR_UNIT
from tests.unit.helpers.codes import Code


@pytest.fixture
def free(system):
    """A machine that can be the monitor."""
    system.agent = MONITOR
    system.answer("apt-cache", "  Candidate: 1.112.0-1\n")
    return system


@pytest.fixture
def monitor(free, monkeypatch):
    """An installed monitor without targets, whose servers answer."""
    free.run(claim(free))
    installed = {STORE: OUR_UNIT, ALERTS: OUR_UNIT, "url": "http://127.0.0.1:8428\n", "end": ""}
    free.run(f"files --kind config --data {free.data}", join_sections(installed))
    free.write(free.data / "data/metrics", "samples")
    free.machine.systemctl_calls.clear()
    monkeypatch.setattr(client, "get", lambda _: "")
    return free


def claim(node, more=""):
    return f"claim --owner ours --listen 10.0.0.1 --data {node.data} {more}"


# ---- the claim

FAULTS = [
    ("data, but it is not mounted", lambda it: it.lose_disk(it.data)),
    (Code("programs-missing", missing="useradd"), lambda it: it.missing.add("useradd")),
    ("has no apt-get", lambda it: it.missing.add("apt-get")),
    ("the monitor of another stack", lambda it: it.write(monitor_paths.OWNER, "theirs")),
    ("port 8428 is in use", lambda it: it.ports.update({8428: "`nginx`"})),
    ("port 8880 is in use", lambda it: it.ports.update({8880: ""})),
    ("cannot be resolved", lambda it: it.data.symlink_to(it.data)),
    (
        Code("monitor-data-overlaps"),
        lambda it: it.write(it.paths.claim, f"real-data={it.data}/etcd"),
    ),
    ("is not a directory", lambda it: it.write(it.data, "")),
    ("is not empty", lambda it: it.write(it.data / "PG_VERSION", "17")),
    (Code("unit-file-unmanaged"), lambda it: it.write(paths.UNITS / STORE, THEIR_UNIT)),
    ("only 1023 MiB are free", lambda it: setattr(it, "free_mib", 1023)),
    ("have no victoria-metrics", lambda it: it.answer("apt-cache", "")),
    ("which is older than", lambda it: it.answer("dpkg --compare-versions", status=1)),
]
"""What is wrong with a machine, by the code or the words of its finding."""


@pytest.mark.parametrize(("message", "cause"), FAULTS)
def test_machine_with_a_fault_is_not_claimed(free, message, cause):
    cause(free)
    free.refuses(claim(free), message)


def test_machine_is_not_claimed_without_an_owner(free):
    free.refuses(claim(free).replace("--owner ours", ""), "needs --owner and --data")


def test_listen_address_must_be_on_the_machine(free):
    free.refuses(claim(free, "--listen 10.0.0.9"), "10.0.0.9 is not on this machine")


def test_monitor_keeps_its_data_directory(monitor):
    monitor.refuses(claim(monitor, f"--data {monitor.root}/other"), "cannot be moved")


def test_repeated_claim_changes_nothing_even_on_a_full_disk(monitor):
    monitor.free_mib = 0
    monitor.changes_nothing(claim(monitor))


def test_unit_requires_the_disk_behind_a_link(free):
    free.data.symlink_to(free.root / "disk")
    free.run(claim(free))
    (drop_in,) = paths.UNITS.glob(f"{STORE}.d/*")
    assert f'"{free.root}/disk"' in drop_in.read_text()
    assert free.machine.systemctl_calls == [("daemon-reload",)]


# ---- files and software

SCRAPE = "- /etc/etcd-monitor/targets/etcd.yml\n"
RULES = "--- rules/a.yml\ngroups: []\n--- end\n"


@pytest.mark.parametrize(
    ("options", "stdin", "message"),
    [
        ("--kind rules", RULES, "no files of the kind `rules`"),
        ("--kind config", RULES, "needs --data"),
        ("--kind secrets", "--- tls/ca.crt\nhalf", Code("monitor-input-truncated")),
        (
            "--kind secrets --owner theirs",
            RULES,
            Code("monitor-not-owned", whose="the monitor of another stack"),
        ),
    ],
)
def test_files_of_a_wrong_call_are_not_installed(monitor, options, stdin, message):
    monitor.refuses(f"files {options}", message, stdin)


def test_only_files_that_are_no_longer_declared_are_deleted(monitor):
    rules = monitor_paths.CONFIGURATION / "rules"
    monitor.write(rules / "theirs.yml", "")
    for text in (RULES.replace("a.yml", "former.yml"), RULES):
        monitor.run(f"files --kind config --data {monitor.data}", text)
    monitor.run("files --kind secrets", "--- end\n")
    assert sorted(rules.iterdir()) == [rules / "a.yml", rules / "theirs.yml"]


def test_uninstall_knows_the_files_of_release_0_5_and_names_the_others(monitor, capsys):
    directory = monitor_paths.CONFIGURATION
    monitor_paths.INSTALLED.unlink()
    monitor.write(directory / "scrape.yml", SCRAPE)
    ours = ("targets/etcd.yml", "pki/etcd/client.key", "dashboards/vmui/2-etcd-1.json")
    theirs = ("dashboards/vmui/1-postgres.json", "notes.txt", "rules/patroni.yml")
    for name in (*ours, *theirs):
        monitor.write(directory / name, "")
    monitor.run("uninstall --yes --remove-data")
    kept = ", ".join(str(directory / name) for name in theirs)
    assert f"Other files were kept: {kept}." in capsys.readouterr().out
    monitor.run(claim(monitor))


def test_directory_behind_a_changed_link_is_not_taken(monitor):
    shutil.rmtree(monitor.data)
    monitor.data.symlink_to(monitor.home)
    line = f"files --kind config --data {monitor.data}"
    monitor.refuses(line, "Restore the link or the mount", "--- end\n")


def test_installed_package_is_not_installed_again(monitor):
    monitor.answer("dpkg-query", "installed 1.112.0-1\n")
    for program in package.PROGRAMS:
        monitor.install(program)
    monitor.changes_nothing("software")
    assert not monitor.has_run("apt-get")


def test_failed_installation_stays_marked_as_unfinished(monitor):
    monitor.answer("apt-get install", status=100)
    with pytest.raises(Refusal, match="could not install victoria-metrics"):
        monitor.run("software")
    assert monitor_paths.INSTALLING.exists()


def test_another_victoria_metrics_is_not_disabled(monitor, machine):
    machine.unit = replace(machine.unit, active="active", enabled=True)
    monitor.write(paths.UNITS / "victoria-metrics.service", THEIR_UNIT)
    monitor.changes_nothing("software")


# ---- the servers


def silence(monkeypatch, is_silent):
    def get(url):
        if is_silent(url):
            raise client.NoAnswer(url)
        return ""

    monkeypatch.setattr(client, "get", get)


def assert_fails_and_starts_again(monitor, unit, message):
    with pytest.raises(Refusal, match=f"{unit}: {message}"):
        monitor.run("serve")
    assert not (monitor_paths.RUN / f"{unit}.started").exists()


@pytest.mark.parametrize("check", ["-promscrape.config.dryRun", "-dryRun"])
def test_servers_do_not_restart_with_files_that_they_cannot_load(monitor, check):
    monitor.answer(check, status=1)
    monitor.refuses("serve", "cannot be loaded; the previous version stays in use")


def test_server_that_does_not_start_fails_the_update(monitor):
    monitor.machine.failing_command = "restart"
    assert_fails_and_starts_again(monitor, STORE, "it does not start")


@pytest.mark.parametrize("unit", [STORE, ALERTS])
def test_server_that_does_not_answer_fails_the_update(monitor, monkeypatch, unit):
    silence(monkeypatch, lambda url: (":8428" in url) == (unit == STORE))
    assert_fails_and_starts_again(monitor, unit, "it does not answer")


def test_server_that_keeps_crashing_fails_the_update(monitor, machine, monkeypatch):
    def crash(_):
        machine.unit = replace(machine.unit, restarts=3)
        return True

    silence(monkeypatch, crash)
    assert_fails_and_starts_again(monitor, STORE, "it keeps failing and restarting")


def test_target_that_is_never_loaded_fails_the_update(monitor):
    monitor.write(monitor_paths.CONFIGURATION / "scrape.yml", SCRAPE)
    monitor.write(monitor_paths.CONFIGURATION / "targets/etcd.yml", "  - 10.0.0.2:2379\n")
    assert_fails_and_starts_again(monitor, STORE, "its targets still differ")


def test_servers_with_unchanged_files_keep_running(monitor, machine):
    monitor.run("serve")
    machine.unit = replace(machine.unit, active="active", enabled=True)
    monitor.changes_nothing("serve")


def test_targets_need_a_monitor_that_answers(monitor, monkeypatch):
    silence(monkeypatch, bool)
    monitor.refuses("targets", "VictoriaMetrics does not answer")
    monitor.run("uninstall --yes")
    monitor.refuses("targets", "this machine is not a monitor")


# ---- the removal

ERASE = "uninstall --owner ours --remove-data"


@pytest.mark.parametrize("line", ["serve", ERASE])
def test_nothing_starts_or_is_deleted_without_the_data_disk(monitor, line):
    monitor.lose_disk(monitor.data)
    monitor.refuses(line, Code("disk-not-mounted"))


def test_removal_by_hand_needs_a_confirmation(monitor):
    monitor.refuses("uninstall --remove-data", Code("monitor-uninstall-unconfirmed"))


def test_removal_can_be_repeated(monitor):
    for _ in range(2):
        monitor.run(ERASE)
        assert not monitor.data.exists()
        assert not monitor.users


def test_files_of_others_in_the_data_directory_stay(monitor, capsys):
    monitor.write(monitor.data / "data.bak/metrics", "samples")
    monitor.run(ERASE)
    assert [path.name for path in monitor.data.iterdir()] == ["data.bak"]
    assert "other files (data.bak) were kept" in capsys.readouterr().out


def test_data_and_its_user_stay_by_default(monitor):
    monitor.run("uninstall --owner ours")
    assert (monitor.data / "data/metrics").exists()
    assert monitor_paths.USER in monitor.users


def test_user_stays_for_the_data_on_a_missing_disk(monitor):
    shutil.rmtree(monitor.data)
    monitor.lose_disk(monitor.data)
    monitor.run("uninstall --owner ours")
    assert monitor_paths.USER in monitor.users


def test_data_with_a_mount_inside_is_not_deleted(monitor):
    monitor.mount(monitor.data / "cache")
    monitor.run(ERASE)
    assert (monitor.data / "data/metrics").exists()


def test_data_of_a_server_that_does_not_stop_is_not_deleted(monitor):
    monitor.machine.failing_command = "disable"
    with pytest.raises(Refusal, match="systemctl disable"):
        monitor.run(ERASE)
    assert (monitor.data / "data/metrics").exists()


def test_unit_of_another_tool_is_not_removed(monitor):
    monitor.write(paths.UNITS / STORE, THEIR_UNIT)
    monitor.run("uninstall --owner ours")
    assert (paths.UNITS / STORE).read_text() == THEIR_UNIT


def test_user_is_removed_if_the_data_was_deleted_by_hand(monitor):
    shutil.rmtree(monitor.data)
    monitor.run("uninstall --owner ours")
    assert not monitor.users


def test_stack_can_finish_an_interrupted_removal(monitor, monkeypatch):
    unlink = Path.unlink

    def interrupted(file):
        unlink(file)
        if file == monitor_paths.FORMAT:
            raise InterruptedError

    with monkeypatch.context() as patch:
        patch.setattr(Path, "unlink", interrupted)
        with pytest.raises(InterruptedError):
            monitor.run(ERASE)
    monitor.run(ERASE)
    assert not monitor_paths.PROGRAM.exists()


def test_machine_is_not_claimed_without_a_data_directory(free):
    free.refuses("claim --owner ours --listen 10.0.0.1", Code("monitor-claim-incomplete"))


def test_unit_gets_no_drop_in_without_a_link(free):
    free.run(claim(free))
    assert not any(paths.UNITS.glob(f"{STORE}.d/*"))


def test_directories_that_the_first_of_two_updates_has_created_are_removed(free):
    data = free.root / "created/data"
    free.run(claim(free, f"--data {data}"))
    for _ in range(2):
        free.run(f"files --kind config --data {data}", RULES)
    free.run(ERASE)
    assert not data.parent.exists()


@pytest.mark.parametrize("kind", ["secrets", "dashboards"])
def test_other_files_than_the_configuration_leave_the_data_directory_alone(monitor, kind):
    monitor.changes_nothing(f"files --kind {kind}", "--- end\n")


def test_directory_of_the_dashboards_stays_when_it_is_empty(monitor):
    dashboards = monitor_paths.CONFIGURATION / "dashboards"
    monitor.run("files --kind dashboards", "--- dashboards/former/etcd.json\n{}\n--- end\n")
    monitor.run("files --kind dashboards", "--- end\n")
    assert [*dashboards.iterdir()] == []


def test_drop_in_is_removed_with_the_link(free):
    free.data.symlink_to(free.root / "disk")
    free.run(claim(free))
    free.data.unlink()
    free.run(claim(free))
    assert not any(paths.UNITS.glob(f"{STORE}.d/*"))


def test_refused_claim_keeps_the_lock_of_an_installed_monitor(monitor):
    monitor.write(monitor_paths.RUN / "locks/monitor.lock", "")
    monitor.refuses(claim(monitor, "--listen 10.0.0.9"), "is not on this machine")


def test_a_disk_without_inodes_is_not_claimed(free, monkeypatch):
    monkeypatch.setattr(host, "has_inodes", lambda _: False)
    free.refuses(claim(free), "out of inodes")
