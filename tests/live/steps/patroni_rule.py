"""An update that could take etcd away from a real Patroni stops, and a recovery goes on."""

from dev.nodes.inspection import processes
from tests.live.patroni_pair import (
    leader_and_replica,
    same_primary,
)
from tests.live.runs import assert_refused, up

UNREAD = "its keys cannot be read"
BY_HAND = "set-by-hand-0123"


def refused(stack, message, **edit):
    """Make an edit that an update without a preview must refuse, and take it back."""
    before = stack.config
    stack.edit(**edit)
    assert_refused(up(stack), message)
    stack.write(before)


def change_root_password_by_hand(etcdctl):
    member, *_ = etcdctl.access().sessions()
    member.log_in()
    member.call("auth/user/changepw", {"name": "root", "password": BY_HAND})
    member.close()


def no_edit_that_would_cut_patroni_off_reaches_a_member(stack, pair, connect, tmp_path):
    _, replica = leader_and_replica(pair)
    before, snapshot = processes(pair.lab, 3), tmp_path / "snapshot.db"
    etcdctl = connect(stack)
    saved = etcdctl.run("snapshot", "save", str(snapshot), ETCDCTL_ENDPOINTS=etcdctl.endpoints[0])
    assert saved.returncode == 0, saved.stderr
    with same_primary(pair):
        config = stack.config
        stack.edit(etcd_options={"cipher-suites": ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"]})
        assert_refused(stack.preview(check=False), "etcd would exit, because HTTP/2 needs")
        stack.write(config)

        refused(stack, "refuses its transactions", etcd_options={"max-txn-ops": 1})
        restore = {"from": str(snapshot), "number": 1}
        refused(stack, "demotes its primary unless it is paused", etcd_restore=restore)

        pair.run_on(replica, "systemctl stop ssh")
        refused(stack, f"the login of {replica} could not be tried", etcd_snapshot_count=20000)
        pair.run_on(replica, "systemctl start ssh")

        change_root_password_by_hand(etcdctl)
        refused(stack, UNREAD, etcd_snapshot_count=20000)
        stack.set_secret("etcd_root_password", BY_HAND)
        stack.edit(etcd_root_password_generation=2)
        stack.up()
    assert processes(pair.lab, 3) == before
