"""A pause ends no login of a client with `hosts`, and vip-manager waits for the leader key."""

import pytest

from dev.nodes.inspection import process, shell
from etcd_component.advice.database_servers import SHOW_ADDRESS
from tests.live.delivery_story import Story
from tests.live.patroni_pair import (
    CLIENTS,
    KEY,
    leader_and_replica,
    pair,
    same_primary,
    start_with_hosts,
)
from tests.live.runs import assert_refused

__all__ = ["pair"]

pytestmark = pytest.mark.slow

VIP_FILE = "/etc/default/vip-manager.yml"


def test_only_an_acceptance_locks_out_a_primary_without_ssh(pair, project, connect, tmp_path):
    stack = start_with_hosts(project, pair, size=1)
    story, lab, etcdctl = Story(stack, pair, connect, tmp_path), pair.lab, connect(stack)
    primary, replica = map(lab.naming.number, leader_and_replica(pair))
    silent = f"{lab.naming.address(primary)} does not answer"
    vip = CLIENTS["vip-main"] | {"hosts": pair.addresses, "restart": True}
    clients = story.clients | {"vip-main": vip}
    pair.run_on_both(f"printf 'ip: {pair.vip}\\nnetmask: 24\\ninterface: eth0\\n' >{VIP_FILE}")
    print(story.up(etcd_clients=clients))
    pair.run_on_both("systemctl -q enable --now vip-manager")
    password = story.read(f"awk '/^etcd-password:/ {{print $2}}' {VIP_FILE}").strip("\"'")
    former = story.login, ("vip-main", password)

    with same_primary(pair):
        shell(lab, primary, "systemctl stop ssh")
        assert "Success" in pair.patronictl("pause", "--wait")
        stack.edit(etcd_clients={"vip-main": vip})
        assert "A pause only defers" in stack.up(check=False).text
        clients = {name: each | {"password_generation": 2} for name, each in clients.items()}
        stack.edit(etcd_clients=clients)
        refusal = stack.up(check=False)
        assert_refused(refusal, silent)
        assert "patronictl pause" not in refusal.text
        assert "Success" in pair.patronictl("resume", "--wait")
        pair.wait_for_contact()
        assert all(map(story.is_accepted, former))

        assert "Success" in pair.patronictl("pause", "--wait")
        stack.edit(etcd_accept_demotion=["main"])
        print(preview := " ".join(stack.preview().text.split()))
        assert "credentials stay valid" not in preview
        for name, program in (("pg-main", "Patroni"), ("vip-main", "vip-manager")):
            named = preview.partition(f"ends the former credentials of {name}")[2]
            named = named.partition(f"{program} then")[0]
            assert (silent in named, lab.naming.address(replica) in named) == (True, False)
        print(story.up())
        assert not any(map(story.is_accepted, former))

        recover(story, etcdctl, primary, replica)
    assert story.findings() == []


def recover(story, etcdctl, primary, replica):
    pair, lab, clients = story.pair, story.pair.lab, story.clients

    def has_address():
        check = SHOW_ADDRESS.replace("VIRTUAL_IP", pair.vip)
        return [bool(shell(lab, each, check)) for each in (primary, replica)]

    pair.eventually("expiry of the leader key", lambda: not etcdctl("get", KEY).strip())
    manager = process(lab, replica, "vip-manager")
    clients["vip-main"]["cert_generation"] = 2
    print(story.up(etcd_clients=clients, etcd_accept_demotion=[]))
    assert f"the key {KEY} was not seen" in story.output
    assert process(lab, replica, "vip-manager") == manager
    # The primary's vip-manager has lost its watch with its login, and so has missed the expiry.
    assert has_address() == [True, False]
    locked_out = process(lab, primary, "vip-manager")

    # One update reloads Patroni, waits until that has taken the key, and restarts vip-manager.
    shell(lab, primary, "systemctl start ssh")
    print(story.up())
    assert process(lab, replica, "vip-manager") != manager, pair.journals()
    assert process(lab, primary, "vip-manager") != locked_out, pair.journals()
    pair.eventually("address on the primary", lambda: has_address() == [True, False])
    pair.assert_replicating(f"node{primary}")
    assert "Success" in pair.patronictl("resume", "--wait")
