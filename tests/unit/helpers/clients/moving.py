"""Patroni's keys, and machines that report them, for the tests of a move to a new cluster."""

import json

from etcd_component.model import Node
from etcd_component.model.login import Login
from etcd_component.shared.adoption.contents import ClusterKeys, Contents
from etcd_component.shared.patroni import parser
from etcd_component.status.discovery.patroni_scopes import MachineAnswer

MAIN = "/service/main/"


def keys(members="", *, prefix=MAIN, pause=True, primary="db-1", **others):
    """Those of a scope of db-1 and db-2 with these members present. None leaves a key out."""
    values = {
        "initialize": "7400000000000000001",
        "config": {"ttl": 40, "pause": pause},
        "status": {"retain_slots": ["db_1", "db_2"]},
        "leader": primary if primary in members else None,
    }
    for name in members.split():
        role = "primary" if name == primary else "replica"
        url = "postgres://u:hunter2@db/postgres"
        values[f"members/{name}"] = {
            "conn_url": url,
            "role": role,
            "state": "running",
            "pause": pause,
        }
    return {
        prefix + key: value if isinstance(value, str) else json.dumps(value)
        for key, value in (values | others).items()
        if value is not None
    }


def store(values, api="v3", **fields):
    usual = {
        "cluster_id": 1,
        "scopes": tuple(parser.parse_scopes(values, api)),
        "others": {"v3": 0},
    }
    return ClusterKeys(700, **usual | fields)


def machine(*stores, host="10.0.0.1", error="", **fields):
    return MachineAnswer(Node(host, Login(host, 22, "root")), Contents(stores, **fields), error)
