"""Deliveries to servers that have files already, have other jobs too, or have no space left."""

import pytest
import yaml

from dev.clients.bystander import without_resets
from dev.clients.patroni import PATRONI, SHORT_TIMES, VIP_CERTIFICATES
from dev.clients.patroni_layouts import DEBIAN, DIRECTORY
from dev.nodes.inspection import FIRST, process, shell
from dev.nodes.machine_faults import full_directory
from etcd_component.advice.database_servers import value_command
from tests.live.conftest import inventory
from tests.live.delivery_story import Story
from tests.live.patroni_pair import (
    CLIENTS,
    client_with_hosts,
    leader_and_replica,
    pair,
    same_primary,
    start_as_installed,
    switch_over,
)

__all__ = ["pair"]

pytestmark = pytest.mark.slow


def outlast_a_full_disk(story):
    pair, former = story.pair, story.login
    primary = pair.lab.naming.number(pair.leader)
    with full_directory(pair.lab, primary, PATRONI):
        output = story.up(**story.changed(password_generation=2, cert_generation=2))
        print(output)
        assert pair.lab.naming.address(primary) in output
        assert "No space left" in output
        assert story.is_accepted(former)
        assert story.findings()
        pair.restart_in_a_pause()
    story.update(reloads=True, ends_login=True)
    story.assert_replaced(former)
    assert story.users == {"root", story.client}
    assert story.findings() == []


def test_one_file_outlasts_a_full_disk(pair, project, connect, tmp_path):
    stack = start_as_installed(project, pair, (DEBIAN, DEBIAN), tmp_path)
    story = Story(stack, pair, connect, tmp_path)
    with same_primary(pair):
        story.up(**story.changed(**client_with_hosts(pair, DEBIAN)))
        outlast_a_full_disk(story)


def test_a_client_that_was_copied_by_hand_keeps_its_paths(pair, nodes, project, connect, tmp_path):
    stack = project.running(inventory(nodes, 3, etcd_clients={"pg-main": CLIENTS["pg-main"]}))
    stack.client("pg-main", tmp_path / "files", "--at", f"{PATRONI}/dcs")
    pair.copy_patroni_files(tmp_path / "files")
    pair.run_on_both(f"cd {PATRONI}; mv etcd dcs; rm zz-etcd.yml; ln -s dcs/patroni.yml etcd.yml")
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    pair.start_patroni()
    story = Story(stack, pair, connect, tmp_path)
    with same_primary(pair):
        story.update(**story.changed(hosts=pair.addresses))
        story.rename()
        outlast_a_full_disk(story)
    assert story.read(value_command("cert")) == f"{PATRONI}/dcs/client.crt"

    # The check that each of these updates has passed is able to fail.
    watching = without_resets(nodes, pair.numbers[0], [nodes.address(0)])
    with pytest.raises(AssertionError, match="were reset"), watching:
        shell(nodes, FIRST, f"sleep 30; ss -K dst {pair.addresses[0]}")


def test_members_that_run_patroni_vip_manager_and_another_client(
    pair, nodes, project, connect, tmp_path
):
    clients = {
        "pg-main": client_with_hosts(pair),
        "vip-main": CLIENTS["vip-main"] | {"hosts": pair.addresses},
        "app": {"kind": "generic", "prefix": "/app/", "hosts": pair.addresses},
    }
    config = inventory(nodes, 1, etcd_clients=clients)
    for seq, address in enumerate(pair.addresses, 2):
        config["inventory"]["etcd"]["hosts"][address] = {"etcd_seq": seq}
    file = f"{VIP_CERTIFICATES}/vip-manager.yml"
    unit = "/etc/systemd/system/vip-manager.service.d/config.conf"
    pair.run_on_both(f"sed -i 's,--config .*,--config {file},' {unit}")
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    stack = project.stack(config)
    stack.up()
    pair.start_patroni()
    own = yaml.safe_dump({"ip": pair.vip, "netmask": 24, "interface": "eth0"})
    for number in pair.numbers:
        shell(nodes, number, f"cat >>{file}; systemctl -q enable --now vip-manager", stdin=own)
    story = Story(stack, pair, connect, tmp_path)

    def running(unit):
        return {process(nodes, number, unit) for number in pair.numbers}

    members, managers, former = running("etcd"), running("vip-manager"), story.login
    with same_primary(pair):
        clients = {name: each | {"password_generation": 2} for name, each in clients.items()}
        print(story.up(etcd_clients=clients))
        story.assert_replaced(former)
        assert running("vip-manager") == managers
        assert "warning: client vip-main" in story.output

        clients["vip-main"]["restart"] = True
        story.update(ends_login=True, etcd_clients=clients)
        assert not running("vip-manager") & managers
        managers = running("vip-manager")
        story.change_nothing()
    assert (running("etcd"), running("vip-manager")) == (members, managers)
    assert story.users == {"root", *clients}
    put = "$(find /opt/etcd -name etcdctl -type f) put /app/key value"
    assert story.read(f". /etc/etcd-client/app/etcdctl.env; {put}") == "OK"
    switch_over(pair, *leader_and_replica(pair))
