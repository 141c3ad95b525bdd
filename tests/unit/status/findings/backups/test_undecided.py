"""The note on a cluster that has no backups, and has not declined them."""

from dataclasses import replace

import pytest

from tests.unit.status.observations import members, plain_certificates
from tests.unit.status.reports import finding_of, findings

__all__ = ["plain_certificates"]


@pytest.mark.parametrize("size", [1, 3])
def test_the_status_asks_for_true_or_false_at_every_size(size):
    decided = members(size)
    undecided = replace(decided, cluster=replace(decided.cluster, is_backup_undecided=True))
    note = finding_of(undecided, "backup-undecided")
    assert note.note
    assert "Set etcd_backup to true, or to false if" in note.problem
    assert "backup-undecided" not in {key for key, _, _ in findings(decided)}
