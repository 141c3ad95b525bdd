"""An update tells a recovery from an edit also in a cluster that Patroni does not use."""

from dataclasses import dataclass
from unittest.mock import MagicMock

from etcd_component.observe.clients import scopes
from etcd_component.shared.patroni.scope import ScopesReading
from tests.unit.helpers.program.recording import cluster


@dataclass
class Recorded:
    members: tuple


def test_a_member_that_is_down_is_seen_without_any_scope(monkeypatch):
    def reader_for(asked, _logins):
        reader = MagicMock()
        reader.__enter__.return_value = reader
        reader.read.return_value = ScopesReading()
        reader.can_log_in.return_value = asked.members[0].name != "etcd-3"
        return reader

    declared = cluster(3)
    monkeypatch.setattr(scopes.desired, "build_if_formed", lambda _: Recorded(declared.instances))
    monkeypatch.setattr(scopes.scopes, "role_prefixes", lambda _: ())
    monkeypatch.setattr(scopes.scopes, "ScopeReader", reader_for)
    assert scopes.read_view(None, declared, with_health=True).down == {"etcd-3"}
