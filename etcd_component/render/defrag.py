"""What a node gets to defragment its member by rule: settings with a password."""

import json
from collections.abc import Iterable
from dataclasses import asdict, fields

from etcd_component.model import Defrag
from etcd_component.shared.protocol.defrag_settings import SCHEMA
from etcd_component.shared.space.defrag import Rule


def needs_restarts(client_kinds: Iterable[str]) -> bool:
    """Whether members are restarted for a defragmentation, for the sake of these clients.

    An API server keeps sending requests to a paused member, but avoids one that has stopped.
    """
    return "kubernetes" in client_kinds


def settings(defrag: Defrag, password: str, client_kinds: Iterable[str] = ()) -> str:
    """The settings as JSON; the reader is `shared.protocol.defrag_settings`."""
    rule = Rule(**{field.name: getattr(defrag, field.name) for field in fields(Rule)})
    login = {"name": defrag.user.name, "password": password}
    way = {"by_restart": True} if needs_restarts(client_kinds) else {}
    return json.dumps({"schema": SCHEMA, "rule": asdict(rule), "login": login, **way})
