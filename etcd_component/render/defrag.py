"""What a node gets to defragment its member by rule: settings with a password."""

import json
from dataclasses import asdict, fields

from etcd_component.agent.decide.defrag import Rule
from etcd_component.agent.defrag.settings import SCHEMA
from etcd_component.model import Defrag


def settings(defrag: Defrag, password: str) -> str:
    """The settings as JSON; the reader is `agent.defrag.settings`."""
    rule = Rule(**{field.name: getattr(defrag, field.name) for field in fields(Rule)})
    login = {"name": defrag.user.name, "password": password}
    return json.dumps({"schema": SCHEMA, "rule": asdict(rule), "login": login})
