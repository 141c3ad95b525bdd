"""The only member gets another data directory by the steps that the refusal names."""

import pytest

from tests.live.conftest import inventory
from tests.live.data import keys
from tests.live.runs import assert_refused

pytestmark = pytest.mark.slow


def test_another_voter_takes_over_the_data_meanwhile(nodes, project, connect):
    def declare(hosts):
        config = stack.config
        config["inventory"]["etcd"]["hosts"] = hosts
        stack.write(config)

    stack = project.running(inventory(nodes, 1))
    connect(stack)("put", "/kept", "1")
    first, other = nodes.address(0), {nodes.address(1): {"etcd_seq": 2}}
    declare({first: {"etcd_seq": 1, "etcd_data": "/data/other"}})
    assert_refused(stack.preview(check=False), "add a voter on another machine")

    for hosts in other, other | {first: {"etcd_seq": 3, "etcd_data": "/data/other"}}:
        declare(hosts)
        stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-2", "etcd-3")
    assert keys(connect(stack)) == ["/kept"]
