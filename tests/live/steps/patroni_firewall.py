"""A real Patroni keeps its primary when a firewall hides the members that stay."""

import re
from contextlib import ExitStack

from dev.clients.patroni_layouts import DIRECTORY
from dev.driver.stack import COMMITTED_SUBNET
from dev.nodes import network_faults
from dev.nodes.inspection import FIRST, process
from tests.live import checks
from tests.live.hosts import write_hosts
from tests.live.patroni_pair import (
    client_with_hosts,
    leader_and_replica,
    same_primary,
)
from tests.live.runs import words

KEPT = "etcd-1 was not removed, and nothing was deleted, because the primary of main on"


def close_ports(pair, server, *members):
    """Reset what a server sends to these members' client ports, until the result is closed."""
    lab, rules = pair.lab, ExitStack()
    lines = (
        f"OUTPUT -d {lab.address(seq - 1)} -p tcp --dport 2379 -j {network_faults.RESET}"
        for seq in members
    )
    rules.enter_context(network_faults.rules(lab, lab.naming.number(server), *lines))
    return rules


def declare(stack, pair, *members, **variables):
    hosts, clients = {seq: {} for seq in members}, {"pg-main": client_with_hosts(pair)}
    write_hosts(stack, pair.lab, hosts, etcd_clients=clients, **variables)


def on_server(pair, name):
    """Return a function that runs the manual's commands on a database server."""
    subnet = f"{pair.lab.naming.subnet}."

    def run(commands):
        printed = pair.run_on(name, commands.replace(COMMITTED_SUBNET, subnet))
        return printed.replace(subnet, COMMITTED_SUBNET)

    return run


def a_replacement_keeps_the_only_member_that_the_primary_reaches(stack, pair, nodes, **variables):
    """Replace etcd-1 by etcd-4."""
    primary, _ = leader_and_replica(pair)
    address, old = nodes.naming.address(nodes.naming.number(primary)), process(nodes, FIRST, "etcd")

    with same_primary(pair), close_ports(pair, primary, 2, 3, 4) as firewall:
        declare(stack, pair, 2, 3, 4, **variables)
        failed = stack.up(check=False)
        print(failed.text)
        assert failed.status
        assert f"{KEPT} {address} reaches only etcd-1, and not etcd-2, etcd-3 and" in words(failed)
        assert f"{address} cannot reach etcd-4 (connection refused), which has" in words(failed)
        assert "Done in cluster etcd: etcd-4 joined." in words(failed)
        assert "Traceback" not in failed.text
        assert process(nodes, FIRST, "etcd") == old

        # A client without `hosts` has its files where the manual's check expects them.
        pair.run_on(primary, f"ln -sT /etc/etcd-client/pg-main {DIRECTORY.certificates}")
        with checks.proves("reached-members", on_server(pair, primary)):
            firewall.close()
        assert "etcd-1 leaves at the end" in words(stack.up())
        assert nodes.exec(FIRST, "systemctl", "is-active", "etcd", check=False).returncode


def a_replacement_waits_until_patroni_knows_the_member_that_it_reaches(stack, pair, **variables):
    """Replace etcd-2 by etcd-5. Patroni may need five minutes to learn of it, whatever its ttl."""
    primary, _ = leader_and_replica(pair)

    with close_ports(pair, primary, 3, 4), same_primary(pair):
        declare(stack, pair, 3, 4, 5, **variables)
        stack.save_plan()
        done = words(stack.up(seconds=600))
        assert re.search(r"the removal of etcd-2 waits \d+ s, .* may not know etcd-5 yet", done)
        assert "etcd-5 joined; etcd-2 leaves at the end" in done
