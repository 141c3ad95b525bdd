"""etcdutl, and the temporary etcd that a verification or a restore starts, on the fake system."""

import io
import json
import subprocess
from unittest.mock import Mock
from urllib.request import OpenerDirector

import pytest

from etcd_component.shared.io import files


class Programs:
    """Programs that find every snapshot sound and at revision 7."""

    def __init__(self, system):
        self._system = system
        self.revision, self.has_leader = 7, True
        """What the temporary etcd serves."""
        self.starts, self.crashes_at_start = 0, None
        self.describe()

    def describe(self, **changes):
        """Set what `etcdutl snapshot status` prints."""
        status = {"revision": 7, "totalKey": 5, "totalSize": 16384, "version": "3.6.0", **changes}
        self._system.answer("snapshot status", json.dumps(status))

    def start(self, *_, **__):
        self.starts += 1
        return Mock(poll=lambda: 1 if self.starts == self.crashes_at_start else None)

    def metrics(self, *_, **__):
        text = b"etcd_server_has_leader %d\netcd_debugging_mvcc_current_revision %d\n"
        return io.BytesIO(text % (self.has_leader, self.revision))


@pytest.fixture
def programs(joined, monkeypatch):
    fake = Programs(joined)
    joined.add_user("etcd")
    monkeypatch.setattr(files, "chown_tree", lambda *_: None)
    monkeypatch.setattr(subprocess, "Popen", fake.start)
    monkeypatch.setattr(OpenerDirector, "open", fake.metrics)
    return fake
