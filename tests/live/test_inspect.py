"""A first preview points to `etcd-cluster inspect`, whose inventory adopts the cluster as it is."""

from dev.nodes import foreign
from etcd_component.preview.changes.summary import NO_CHANGES
from tests.live.adoptions import inspected
from tests.live.conftest import inventory
from tests.live.runs import words


def test_from_the_first_preview_to_an_adopted_cluster(nodes, project):
    former = foreign.pigsty(nodes, 1, options={"max-txn-ops": 256})
    former.add_user("pg-main", "its password", "/pg/main/")
    role = former.call("auth/role/get", {"role": "pg-main"})["perm"]
    stack = project.stack(inventory(nodes, 1))
    assert f"run `etcd-cluster inspect {former.address(1)}`" in words(stack.preview())

    stack.write(inspected(project, 1)[0])
    assert "Cluster etcd is adopted" in words(stack.up())
    former.await_health()
    assert former.call("auth/authenticate", {"name": "pg-main", "password": "its password"})
    assert former.call("auth/role/get", {"role": "pg-main"})["perm"] == role
    assert "max-txn-ops: 256" in former.shell(1, "cat /etc/etcd/etcd/etcd.yaml")
    preview = words(stack.preview())
    assert NO_CHANGES in preview
    assert "already runs" not in preview
