"""A restore and a destroy leave nothing of ours on a node, and everything of others."""

import re

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.status import read_status

pytestmark = pytest.mark.slow

THEIRS = ["member.before-restore-1-20990101-120000", "restore-1", "restore-2"]
CONNECT_FROM_PEER_PORT = """
import signal, socket
server, client = socket.create_server(("{address}", 0)), socket.socket()
client.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
client.bind(("{address}", 2380))
client.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 0)
client.connect(server.getsockname())
signal.pause()
"""
BLOCK_THE_START = """
set -e
cat >/tmp/connect.py
systemctl stop etcd
systemd-run --unit connect python3 /tmp/connect.py
until ss -tnp sport = :2380 | grep -q python; do systemctl -q is-active connect; sleep 0.1; done
systemctl start --no-block etcd
until journalctl -u etcd | grep -q 'already in use'; do sleep 0.1; done
"""


def test_a_restore_and_a_destroy_beside_the_directories_of_others(nodes, project, connect):
    stack = project.stack(inventory(nodes, 1, etcd_backup=True))
    stack.up()
    connect(stack)("put", "/before", "1")
    restore = {"from": back_up(nodes), "number": 1}
    connect(stack)("put", "/after", "1")
    for name in THEIRS:
        shell(nodes, FIRST, f"cp -a /data/etcd/member/snap /data/etcd/{name}")
    stack.edit(etcd_restore=restore)
    stack.up()
    assert keys(connect(stack)) == ["/before"]

    # Release 0.7 left this if it was killed at the end of a restore.
    shell(nodes, FIRST, "touch /etc/etcd/etcd/restore-stopped")
    assert "reclaim" in stack.action("defrag")

    script = CONNECT_FROM_PEER_PORT.format(address=nodes.address(0))
    shell(nodes, FIRST, BLOCK_THE_START, stdin=script)
    advice = " ".join(each["message"] for each in read_status(stack).cluster["findings"])
    advised = re.search("`(ss .*?)`", advice)
    assert advised, advice
    assert "python3" in shell(nodes, FIRST, advised[1])
    shell(nodes, FIRST, "systemctl stop connect")

    assert f"other files ({', '.join(THEIRS)}) were kept" in stack.destroy().text
    assert shell(nodes, FIRST, "cd /data/etcd; find * -name db -printf '%h '").split() == THEIRS
    find = "find /etc /root /run /tmp /usr/local /var/lib /var/tmp -name '*etcd*' -prune"
    assert shell(nodes, FIRST, f"{find} ! -path '/run/systemd/units/*'") == ""
