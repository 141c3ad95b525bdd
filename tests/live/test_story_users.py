"""Users and clients with passwords are added, used and removed, and no restore undoes that."""

from tests.live.conftest import inventory
from tests.live.person import person
from tests.live.steps import access_state, clients, restored_access
from tests.support.instructions import documented

__all__ = ["person"]


def test_users_come_and_go_between_restores(nodes, project, person, connect, etcdctl, tmp_path):
    tool = documented.variables("copy-files", nodes.naming.subnet)["etcd_clients"]["tool"]
    settings = restored_access.BEFORE | {"etcd_clients": {"tool": tool}}
    login = {"sshTransport": "openssh", "sshUser": "admin"}
    stack = project.stack(login | inventory(nodes, 1, **settings))
    stack.environment |= person
    stack.up()
    clients.documented_client_examples_work(stack, nodes, etcdctl, tmp_path)
    restored_access.removed_users_stay_removed_and_unmanaged_ones_stay(stack, nodes, connect)
    access_state.a_user_adds_12_kib_at_most_and_a_restore_updates_none(stack, nodes, connect)
