"""A failure is blamed on its cause, and the advice for it leads out."""

from dev.nodes.inspection import FIRST, shell
from tests.live.data import back_up, keys
from tests.live.status import read_status


def no_target_is_blamed_after_a_restore_of_lost_data(stack, nodes, connect):
    connect(stack)("put", "/before", "1")
    backup, before = back_up(nodes), keys(connect(stack))
    for number in range(FIRST, FIRST + 3):
        shell(nodes, number, "systemctl stop etcd; truncate -s 9000 /data/etcd/member/snap/db")
    stack.edit(etcd_restore={"from": backup, "number": 1})
    assert "the current data cannot be backed up" in stack.up().text
    assert keys(connect(stack)) == before
    assert "/before" in before
    assert ("", "backup-failed") not in read_status(stack.patient).findings
