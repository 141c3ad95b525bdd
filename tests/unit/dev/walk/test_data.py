"""After a restore, the walk requires a backup of the replaced data."""

import subprocess
from types import SimpleNamespace

import pytest

from dev.walk.data import Data
from dev.walk.invariants import Violation

NAME = "etcd-20270103T094028Z-r500-39534de0"


class Site:
    """Nodes whose backups are in directories, and a cluster at revision 7."""

    def __init__(self, directory):
        self.directory, self.listed = directory, ""
        self.etcdctl = lambda *_: ""
        self.etcdctl.json = lambda *_: {"header": {"revision": 7}}
        self.stack = SimpleNamespace(action=lambda _: self.listed)

    def shell(self, node, script):
        script = script.replace("/var/backups/etcd", str(self.directory / str(node)))
        return subprocess.check_output(["sh", "-ec", script], text=True)

    def store(self, node, mark):
        (self.directory / str(node)).mkdir()
        (self.directory / str(node) / f"{NAME}.db").write_text(f"\0/mark\0{mark}\0")
        self.listed += f"  {NAME}  80 s  265 KiB  no  no\n"


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_a_backup_with_the_last_mark_counts_however_much_was_written_since(site):
    data = Data(site)
    site.store(1, data.mark())
    data.check_backup_of_replaced([0, 1])

    site.listed = ""
    with pytest.raises(Violation, match="backup before a restore"):
        data.check_backup_of_replaced([0, 1])


@pytest.mark.parametrize("stored", [0, 10])
def test_a_backup_of_other_data_does_not_count(site, stored):
    other = Data(site)
    site.store(0, [other.mark() for _ in range(11)][stored])
    data = Data(site)
    data.mark()
    data.mark()
    with pytest.raises(Violation, match="none has mark-1-of-the-walk"):
        data.check_backup_of_replaced([0])
