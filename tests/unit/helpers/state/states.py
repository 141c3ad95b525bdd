"""The states that finished updates leave."""

from typing import Any

from etcd_component.model import Cluster
from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export, state_after, with_client_certificates
from tests.unit.helpers.state.operations import CREATED

NEW = LastUpdate()


def after(size: int = 1, **settings: Any) -> LastUpdate:
    """The state after an update to this cluster."""
    return state_after(recorded(cluster(size, **settings)))


def after_update_to(*models: Cluster) -> LastUpdate:
    """The state after an update to these clusters."""
    return state_after(recorded(*models))


def state(recording, without=()):
    exported = export(recording, revealed=True, without=lambda each: each.name.endswith(without))
    return parse(with_client_certificates(exported))


def created(model=CREATED, without=()):
    return state(recorded(model, before=NEW, waits=False), without)
