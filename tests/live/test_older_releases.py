"""The short scenario of each older release. Other files have the long ones."""

import pytest

from dev.clients.etcdctl import served_certificate
from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import processes
from dev.released import COMMITS
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.release import CREDENTIALS, SETTINGS

_, *OLDER, _ = COMMITS
"""The first release needs its migration, and the newest has its long scenario."""

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("release", OLDER)
def test_state_node_data_and_backup_open_whole(nodes, project, connect, release):
    def identity():
        credentials = [stack.output(name) for name in CREDENTIALS]
        return processes(nodes, 1), served_certificate(nodes.address(0)), credentials

    stack = project.stack(inventory(nodes, 1, **SETTINGS))
    stack.environment |= REAL_EXPORT
    with_release(stack, release).up()
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    connect(stack)("put", "/later", "1")
    before, outputs = identity(), stack.state().outputs.keys()

    assert not {"delete", "replace"} & stack.up().changed.keys()

    assert identity() == before
    assert stack.state().outputs.keys() >= outputs
    assert keys(connect(stack)) == ["/before", "/later"]
    stack.action("status")

    stack.edit(etcd_restore={"from": backup, "number": 1})
    stack.up()
    assert keys(connect(stack)) == ["/before"]
