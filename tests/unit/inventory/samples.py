"""Small inventories of one cluster, and variables for them."""

from collections.abc import Mapping
from typing import Any

from etcd_component import inventory
from tests.unit.helpers.state.exported import stack_of

APP = {"etcd_roles": {"app": [{"permission": "readwrite", "prefix": "/app/"}]}}
S3 = {"kind": "s3", "url": "https://s3.example.com", "bucket": "b"}
PROXY = "http://proxy.invalid:3128"
ADDRESS = "10.10.10.10"
ALL_OFF = {"etcd_install": "package", "etcd_version": "3.6.14", "etcd_rm_data": False}


def group(hosts: Mapping[Any, Any] | None = None, **vars_: Any) -> dict[str, Any]:
    """An inventory of one group."""
    return {"etcd": {"hosts": hosts or {"10.10.10.10": {"etcd_seq": 1}}, "vars": vars_}}


def backup(**fields):
    return {"etcd_backup": {"targets": {"far": S3 | fields}}}


def process(line):
    return backup(credentials="process", credential_process=line)


def tree(vars_, host=()):
    return {"etcd": {"hosts": {ADDRESS: {"etcd_seq": 1, **dict(host)}}, "vars": vars_}}


def load(vars_, host=(), environ=(), previous=None, **settings):
    get = {"inventory": tree(vars_, host), **settings}.get
    return inventory.load(get, dict(environ), offline=True, previous=stack_of(previous))
