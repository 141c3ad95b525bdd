"""Root's session with restored data, whose temporary etcd is simulated."""

from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from etcd_component.agent.etcd.session import Credentials
from etcd_component.agent.member.process.scratch_etcd import NotRestorable
from etcd_component.agent.restore import root
from etcd_component.agent.system.waits import Waits
from tests.unit.agent.fake_etcd import ROOT


@pytest.fixture
def session(etcd, monkeypatch):
    """A session that is not opened yet. The fake etcd-1 answers for the temporary etcd."""
    monkeypatch.setattr(root, "serve", lambda *_: nullcontext(Mock(port=2379)))
    return root.open_session(etcd.instance, etcd.data, Credentials(ROOT), Waits(start=5))


def test_the_session_begins_once_root_has_logged_in(etcd, session):
    etcd.down = {1}
    etcd.at(1, etcd.down.clear)
    with session as opened:
        assert opened.token == "token"


def test_data_is_not_edited_if_root_cannot_log_in(etcd, session):
    etcd.fail("auth/authenticate")
    with pytest.raises(NotRestorable, match="root cannot log in: failed"), session:
        pytest.fail("the session has begun")
    assert etcd.changes == []
