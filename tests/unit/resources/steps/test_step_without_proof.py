"""A step whose login has run nothing leaves no shared connection to the next update."""

from unittest.mock import Mock

import pytest

from etcd_component.advice.text import Terms
from etcd_component.model.login import Login, Transport
from etcd_component.resources.steps import commands
from etcd_component.ssh.connections import sharing


def test_the_connection_is_dropped_only_without_the_proof(monkeypatch):
    monkeypatch.setattr(sharing, "drop", drop := Mock())
    monkeypatch.setattr(commands.sdk, "require", lambda _, stdout, check: check(stdout))
    monkeypatch.setattr(commands.display, "run_error", RuntimeError)
    login = Login("node", 22, "admin", transport=Transport.OPENSSH)

    def ends_with(stdout):
        machine, step = Mock(login=login, terms=Terms.INVENTORY), Mock(stdout=stdout)
        commands.Machine._require_proof(machine, step, "login", shown=True, deferred=False)

    ends_with("ok [etcd-node login done]")
    with pytest.raises(RuntimeError, match="forced command"):
        ends_with("")
    drop.assert_called_once_with(login)
