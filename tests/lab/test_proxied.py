"""Nodes behind proxies: the direct ways are closed, and each person's `ssh` gets through."""

import socket
import subprocess
from pathlib import Path

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.nodes.cleaning import clean_nodes, remember_as_clean
from dev.nodes.inspection import FIRST, logins
from dev.nodes.proxied import INNER, OUTER, Proxy, behind_proxies
from tests.support.running.waiting import NEVER

pytestmark = pytest.mark.slow


def user_on(address, person):
    """Return the user of a person's login, or nothing if it fails."""
    options = ["-F", person.config, "-oBatchMode=yes", "-oStrictHostKeyChecking=yes"]
    command = ["ssh", "-n", *options, address, "sudo -n true && id -un"]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout.strip()


def test_nodes_are_reached_only_through_a_proxy_and_with_a_certificate(lab, ssh, tmp_path):
    node, outer, inner = map(lab.naming.address, (FIRST, OUTER, INNER))
    remember_as_clean(lab)
    with behind_proxies(lab, tmp_path / "site") as site:
        for closed in (node, 22), (node, 2379), (inner, 22):
            with pytest.raises(OSError, match="No route to host"):
                socket.create_connection(closed)
        assert "Permission denied" in ssh("root", outer, "true").stderr

        people = [site.person(user, proxy) for user in ("root", "admin") for proxy in Proxy]
        assert [user_on(node, person) for person in people] == ["root"] * 3 + ["admin"] * 3
        assert logins(lab, FIRST) == [
            (user, source) for user in ("root", "admin") for source in (inner, outer, outer)
        ]
        assert (len(logins(lab, OUTER)), len(logins(lab, INNER))) == (4, 2)

        with site.broken_proxies():
            assert [user_on(node, person) for person in people[:3]] == [""] * 3
            client = site.inside(EtcdctlClient({}, Path("/bin/bash")))
            assert client("-c", f"head -c4 </dev/tcp/{node}/22") == "SSH-"
            with client.dial(node, 22, NEVER) as connection:
                assert connection.recv(4) == b"SSH-"

        lab.kill(FIRST + 1)
        lab.wipe(FIRST + 1)
        site.start(FIRST + 1)
        assert user_on(lab.address(1), people[0]) == "root"
        assert "No route to host" in ssh("root", lab.address(1), "true").stderr

    assert [each.number for each in lab.nodes()] == [FIRST, FIRST + 1]
    assert ssh("root", node, "true").returncode == 0
    assert clean_nodes(lab, used=[FIRST]) == []
