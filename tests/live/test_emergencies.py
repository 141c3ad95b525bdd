"""The checks on the pages for emergencies fail before their tasks, and pass after them."""

import pytest
import yaml

from dev.clients.patroni import FAILOVER_SECONDS, SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.nodes.inspection import FIRST, shell
from etcd_component.shared.backups.backup_names import NAME
from tests.live import checks
from tests.live.adoptions import inspected
from tests.live.conftest import inventory
from tests.live.data import WIPE, back_up
from tests.live.hosts import write_hosts
from tests.live.patroni_pair import client_with_hosts, leader_and_replica, pair, same_primary
from tests.live.person import person
from tests.support.instructions import documented

pytestmark = pytest.mark.slow

__all__ = ["pair", "person"]

LOST, REJOIN = {"etcd_lost": True}, {"etcd_rejoin": 1}


def replace_the_third_machine(nodes, stack, run):
    config = stack.config
    hosts = config["inventory"]["etcd"]["hosts"]
    nodes.kill(FIRST + 2)
    with checks.proves("replaced-dead-machine", run):
        hosts[nodes.address(2)] |= LOST
        hosts[nodes.address(3)] = {"etcd_seq": 4}
        stack.write(config)
        print(replaced := stack.action("up", "--yes", "--skip-preview"))
        assert "PostgreSQL cluster main has the primary " in replaced
        del hosts[nodes.address(2)]
        stack.write(config)
        stack.up()


def restore_a_deleted_key(pair, stack, run, client):
    show, edit, pause, apply, resume = documented.restore_of_an_older_backup()
    leader, replica = leader_and_replica(pair)
    client("put", "/tool/color", "green")
    wanted = back_up(pair.lab)
    client("del", "/tool/color")
    with checks.proves("restored-key", run):
        assert wanted in run(show)
        stack.edit(**yaml.safe_load(NAME.sub(wanted, edit)))
        assert "Success" in shell(pair.lab, pair.numbers[0], pause)
        print(run(f"PULUMI_SKIP_CONFIRMATIONS=true {apply}"))

    pair.eventually("all servers", lambda: {*pair.members_in_etcd()} == {"Leader", "Replica"})
    values = {"db-1, db-2": ", ".join(sorted((leader, replica))), "db-1": leader}
    with checks.proves("resumed-primary", run, values), checks.proves("pause-ended", run, values):
        pair.eventually("end of the pause", lambda: "Success" in pair.run_on(leader, resume))


def lose_and_regain_the_quorum(pair, run):
    for number in (FIRST, FIRST + 1):
        shell(pair.lab, number, "systemctl stop etcd")
    with checks.proves("quorum-is-back", run):
        for number in (FIRST, FIRST + 1):
            shell(pair.lab, number, "systemctl start --no-block etcd")
        for _ in range(3):
            pair.wait_for_contact()


def test_the_primary_outlasts_a_dead_machine_a_restore_and_a_lost_quorum(
    pair, project, person, connect, etcdctl
):
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES, failsafe_mode=True)
    variables = {"etcd_backup": True, "etcd_clients": {"pg-main": client_with_hosts(pair)}}
    config = inventory(pair.lab, 3, etcd_safeguard=True, **variables)
    stack = project.stack({"sshTransport": "openssh"} | config)
    stack.environment = person
    stack.up()
    pair.start_patroni()
    probe = documented.health_from_a_database_server(pair.lab.address(0))
    assert '"health":"true"' in shell(pair.lab, pair.numbers[0], probe)
    run = checks.in_project(stack, etcdctl)

    with same_primary(pair):
        replace_the_third_machine(pair.lab, stack, run)
        restore_a_deleted_key(pair, stack, run, connect(stack))
        lose_and_regain_the_quorum(pair, run)


def test_a_key_outlasts_the_loss_of_a_disk_and_of_two_machines(nodes, project, connect, etcdctl):
    stack = project.running(inventory(nodes, 3))
    run = checks.in_project(stack, etcdctl)
    connect(stack)("put", "/kept", "yes")

    shell(nodes, FIRST + 2, WIPE)
    with checks.proves("rejoined-member", run):
        write_hosts(stack, nodes, {1: {}, 2: {}, 3: REJOIN})
        stack.up()

    nodes.kill(FIRST)
    nodes.kill(FIRST + 1)
    hosts, restore = {1: LOST, 2: LOST, 3: REJOIN, 4: {}, 5: {}}, {"from": "etcd-3", "number": 1}
    with checks.proves("restored-survivor", run):
        write_hosts(stack, nodes, hosts, etcd_restore=restore)
        stack.up()

    nodes.start(FIRST)
    with checks.proves("machine-taken-back", run):
        write_hosts(stack, nodes, hosts | {1: REJOIN}, etcd_restore=restore)
        stack.up()
    assert connect(stack)("get", "/kept", "--print-value-only") == "yes"


def test_a_new_stack_reads_the_keys_of_a_lost_one(nodes, project, connect, etcdctl):
    connect(project.running(inventory(nodes, 1)))("put", "/kept", "db-1")
    stack = project.stack(inspected(project, 1)[0])
    values = {"prod2": stack.name, "/pg/main/leader": "/kept"}
    with checks.proves("new-stack", checks.in_project(stack, etcdctl), values):
        stack.up()


def test_a_dead_machine_also_ran_patroni(pair, project, connect):
    lab, (kept, dead) = pair.lab, pair.addresses
    members = {lab.address(0): {"etcd_seq": 1}, kept: {"etcd_seq": 2}}
    stack = project.stack({})

    def up(hosts, servers):
        clients = {"pg-main": client_with_hosts(pair) | {"hosts": servers}}
        config = inventory(lab, 1, etcd_safeguard=True, etcd_clients=clients)
        config["inventory"]["etcd"]["hosts"] = members | hosts
        stack.write(config)
        return stack.action("up", "--yes", "--skip-preview")

    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    up({dead: {"etcd_seq": 3}}, [kept, dead])
    pair.start_patroni()
    lab.kill(pair.numbers[1])
    pair.eventually("a primary", lambda: pair.leader, FAILOVER_SECONDS)
    leader = pair.leader

    members[lab.address(1)] = {"etcd_seq": 4}
    assert "not every server is up to date" in up({dead: {"etcd_seq": 3} | LOST}, [kept, dead])
    up({}, [kept])
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-4")

    lab.remove(pair.numbers[1])
    lab.up_with_postgres(pair.numbers[1])
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    up({}, [kept, dead])
    pair.start_patroni()
    pair.assert_replicating(leader)
    stack.patient.action("status", "--fail-on-clients")
