"""What `etcd-cluster inspect` reports about given members."""

import yaml

from etcd_component.cli.commands import inspect
from etcd_component.model import Node
from etcd_component.model.login import Login
from etcd_component.status.discovery.inspection import Inspection
from tests.unit.helpers.etcd.running import loaded

SEQS = (1, 2, 3)


def on(host, *running, error=""):
    return Inspection(Node(host, Login(host, 22, "root")), running, error)


def reported(make, seqs=SEQS):
    return inspect.report([on(f"10.0.0.{seq}", make(seq)) for seq in seqs], {})


def adopting(make):
    """The text, and the cluster in it. The report has compared that with the members."""
    text, findings = reported(make)
    assert findings == ""
    (cluster,) = loaded(yaml.safe_load(text))
    return text, cluster
