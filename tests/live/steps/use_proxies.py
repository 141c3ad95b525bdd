"""A real Patroni with `use_proxies` keeps the endpoints that it was started with."""

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.nodes.inspection import FIRST, process
from tests.live.hosts import write_hosts
from tests.live.patroni_pair import client_with_hosts, same_primary
from tests.live.runs import words

DELIVERED, OWN = "/etc/patroni/zz-etcd.yml", "/etc/patroni/proxies.yml"
HIDDEN = "reaches only etcd-1, and `use_proxies` hides etcd-2, etcd-3 and etcd-4 from it"


def the_member_that_patroni_started_with_stays_until_patroni_restarts(stack, pair, nodes):
    """Start Patroni, and replace etcd-1 by etcd-4."""

    def count_listed():
        return [each.strip() for each in pair.run_on_both(f"grep -c :2379 {DELIVERED}")]

    clients = {"pg-main": client_with_hosts(pair)}
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    stack.edit(etcd_clients=clients)
    stack.up()
    others = f"/{nodes.address(1)}:/d; /{nodes.address(2)}:/d"
    pair.run_on_both(f"sed -i --follow-symlinks '{others}' {DELIVERED}")
    pair.run_on_both(f"echo 'etcd3: {{use_proxies: true}}' >{OWN}; chmod 644 {OWN}")
    assert count_listed() == ["1", "1"]
    pair.start_patroni()
    old = process(nodes, FIRST, "etcd")

    with same_primary(pair):
        stack.up()
        assert count_listed() == ["3", "3"]

        write_hosts(stack, nodes, {2: {}, 3: {}, 4: {}}, etcd_clients=clients)
        refused = stack.up(check=False)
        print(refused.text)
        assert refused.status
        assert HIDDEN in words(refused)
        assert "delete any `use_proxies`" in words(refused)
        assert "joined" not in words(refused)

        before = sum(pair.reloads())
        pair.run_on_both(f"rm {OWN}; systemctl reload patroni")
        pair.eventually("both reloads", lambda: sum(pair.reloads()) >= before + 2)
        assert HIDDEN in words(stack.up(check=False))
        assert process(nodes, FIRST, "etcd") == old

        pair.restart_in_a_pause()
        assert "etcd-4 joined; etcd-1 leaves at the end" in words(stack.up())
        assert nodes.exec(FIRST, "systemctl", "is-active", "etcd", check=False).returncode
