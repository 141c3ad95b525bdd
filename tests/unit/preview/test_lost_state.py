"""The preview says what becomes of root's password when another stack's cluster is adopted."""

import pytest

from etcd_component.model import Cluster, Instance, Login, Node, Settings
from etcd_component.preview.changes.adoption import describe_takeover
from etcd_component.shared.adoption.found import ACCEPTED, Access, Found, Installed

OURS = Installed("etcd", "etcd-1", "a")


def lines(size, access, installed=OURS):
    node = Node("10.0.0.1", Login("10.0.0.1", 22, "root", False, None, None, True, None))
    instances = (Instance("etcd", seq, node, False, "/d", 1, 2) for seq in range(1, size + 1))
    cluster = Cluster("etcd", tuple(instances), Settings("3.6.16", ""))
    return list(
        describe_takeover(cluster, {"etcd-1": Found(1, access=access, installed=installed)})
    )


@pytest.mark.parametrize(
    ("size", "access", "end"),
    [
        (3, Access(True, ACCEPTED), "root's password stays."),
        (1, Access(True, has_backup_login=True), "that needs no restart."),
        (3, Access(True), "for some seconds; the other members keep serving."),
        (2, Access(True), "for some seconds; the cluster pauses meanwhile."),
        (3, Access(False), "can no longer change or remove it afterwards."),
    ],
)
def test_it_names_the_cost(size, access, end):
    assert lines(size, access)[-1].endswith(end)


def test_a_cluster_of_another_tool_has_no_such_lines():
    assert lines(3, Access(True), installed=None) == []
