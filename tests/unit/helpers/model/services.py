"""A cluster on which every service of the table is due, and the commands of their steps."""

import shlex
from dataclasses import replace

from etcd_component.model import Backup, Defrag
from etcd_component.remote_agent.command_line import without_sudo
from tests.unit.helpers.program.recording import cluster, node


def with_all_services(size=1, *, targets=(), address=None):
    """Turn a new service on here. `targets` are those of backups, `address` the first node's."""
    model = cluster(
        size, backup=Backup(targets=targets), defrag=Defrag(), pigsty_paths=True, leader_zone="a"
    )
    first, *others = (replace(each, zone="a", exporter_port=2381) for each in model.instances)
    first = replace(first, node=node(address)) if address else first
    return replace(model, instances=(first, *others))


def call_of(recording, service, script="create"):
    """Return the agent's arguments and the standard input in a service's step on etcd-1."""
    step = recording.command(f"etcd-1-{service.name}")
    stdin = step.inputs["stdin"]["value"] if step.is_secret("stdin") else step.inputs.get("stdin")
    _, *arguments = shlex.split(without_sudo(step.inputs[script]).replace("\\\n", " "))
    return arguments, stdin or ""
