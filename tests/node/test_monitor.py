"""etcd-monitor on a real machine with VictoriaMetrics, but without clusters to monitor."""

from __future__ import annotations

import base64
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from dev.lab import Lab
from dev.lab.monitor import NUMBER
from etcd_component.model import Monitor, Node
from etcd_component.monitoring import units
from tests.node.installation import LOGIN, sections
from tests.node.members import program

OURS = "0123456789abcdef"
DATA = "/var/lib/etcd-monitor"
SENT = "/var/tmp/etcd-monitor"
LOCATION = ("--listen", "127.0.0.1", "--data", DATA)
RULES = "groups: [{name: one, rules: [{record: one, expr: vector(1)}]}]\n"

# Removes everything by force, because no test may depend on `uninstall`.
_CLEAN = """
for unit in etcd-monitor-alerts etcd-monitor victoria-metrics; do
  systemctl kill -s KILL $unit 2>/dev/null; systemctl disable -q --now $unit 2>/dev/null
done
rm -rf /etc/systemd/system/etcd-monitor* /etc/etcd-monitor /run/etcd-monitor /var/lib/etcd-monitor \
  /usr/local/sbin/etcd-monitor /srv/other /usr/sbin/policy-rc.d
systemctl daemon-reload; systemctl reset-failed
"""


@dataclass(frozen=True)
class Machine:
    """The machine of the monitor, and ways to run etcd-monitor on it."""

    lab: Lab

    def shell(self, script: str, *, stdin: str = "", check: bool = True) -> str:
        done = self.lab.exec(NUMBER, "sh", "-c", script, stdin=stdin, check=False)
        assert not check or done.returncode == 0, done.stdout + done.stderr
        return (done.stdout + done.stderr).strip()

    def run(
        self, *argv: str, stdin: str = "", program: str = "etcd-monitor"
    ) -> subprocess.CompletedProcess[str]:
        return self.lab.exec(NUMBER, *program.split(), *argv, stdin=stdin, check=False)

    def run_ok(self, *argv: str, stdin: str = "") -> str:
        """Run a command that must succeed; return its output."""
        done = self.run(*argv, stdin=stdin)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout.strip()

    def run_failing(self, *argv: str, stdin: str = "") -> str:
        """Run a command that must fail; return its error message."""
        done = self.run(*argv, stdin=stdin)
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr

    def send(self) -> None:
        """Copy the program to the path from which a new machine runs it."""
        text = base64.b64encode(program()).decode()
        self.shell(f"base64 -d >{SENT} && chmod 755 {SENT}", stdin=text)

    def preflight(self, *argv: str, owner: str = OURS) -> subprocess.CompletedProcess[str]:
        """Run the preflight of a machine on which etcd-monitor is not installed."""
        self.send()
        return self.run("preflight", *LOCATION, "--owner", owner, *argv, program=SENT)

    def claim(self, owner: str = OURS) -> None:
        self.send()
        location = " ".join(LOCATION)
        self.shell(f"{SENT} claim {location} --owner {owner}")

    def configure(self, **files: str) -> None:
        """Install a monitor on the loopback address with these rules and without targets."""
        model = Monitor(Node("127.0.0.1", LOGIN))
        texts = {
            units.STORE: units.store_unit(model),
            units.ALERTS: units.alerts_unit(model),
            "url": f"{model.own_url}\n",
            "scrape.yml": "scrape_configs: []\n",
            **{f"rules/{name}.yml": text for name, text in files.items()},
        }
        self.run_ok("files", "--kind", "config", "--data", DATA, stdin=sections(texts))


@pytest.fixture(scope="module")
def node(lab: Lab) -> Iterator[Lab]:
    try:
        lab.up_with_monitor()
        yield lab
    finally:
        lab.remove(NUMBER)


@pytest.fixture
def machine(node: Lab) -> Machine:
    result = Machine(node)
    result.shell(_CLEAN, check=False)
    return result


@pytest.mark.slow
def test_monitor_preflight_reports_all_problems_and_changes_nothing(
    machine: Machine,
) -> None:
    machine.shell(f"mkdir -p {DATA} && echo other >{DATA}/file")
    machine.shell(
        "systemd-run -q --unit=foreign-monitor --collect"
        " systemd-socket-activate -l 127.0.0.1:8428 /bin/true"
    )
    machine.shell("until ss -Hltn | grep -q :8428; do sleep 0.1; done")
    machine.shell("echo '[Service]' >/etc/systemd/system/etcd-monitor.service")
    done = machine.preflight("--listen", "10.99.99.99")
    assert done.returncode == 1
    for problem in (
        "the listen address 10.99.99.99 is not on this machine",
        "port 8428 is in use by `systemd-socket-",
        f"{DATA} is not empty and was not created by etcd-monitor",
        "/etc/systemd/system/etcd-monitor.service was not created by etcd-node",
    ):
        assert problem in done.stderr
    assert "preflight failed for the monitor; no changes were made" in done.stderr
    machine.shell("systemctl stop foreign-monitor")
    assert (
        machine.shell("ls -d /etc/etcd-monitor /usr/local/sbin/etcd-monitor 2>/dev/null; :") == ""
    )


