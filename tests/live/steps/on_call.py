"""The commands in docs/emergencies/on-call.md work on a node, without Pulumi and its state."""

from dev.nodes.inspection import FIRST, shell
from tests.live import checks
from tests.live.hosts import NODES
from tests.live.readme import script
from tests.live.space import fill
from tests.support.instructions import documented

SETTINGS = {"etcd_quota": "16MiB", "etcd_defrag": True}


def plain_etcdctl_cures_nospace_and_saves_a_snapshot(stack, nodes, connect):
    for node in NODES:
        shell(nodes, node, "systemctl stop etcd_defrag.timer etcd_defrag.service")
    client = connect(stack)
    client("put", "/kept", "yes")
    fill(client)

    todo = documented.on_a_node()

    def logged_in(commands):
        return shell(nodes, FIRST, script(todo[:3]) + commands, check=False)

    with (
        checks.proves("write-after-nospace", logged_in),
        checks.proves("saved-snapshot", logged_in),
    ):
        shell(nodes, FIRST, script(todo))

    client("put", "/again", "yes")
    assert client("get", "/kept", "--print-value-only").strip() == "yes"
    assert all(status["dbSize"] < 2**21 for status in client.statuses())
    assert shell(nodes, FIRST, "stat -c %a /root/etcd.db").strip() == "600"
