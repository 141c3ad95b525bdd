"""The host key of one machine is never accepted for another."""

from dataclasses import replace

import pytest

from etcd_component.cli.commands import relogin
from etcd_component.model.errors import ReportedError
from etcd_component.ssh import Login
from etcd_component.ssh.credentials.key_format import fingerprint
from etcd_component.ssh.diagnosis import failures

A, B, NEW = (f"ssh-ed25519 {letter * 4}" for letter in "ABC")
FIRST, SECOND = Login("one", 22, "root", host_key=A), Login("two", 22, "root", host_key=B)
LOGIN = replace(FIRST, known_machines=FIRST.as_known("etcd-1") + SECOND.as_known("etcd-2"))


@pytest.mark.parametrize(("offered", "owner"), [(B, "etcd-2"), (NEW, ""), (A, "")])
def test_only_a_key_of_no_other_machine_may_be_accepted(offered, owner):
    log = (
        f"The fingerprint for the ED25519 key sent by the remote host is\n{fingerprint(offered)}."
        "\nHost key verification failed."
    )
    failed = failures.diagnose_login(LOGIN, log)
    assert failed.answered_by == owner
    assert ("--host-key" in failed) is not bool(owner)


def test_relogin_refuses_the_key_of_another_machine():
    relogin._require_own_key(LOGIN, NEW)
    with pytest.raises(ReportedError, match="the host key of etcd-2"):
        relogin._require_own_key(LOGIN, B)
