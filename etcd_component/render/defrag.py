"""The settings of a node's defragmentation timer. They contain a password."""

import json
from collections.abc import Iterable
from dataclasses import asdict, fields

from etcd_component.model import Cluster, Defrag, Instance
from etcd_component.render.service_input import ServiceInput
from etcd_component.shared.protocol.defrag_settings import SCHEMA
from etcd_component.shared.space.defrag import Rule


def is_due(cluster: Cluster, _instance: Instance) -> bool:
    """Return whether the instance gets the defragmentation timer.

    Learners get it too, because their database files can also reach the quota.
    """
    return bool(cluster.settings.defrag)


def step_input(cluster: Cluster, _instance: Instance) -> ServiceInput:
    """Return the input of the step that installs the settings, with the timer's password."""
    defrag, kinds = cluster.settings.defrag, [client.kind for client in cluster.settings.clients]
    assert defrag is not None
    return ServiceInput(lambda password: settings(defrag, password, kinds), (defrag.user,))


def needs_restarts(client_kinds: Iterable[str]) -> bool:
    """Return whether these clients require that members are defragmented by a restart.

    A Kubernetes API server keeps sending requests to a member that a defragmentation has paused,
    but avoids a member that has stopped.
    """
    return "kubernetes" in client_kinds


def settings(defrag: Defrag, password: str, client_kinds: Iterable[str] = ()) -> str:
    """Return the settings as JSON, which `shared.protocol.defrag_settings` reads."""
    rule = Rule(**{field.name: getattr(defrag, field.name) for field in fields(Rule)})
    login = {"name": defrag.user.name, "password": password}
    way = {"by_restart": True} if needs_restarts(client_kinds) else {}
    return json.dumps({"schema": SCHEMA, "rule": asdict(rule), "login": login, **way})
