"""The status and the metrics of a member whose database is at its quota."""

from tests.unit.agent.fake_cluster import QUOTA
from tests.unit.helpers.etcd.observed import answering

OWN = answering("etcd-1", size=1000, quota=1024)
SIZE, IN_USE = "etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"
FULL = {SIZE: QUOTA, IN_USE: QUOTA}
LOADED = "maintenance/hash"
"""The slow request that comes before a compaction, and before the turn."""