@pytest.mark.slow
def test_monitor_of_another_stack_is_neither_changed_nor_removed(machine: Machine) -> None:
    machine.claim("f" * 16)
    assert "this machine has the monitor of another stack" in machine.preflight().stderr
    output = machine.run_ok("uninstall", "--owner", OURS, "--remove-data")
    assert "which holds the monitor of another stack. Nothing was removed" in output
    output = machine.run_failing(
        "files", "--kind", "dashboards", "--owner", OURS, stdin=sections({})
    )
    assert "holds the monitor of another stack; no changes were made" in output
    assert machine.shell("cat /etc/etcd-monitor/owner") == "f" * 16
    # The command in the message removes it.
    assert "To confirm: etcd-monitor uninstall --yes" in machine.run_failing("uninstall")
    assert "was removed from this machine" in machine.run_ok("uninstall", "--yes")
    assert machine.shell("ls -d /etc/etcd-monitor 2>/dev/null; :") == ""


@pytest.mark.slow
def test_packaged_victoria_metrics_service_never_starts(machine: Machine) -> None:
    machine.claim()
    machine.shell("dpkg --purge victoria-metrics >/dev/null 2>&1; :")
    assert "is installed" in machine.run_ok("software")
    assert "is already installed" in machine.run_ok("software")
    # A run that was killed during the installation leaves this file.
    machine.shell("systemctl enable -q victoria-metrics; touch /etc/etcd-monitor/installing")
    assert "is installed" in machine.run_ok("software")
    state = "systemctl is-active victoria-metrics; systemctl is-enabled victoria-metrics; :"
    assert machine.shell(state).split() == ["inactive", "disabled"]
    assert machine.shell("ls /usr/sbin/policy-rc.d 2>/dev/null; :") == ""


@pytest.mark.slow
def test_incomplete_file_transfer_changes_nothing(machine: Machine) -> None:
    machine.claim()
    key, other = "pki/etcd/client.key", "pki/dev/client.key"
    machine.run_ok("files", "--kind", "secrets", stdin=sections({key: "one\n", other: "two\n"}))
    for broken in (f"--- {key}\nthr", "", f"--- {key}\nthree\n--- en"):
        output = machine.run_failing("files", "--kind", "secrets", stdin=broken)
        assert "does not end with `--- end`; no changes were made" in output
    assert machine.shell(f"cat /etc/etcd-monitor/{key} /etc/etcd-monitor/{other}") == "one\ntwo"
    modes = machine.shell(f"stat -c '%a %U' /etc/etcd-monitor/{key}")
    assert modes == "600 etcd-monitor"
    for outside in ("../passwd", "/etc/passwd"):
        output = machine.run_failing("files", "--kind", "secrets", stdin=sections({outside: "x\n"}))
        assert "is not a file name" in output


@pytest.mark.slow
def test_secrets_of_deleted_clusters_are_removed_from_the_monitor(machine: Machine) -> None:
    machine.claim()
    for names in (["etcd", "dev"], ["etcd"]):
        machine.run_ok(
            *("files", "--kind", "secrets"),
            stdin=sections({f"pki/{name}/client.key": "key\n" for name in names}),
        )
    assert machine.shell("ls /etc/etcd-monitor/pki") == "etcd"


def process_ids(machine: Machine) -> list[str]:
    show = "systemctl show --value -p MainPID etcd-monitor etcd-monitor-alerts"
    return machine.shell(show).split()


