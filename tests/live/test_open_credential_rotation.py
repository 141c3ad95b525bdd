"""A credential rotation that waits for a server outlasts what happens to the members meanwhile."""

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.data import back_up
from tests.live.status import read_status

pytestmark = pytest.mark.slow

SERVER = FIRST + 2


def test_the_former_login_works_until_the_server_is_back(nodes, project, connect, tmp_path):
    client = {"kind": "patroni", "prefix": "/pg/", "hosts": [nodes.address(2)], "owner": "root"}
    stack = project.stack(inventory(nodes, 1, etcd_clients={"pg": client}, etcd_backup=True))
    stack.up()
    stack.client("pg", tmp_path)
    login = {"ETCDCTL_USER": "pg", "ETCDCTL_PASSWORD": stack.output("user_passwords")["pg"]}
    certificate = {
        "ETCDCTL_CERT": f"{tmp_path}/client.crt",
        "ETCDCTL_KEY": f"{tmp_path}/client.key",
    }

    def update(*, fails=False, **edit):
        stack.edit(**edit)
        outcome = stack.up(check=not fails)
        print(outcome.text.rpartition("Diagnostics:")[2].partition("Outputs:")[0])
        assert ("access that was to end still works" in outcome.text) is fails
        assert not {"hold", "revoked", "unmanaged"} & {
            key for _, key in read_status(stack).findings
        }
        runs = (connect(stack).run("put", "/pg/a", "b", **each) for each in (login, certificate))
        return [each.returncode == 0 for each in runs]

    def users():
        return {name for name in connect(stack)("user", "list").split() if name.startswith("pg")}

    backup = back_up(nodes)
    shell(nodes, SERVER, "systemctl stop ssh")
    try:
        raised = {"pg": client | {"password_generation": 2}}
        assert all(update(etcd_clients=raised, etcd_root_password_generation=2))

        shell(nodes, FIRST, "systemctl stop etcd && rm -r /data/etcd/member")
        assert all(update(etcd_restore={"from": backup, "number": 1}))

        config = stack.config
        config["inventory"]["etcd"]["hosts"] = {nodes.address(1): {"etcd_seq": 2}}
        stack.write(config)
        assert all(update(fails=True, etcd_clients={"pg-next": client}))
        assert users() == {"pg", "pg+interim-1", "pg-next"}
        backup = back_up(nodes, FIRST + 1)
    finally:
        shell(nodes, SERVER, "systemctl start ssh")

    assert not any(update())
    assert users() == {"pg-next"}
    stack.edit(etcd_restore={"from": backup, "number": 2})
    stack.up()
    assert users() == {"pg-next"}
