"""The harmless differences that several scenarios have."""

from tests.unit.sweep.effects import Fault
from tests.unit.sweep.harness import Permitted

FAILURE, REBOOT = (Fault.FAILURE,), (Fault.REBOOT,)

OWNER_FILE = Permitted(
    r"data/\.etcd-node(\.new)?",
    "A full data disk must not block its cure, so the run only warns of this file.",
    FAILURE,
    at=r"data/\.etcd-node",
)
UNFINISHED_FILE = Permitted(
    r"(etc/etcd/etcd/\.etcd\.yaml|opt/etcd/clusters/\.etcd)\.\d+\.new",
    "The second run need not write that file. Its next change or its deletion removes this one.",
    (Fault.STOP, Fault.REBOOT),
)
SPACE_TRIAL = Permitted(
    r"run/etcd\.started\.try",
    "Nothing reads this file, and the next restart or boot removes it.",
    FAILURE,
    at="^delete .*try",
)
EARLY_START = Permitted(
    r"run/etcd\.started",
    "etcd has started between two files, so the rollout restarts it after its health check.",
    REBOOT,
    at=r"membership\.yaml",
    when=lambda expected, found: found.content == expected.content + b"with another etcd.yaml\n",
)
HIDDEN_VOTER = Permitted(
    r"etcd member 1|etcd\.service runs with etcd\.yaml|run/etcd\.started|.*/new-endpoint",
    "The member has started hidden just after its promotion, so its rollout restarts it.",
    REBOOT,
    at="^delete .*/hidden",
)
SECOND_FINAL_SNAPSHOT = Permitted(
    r"backups/final/etcd-1-TIME2Z-r7\.db",
    "Each run saves the database before it deletes anything, and trusts no earlier copy.",
    at="^delete data/",
)


def empty_directory(key):
    return Permitted(key, "The directory is empty, and nothing reads it.", at="^rmdir")