@pytest.mark.slow
def test_new_rules_need_no_restart_and_invalid_rules_are_refused(
    machine: Machine,
) -> None:
    machine.claim()
    machine.run_ok("software")
    machine.configure(one=RULES)
    assert "all 0 targets are scraped" in machine.run_ok("serve")
    first = process_ids(machine)
    assert "all 0 targets are scraped" in machine.run_ok("serve")
    machine.configure(one=RULES, two=RULES.replace("one", "two"))
    machine.run_ok("serve")
    assert process_ids(machine) == first
    query = "curl -s http://127.0.0.1:8880/api/v1/rules"
    machine.shell(f"until {query} | grep -q '\"two\"'; do sleep 0.2; done")

    machine.configure(one=RULES, two="groups: [{name: two, rules: [{record: two, expr: '('}]}]\n")
    output = machine.run_failing("serve")
    assert "the rules cannot be loaded; the previous version stays in use" in output
    assert "rules/two.yml" in output
    assert process_ids(machine) == first
    machine.configure(one=RULES)
    assert "all 0 targets are scraped" in machine.run_ok("serve")

    # The data cannot be moved. It remains after `uninstall` and is used again.
    assert f"has its data in {DATA} and cannot be moved to /srv/other" in (
        machine.preflight("--data", "/srv/other").stderr
    )
    assert f"Its data remains in {DATA}." in machine.run_ok("uninstall", "--owner", OURS)
    assert machine.shell(f"ls -d {DATA}/data /etc/etcd-monitor 2>/dev/null; :") == f"{DATA}/data"
    assert machine.preflight().returncode == 0
    machine.claim()
    machine.configure(one=RULES)
    machine.shell(f"cp -a {DATA}/data {DATA}/data.bak")
    machine.run_ok("uninstall", "--owner", OURS, "--remove-data")
    assert machine.shell(f"ls -A {DATA}; rm -r {DATA}") == "data.bak"


@pytest.mark.slow
def test_crash_loop_of_the_monitor_is_reported_with_its_reason(machine: Machine) -> None:
    machine.claim()
    machine.run_ok("software")
    machine.configure(one=RULES)
    machine.shell(f"chown root {DATA} && chmod 700 {DATA}")
    output = machine.run_failing("serve")
    assert "etcd-monitor.service: it keeps failing and restarting" in output
    assert "permission denied" in output


@pytest.mark.slow
def test_monitor_data_behind_a_symlink_is_checked_and_removed(machine: Machine) -> None:
    machine.shell(
        f"mkdir -p /srv/other/real {DATA} && rmdir {DATA} && ln -s /srv/other/real {DATA}"
    )
    machine.shell("echo mine >/srv/other/real/photo")
    assert "/srv/other/real is not empty and was not created" in machine.preflight().stderr
    machine.shell("rm /srv/other/real/photo")
    machine.claim()
    machine.configure(one=RULES)
    machine.shell(f"mkdir /srv/other/next && ln -sfn /srv/other/next {DATA}")
    output = machine.run_failing("files", "--kind", "config", "--data", DATA, stdin=sections({}))
    assert f"{DATA} resolves to /srv/other/next, but resolved to /srv/other/real" in output
    machine.shell(f"ln -sfn /srv/other/real {DATA}")
    machine.run_ok("uninstall", "--owner", OURS, "--remove-data")
    assert machine.shell(f"find /srv/other/real -mindepth 1; readlink {DATA}") == "/srv/other/real"
    machine.shell(f"rm {DATA}")


@pytest.mark.slow
def test_unclaimed_monitor_is_neither_changed_nor_removed(machine: Machine) -> None:
    machine.claim()
    machine.configure(one=RULES)
    before = machine.shell("find /etc/etcd-monitor -type f | sort")
    machine.shell("mv /etc/etcd-monitor/owner /tmp/owner")
    for command in (("software",), ("serve",), ("files", "--kind", "dashboards")):
        output = machine.run_failing(*command, "--owner", OURS, stdin=sections({}))
        assert "this machine holds no claim of this stack; no changes were made" in output
    output = machine.run_ok("uninstall", "--owner", OURS, "--remove-data")
    assert "which holds no claim of this stack. Nothing was removed" in output
    machine.shell("mv /tmp/owner /etc/etcd-monitor/owner")
    assert machine.shell("find /etc/etcd-monitor -type f | sort") == before


@pytest.mark.slow
def test_the_monitor_needs_the_disk_behind_a_link(machine):
    line = "/srv/other/disk /srv/other/mnt none bind,nofail 0 0"
    machine.shell(f"mkdir -p /srv/other/disk /srv/other/mnt; ln -s /srv/other/mnt {DATA}")
    machine.shell(f"echo {line} >>/etc/fstab")
    try:
        assert "run `mount /srv/other/mnt`" in machine.preflight().stderr
        machine.shell("mount /srv/other/mnt")
        machine.claim()
        machine.configure()
        assert "srv-other-mnt.mount" in machine.shell("systemctl show -p Requires etcd-monitor")
        machine.shell("umount /srv/other/mnt")
        assert "is not mounted" in machine.run_failing("serve")
        assert "is not mounted" in machine.run_failing("uninstall", "--remove-data", "--yes")
        assert "Its data remains" in machine.run_ok("uninstall", "--yes")
    finally:
        machine.shell("umount /srv/other/mnt; sed -i /srv.other/d /etc/fstab")
