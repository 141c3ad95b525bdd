"""The closing Fix of the status works as it is printed."""

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.waiting import eventually
from tests.live.conftest import inventory
from tests.live.space import fill
from tests.live.status import read_status, type_in


def closing(stack):
    print(text := stack.status().text)
    return text.partition("\nFix:")[2]


@pytest.mark.slow
def test_the_fix_is_typed_in_while_another_stack_is_selected(nodes, project, connect, etcdctl):
    stack = project.stack(inventory(nodes, 1, etcd_quota="16MiB"))
    stack.up()
    client = connect(stack)
    stack.environment["PULUMI_STACK"] = "another"
    absent = f"https://{nodes.naming.subnet}.99:2380"

    (member,) = client.json("member", "list")["members"]
    client("member", "update", f"{member['ID']:x}", f"--peer-urls={absent}")
    type_in(stack, closing(stack).splitlines()[-1], etcdctl)
    client.add_learner("stranger", absent)
    type_in(stack, closing(stack).splitlines()[-1], etcdctl)

    shell(
        nodes,
        FIRST,
        "systemctl stop etcd; chown -R root /data/etcd/member; systemctl start etcd",
        check=False,
    )
    eventually("a repair is advised", lambda: "etcd_repair: 1" in closing(stack))
    stack.edit(etcd_repair=1)
    stack.up()

    fill(client, "key{}")
    edit, update, defrag = read_status(stack).cluster["fix"]
    assert (edit["parameter"], update["line"]) == ("etcd_quota", f"pulumi up --stack {stack.name}")
    stack.edit(etcd_quota="64MiB")
    stack.up()
    type_in(stack, defrag["line"], etcdctl)
    assert closing(stack) == ""
