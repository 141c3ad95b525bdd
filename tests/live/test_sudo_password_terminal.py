"""`-K` on a terminal, with sudo and sudo-rs, and with fish and tcsh as login shells."""

import pytest

from dev.lab.monitor import NUMBER as MONITOR
from dev.nodes.inspection import processes, shell, traces
from dev.nodes.login_faults import follow_sudo_advice
from dev.nodes.sudo_passwords import logs, require_password, take_attempts
from etcd_component.shared.backups.backup_names import NAME
from tests.live.conftest import inventory
from tests.live.hosts import NAMES, NODES
from tests.live.person import person
from tests.live.runs import words
from tests.live.sudo_site import CORE, PASSWORD, REFUSED, WRONG, stack_of, use_sudo_rs
from tests.live.sudo_user import program, typed
from tests.support.instructions import documented
from tests.support.packages import apt

__all__ = ["person"]

pytestmark = pytest.mark.slow

TCSH, SUDO_RS, FISH = NODES
ALL = (*NODES, MONITOR)
DEPENDENT = r"""
printf '[Unit]\nRequires=etcd.service\n[Service]\nExecStart=sleep infinity\n' \
  >/run/systemd/system/database.service
systemctl start database
"""


@pytest.fixture
def site(nodes_with_monitor):
    lab = nodes_with_monitor
    use_sudo_rs(lab, SUDO_RS)
    for number, name in (FISH, "fish"), (TCSH, "tcsh"):
        shell(lab, number, f"{apt.install(name)} && usermod -s $(command -v {name}) admin")
    for number in ALL:
        require_password(lab, number, PASSWORD)
    shell(lab, FISH, "echo Defaults log_output >>/etc/sudoers.d/admin")
    return lab


def test_the_life_of_a_cluster_with_a_monitor(site, project, person, connect, tmp_path):
    stack = stack_of(project, person, inventory(site, 3, etcd_backup=True, etcd_rm_pkg=True))
    screen = typed(stack, documented.preflight_with_sudo_password(stack.name))
    assert (screen.count("preflight passed") >= 3, screen.count("sudo records")) == (True, 1)
    typed(stack, "etcd-cluster up -K", ("Update the stack", "y"))
    shell(site, FISH, "echo Defaults log_input >>/etc/sudoers.d/admin")
    client = connect(stack)
    client.assert_one_healthy_cluster(*NAMES)
    assert shell(site, MONITOR, "systemctl is-active etcd-monitor") == "active"

    client("put", "key", "saved")
    backup = NAME.search(typed(stack, "etcd-cluster backup -K"))[0]
    assert backup in typed(stack, "etcd-cluster backups -K")
    client("put", "key", "lost")
    screen = typed(stack, "etcd-cluster defrag -K")
    assert all(name in screen for name in NAMES)
    assert "not inspected" not in typed(stack, "etcd-cluster status -K")

    stack.environment |= program(site, tmp_path)
    stack.edit(etcd_restore={"from": backup, "number": 1})
    follow_sudo_advice(site, FISH, stack.up(check=False).text)
    stack.save_plan()
    stack.up()
    assert client("get", "key").split() == ["key", "saved"]

    # Under plain Pulumi, the warning of a deletion comes from the node's journal.
    shell(site, FISH, DEPENDENT)
    config = stack.config
    del config["inventory"]["etcd"]["hosts"][site.naming.address(FISH)]
    stack.write(config)
    said = words(stack.up())
    assert f"warning: {site.naming.address(FISH)}: database.service has Requires=" in said, said
    assert not shell(site, FISH, "grep -lx journalctl /proc/*/comm", check=False)
    connect(stack).assert_one_healthy_cluster(*NAMES[:2])

    typed(stack, "etcd-cluster destroy -K", ("Destroy the stack", "y"))
    assert [each for number in NODES for each in traces(site, number) if "/etc/etcd" in each] == []
    assert take_attempts(site, *ALL) == 0
    assert [number for number in ALL if CORE in logs(site, number)] == []


def errors(text):
    """Count the refusals. A preview may also give one as the reason why it has seen no drift."""
    return text.count(REFUSED) - ("not fully checked for drift: etcd-" in text)


def test_a_wrong_password_costs_each_command_one_attempt(nodes, project, person, tmp_path):
    use_sudo_rs(nodes, SUDO_RS)
    for number in NODES:
        require_password(nodes, number, PASSWORD)
    stack = stack_of(project, person, inventory(nodes, 3, etcd_backup=True))
    typed(stack, "etcd-cluster up -K --yes --skip-preview")
    members, found = processes(nodes, 3), {}
    stack.edit(etcd_snapshot_count=20000)

    commands = "preflight", "status", "backup", "backups", "defrag", "up --yes"
    for command in *commands, "destroy --yes --skip-unreachable":
        screen = typed(stack, f"etcd-cluster {command} -K", password=WRONG, status=1)
        found[command] = errors(screen), take_attempts(nodes, *NODES)

    stack.environment |= program(nodes, tmp_path, wrong=NODES)
    refused = stack.pulumi("up", "--yes", check=False)
    closing = words(refused).partition("Diagnostics:")[2]
    found["pulumi"] = errors(closing), take_attempts(nodes, *NODES)
    assert refused.status, refused.text
    assert processes(nodes, 3) == members
    assert found == dict.fromkeys(found, (1, 1))
