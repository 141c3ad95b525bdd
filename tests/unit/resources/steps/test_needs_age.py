"""Which new nodes check for the program age before they are claimed."""

import pytest

from etcd_component.model import Backup, Restore
from etcd_component.model.backup import AgeKey
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.program.recording import cluster, recorded

KEYS = (AgeKey("age1public", "AGE-SECRET-KEY-1"),)


@pytest.mark.parametrize(
    ("backup", "restore", "expected"),
    [
        (Backup(), None, []),
        (Backup(recipients=("age1public",)), None, [1, 2, 3]),
        (Backup(), Restore(1, "latest", backup="latest", keys=KEYS), [1]),
    ],
)
def test_only_nodes_that_encrypt_or_decrypt_need_age(backup, restore, expected):
    recording = recorded(cluster(3, backup=backup, restore=restore), before=LastUpdate())
    lines = {seq: recording.command(f"etcd-{seq}-node").inputs["create"] for seq in (1, 2, 3)}
    assert [seq for seq, line in lines.items() if "--needs-age" in line] == expected
