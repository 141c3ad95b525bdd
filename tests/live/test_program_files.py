"""The real Patroni and vip-manager work with files that a delivery has edited, or advised on."""

import re

import pytest

from dev.clients.patroni import PATRONI, SHORT_TIMES
from dev.clients.patroni_layouts import DEBIAN
from dev.nodes.inspection import shell
from tests.live.conftest import inventory
from tests.live.delivery_story import Story
from tests.live.patroni_pair import (
    CLIENTS,
    KEY,
    client_with_hosts,
    leader_and_replica,
    pair,
    same_primary,
    switch_over,
)
from tests.live.runs import assert_refused
from tests.support.instructions.vip_manager_files import (
    FORMER,
    SAMPLE,
    drop_in,
    without_named_lines,
)

__all__ = ["pair"]

pytestmark = pytest.mark.slow

UNITS, UPSTREAMS = "/etc/systemd/system", "/etc/default/vip-manager.yml"
DROP_IN = f"{UNITS}/vip-manager.service.d/config.conf"
TO_FORMER_NAMES = (
    "s/^trigger-key/Key/; s/^dcs-endpoints/endpoints/; s/^etcd-(user|password)/etcd_\\1/"
)


def mount(pair, path):
    """From its next start, Patroni sees only this path of its directory, as in a container."""
    hidden = "" if path == PATRONI else PATRONI
    text = f"[Service]\nTemporaryFileSystem={hidden}\nBindReadOnlyPaths={path}"
    folder = f"{UNITS}/patroni.service.d"
    pair.run_on_both(f"mkdir -p {folder}; echo '{text}' >{folder}/m.conf; systemctl daemon-reload")


def connect_fresh_packages(stack, pair):
    nodes, (debian, upstream) = pair.lab, pair.numbers
    pair.configure((DEBIAN, DEBIAN), **SHORT_TIMES)
    own = f'scope: main\nnamespace: /pg/\netcd: {{host: "{nodes.address(0)}:2379"}}'
    pair.run_on_both(f"echo '{own}' >>{DEBIAN.file}")
    shell(nodes, debian, f"rm {DROP_IN}; systemctl daemon-reload")
    shell(nodes, upstream, f"cat >{UPSTREAMS}", stdin=SAMPLE)
    print(advice := stack.up().text)
    assert f"delete the section `etcd` ({DEBIAN.file})" in advice
    assert "move-patroni" not in advice
    assert shell(nodes, upstream, f"cat {UPSTREAMS}") == SAMPLE.strip()

    address = f"ip: {pair.vip}\nnetmask: 24\ninterface: eth0\ntrigger-value: node{{}}\n"
    delivered = re.search("--config=([^` ]+)", advice)[1]
    pair.run_on_both(f"sed -i /^etcd:/d {DEBIAN.file}")
    shell(nodes, debian, f"cat >{DROP_IN}; systemctl daemon-reload", stdin=drop_in(advice))
    shell(nodes, debian, f"cat >>{delivered}", stdin=address.format(debian))
    rest = without_named_lines(SAMPLE, advice) + address.format(upstream)
    assert "http" not in rest
    shell(nodes, upstream, f"cat >{UPSTREAMS}", stdin=rest)

    # Release 0.7 has left files with both names.
    former = FORMER.format(key=KEY, url=f"http://{nodes.address(0)}:2379", user="a", password="b")
    shell(nodes, debian, f"cat >>{delivered}", stdin=former)
    assert "panic" in shell(nodes, debian, f"timeout 60 vip-manager --config={delivered} 2>&1 || :")
    print(output := stack.up().text)
    assert "warning: client" not in output


def test_fresh_packages_former_names_and_a_mounted_file(pair, nodes, project, connect, tmp_path):
    clients = {
        "pg-main": client_with_hosts(pair, DEBIAN),
        "vip-main": CLIENTS["vip-main"] | {"hosts": pair.addresses, "restart": True},
    }
    stack = project.stack(inventory(nodes, 1, etcd_clients=clients))
    connect_fresh_packages(stack, pair)
    mount(pair, DEBIAN.file)
    pair.start_patroni()
    shell(nodes, pair.numbers[1], f"sed -Ei '{TO_FORMER_NAMES}' {UPSTREAMS}")
    pair.run_on_both("systemctl -q enable --now vip-manager")
    leader, replica = leader_and_replica(pair)
    pair.wait_for_vip_on(leader)
    story = Story(stack, pair, connect, tmp_path)

    with same_primary(pair):
        former = story.login
        pair.run_on(replica, f"sed -i '1i# This replaces the file.' {DEBIAN.file}")
        clients = {name: each | {"password_generation": 2} for name, each in clients.items()}
        stack.edit(etcd_clients=clients)
        refused = stack.up(check=False)
        assert_refused(refused, "was not seen to load its files")
        assert "mount the whole directory" in refused.text
        assert story.is_accepted(former)

        mount(pair, PATRONI)
        assert "Success" in pair.patronictl("pause", "--wait")
        pair.restart_patroni(replica)
        pair.assert_replicating(leader)
        assert "Success" in pair.patronictl("resume", "--wait")
        print(story.up())
        assert "warning: client" not in story.output
        story.assert_replaced(former)

    mounts = "cat /proc/$(systemctl show -P MainPID patroni)/mountinfo"
    assert DEBIAN.file in pair.run_on(leader, mounts)
    assert story.read(f"grep -c etcd3 {DEBIAN.file}.before-etcd || :") == "0"
    assert story.users == {"root", *clients}
    switch_over(pair, leader, replica)
