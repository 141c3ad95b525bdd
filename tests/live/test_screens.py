"""Everyday tasks print what the golden files in `tests/screens` show."""

import pytest

from dev.clients.patroni_layouts import DIRECTORY
from dev.lab.releases import DEFAULT
from dev.nodes.inspection import FIRST, shell
from dev.nodes.login_faults import new_host_keys
from etcd_component.shared.backups.backup_names import NAME
from tests.live.conftest import inventory
from tests.live.patroni_pair import client_with_hosts, pair, same_primary
from tests.live.screen_recorder import Recorder
from tests.screens import golden

__all__ = ["pair"]

pytestmark = pytest.mark.timeout(1800)

AS_INIT_WRITES = {"etcd_version": DEFAULT} | dict.fromkeys(
    ("etcd_safeguard", "etcd_defrag", "etcd_backup"), True
)
# Other tests save time with a lower cost, of which each preview warns.
DEFAULT_COST = {"etcd_options": {"bcrypt-cost": 10}}
# With these times, a busy machine causes no election and no failover.
ETCD_TIMES = {"etcd_election_timeout": 4000}
PATRONI_TIMES = {"ttl": 90, "loop_wait": 2, "retry_timeout": 30}


class Tasks:
    def __init__(self, stack, pair, connect):
        self.stack, self.pair, self.lab, self.connect = stack, pair, pair.lab, connect
        self.screens = Recorder(stack)

    def up(self, name, **edit):
        self.lead_with_third_member()
        self.stack.edit(**edit)
        self.screens.record(name)

    def lead_with_third_member(self):
        """It restarts last, so a rolling restart moves the leadership only once."""
        etcdctl = self.connect(self.stack)
        if etcdctl.leader() != "etcd-3":
            etcdctl("move-leader", f"{etcdctl.members()['etcd-3']['ID']:x}")

    def client(self, **fields):
        return {"pg-main": client_with_hosts(self.pair) | fields}

    def connect_patroni(self):
        self.pair.configure((DIRECTORY, DIRECTORY), failsafe_mode=True, **PATRONI_TIMES)
        self.up("connect-patroni", etcd_clients=self.client())
        shell(self.lab, self.pair.numbers[0], "systemctl start patroni")
        self.pair.eventually("a leader", lambda: self.pair.leader)
        self.pair.start_patroni()

    def look(self):
        self.screens.record("backup", "backup")
        self.up("no-change")
        self.screens.record("status", "status")

    def resize(self, name, count):
        config = self.stack.config
        resized = inventory(self.lab, count)["inventory"]["etcd"]["hosts"]
        config["inventory"]["etcd"]["hosts"] = resized
        self.stack.write(config)
        self.up(name)

    def make_a_refused_edit(self):
        config = self.stack.config
        self.up("refused-edit", etcd_clients={})
        self.stack.write(config)

    def meet_a_new_host_key(self):
        with new_host_keys(self.lab, self.pair.numbers[1]):
            self.up("new-host-key")

    def restore(self):
        # Which member has the latest backup depends on their timers.
        name = NAME.search(shell(self.lab, FIRST, "ls -r /var/backups/etcd"))[0]
        self.pair.patronictl("pause", "--wait")
        self.up("restore", etcd_restore={"from": name, "number": 1})
        self.pair.wait_for_contact()
        self.pair.patronictl("resume", "--wait")

    def work_with_a_member_down(self):
        self.lead_with_third_member()
        shell(self.lab, FIRST + 1, "systemctl stop etcd")
        self.stack.edit(etcd_clients=self.client(password_generation=3))
        self.screens.record("new-password-member-down")

    def replace_the_dead_machine(self):
        self.lab.kill(FIRST + 1)
        config = self.stack.config
        hosts = config["inventory"]["etcd"]["hosts"]
        hosts[self.lab.address(1)]["etcd_lost"] = True
        hosts[self.lab.address(3)] = {"etcd_seq": 5}
        self.stack.write(config)
        self.screens.record("replace-dead-machine")


@pytest.mark.slow
def test_everyday_tasks_print_the_golden_screens(pair, project, connect):
    config = inventory(pair.lab, 3, **AS_INIT_WRITES, **DEFAULT_COST, **ETCD_TIMES)
    stack = project.stack(config, name="prod")
    tasks = Tasks(stack, pair, connect)
    tasks.screens.record("create")
    tasks.connect_patroni()
    with same_primary(pair):
        tasks.look()
        tasks.up("new-password", etcd_clients=tasks.client(password_generation=2))
        tasks.meet_a_new_host_key()
        tasks.make_a_refused_edit()
        tasks.up("change-setting", etcd_snapshot_count=20000, etcd_safeguard=False)
        tasks.resize("add-member", 4)
        tasks.resize("remove-member", 3)
        tasks.restore()
        tasks.work_with_a_member_down()
        tasks.replace_the_dead_machine()

    advice = "If these changes are intended, run `make screens`."
    assert not tasks.screens.differences, "\n".join([*tasks.screens.differences, advice])
    assert sorted(tasks.screens.names) == [*golden.screens()]
