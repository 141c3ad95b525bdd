"""After an update has failed, the state is sound, and the advice leads on."""

import re

from dev.nodes.inspection import FIRST

CONTINUE = ("up", "--yes", "--skip-preview", "--continue-on-error")
BEFORE = {"etcd_ca_trusted": [1, 2], "etcd_ca_signing": 1, "etcd_pigsty_paths": True}
AFTER = {"etcd_ca_trusted": [1], "etcd_pigsty_paths": False, "etcd_snapshot_count": 4321}


def assert_finished(stack):
    stack.up()
    status = stack.status()
    assert status.status == 0, status.text


def urns(stack):
    return set(re.findall(r'"urn": ?"([^"]+)"', stack.state_file.read_text()))


def nothing_is_deleted_while_a_machine_is_down(stack, nodes):
    """The three members have the settings `BEFORE`."""
    before = urns(stack)
    nodes.kill(FIRST + 2)
    stack.edit(**AFTER)

    failed = stack.pulumi(*CONTINUE, check=False)

    assert "nothing is deleted" in failed.text, failed.text
    assert "Traceback" not in failed.text, failed.text
    assert "already valid" in stack.pulumi("state", "repair", "--yes").text
    assert before <= urns(stack)
    nodes.start(FIRST + 2)
    assert_finished(stack)
    deleted = {urn.rpartition("::")[2] for urn in before - urns(stack)}
    assert {"etcd-ca-2", "etcd-3-pigsty-paths"} <= deleted
