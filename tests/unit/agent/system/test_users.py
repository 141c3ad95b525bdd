"""Creating the user of a service, and acting as that user."""

import os

import pytest

from etcd_component.agent.system import privileges, service_account
from etcd_component.agent.system.process import Done
from etcd_component.shared.io.output import Refusal


@pytest.mark.parametrize(
    ("has_user", "message"),
    [
        (False, "the user etcd cannot be created: locked"),
        (True, "the group etcd cannot be created"),
    ],
)
def test_account_that_cannot_be_created_is_refused(monkeypatch, has_user, message):
    monkeypatch.setattr(service_account, "run", lambda *_: Done(1, "", "locked\n"))
    monkeypatch.setattr(service_account, "exists", lambda _: has_user)
    monkeypatch.setattr(service_account, "_has_group", lambda _: False)
    with pytest.raises(Refusal, match=message):
        service_account.make_user()


def test_error_of_the_other_user_is_raised_with_its_file(tmp_path, monkeypatch):
    # Only root may set its groups.
    monkeypatch.setattr(os, "setgroups", lambda _: None)
    with pytest.raises(FileNotFoundError) as error:
        privileges.run_as(
            privileges.UnixUser(os.getuid(), os.getgid()), (tmp_path / "gone").read_text
        )
    assert error.value.filename == str(tmp_path / "gone")
